/** `picket`: runs the requested subcommand. */
import { CommanderError } from 'commander';
import { createProgram, VERSION_REQUESTED } from './program.ts';
import { run } from './shared/run.ts';
import { print } from './shared/terminal.ts';

await run('picket', async () => {
  const { program, exitCode } = createProgram();
  try {
    await program.parseAsync(process.argv);
    return exitCode();
  } catch (error) {
    if (!(error instanceof CommanderError)) throw error;
    if (error.code === VERSION_REQUESTED) {
      const { versionLine } = await import('./version.ts');
      print(await versionLine());
    }
    // Commander has already printed its message. A request for help or the version is not an error.
    return error.exitCode === 0 ? 0 : 2;
  }
});

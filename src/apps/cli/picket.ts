/** `picket`: runs the requested subcommand. */
import { CommanderError } from 'commander';
import { createProgram, VERSION_REQUESTED } from './program.ts';
import { run } from './shared/run.ts';
import { exitCode } from './shared/subcommand.ts';
import { print } from './shared/terminal.ts';

await run('picket', async () => {
  try {
    await createProgram().parseAsync(process.argv);
    return exitCode;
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

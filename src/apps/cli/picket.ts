/** `picket`: runs the subcommand that was called. */
import { CommanderError } from 'commander';
import { createProgram } from './program.ts';
import { run } from './run.ts';

await run('picket', async () => {
  const { program, exitCode } = createProgram();
  try {
    await program.parseAsync(process.argv);
    return exitCode();
  } catch (error) {
    if (!(error instanceof CommanderError)) throw error;
    // Commander has printed its message. Asking for help or the version is no mistake.
    return error.exitCode === 0 ? 0 : 2;
  }
});

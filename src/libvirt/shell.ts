/** Runs shell scripts for file access, so that storage that hangs cannot block the daemon. */
import type { Commands, Millis } from '#src/base/ports.ts';
import { VIRSH_ENVIRONMENT } from './virsh.ts';

export interface Script {
  readonly script: string;
  readonly args: readonly string[];
  readonly timeout: Millis;
  readonly input?: string;
}

/** Returns the standard output, or the failure. Never rejects. */
export async function runScript(
  commands: Pick<Commands, 'run'>,
  { script, args, ...rest }: Script,
): Promise<string | Error> {
  const outcome = await commands.run({
    file: 'sh',
    args: ['-c', script, 'sh', ...args],
    env: VIRSH_ENVIRONMENT,
    childless: true,
    ...rest,
  });
  if (outcome.kind === 'not-started') return new Error(outcome.reason);
  if (outcome.kind === 'timed-out') return new Error('the storage did not respond');
  if (outcome.kind === 'exited' && outcome.code === 0) return outcome.stdout;
  return new Error(outcome.stderr.trim().split('\n').at(-1) || 'the command failed');
}

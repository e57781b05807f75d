/** Queries this host by running small programs. Each has a timeout, and a hung one blocks nothing else. */
import type { CommandOutcome, Commands, Millis } from '#src/base/ports.ts';

export interface AskPorts {
  readonly commands: Pick<Commands, 'run'>;
}

/** Timeout for each program. A check that times out normally reports nothing. */
export const ANSWER_WITHIN: Millis = 3_000;
export const AS_ROOT = '[ "$(id -u)" = 0 ] && exec "$@"';
const ENVIRONMENT = { PATH: '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin', LC_ALL: 'C' };

/** Returns the program's output, or undefined if it fails, hangs or is missing. Never rejects. */
export async function ask(
  ports: AskPorts,
  file: string,
  args: readonly string[],
): Promise<string | undefined> {
  const answer = await answerOf(ports, file, args);
  return typeof answer === 'string' ? answer : undefined;
}

/** Like `ask`, but distinguishes a timeout from a failure. */
export async function answerOf(
  ports: AskPorts,
  file: string,
  args: readonly string[],
): Promise<string | { readonly within: Millis } | undefined> {
  const outcome = await run(ports, file, args);
  if (outcome.kind === 'timed-out') return { within: ANSWER_WITHIN };
  return outcome.kind === 'exited' && outcome.code === 0 ? outcome.stdout : undefined;
}

/** Like `ask`, but returns undefined unless run as root, because other users may get incomplete output. */
export function askAsRoot(
  ports: AskPorts,
  file: string,
  args: readonly string[],
): Promise<string | undefined> {
  return ask(ports, 'sh', ['-c', AS_ROOT, 'sh', file, ...args]);
}

export function run({ commands }: AskPorts, file: string, args: readonly string[]): Promise<CommandOutcome> {
  const series = [file, ...args].join(' ');
  return commands.run({ file, args, env: ENVIRONMENT, timeout: ANSWER_WITHIN, childless: true, series });
}

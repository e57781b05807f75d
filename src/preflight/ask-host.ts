/** Asks this host by running small programs: each has a deadline, and one that hangs holds up nothing else. */
import type { CommandOutcome, Commands, Millis } from '#src/host/ports.ts';

export interface AskPorts {
  readonly commands: Pick<Commands, 'run'>;
}

/** Deadline for an answer. Without one nothing is reported about the question. */
export const ANSWER_WITHIN: Millis = 3_000;
const AS_ROOT = '[ "$(id -u)" = 0 ] && exec "$@"';
const ENVIRONMENT = { PATH: '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin', LC_ALL: 'C' };

/** The program's output; undefined where it fails, hangs or is missing. Never rejects. */
export async function ask(
  ports: AskPorts,
  file: string,
  args: readonly string[],
): Promise<string | undefined> {
  const answer = await answerOf(ports, file, args);
  return typeof answer === 'string' ? answer : undefined;
}

/** As `ask`, but tells a program that hangs from one that fails. */
export async function answerOf(
  ports: AskPorts,
  file: string,
  args: readonly string[],
): Promise<string | { readonly within: Millis } | undefined> {
  const outcome = await run(ports, file, args);
  if (outcome.kind === 'timed-out') return { within: ANSWER_WITHIN };
  return outcome.kind === 'exited' && outcome.code === 0 ? outcome.stdout : undefined;
}

/** As `ask`, for root alone: any other user might see less than there is, and gets undefined. */
export function askAsRoot(
  ports: AskPorts,
  file: string,
  args: readonly string[],
): Promise<string | undefined> {
  return ask(ports, 'sh', ['-c', AS_ROOT, 'sh', file, ...args]);
}

/** As `askAsRoot`, but also with what a program says that fails; undefined where it gave no answer. */
export async function tellAsRoot(
  ports: AskPorts,
  file: string,
  args: readonly string[],
): Promise<Extract<CommandOutcome, { kind: 'exited' }> | undefined> {
  const outcome = await run(ports, 'sh', ['-c', AS_ROOT, 'sh', file, ...args]);
  const isRefusal = outcome.kind === 'exited' && outcome.code === 1 && outcome.stderr === '';
  return outcome.kind === 'exited' && !isRefusal ? outcome : undefined;
}

/** As `ask`, but also with the output of a program that failed or was ended. */
export async function askForParts(ports: AskPorts, file: string, args: readonly string[]): Promise<string> {
  const outcome = await run(ports, file, args);
  return outcome.kind === 'not-started' ? '' : outcome.stdout;
}

function run({ commands }: AskPorts, file: string, args: readonly string[]): Promise<CommandOutcome> {
  return commands.run({ file, args, env: ENVIRONMENT, timeout: ANSWER_WITHIN });
}

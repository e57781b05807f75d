/** The queries of the host checks that need more than the output of a successful program. See ask-host.ts. */
import type { CommandOutcome } from '#src/base/ports.ts';
import { type Distribution, OS_RELEASE, parseDistribution } from '#src/conditions/packages.ts';
import { AS_ROOT, type AskPorts, ask, run } from './ask-host.ts';

/** Like `ask`, but also returns the outcome of a failed program. Undefined if the program did not finish. */
export async function exitOf(
  ports: AskPorts,
  file: string,
  args: readonly string[],
): Promise<Extract<CommandOutcome, { kind: 'exited' }> | undefined> {
  const outcome = await run(ports, file, args);
  return outcome.kind === 'exited' ? outcome : undefined;
}

/** Like `askAsRoot`, but also returns the outcome of a failed program. Undefined if the program did not finish. */
export async function runAsRoot(
  ports: AskPorts,
  file: string,
  args: readonly string[],
): Promise<Extract<CommandOutcome, { kind: 'exited' }> | undefined> {
  const outcome = await exitOf(ports, 'sh', ['-c', AS_ROOT, 'sh', file, ...args]);
  const isRefusal = outcome?.code === 1 && outcome.stderr === '';
  return isRefusal ? undefined : outcome;
}

/** Like `ask`, but also returns the partial output of a program that failed or was killed. */
export async function askForPartialOutput(
  ports: AskPorts,
  file: string,
  args: readonly string[],
): Promise<string> {
  const outcome = await run(ports, file, args);
  return outcome.kind === 'not-started' ? '' : outcome.stdout;
}

export async function askDistribution(ports: AskPorts): Promise<Distribution> {
  return parseDistribution(await ask(ports, 'cat', [OS_RELEASE]));
}

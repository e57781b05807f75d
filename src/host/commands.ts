/** The real Commands: programs in their own process group, bounded in time and output, whatever they leave behind. */
import { type Output, openOutput } from '#src/host/capture.ts';
import { dial } from '#src/host/dial.ts';
import { follow } from '#src/host/follow.ts';
import { hostError } from '#src/host/host-error.ts';
import { launch } from '#src/host/launch.ts';
import { launchError, launched } from '#src/host/launcher.ts';
import type { Command, CommandOutcome, Commands, HostError, Millis, ProcessId } from '#src/host/ports.ts';
import { groupAlive, processAlive, signalGroup } from '#src/host/process-table.ts';
import { type Exit, MissingProgramError, notStarted, type Spawned, spawnGroup } from '#src/host/spawn.ts';
import { spawnTurn } from '#src/host/spawn-turns.ts';

/** Time from TERM to KILL. */
const KILL_GRACE_MS = 2_000;
/** Time from KILL until a group that even the kernel cannot end (a hung disk) is given up. */
const KILL_WAIT_MS = 2_000;
const LONGEST_TIMER_MS = 2 ** 31 - 1;

type Cut = 'timed-out' | 'cancelled';

interface Begun {
  readonly child: Spawned;
  readonly output: Output;
}

/**
 * A process that leaves its group (setsid) escapes the killing, and a group that hangs in the kernel is given up
 * 4 s after the timeout; the outcome is `timed-out` or `cancelled` all the same.
 */
export function createCommands(): Commands {
  return { run, launch, follow, dial, alive: processAlive, groupAlive, signalGroup };
}

async function run(command: Command, cancel?: AbortSignal): Promise<CommandOutcome> {
  await spawnTurn();
  if (cancel?.aborted === true) return { kind: 'cancelled', stdout: '', stderr: '' };
  let begun: Begun;
  try {
    begun = await spawnFor({ ...command, ...launched(command) });
  } catch (error) {
    return failedToStart(hostError(error, `start ${command.file}`));
  }
  const { child, output } = begun;
  output.begin();
  try {
    const end = await awaitEnd(child, command, cancel);
    const [stdout, stderr] = [output.stdout.text(), output.stderr.text()];
    const error = end.kind === 'exited' ? launchError(end.code, stderr) : undefined;
    if (error !== undefined) return failedToStart(notStarted(command, error, stderr));
    return { ...end, stdout, stderr };
  } finally {
    output.close();
  }
}

function failedToStart(error: HostError): CommandOutcome {
  return {
    kind: 'not-started',
    reason: error.message,
    ...(error instanceof MissingProgramError && { missing: true }),
  };
}

async function spawnFor(command: Command): Promise<Begun> {
  const output = openOutput();
  try {
    const streams = { stdout: output.stdout.fd, stderr: output.stderr.fd };
    return { child: await spawnGroup({ ...command, ...streams }), output };
  } catch (error) {
    output.close();
    throw error;
  }
}

/** Waits for the end of the leader, or ends the group. */
async function awaitEnd(
  child: Spawned,
  command: Command,
  cancel: AbortSignal | undefined,
): Promise<Exit | { readonly kind: Cut }> {
  const cut = Promise.withResolvers<Cut>();
  const cancelled = (): void => cut.resolve('cancelled');
  const deadline = setTimeout(
    () => cut.resolve('timed-out'),
    Math.min(Math.max(0, command.timeout), LONGEST_TIMER_MS),
  );
  cancel?.addEventListener('abort', cancelled);
  // `cancel` may have been aborted while the program was being started: that event has passed.
  if (cancel?.aborted === true) cancelled();
  try {
    command.started?.(child.process);
    const end = await Promise.race([child.exit, cut.promise]);
    if (typeof end !== 'string') return end;
    await endGroup(child.process);
    return { kind: end };
  } finally {
    clearTimeout(deadline);
    cancel?.removeEventListener('abort', cancelled);
  }
}

async function endGroup(group: ProcessId): Promise<void> {
  signalGroup(group, 'SIGTERM');
  if (await groupGone(group, KILL_GRACE_MS)) return;
  signalGroup(group, 'SIGKILL');
  await groupGone(group, KILL_WAIT_MS);
}

async function groupGone(group: ProcessId, within: Millis): Promise<boolean> {
  const deadline = performance.now() + within;
  for (let pause = 5; groupAlive(group); pause = Math.min(2 * pause, 100)) {
    if (performance.now() >= deadline) return false;
    await new Promise((wake) => setTimeout(wake, pause));
  }
  return true;
}

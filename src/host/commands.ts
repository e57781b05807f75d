/** The real Commands. Each program runs in its own process group, with limits on time and output. */
import { createConnection } from 'node:net';
import {
  type Address,
  type Cancel,
  type Command,
  type CommandOutcome,
  type Commands,
  HostError,
  type LocalStream,
  type Millis,
  type ProcessId,
} from '#src/base/ports.ts';
import { type Output, openHelperOutput, openOutput } from './capture.ts';
import { hostError } from './host-error.ts';
import { describeExit, launch } from './launch.ts';
import { launchError, launched } from './launcher.ts';
import { groupAlive, groupGone, processAlive, signalGroup } from './process-table.ts';
import { type Exit, MissingProgramError, notStarted, type Spawn, type Spawned, spawnGroup } from './spawn.ts';
import { inSpawnTurn } from './spawn-turns.ts';

/** A single process may hang for a reason that does not affect the next one. */
const MAX_STUCK = 3;
/** Processes can remain stuck after a repair, for example on a file system that has been unmounted. */
const RETRY_MS: Millis = 10 * 60_000;

interface Stuck {
  readonly group: ProcessId;
  readonly since: number;
}

const KILL_GRACE_MS = 2_000;
/** How long to wait after SIGKILL before abandoning a group that cannot be killed, for example on a hung disk. */
const KILL_WAIT_MS = 2_000;
const LONGEST_TIMER_MS = 2 ** 31 - 1;

type Interruption = 'timed-out' | 'cancelled';

interface Running {
  readonly child: Spawned;
  readonly output: Output;
}

/** The script's input is a pipe held by the daemon. When the daemon dies, `read` returns and the group is killed. */
const SCRIPT = `
exec 3<&0 0</dev/null
"$0" "$@" 3<&- & program=$!
{ read -r _ <&3; kill -s KILL 0; } >/dev/null & guard=$!
exec 3<&-
wait $program; code=$?
kill -s KILL $guard
exit $code`;

/**
 * A process that leaves its group (setsid) is not killed, and a group that hangs in the kernel is abandoned 4 s after
 * the timeout. The outcome is still `timed-out` or `cancelled`.
 */
export function createCommands(spawn: Spawn = spawnGroup): Commands {
  return {
    run: limitingSeries((...args) => run(spawn, ...args)),
    launch: (...args) => launch(spawn, ...args),
    follow: (...args) => follow(spawn, ...args),
    dial,
    connect,
    alive: processAlive,
    groupAlive,
    signalGroup,
  };
}

async function run(spawn: Spawn, command: Command, cancel?: AbortSignal): Promise<CommandOutcome> {
  let running: Running | undefined;
  try {
    // No deadline applies yet, because the caller must not continue while the program can still start.
    running = await inSpawnTurn(async () =>
      cancel?.aborted === true ? undefined : spawnFor(spawn, { ...command, ...launched(command) }, cancel),
    );
  } catch (error) {
    const failure = hostError(error, `start ${command.file}`);
    if (failure.code !== 'ECANCELED') return failedToStart(failure);
  }
  if (running === undefined) return { kind: 'cancelled', stdout: '', stderr: '' };
  const { child, output } = running;
  output.begin();
  try {
    const end = await awaitEnd(child, command, cancel);
    const [stdout, stderr] = [output.stdout.text(command.outputLimit), output.stderr.text()];
    if (command.childless && end.kind === 'exited') output.discard();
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

async function spawnFor(spawn: Spawn, command: Command, cancel: AbortSignal | undefined): Promise<Running> {
  const output = openOutput();
  try {
    const streams = { stdout: output.stdout.fd, stderr: output.stderr.fd };
    return { child: await spawn({ ...command, ...streams, cancel }), output };
  } catch (error) {
    output.close();
    throw error;
  }
}

/** Waits for the leader to exit. Terminates the group on timeout or cancellation. */
async function awaitEnd(
  child: Spawned,
  command: Command,
  cancel: AbortSignal | undefined,
): Promise<Exit | { readonly kind: Interruption }> {
  const interruption = Promise.withResolvers<Interruption>();
  const cancelled = (): void => interruption.resolve('cancelled');
  const deadline = setTimeout(
    () => interruption.resolve('timed-out'),
    Math.min(Math.max(0, command.timeout), LONGEST_TIMER_MS),
  );
  cancel?.addEventListener('abort', cancelled);
  // If `cancel` was aborted while the program was starting, its event has already fired.
  if (cancel?.aborted === true) cancelled();
  try {
    command.started?.(child.process);
    const end = await Promise.race([child.exit, interruption.promise]);
    if (typeof end !== 'string') return end;
    await terminateGroup(child.process);
    return { kind: end };
  } finally {
    clearTimeout(deadline);
    cancel?.removeEventListener('abort', cancelled);
  }
}

async function terminateGroup(group: ProcessId): Promise<void> {
  signalGroup(group, 'SIGTERM');
  if (await groupGone(group, KILL_GRACE_MS)) return;
  signalGroup(group, 'SIGKILL');
  await groupGone(group, KILL_WAIT_MS);
}

/** Connects to the Unix socket of a local service. */
function dial(path: string, receive: (bytes: Uint8Array) => void, ended: (how: string) => void): LocalStream {
  let finished = false;
  const socket = createConnection(path);
  const finish = (how: string): void => {
    if (finished) return;
    finished = true;
    socket.destroy();
    ended(how);
  };
  socket.on('data', (bytes: Buffer) => {
    if (!finished) receive(bytes);
  });
  socket.on('error', (error) => finish(hostError(error, `communicate with ${path}`).message));
  socket.on('close', () => finish('the service closed the connection'));
  return {
    send(bytes) {
      if (!finished) socket.write(bytes);
    },
    end() {
      finished = true;
      socket.destroy();
    },
  };
}

function connect(
  { host, port }: Address,
  timeout: Millis,
  cancel: AbortSignal,
): Promise<HostError | undefined> {
  const { promise, resolve } = Promise.withResolvers<HostError | undefined>();
  const action = `connect to ${host} on ${port}/tcp`;
  const socket = createConnection({ host, port, timeout });
  const canceled = (): void => resolve(new HostError('ECANCELED', `cannot ${action}: canceled`));
  socket.on('connect', () => resolve(undefined));
  socket.on('error', (error) => resolve(hostError(error, action)));
  socket.on('timeout', () => resolve(new HostError('ETIMEDOUT', `cannot ${action}: timed out`)));
  cancel.addEventListener('abort', canceled);
  if (cancel.aborted) canceled();
  return promise.finally(() => {
    cancel.removeEventListener('abort', canceled);
    socket.destroy();
  });
}

/** Runs a long-lived program that reports line by line. The program never outlives this daemon. */
function follow(spawn: Spawn, ...[program, line, ended]: Parameters<Commands['follow']>): Cancel {
  let finished = false;
  let stop: () => void = () => {};

  async function run(): Promise<Parameters<typeof ended>> {
    const output = openHelperOutput();
    try {
      const child = await inSpawnTurn(() =>
        spawn({
          file: '/bin/sh',
          args: ['-c', SCRIPT, program.file, ...program.args],
          env: program.env,
          input: { open: true },
          stdout: { lines: (text) => void (finished || line(text)) },
          stderr: output.fd,
        }),
      );
      stop = () => {
        signalGroup(child.process, 'SIGKILL');
        child.closeInput();
      };
      if (finished) stop();
      const exit = await child.exit;
      child.closeInput();
      const lastError = output.text().trim().split('\n').at(-1) ?? '';
      const how = lastError === '' ? describeExit(exit) : `${describeExit(exit)}: ${lastError}`;
      return exit.kind === 'exited' && exit.code === 0 ? [how, lastError] : [how];
    } finally {
      output.close();
    }
  }

  void run()
    .catch((error: unknown): Parameters<typeof ended> => [hostError(error, `start ${program.file}`).message])
    .then(([how, warning]) => {
      if (!finished) ended(how, warning);
    });
  return () => {
    finished = true;
    stop();
  };
}

/**
 * Limits the processes that a repeated command leaves behind when it hangs in the kernel, where it cannot be killed.
 * Implements `Command.series`.
 */
function limitingSeries(run: Commands['run']): Commands['run'] {
  const stuck = new Map<string, readonly Stuck[]>();

  function stuckIn(series: string): readonly Stuck[] {
    return stuck.get(series)?.filter(({ group }) => groupAlive(group)) ?? [];
  }

  return async (command, cancel): Promise<CommandOutcome> => {
    const { series } = command;
    if (series === undefined) return run(command, cancel);
    const earlier = stuckIn(series);
    const last = earlier.length < MAX_STUCK ? undefined : earlier.at(-1);
    const mustWait = last !== undefined && performance.now() - last.since < RETRY_MS;
    if (mustWait && !(await groupGone(last.group, command.timeout, cancel)))
      return { kind: cancel?.aborted === true ? 'cancelled' : 'timed-out', stdout: '', stderr: '' };
    let group: ProcessId | undefined;
    const started = (process: ProcessId): void => {
      group = process;
      command.started?.(process);
    };
    const outcome = await run({ ...command, started }, cancel);
    if (outcome.kind === 'exited') stuck.delete(series);
    else if (group !== undefined && groupAlive(group))
      stuck.set(series, [...stuckIn(series), { group, since: performance.now() }]);
    return outcome;
  };
}

/** The real Commands: programs in their own process group, bounded in time and output, whatever they leave behind. */

import { createConnection } from 'node:net';
import { type Output, openOutput } from './capture.ts';
import { hostError } from './host-error.ts';
import { describeExit, launch } from './launch.ts';
import { launchError, launched } from './launcher.ts';
import type {
  Cancel,
  Command,
  CommandOutcome,
  Commands,
  HostError,
  LocalStream,
  Millis,
  ProcessId,
} from './ports.ts';
import { groupAlive, processAlive, signalGroup } from './process-table.ts';
import { type Exit, MissingProgramError, notStarted, type Spawned, spawnGroup } from './spawn.ts';
import { spawnTurn } from './spawn-turns.ts';

const KILL_GRACE_MS = 2_000;
/** Time from KILL until a group that even the kernel cannot end (a hung disk) is given up. */
const KILL_WAIT_MS = 2_000;
const LONGEST_TIMER_MS = 2 ** 31 - 1;

type Cut = 'timed-out' | 'cancelled';

interface Begun {
  readonly child: Spawned;
  readonly output: Output;
}

/** Its input is a pipe that the daemon holds: when the daemon dies, `read` returns, and the whole group is killed. */
const SCRIPT = `
exec 3<&0 0</dev/null
"$0" "$@" 3<&- & program=$!
{ read -r _ <&3; kill -s KILL 0; } >/dev/null & guard=$!
exec 3<&-
wait $program; code=$?
kill -s KILL $guard
exit $code`;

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

/** Talks with services of this host at their sockets, for Commands. */
function dial(path: string, hear: (bytes: Uint8Array) => void, ended: (how: string) => void): LocalStream {
  let over = false;
  const socket = createConnection(path);
  const finish = (how: string): void => {
    if (over) return;
    over = true;
    socket.destroy();
    ended(how);
  };
  socket.on('data', (bytes) => {
    if (!over) hear(bytes);
  });
  socket.on('error', (error) => finish(hostError(error, `talk with ${path}`).message));
  socket.on('close', () => finish('it closed the connection'));
  return {
    send(bytes) {
      if (!over) socket.write(bytes);
    },
    end() {
      over = true;
      socket.destroy();
    },
  };
}

/** Runs programs that report line by line without an end, for Commands: never longer than this daemon lives. */
function follow(...[program, line, ended]: Parameters<Commands['follow']>): Cancel {
  let over = false;
  let stop: () => void = () => {};

  async function run(): Promise<Parameters<typeof ended>> {
    const output = openOutput();
    output.begin();
    try {
      const child = await spawnGroup({
        file: '/bin/sh',
        args: ['-c', SCRIPT, program.file, ...program.args],
        env: program.env,
        input: { open: true },
        stdout: { lines: (text) => void (over || line(text)) },
        stderr: output.stderr.fd,
      });
      stop = () => {
        signalGroup(child.process, 'SIGKILL');
        child.closeInput();
      };
      if (over) stop();
      const exit = await child.exit;
      child.closeInput();
      const words = output.stderr.text().trim().split('\n').at(-1) ?? '';
      const how = words === '' ? describeExit(exit) : `${describeExit(exit)}: ${words}`;
      return exit.kind === 'exited' && exit.code === 0 ? [how, words] : [how];
    } finally {
      output.close();
    }
  }

  void run()
    .catch((error: unknown): Parameters<typeof ended> => [hostError(error, `start ${program.file}`).message])
    .then(([how, warning]) => {
      if (!over) ended(how, warning);
    });
  return () => {
    over = true;
    stop();
  };
}

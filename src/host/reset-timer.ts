/**
 * The real ResetTimer: a process that resets the host through SysRq at a time that the daemon keeps postponing. It is
 * separate from the feeder, which a faulty driver can block, and which does not exist without a lease.
 *
 * The process keeps running during a package upgrade, so the layout of its file must not change.
 */
import { errorMessage, type Millis, type ResetTimer } from '#src/host/ports.ts';
import {
  LOCKED,
  launchResident,
  openSharedFile,
  type ResidentDeps,
  type SharedFile,
} from '#src/host/resident-process.ts';

/** The time (CLOCK_MONOTONIC, in ms) is written twice, so that the process can detect a torn read. */
const TIME_OFFSET = 0;
/** The PID and the start time of the process. All numbers are doubles. */
const PROCESS_OFFSET = 16;
/** The time that makes the process exit. */
const CANCELED = -1;
const INTERVAL_MS: Millis = 500;
const RESTART_MS: Millis = 2_000;
const RETRY_MS: Millis = 60_000;

/**
 * A plain file that simulates a watchdog never causes a real reset. After a downgrade, the daemon no longer postpones the
 * reset, which the process detects from that daemon's note (cluster/quorum/watchdog-note.ts).
 */
const PROGRAM = `
const [file, note, device, sysrq] = args;
const shared = fs.openSync(file, 'r');
const trigger = fs.openSync(fs.statSync(device).isCharacterDevice() ? sysrq : device + '.reset', 'a');
const time = new Float64Array(2);
function isDue() {
  const before = now();
  return fs.readSync(shared, time, 0, 16, ${TIME_OFFSET}) === 16 && time[0] === time[1] && before >= time[0];
}
for (; fs.fstatSync(shared).nlink > 0; sleep(${INTERVAL_MS})) {
  if (!isDue()) continue;
  if (time[0] === ${CANCELED} || !fs.readFileSync(note, 'utf8').includes('"hasResetTimer"')) break;
  // A daemon that has just written the note has postponed the reset before that.
  if (!isDue() || time[0] === ${CANCELED}) continue;
  fs.writeSync(trigger, 'b');
  break;
}`;

export interface ResetTimerDeps extends ResidentDeps {
  /** The path of sysrq-trigger. */
  readonly sysrq: string;
  /** Overrides the requested device. */
  readonly device?: string | undefined;
}

export function createResetTimer(deps: ResetTimerDeps): ResetTimer {
  const { commands, clock, runDirectory } = deps;
  const path = `${runDirectory}/watchdog-reset`;
  let file: SharedFile | undefined;
  let startAt: Millis = -Infinity;
  let failure: { readonly why: string; readonly at: Millis } | undefined;

  function failed(error: unknown): undefined {
    failure = { why: errorMessage(error), at: clock.now() };
  }

  async function start(shared: SharedFile, device: string): Promise<void> {
    const log = `${path}.log`;
    const args = [path, `${runDirectory}/watchdog.json`, deps.device ?? device, deps.sysrq];
    const exited = (how: string, code?: number): void => {
      // A process that was killed is replaced immediately, but an error would occur again.
      if (code === 0 || code === undefined || code === LOCKED) return;
      failed(`picket-reset exited with ${how}; see ${log}`);
      startAt = clock.now() + RETRY_MS;
    };
    startAt = Infinity;
    try {
      const program = { title: 'picket-reset', code: PROGRAM, args, lock: path, log };
      const { pid, startTicks } = await launchResident(commands, program, exited);
      shared.write(Float64Array.of(pid, startTicks), PROCESS_OFFSET);
    } finally {
      startAt = clock.now() + RESTART_MS;
    }
  }

  function update(time: Millis | undefined, device = ''): void {
    try {
      file ??= openSharedFile(path);
      if (time !== undefined) file.write(Float64Array.of(time, time), TIME_OFFSET);
      const [stored = 0, , pid = 0, startTicks = 0] = file.read(new Float64Array(4), TIME_OFFSET);
      if (stored > 0 && clock.now() >= startAt && !commands.alive({ pid, startTicks }))
        start(file, device).catch(failed);
    } catch (error) {
      failed(error);
    }
  }

  return {
    set: (device, at) => update(at === undefined ? undefined : at + (clock.origin ?? 0), device),
    cancel: () => update(CANCELED),
    due() {
      try {
        file ??= openSharedFile(path);
        const [stored = 0] = file.read(new Float64Array(1), TIME_OFFSET);
        return stored > 0 ? stored - (clock.origin ?? 0) : undefined;
      } catch (error) {
        return failed(error);
      }
    },
    failure: () => (clock.now() - (failure?.at ?? -Infinity) < 2 * RETRY_MS ? failure?.why : undefined),
  };
}

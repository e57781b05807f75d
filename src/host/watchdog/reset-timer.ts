/**
 * The real ResetTimer: a process that resets the host through SysRq at a time that the daemon keeps postponing. It is
 * separate from the feeder, which a faulty driver can block, and which does not exist without a lease.
 *
 * The process keeps running during a package upgrade, so the layout of its file must not change.
 */
import type { Millis, ResetTimer } from '#src/base/ports.ts';
import { type ResidentDeps, readTime, TIME_OFFSET, writeTime } from './resident-process.ts';
import { createSupervisor } from './resident-supervisor.ts';

/** The time that makes the process exit. */
const CANCELED = -1;
const INTERVAL_MS: Millis = 500;

/** A plain file that simulates a watchdog never causes a real reset. */
const PROGRAM = `
const [file, device, sysrq] = args;
const shared = fs.openSync(file, 'r');
const trigger = fs.openSync(fs.statSync(device).isCharacterDevice() ? sysrq : device + '.reset', 'a');
const time = new Float64Array(2);
function isDue() {
  const before = now();
  return fs.readSync(shared, time, 0, 16, ${TIME_OFFSET}) === 16 && time[0] === time[1] && before >= time[0];
}
for (; fs.fstatSync(shared).nlink > 0; sleep(${INTERVAL_MS})) {
  if (!isDue()) continue;
  if (time[0] !== ${CANCELED}) fs.writeSync(trigger, 'b');
  break;
}`;

export interface ResetTimerDeps extends ResidentDeps {
  /** The path of sysrq-trigger. */
  readonly sysrq: string;
  /** Overrides the requested device. */
  readonly device?: string | undefined;
}

export function createResetTimer(deps: ResetTimerDeps): ResetTimer {
  const { clock, runDirectory } = deps;
  const path = `${runDirectory}/watchdog-reset`;
  const { withFile, keepRunning, failure } = createSupervisor(deps, 'picket-reset', path);
  return {
    set: (device, at) =>
      withFile((file) => {
        if (at !== undefined) writeTime(file, at + (clock.origin ?? 0));
        if (readTime(file) > 0) keepRunning(PROGRAM, () => [path, deps.device ?? device, deps.sysrq]);
      }),
    cancel: () => withFile((file) => writeTime(file, CANCELED)),
    due() {
      const stored = withFile(readTime) ?? 0;
      return stored > 0 ? stored - (clock.origin ?? 0) : undefined;
    },
    failure,
  };
}

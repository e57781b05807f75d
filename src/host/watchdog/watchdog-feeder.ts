/**
 * The feeder: a process that holds the watchdog device, and feeds it until a deadline that the daemon or the keeper extends.
 * It outlives the daemon, so the device's timeout can be shorter than a stall or a restart of the daemon.
 *
 * The feeder opens or writes the device only after reading a deadline that has not passed, and a file lock admits only
 * one feeder. The calls that can follow the deadline are therefore one delayed write and one close, for which the other
 * nodes wait (cluster/ledger/watchdog-terms.ts).
 *
 * A feeder keeps running during a package upgrade, so the layout of its file must not change.
 */
import { spawn } from 'node:child_process';
import { getSystemErrorName } from 'node:util';
import {
  errorMessage,
  HostError,
  type Millis,
  type ProcessId,
  pause,
  type Watchdog,
} from '#src/base/ports.ts';
import { hostError } from '#src/host/host-error.ts';
import { requestRealTime } from '#src/host/real-time.ts';
import {
  LOCKED,
  launchResident,
  openSharedFile,
  type Program,
  type ResidentDeps,
  residentCommand,
  TIME_OFFSET,
  writeTime,
} from './resident-process.ts';

export type WatchdogFacts = Omit<Watchdog, 'feed' | 'close'>;

/** The feeder writes the number of its feedings, its PID and its start time. All numbers are doubles. */
const REPORT_OFFSET = 16;
/** The facts about the device, as JSON. The next daemon cannot open the device to determine them. */
const FACTS_OFFSET = 64;
const FACTS_BYTES = 960;
/** The deadline that makes the feeder stop the watchdog and exit. */
const DISARM = -1;

const INTERVAL_MS: Millis = 200;
const POLL_MS: Millis = 20;
const START_MS: Millis = 60_000;
const EXIT_MS: Millis = 2_000;
/** The feeder's exit code for a system error is this number plus errno. */
const ERRNO_BASE = 100;

const PROGRAM = `
const [file, device] = args;
const stat = fs.readFileSync('/proc/self/stat', 'latin1');
const report = Float64Array.of(0, process.pid, stat.slice(stat.lastIndexOf(')') + 2).split(' ')[19]);
const deadline = new Float64Array(2);
const shared = fs.openSync(file, 'r+');
try {
  for (let fd; ; sleep(${INTERVAL_MS})) {
    if (fs.readSync(shared, deadline, 0, 16, ${TIME_OFFSET}) < 16 || deadline[0] !== deadline[1]) continue;
    if (now() < deadline[0]) {
      // Opening the device feeds it too, so the first write needs a check of its own.
      if (fd === undefined) fd = fs.openSync(device, fs.constants.O_WRONLY | fs.constants.O_APPEND);
      else {
        fs.writeSync(fd, '\\0');
        report[0] += 1;
        fs.writeSync(shared, report, 0, 24, ${REPORT_OFFSET});
      }
    } else if (fd === undefined) break;
    else if (deadline[0] === ${DISARM}) {
      fs.writeSync(fd, 'V');
      break;
    }
  }
} catch (error) {
  console.error(error.message);
  process.exitCode = ${ERRNO_BASE} - error.errno;
}`;

function feederProgram(path: string, device: string): Omit<Program, 'log'> {
  return { title: 'picket-feeder', code: PROGRAM, args: [path, device], lock: path };
}

/**
 * For the keeper: returns a function that starts another feeder if the device has not been fed since its last call. The lock
 * ends that feeder if the previous one is only slow.
 */
export function createFeederCheck(path: string): (device: string) => void {
  const file = openLeaseFile(path);
  let last: number | undefined;
  return (device) => {
    const { feedings } = file.report();
    if (feedings === last) {
      const { file: program, args, env } = residentCommand(feederProgram(path, device));
      spawn(program, args, { env, detached: true, stdio: 'ignore' })
        .on('error', (error) => console.error(error.message))
        .unref();
    }
    last = feedings;
  };
}

export interface FeederRequest {
  readonly device: string;
  /** See Watchdogs.open. */
  readonly running: boolean;
  readonly leaseEnd: () => Millis;
  /** Opens the device in this process. */
  readonly openDirectly: (running: boolean) => Promise<Watchdog>;
}

/** Takes over the feeder of an earlier daemon, or starts one. Rejects with HostError. */
export async function openFeeder(deps: ResidentDeps, request: FeederRequest): Promise<Watchdog> {
  const { commands, clock } = deps;
  const { device, running, leaseEnd, openDirectly } = request;
  const file = openLeaseFile(`${deps.runDirectory}/watchdog-lease`);
  const isAlive = (): boolean => commands.alive(file.report().process);

  async function inspect(): Promise<WatchdogFacts> {
    const stored = running || isAlive() ? file.facts() : undefined;
    if (stored !== undefined) return stored;
    const { feed: _, close, ...facts } = await openDirectly(running);
    await close(!running);
    file.setFacts(facts);
    return facts;
  }

  async function hasExited(): Promise<boolean> {
    const end = clock.now() + EXIT_MS;
    while (isAlive() && clock.now() < end) await pause(clock, POLL_MS);
    return !isAlive();
  }

  async function disarm(): Promise<void> {
    file.setDeadline(DISARM);
    if (!(await hasExited())) commands.signalGroup(file.report().process, 'SIGKILL');
    await hasExited();
    // The feeder may have died before it stopped the watchdog.
    await (await openDirectly(true)).close(true);
  }

  try {
    const facts = await inspect();
    const renew = (): Millis => {
      const end = leaseEnd();
      file.setDeadline(Math.max(0, end + (clock.origin ?? 0)));
      return end;
    };
    renew();
    // A feeder that the keeper has started lacks the priority.
    if (isAlive()) void requestRealTime(commands, file.report().process.pid);
    else await start(deps, device, file, renew);
    const isStalled = createStallCheck(facts.timeout);
    let isOpen = true;
    return {
      ...facts,
      async feed() {
        if (!isOpen) return false;
        const end = renew();
        const { feedings, process } = file.report();
        if (!commands.alive(process)) throw new HostError('ESRCH', `the process that feeds ${device} exited`);
        if (!isStalled(feedings, clock.now(), end)) return true;
        // The kernel feeds the watchdog when it closes the device, which gives the next feeder a full timeout.
        commands.signalGroup(process, 'SIGKILL');
        throw new HostError('ETIMEDOUT', `the process that feeds ${device} stalled and was killed`);
      },
      async close(isDisarming) {
        if (!isOpen) return;
        isOpen = false;
        try {
          if (isDisarming) await disarm();
        } finally {
          file.close();
        }
      },
    };
  } catch (error) {
    file.close();
    throw error;
  }
}

/** Resolves when the new feeder has fed the device. */
async function start(deps: ResidentDeps, device: string, file: LeaseFile, renew: () => void): Promise<void> {
  const { commands, clock } = deps;
  const log = `${deps.runDirectory}/watchdog-feeder.log`;
  const program = { ...feederProgram(file.path, device), log };
  let failure: HostError | undefined;
  const exited = (how: string, code = 0): void => {
    const errno = ERRNO_BASE - code;
    const cause = code === LOCKED ? 'another feeder is running' : `it exited with ${how}; see ${log}`;
    failure =
      errno < 0
        ? hostError({ errno, code: getSystemErrorName(errno) }, `open the watchdog ${device}`)
        : new HostError('EIO', `cannot start the feeder: ${cause}`);
  };
  const feeder = await launchResident(commands, program, exited).catch((error: unknown) => {
    throw new HostError(
      'EIO',
      `cannot start the feeder with flock (from util-linux): ${errorMessage(error)}`,
    );
  });
  const end = clock.now() + START_MS;
  try {
    while (file.report().process.pid !== feeder.pid) {
      if (failure !== undefined) throw failure;
      if (clock.now() > end) throw new HostError('ETIMEDOUT', 'the feeder did not start');
      await pause(clock, POLL_MS);
      renew();
    }
  } catch (error) {
    commands.signalGroup(feeder, 'SIGKILL');
    throw error;
  }
}

/**
 * Detects a feeder that has not fed the device for a third of the timeout. The time in which it had no lease does not
 * count, and neither does a stall of this process, because the whole host may have been paused.
 */
function createStallCheck(timeout: Millis): (feedings: number, now: Millis, leaseEnd: Millis) => boolean {
  let last = { feedings: -1, now: 0, leaseEnd: 0, since: 0 };
  return (feedings, now, leaseEnd) => {
    const isExcused = feedings !== last.feedings || now >= last.leaseEnd || now - last.now > timeout / 3;
    last = { feedings, now, leaseEnd, since: isExcused ? now : last.since };
    return now - last.since > timeout / 3;
  };
}

/** Each method except `close` throws HostError if the file cannot be accessed. */
interface LeaseFile {
  readonly path: string;
  setDeadline(deadline: Millis): void;
  /** The PID is 0 before any feeder has fed the device. */
  report(): { readonly feedings: number; readonly process: ProcessId };
  facts(): WatchdogFacts | undefined;
  setFacts(facts: WatchdogFacts): void;
  close(): void;
}

function openLeaseFile(path: string): LeaseFile {
  const file = openSharedFile(path);
  const { read, write, close } = file;
  return {
    path,
    setDeadline: (deadline) => writeTime(file, deadline),
    report() {
      const [feedings = 0, pid = 0, startTicks = 0] = read(new Float64Array(3), REPORT_OFFSET);
      return { feedings, process: { pid, startTicks } };
    },
    facts() {
      const text = read(Buffer.alloc(FACTS_BYTES), FACTS_OFFSET).toString();
      return text.startsWith('{') ? (JSON.parse(text.split('\0')[0] ?? '') as WatchdogFacts) : undefined;
    },
    setFacts: (facts) => write(Buffer.from(`${JSON.stringify(facts)}\0`), FACTS_OFFSET),
    close,
  };
}

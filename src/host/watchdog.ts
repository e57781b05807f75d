/**
 * The real Watchdogs: Linux watchdog devices (see Documentation/watchdog/watchdog-api.rst in the kernel). Opening the
 * device starts the timer, and each byte feeds it. Writing V just before closing stops it, unless nowayout is set.
 *
 * Node has no ioctl, so wdctl from util-linux sets the timeout before the device is opened. The actual value is read
 * from sysfs. The device is accessed from its own thread, because the BMC's driver waits for the BMC in each write and
 * close.
 */

import { constants, existsSync, readFileSync } from 'node:fs';
import { basename } from 'node:path';
import { createDeviceThread, type DeviceThread } from '#src/host/device-thread.ts';
import { hostError } from '#src/host/host-error.ts';
import { type Commands, HostError, type Millis, type Watchdog, type Watchdogs } from '#src/host/ports.ts';
import { requestRealTime } from '#src/host/real-time.ts';
import type { ResidentDeps } from './resident-process.ts';
import { USUAL_PATH } from './usual-path.ts';
import { openFeeder, type WatchdogFacts } from './watchdog-feeder.ts';

const WDCTL_TIMEOUT: Millis = 5_000;
const IPMI_PARAMETERS = 'module/ipmi_watchdog/parameters';
const FEED = '\0';
const STOP = 'V';
const WDIOF_MAGICCLOSE = 0x100;

/** Driver information from sysfs. The timeout is unknown on a kernel without watchdog sysfs support. */
type DriverFacts = Omit<WatchdogFacts, 'timeout' | 'isFile'> & { readonly timeout: Millis | undefined };

const PLAIN_FILE = { identity: 'a plain file', isFile: true, isBmc: true, nowayout: false };

/** `instead` overrides the requested device. A lease requires `feeder`. */
export function createWatchdogs(
  commands: Pick<Commands, 'run'>,
  instead?: string,
  feeder?: ResidentDeps,
): Watchdogs {
  // The daemon has already reported a refusal for its other threads.
  const thread = createDeviceThread((id) => void requestRealTime(commands, id));

  async function open(device: string, timeout: Millis, running: boolean): Promise<Watchdog> {
    const { path, mode } = await thread.resolve(device).catch((error: unknown) => {
      throw hostError(error, `open the watchdog ${device}`);
    });
    if (kindOf(device, mode) === 'file')
      return hold(await openDevice(thread, device), { ...PLAIN_FILE, timeout });
    const name = basename(path);
    refuseIdle(name);
    if (!running && driverFacts(name).timeout !== timeout) {
      // Open the device first to get the system error, because wdctl's messages vary between versions.
      await closeDevice(await openDevice(thread, device), true);
      await setTimeoutOf(commands, device, timeout);
    }
    const stopsOnCrash = await stopsOnClose(name, async () => {
      // A watchdog that should be running has already been closed in this way.
      if (!running) await closeDevice(await openDevice(thread, device), false);
    });
    const opened = await openDevice(thread, device);
    const facts = { ...driverFacts(name), stopsOnCrash };
    return fedOnce(hold(opened, { ...facts, timeout: facts.timeout ?? timeout, isFile: false }), running);
  }

  return {
    async open(wanted, timeout, running, leaseEnd) {
      const device = instead ?? wanted;
      const openDirectly = (isRunning: boolean): Promise<Watchdog> => open(device, timeout, isRunning);
      if (leaseEnd === undefined) return openDirectly(running);
      if (feeder === undefined) throw new HostError('EINVAL', 'a lease requires a run directory');
      const fed = await openFeeder(feeder, { device, running, leaseEnd, openDirectly });
      // The feeder holds the device now, so the thread is not needed until the watchdog is disarmed.
      thread.release();
      return fed;
    },
  };
}

/** Opening ipmi_watchdog does not contact the BMC. Only feeding it starts the timer and shows that the BMC responds. */
async function fedOnce(watchdog: Watchdog, running: boolean): Promise<Watchdog> {
  try {
    await watchdog.feed(Infinity);
    return watchdog;
  } catch (error) {
    await watchdog.close(!running);
    throw error;
  }
}

/** Rejects a plain file in /dev, because it can only come from a shell redirection while no driver was loaded. */
function kindOf(device: string, mode: number): 'device' | 'file' {
  const type = mode & constants.S_IFMT;
  if (type === constants.S_IFCHR) return 'device';
  if ((type === constants.S_IFREG || type === constants.S_IFIFO) && !device.startsWith('/dev/'))
    return 'file';
  throw new HostError('ENOTTY', `${device} is not a watchdog device`);
}

/**
 * Reads the driver information for a device. /dev/watchdog is the legacy name for watchdog0. The BMC driver,
 * ipmi_watchdog, has only the legacy name and no entry in /sys/class/watchdog. If it owns that name, there is no
 * watchdog0.
 */
export function driverFacts(name: string, sys = '/sys'): DriverFacts {
  const own = directoryOf(name, sys);
  const ipmi = `${sys}/${IPMI_PARAMETERS}`;
  const isBmc = name === 'watchdog' && !existsSync(own) && existsSync(ipmi);
  const directory = isBmc ? ipmi : own;
  return {
    identity: isBmc ? 'IPMI' : (attribute(directory, 'identity') ?? 'unknown'),
    timeout: timeoutIn(directory),
    isBmc,
    nowayout: attribute(directory, 'nowayout') === (isBmc ? 'Y' : '1'),
  };
}

function directoryOf(name: string, sys: string): string {
  return `${sys}/class/watchdog/${name === 'watchdog' ? 'watchdog0' : name}`;
}

/**
 * Whether the kernel stops the watchdog even if it is closed without V, because the driver lacks the magic close
 * feature. Linux before 6.4 does not list a driver's features in sysfs, so `close` must try it.
 */
export async function stopsOnClose(name: string, close: () => Promise<void>, sys = '/sys'): Promise<boolean> {
  const directory = directoryOf(name, sys);
  if (attribute(directory, 'nowayout') !== '0') return false;
  const options = attribute(directory, 'options');
  if (options !== undefined) return (Number(options) & WDIOF_MAGICCLOSE) === 0;
  await close();
  return attribute(directory, 'state') === 'inactive';
}

/** Throws HostError for a BMC watchdog with action=none, which accepts feeding but runs no timer. */
export function refuseIdle(name: string, sys = '/sys'): void {
  if (!driverFacts(name, sys).isBmc || attribute(`${sys}/${IPMI_PARAMETERS}`, 'action') !== 'none') return;
  throw new HostError(
    'EINVAL',
    'it cannot reset the host because ipmi_watchdog has action=none; load the module with action=reset',
  );
}

function attribute(directory: string, name: string): string | undefined {
  try {
    return readFileSync(`${directory}/${name}`, 'latin1').trim();
  } catch {
    // Without watchdog sysfs support, the requested values are assumed to apply.
    return undefined;
  }
}

function timeoutIn(directory: string): Millis | undefined {
  const seconds = Number(attribute(directory, 'timeout') ?? Number.NaN);
  return Number.isNaN(seconds) ? undefined : seconds * 1_000;
}

/** Sets the timeout. wdctl stops the watchdog, so call this only while the watchdog is not protecting any service. */
async function setTimeoutOf(commands: Pick<Commands, 'run'>, device: string, timeout: Millis): Promise<void> {
  const seconds = String(Math.round(timeout / 1_000));
  const outcome = await commands.run({
    file: 'wdctl',
    args: ['--settimeout', seconds, device],
    env: { PATH: USUAL_PATH, LC_ALL: 'C' },
    timeout: WDCTL_TIMEOUT,
  });
  if (outcome.kind === 'exited' && outcome.code === 0) return;
  const detail =
    outcome.kind === 'exited' ? outcome.stderr.trim() || `exit code ${outcome.code}` : outcome.kind;
  const missing = outcome.kind === 'not-started' ? 'wdctl (from util-linux) is missing' : detail;
  throw new HostError('EINVAL', `cannot set the timeout of ${device} to ${seconds} s: ${missing}`);
}

interface OpenDevice {
  readonly thread: DeviceThread;
  readonly device: string;
  readonly fd: number;
}

async function openDevice(thread: DeviceThread, device: string): Promise<OpenDevice> {
  try {
    // Omit O_CREAT, so that a wrong name does not create a file. Node always adds O_CLOEXEC.
    return { thread, device, fd: await thread.open(device, constants.O_WRONLY | constants.O_APPEND) };
  } catch (error) {
    throw hostError(error, `open the watchdog ${device}`);
  }
}

function hold(opened: OpenDevice, facts: WatchdogFacts): Watchdog {
  const { thread, device, fd } = opened;
  let isOpen = true;
  return {
    ...facts,
    async feed(within) {
      try {
        return isOpen && (await thread.write(fd, FEED, within));
      } catch (error) {
        const failure = hostError(error, `feed the watchdog ${device}`);
        // ipmi_watchdog returns EINVAL for every request that the BMC rejects.
        if (!facts.isBmc || failure.code !== 'EINVAL') throw failure;
        throw new HostError(
          failure.code,
          `this host's BMC rejected the attempt to feed ${device}; see dmesg for the reason`,
        );
      }
    },
    async close(disarm) {
      if (!isOpen) return;
      isOpen = false;
      await closeDevice(opened, disarm);
    },
  };
}

async function closeDevice({ thread, device, fd }: OpenDevice, disarm: boolean): Promise<void> {
  try {
    if (disarm) await thread.write(fd, STOP, Infinity);
  } catch (error) {
    throw hostError(error, `stop the watchdog ${device}`);
  } finally {
    await thread.close(fd).catch(() => {}); // The kernel releases the descriptor even if it reports an error.
  }
}

/**
 * The real Watchdogs: Linux watchdog devices (see Documentation/watchdog/watchdog-api.rst in the kernel). Opening the
 * device starts the timer, and each byte feeds it. Writing V just before closing stops it, unless nowayout is set.
 *
 * The device is accessed from its own thread, because the BMC's driver waits for the BMC in each write and close.
 */
import { constants } from 'node:fs';
import { basename } from 'node:path';
import { type Commands, HostError, type Millis, type Watchdog, type Watchdogs } from '#src/base/ports.ts';
import { createDeviceThread, type DeviceThread } from '#src/host/device-thread.ts';
import { hostError } from '#src/host/host-error.ts';
import { requestRealTime } from '#src/host/real-time.ts';
import type { ResidentDeps } from './resident-process.ts';
import {
  configureDriver,
  driverFacts,
  loadListedDrivers,
  pretimeoutOf,
  refuseIdle,
  stopsOnClose,
} from './watchdog-driver.ts';
import { openFeeder, type WatchdogFacts } from './watchdog-feeder.ts';

const FEED = '\0';
const STOP = 'V';

const PLAIN_FILE = { identity: 'a plain file', isFile: true, isBmc: false, nowayout: false };

/** `instead` overrides the requested device. A lease requires `feeder`. */
export function createWatchdogs(
  commands: Pick<Commands, 'run'>,
  instead?: string,
  feeder?: ResidentDeps,
): Watchdogs {
  // The daemon has already reported a refusal for its other threads.
  const thread = createDeviceThread((id) => void requestRealTime(commands, id));

  async function open(device: string, timeout: Millis, running: boolean): Promise<Watchdog> {
    if (device.startsWith('/dev/watchdog'))
      await thread.resolve(device).catch(() => loadListedDrivers(commands));
    const { path, mode } = await thread.resolve(device).catch((error: unknown) => {
      throw hostError(error, `open the watchdog ${device}`);
    });
    if (kindOf(device, mode) === 'file')
      return hold(await openDevice(thread, device), { ...PLAIN_FILE, timeout });
    const name = basename(path);
    refuseIdle(name);
    if (!running && (driverFacts(name).timeout !== timeout || pretimeoutOf(name) > 0)) {
      // Open the device first to get the system error, because wdctl's messages vary between versions.
      await closeDevice(await openDevice(thread, device), true);
      await configureDriver(commands, { device, name, timeout });
    }
    const stopsOnCrash = await stopsOnClose(name, async () => {
      // A watchdog that should be running has already been closed in this way.
      if (!running) await closeDevice(await openDevice(thread, device), false);
    });
    const opened = await openDevice(thread, device);
    const facts = { ...driverFacts(name), stopsOnCrash, pretimeout: 1_000 * pretimeoutOf(name) };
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

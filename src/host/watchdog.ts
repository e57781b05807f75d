/**
 * The real Watchdogs: Linux' watchdog devices (Documentation/watchdog/watchdog-api.rst of the kernel). Opening one
 * starts it, each byte feeds it, and the byte V right before the close stops it, unless the driver was told never to
 * (nowayout).
 *
 * The timeout is set by wdctl of util-linux before the device is opened, as node has no ioctl; sysfs has the actual
 * value.
 */
import {
  closeSync,
  constants,
  existsSync,
  openSync,
  readFileSync,
  realpathSync,
  statSync,
  writeSync,
} from 'node:fs';
import { basename } from 'node:path';
import { hostError } from '#src/host/host-error.ts';
import { type Commands, HostError, type Millis, type Watchdog, type Watchdogs } from '#src/host/ports.ts';

const PATH = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';
const WDCTL_TIMEOUT: Millis = 5_000;
const IPMI_PARAMETERS = 'module/ipmi_watchdog/parameters';
const FEED = Buffer.from('\0');
const STOP = Buffer.from('V');

type Facts = Omit<Watchdog, 'feed' | 'close'>;

/** What sysfs tells of a driver; a kernel without sysfs for watchdogs tells no timeout. */
type DriverFacts = Omit<Facts, 'timeout' | 'isFile'> & { readonly timeout: Millis | undefined };

const PLAIN_FILE = { identity: 'a plain file', isFile: true, isBmc: true, nowayout: false };

/** `instead`: the device to open, whichever is asked for. */
export function createWatchdogs(commands: Pick<Commands, 'run'>, instead?: string): Watchdogs {
  return {
    async open(wanted, timeout, running) {
      const device = instead ?? wanted;
      if (lookAt(device) === 'file') return hold(openDevice(device), device, { ...PLAIN_FILE, timeout });
      const name = basename(realpathSync(device));
      refuseIdle(name);
      if (!running && driverFacts(name).timeout !== timeout) await setTimeoutOf(commands, device, timeout);
      const fd = openDevice(device);
      const facts = driverFacts(name);
      return fedOnce(
        hold(fd, device, { ...facts, timeout: facts.timeout ?? timeout, isFile: false }),
        running,
      );
    },
  };
}

/** ipmi_watchdog is opened without a word to the BMC: only a feeding starts its timer, and shows that the BMC answers. */
function fedOnce(watchdog: Watchdog, running: boolean): Watchdog {
  try {
    watchdog.feed();
    return watchdog;
  } catch (error) {
    watchdog.close(!running);
    throw error;
  }
}

/** Kind of the watchdog. A plain file under /dev is refused: a redirection left it there while no driver was loaded. */
function lookAt(device: string): 'device' | 'file' {
  let found: ReturnType<typeof statSync>;
  try {
    found = statSync(device);
  } catch (error) {
    throw hostError(error, `open the watchdog ${device}`);
  }
  if (found.isCharacterDevice()) return 'device';
  if (found.isFile() && !device.startsWith('/dev/')) return 'file';
  throw new HostError('ENOTTY', `${device} is no watchdog device`);
}

/**
 * Facts of the driver behind a device of that name. /dev/watchdog is the old name of watchdog0. The driver of BMCs,
 * ipmi_watchdog, has only the old name and no folder among the others; where it holds that name, there is no watchdog0.
 */
export function driverFacts(name: string, sys = '/sys'): DriverFacts {
  const own = `${sys}/class/watchdog/${name === 'watchdog' ? 'watchdog0' : name}`;
  const ipmi = `${sys}/${IPMI_PARAMETERS}`;
  const isBmc = name === 'watchdog' && !existsSync(own) && existsSync(ipmi);
  const folder = isBmc ? ipmi : own;
  return {
    identity: isBmc ? 'IPMI' : (attribute(folder, 'identity') ?? 'unknown'),
    timeout: timeoutIn(folder),
    isBmc,
    nowayout: attribute(folder, 'nowayout') === (isBmc ? 'Y' : '1'),
  };
}

/** Throws HostError for a BMC's watchdog that is told to do nothing: it takes each feeding, and no timer runs. */
export function refuseIdle(name: string, sys = '/sys'): void {
  if (!driverFacts(name, sys).isBmc || attribute(`${sys}/${IPMI_PARAMETERS}`, 'action') !== 'none') return;
  throw new HostError(
    'EINVAL',
    'it resets nothing, as ipmi_watchdog has action=none: load it with action=reset',
  );
}

function attribute(folder: string, name: string): string | undefined {
  try {
    return readFileSync(`${folder}/${name}`, 'latin1').trim();
  } catch {
    // A kernel without sysfs for watchdogs: what was asked for is taken to be so.
    return undefined;
  }
}

function timeoutIn(folder: string): Millis | undefined {
  const seconds = Number(attribute(folder, 'timeout') ?? Number.NaN);
  return Number.isNaN(seconds) ? undefined : seconds * 1_000;
}

/** Sets the timeout with wdctl, which opens and stops the device: only for one that takes care of nothing yet. */
async function setTimeoutOf(commands: Pick<Commands, 'run'>, device: string, timeout: Millis): Promise<void> {
  // The device is opened here first for the system's own error: wdctl's message depends on its version.
  closeDevice(openDevice(device), device, true);
  const seconds = String(Math.round(timeout / 1_000));
  const outcome = await commands.run({
    file: 'wdctl',
    args: ['--settimeout', seconds, device],
    env: { PATH, LC_ALL: 'C' },
    timeout: WDCTL_TIMEOUT,
  });
  if (outcome.kind === 'exited' && outcome.code === 0) return;
  const words =
    outcome.kind === 'exited' ? outcome.stderr.trim() || `exit code ${outcome.code}` : outcome.kind;
  const missing = outcome.kind === 'not-started' ? 'wdctl of util-linux is missing' : words;
  throw new HostError('EINVAL', `the timeout of ${device} can't be set to ${seconds} s: ${missing}`);
}

function openDevice(device: string): number {
  try {
    // Without O_CREAT, as a wrong name must not become a file. Node always adds O_CLOEXEC.
    return openSync(device, constants.O_WRONLY | constants.O_APPEND);
  } catch (error) {
    throw hostError(error, `open the watchdog ${device}`);
  }
}

function hold(fd: number, device: string, facts: Facts): Watchdog {
  let isOpen = true;
  return {
    ...facts,
    feed() {
      if (!isOpen) return;
      try {
        writeSync(fd, FEED);
      } catch (error) {
        const failure = hostError(error, `feed the watchdog ${device}`);
        // ipmi_watchdog has this one error for whatever its BMC refuses.
        if (!facts.isBmc || failure.code !== 'EINVAL') throw failure;
        throw new HostError(
          failure.code,
          `the BMC of this host takes no feeding of ${device}: dmesg says why`,
        );
      }
    },
    close(disarm) {
      if (!isOpen) return;
      isOpen = false;
      closeDevice(fd, device, disarm);
    },
  };
}

function closeDevice(fd: number, device: string, disarm: boolean): void {
  try {
    if (disarm) writeSync(fd, STOP);
  } catch (error) {
    throw hostError(error, `stop the watchdog ${device}`);
  } finally {
    closeSync(fd);
  }
}

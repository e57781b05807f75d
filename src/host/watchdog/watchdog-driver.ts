/**
 * Loads, inspects and configures the driver of a watchdog. Node has no ioctl, so wdctl from util-linux changes the
 * settings before the device is opened, and the actual values are read from sysfs.
 */
import { existsSync, readFileSync } from 'node:fs';
import { type Commands, HostError, type Millis } from '#src/base/ports.ts';
import { USUAL_PATH } from '#src/base/usual-path.ts';
import type { WatchdogFacts } from './watchdog-feeder.ts';

const COMMAND = { env: { PATH: USUAL_PATH, LC_ALL: 'C' }, timeout: 5_000 };
const IPMI_PARAMETERS = 'module/ipmi_watchdog/parameters';
const WDIOF_MAGICCLOSE = 0x100;

/** Driver information from sysfs. The timeout is unknown on a kernel without watchdog sysfs support. */
type DriverFacts = Omit<WatchdogFacts, 'timeout' | 'isFile'> & { readonly timeout: Millis | undefined };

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
  if (options !== undefined) return lacksMagicClose(options);
  await close();
  return attribute(directory, 'state') === 'inactive';
}

/** Throws HostError for a BMC timer with action=none, which accepts feeding but runs no timer. */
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

/** `options` is the sysfs attribute of that name. */
export function lacksMagicClose(options: string): boolean {
  return (Number(options) & WDIOF_MAGICCLOSE) === 0;
}

/** How many seconds before its timeout the watchdog raises an interrupt, which usually panics the host. */
export function pretimeoutOf(name: string, sys = '/sys'): number {
  const directory = driverFacts(name, sys).isBmc ? `${sys}/${IPMI_PARAMETERS}` : directoryOf(name, sys);
  return Number(attribute(directory, 'pretimeout') ?? 0);
}

/**
 * Sets the timeout and clears the pretimeout, or throws HostError. wdctl stops the watchdog, so call this only while the
 * watchdog is not protecting any service.
 */
export async function configureDriver(
  commands: Pick<Commands, 'run'>,
  { device, name, timeout }: { readonly device: string; readonly name: string; readonly timeout: Millis },
  sys = '/sys',
): Promise<void> {
  async function wdctl(option: string, seconds: number): Promise<string | undefined> {
    const outcome = await commands.run({
      ...COMMAND,
      file: 'wdctl',
      args: [option, String(seconds), device],
    });
    if (outcome.kind === 'not-started') return 'wdctl (from util-linux) is missing';
    if (outcome.kind !== 'exited') return outcome.kind;
    return outcome.code === 0 ? undefined : outcome.stderr.trim() || `exit code ${outcome.code}`;
  }
  const pretimeout = (): number => pretimeoutOf(name, sys);
  if (pretimeout() > 0) await wdctl('--setpretimeout', 0);
  // util-linux before 2.38 lacks that option. HPE's driver also drops its pretimeout of 9 s if the timeout is no longer.
  if (pretimeout() >= 9) await wdctl('--settimeout', pretimeout());
  const seconds = Math.round(timeout / 1_000);
  const failure = await wdctl('--settimeout', seconds);
  if (failure !== undefined)
    throw new HostError('EINVAL', `cannot set the timeout of ${device} to ${seconds} s: ${failure}`);
  // With nowayout, the watchdog is running by now, so a refusal would reset the host at every boot.
  if (pretimeout() > 0 && !driverFacts(name, sys).nowayout)
    throw new HostError(
      'EINVAL',
      `its pretimeout cannot be cleared, and could panic the host ${pretimeout()} s before the timeout; load the driver with pretimeout=0`,
    );
}

const LOAD_LISTED = `for module in $(grep -shE '^[[:space:]]*[[:alnum:]_-]+[[:space:]]*$' /etc/modules-load.d/*.conf); do
  case $(modinfo -n -- "$module") in */drivers/watchdog/*) modprobe -- "$module" ;; esac
done`;

/** Loads the watchdog drivers that /etc/modules-load.d lists. Ubuntu blacklists them, so systemd skips them at boot. */
export async function loadListedDrivers(commands: Pick<Commands, 'run'>): Promise<void> {
  await commands.run({ ...COMMAND, file: 'sh', args: ['-c', LOAD_LISTED] });
}

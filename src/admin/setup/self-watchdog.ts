/** Inspects a host's watchdog before self-fencing is set up. The device is not opened, because that would start it. */
import { HostError, type Shell } from '#src/base/ports.ts';
import { commandLine } from '#src/conditions/step.ts';
import { watchdogFlaw } from '#src/fencing/watchdog-suitability.ts';
import { lacksMagicClose } from '#src/host/watchdog/watchdog-driver.ts';
import { readFacts } from './facts.ts';

export interface Unsuitable {
  /** The cause and its remedy. */
  readonly why: string;
  /** Whether an operator may accept this watchdog with --watchdog-fallback. */
  readonly mayOverride: boolean;
}

/** Resolves with undefined if the watchdog is suitable. `shell` is undefined if the login as root failed. */
export async function checkSelfWatchdog(
  shell: Shell | undefined,
  device: string,
): Promise<Unsuitable | undefined> {
  const doubt = (why: string): Unsuitable => ({ why, mayOverride: true });
  const flaw = (why: string): Unsuitable => ({ why, mayOverride: false });
  const facts = await (shell && readWatchdog(shell, device))?.catch((error: unknown) => {
    if (!(error instanceof HostError)) throw error;
  });
  if (facts === undefined) return doubt('its watchdog cannot be inspected without an SSH login as root');
  const { exists, isBmc, identity, state, isOurs, nowayout, options, hypervisor } = facts;
  if (exists === '')
    return flaw(
      `it has no ${device}. Load the chipset's driver (iTCO_wdt, sp5100_tco or wdat_wdt), and list it in /etc/modules-load.d`,
    );
  if (state === 'active' && isOurs === '')
    return flaw(
      `another program uses ${device}. Stop it, or set RuntimeWatchdogSec=off in /etc/systemd/system.conf and run systemctl daemon-reexec`,
    );
  const found = watchdogFlaw({
    identity,
    isBmc: isBmc !== '' && device === '/dev/watchdog',
    stopsOnCrash: options !== '' && nowayout === '0' && lacksMagicClose(options),
  });
  if (found !== undefined) return { why: found.condition.text, mayOverride: found.mayOverride };
  if (hypervisor !== '' && hypervisor !== 'none')
    return doubt(`it is a virtual machine (${hypervisor}), whose watchdog stops while the machine is paused`);
  if (identity === '') return doubt(`the kernel does not report the driver of ${device}`);
  if (nowayout === '1')
    return doubt('its watchdog cannot be stopped (nowayout), so stopping Picket would reset the host');
  return undefined;
}

function readWatchdog(shell: Shell, device: string) {
  const path = commandLine({ command: [device] });
  // /dev/watchdog is the legacy name of watchdog0.
  const attribute = (name: string): string =>
    `cat /sys/class/watchdog/$(readlink -f ${path} | sed 's,.*/,,; s/^watchdog$/&0/')/${name}`;
  return readFacts(shell, {
    exists: `ls ${path}`,
    // Any driver other than ipmi_watchdog that provides /dev/watchdog also has watchdog0.
    isBmc:
      '[ -d /sys/module/ipmi_watchdog ] && [ -c /dev/watchdog ] && [ ! -e /sys/class/watchdog/watchdog0 ] && echo yes',
    identity: attribute('identity'),
    state: attribute('state'),
    nowayout: attribute('nowayout'),
    options: attribute('options'),
    isOurs: 'ls /run/picket/watchdog.json',
    hypervisor: 'systemd-detect-virt --vm',
  });
}

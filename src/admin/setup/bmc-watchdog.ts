/** Loads the drivers through which a host feeds the timer of its BMC. No driver is ever unloaded or blacklisted. */
import { HostError, type Millis, type Shell } from '#src/base/ports.ts';
import type { NodeConfig } from '#src/config/model.ts';
import { canReadTimer } from '#src/fencing/agents/device-list.ts';
import { PATH_LINE } from './inventory.ts';
import { type HostWatchdogs, IS_BMC_DEVICE } from './watchdog-inventory.ts';

/** `ipmi_devintf` serves `<bmc_timer>`. `ipmi_watchdog` serves a cluster that uses the BMC timer as its `<watchdog>`. */
export type TimerDriver = 'ipmi_devintf' | 'ipmi_watchdog';

export const LOAD_FILES: Readonly<Record<TimerDriver, string>> = {
  ipmi_devintf: '/etc/modules-load.d/picket-ipmi.conf',
  ipmi_watchdog: '/etc/modules-load.d/picket-watchdog.conf',
};

export interface Obstacle {
  readonly why: string;
  readonly remedy?: string;
}

const WITHIN: Millis = 120_000;
const PARAMETERS = '/sys/module/ipmi_watchdog/parameters';
const SETTLE = 'udevadm settle --timeout=10 || :';

/** Returns the reason why the host cannot use the driver. A timer that is in use is never touched. */
export function findObstacle(
  driver: TimerDriver,
  host: HostWatchdogs,
  node: Pick<NodeConfig, 'fence'>,
): Obstacle | undefined {
  if (!host.hasBmc) return { why: 'it has no local BMC (/dev/ipmi0)' };
  if (!canReadTimer(node))
    return { why: 'its fence agent cannot read the timer, which requires fence_ipmi without ipmitool' };
  if (host.isBmcTimerInUse)
    return {
      why: 'another program or the firmware uses the BMC timer as a watchdog',
      remedy: 'stop and disable that program, such as bmc-watchdog or a vendor agent',
    };
  return driver === 'ipmi_watchdog' ? watchdogObstacle(host, node) : undefined;
}

/** ipmi_watchdog registers only the name /dev/watchdog, and only if no other driver has it. */
function watchdogObstacle(host: HostWatchdogs, node: Pick<NodeConfig, 'fence'>): Obstacle | undefined {
  const remedy = 'convert the cluster to <bmc_timer/>; picket doctor shows the steps';
  if (host.hasOtherWatchdog) return { why: 'another driver provides its /dev/watchdog', remedy };
  if (node.fence.some(({ self }) => self === true))
    return { why: 'self-fencing requires a watchdog that also works if the BMC fails or restarts', remedy };
  if (host.isUsedBySystemd) return { why: 'systemd is configured to use the watchdog', remedy };
  const [option] = /\b(?:action=none|(?:nowayout|start_now)=[1yY])/.exec(host.moduleOptions) ?? [];
  return option === undefined ? undefined : { why: `ipmi_watchdog is configured with ${option}`, remedy };
}

const LOAD: Readonly<Record<TimerDriver, string>> = {
  ipmi_devintf: `[ -c /dev/ipmi0 ] || { modprobe -a ipmi_si ipmi_devintf; ${SETTLE}; }
[ -c /dev/ipmi0 ] || { echo 'the IPMI drivers did not create /dev/ipmi0; see dmesg'; exit 1; }`,
  // The module loads without an error even if it cannot register the device.
  ipmi_watchdog: `modprobe ipmi_watchdog; ${SETTLE}
${IS_BMC_DEVICE} || { echo 'ipmi_watchdog did not register /dev/watchdog; see dmesg'; exit 1; }
[ "$(cat ${PARAMETERS}/nowayout)" = N ] || { echo 'the watchdog could not be stopped again (nowayout)'; exit 1; }`,
};

/** Loads the driver and verifies its device, without opening it. Resolves with the reason if that fails. */
export function loadDriver(shell: Shell, driver: TimerDriver): Promise<string | undefined> {
  return attempt(shell, LOAD[driver]);
}

/** Loads the driver at every boot, with ipmi_si if the BMC needs it. Resolves with the reason if that fails. */
export function persistDriver(shell: Shell, driver: TimerDriver): Promise<string | undefined> {
  const file = LOAD_FILES[driver];
  return attempt(
    shell,
    `umask 022
mkdir -p /etc/modules-load.d
add() { grep -qsxF "$1" ${file} || echo "$1" >>${file}; }
if ls /sys/bus/*/drivers/ipmi_si/*/driver >/dev/null 2>&1; then add ipmi_si; fi
add ${driver}
sync`,
  );
}

async function attempt(shell: Shell, script: string): Promise<string | undefined> {
  try {
    const { code, stdout } = await shell.run(`${PATH_LINE}exec 2>&1\nset -e\n${script}`, WITHIN);
    return code === 0 ? undefined : stdout.trim().split('\n').at(-1) || `exit code ${code}`;
  } catch (error) {
    if (!(error instanceof HostError)) throw error;
    return error.message;
  }
}

/**
 * Makes the BMC's watchdog the /dev/watchdog of a host.
 *
 * The kernel's ipmi_watchdog registers only that legacy name, and only if no other driver has it. The module loads
 * without an error either way, and it stops the BMC's timer when it does.
 */
import type { NodeConfig } from '#src/config/model.ts';
import { canReadTimer } from '#src/fencing/agents/device-list.ts';
import { HostError, type Millis, type Shell } from '#src/host/ports.ts';
import { PATH_LINE } from './inventory.ts';
import { type HostWatchdogs, IS_BMC_DEVICE } from './watchdog-inventory.ts';

export const LOAD_FILE = '/etc/modules-load.d/picket-watchdog.conf';
export const BLACKLIST_FILE = '/etc/modprobe.d/picket-watchdog.conf';

export interface WatchdogChange {
  /** Whether ipmi_watchdog does not provide /dev/watchdog yet. */
  readonly loads: boolean;
  /** The modules of unused watchdogs, which are unloaded and blacklisted. */
  readonly replaces: readonly string[];
}

export interface Obstacle {
  readonly why: string;
  readonly remedy?: string;
}

/** The modules that provide nothing but a watchdog, by their identity in sysfs. hpwdt also handles NMIs. */
const REPLACEABLE: ReadonlyMap<string, string> = new Map([
  ['iTCO_wdt', 'iTCO_wdt'],
  ['SP5100 TCO timer', 'sp5100_tco'],
  ['wdat_wdt', 'wdat_wdt'],
  ['Software Watchdog', 'softdog'],
]);
const WITHIN: Millis = 120_000;
const PARAMETERS = '/sys/module/ipmi_watchdog/parameters';

/** Decides what must change on a host. A watchdog that is in use, or configured for use, is never touched. */
export function planWatchdog(
  host: HostWatchdogs,
  node: Pick<NodeConfig, 'fence'>,
): WatchdogChange | Obstacle {
  const { hasBmc, isBmcDevice, others, holders, moduleOptions } = host;
  if (!hasBmc) return { why: 'it has no local BMC (/dev/ipmi0)' };
  if (node.fence.some(({ self }) => self === true))
    return { why: 'self-fencing requires a watchdog that also works if the BMC fails or restarts' };
  if (!canReadTimer(node))
    return { why: 'its fence agent cannot read the watchdog, which requires fence_ipmi without ipmitool' };
  if (host.isUsedBySystemd)
    return {
      why: 'systemd is configured to use the watchdog',
      remedy: 'set RuntimeWatchdogSec=off in /etc/systemd/system.conf, and run systemctl daemon-reexec',
    };
  if (holders.length > 0)
    return { why: `${holders[0]} is using a watchdog`, remedy: 'stop and disable that program' };
  if (host.isBmcTimerRunning)
    return {
      why: "the BMC's watchdog timer is already running",
      remedy: 'stop and disable the program that feeds it, such as bmc-watchdog or a vendor agent',
    };
  const [option] = /\b(?:action=none|(?:nowayout|start_now)=[1yY])/.exec(moduleOptions) ?? [];
  if (option !== undefined)
    return {
      why: `ipmi_watchdog is configured with ${option}`,
      remedy: 'remove that option from /etc/modprobe.d or the kernel command line',
    };
  if (isBmcDevice) return { loads: false, replaces: [] };
  const kept = others.find(({ identity, isIdle }) => !isIdle || !REPLACEABLE.has(identity));
  if (kept !== undefined)
    return {
      why: `another watchdog (${kept.identity}) ${kept.isIdle ? 'claims /dev/watchdog' : 'may be running'}`,
      remedy: `if that watchdog is not needed, add "blacklist ${REPLACEABLE.get(kept.identity) ?? (kept.module || 'MODULE')}" to ${BLACKLIST_FILE} and reboot`,
    };
  return {
    loads: true,
    replaces: [...new Set(others.flatMap(({ identity }) => REPLACEABLE.get(identity) ?? []))],
  };
}

/** Loads the driver and verifies the device, without opening it. Resolves with the reason if that fails. */
export function loadWatchdog(shell: Shell, { loads, replaces }: WatchdogChange): Promise<string | undefined> {
  // The kernel refuses to unload a module whose device has been opened in the meantime.
  const load = `${replaces.map((module) => `modprobe -r ${module}\n`).join('')}[ ! -d ${PARAMETERS} ] || rmmod ipmi_watchdog
modprobe ipmi_watchdog
udevadm settle --timeout=10 || :`;
  return attempt(
    shell,
    `${loads ? load : ''}
${IS_BMC_DEVICE} || { echo 'ipmi_watchdog did not register /dev/watchdog; see dmesg'; exit 1; }
[ "$(cat ${PARAMETERS}/nowayout)" = N ] || { echo 'the watchdog could not be stopped again (nowayout)'; exit 1; }`,
  );
}

/** Reverts `loadWatchdog`, even one that failed halfway. Resolves with the reason if that fails. */
export async function unloadWatchdog(
  shell: Shell,
  { loads, replaces }: WatchdogChange,
): Promise<string | undefined> {
  if (!loads) return undefined;
  const restore = replaces.map((module) => `modprobe ${module}`);
  return attempt(shell, [`[ ! -d ${PARAMETERS} ] || rmmod ipmi_watchdog`, ...restore].join('\n'));
}

/** Makes the change apply at every boot. Resolves with the reason if that fails. */
export function persistWatchdog(shell: Shell, { replaces }: WatchdogChange): Promise<string | undefined> {
  const lines = [
    ...replaces.map((module) => `add 'blacklist ${module}' ${BLACKLIST_FILE}`),
    `add ipmi_watchdog ${LOAD_FILE}`,
  ];
  return attempt(
    shell,
    `umask 022
add() { mkdir -p "\${2%/*}"; grep -qsxF "$1" "$2" || echo "$1" >>"$2"; }
${lines.join('\n')}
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

/** Inspects a host before the cluster exists, with one shell script that runs locally or over SSH. */
import { canonicalIp } from '#src/base/address.ts';
import { LIST_ADDRESSES, parseInterfaces } from '#src/base/interfaces.ts';
import { HostError, type Interface, type Millis, type Shell } from '#src/base/ports.ts';
import { USUAL_PATH } from '#src/base/usual-path.ts';
import { LOCAL_BMCS } from '#src/fencing/drivers/select.ts';
import { LIST_ROUTES, type LinkUses, parseLinkUses } from '#src/preflight/link-use.ts';

export interface HostInventory {
  /** The output of `uname -n`, which the node name must match. */
  readonly name: string;
  readonly isRoot: boolean;
  readonly interfaces: readonly Interface[];
  readonly linkUses: LinkUses;
  /** The default gateways that respond to ping. */
  readonly gateways: readonly string[];
  /** The address of the host's BMC, if it can be detected. */
  readonly bmc: string | undefined;
  readonly guests: readonly string[];
  /** The configured DRBD resources. */
  readonly drbd: readonly string[];
  readonly hasWatchdog: boolean;
  readonly watchdogs: HostWatchdogs;
  readonly picket: 'missing' | 'installed' | 'running';
  /** Whether a cluster.conf from cman and rgmanager exists. Picket reads it if there is no cluster.xml. */
  readonly hasOldConfig: boolean;
  /** The file names in Picket's configuration directory. */
  readonly files: readonly string[];
}

/** The configuration directory on every host. */
export const CONFIG_DIRECTORY = '/etc/picket';

/** Sets the standard PATH for root, which may be incomplete over SSH. */
export const PATH_LINE = `export LC_ALL=C PATH=${USUAL_PATH}\n`;
const BMC_PROBES = LOCAL_BMCS.map(({ address }) => address);

export interface HostWatchdogs {
  /** Whether the host has an IPMI device, or its firmware lists a BMC whose drivers are not loaded. */
  readonly hasBmc: boolean;
  /** Whether the BMC timer is running with an action. */
  readonly isBmcTimerInUse: boolean;
}

/** SMBIOS describes the interface to the BMC in a structure of type 38. */
const HAS_BMC = [...BMC_PROBES.map(({ condition }) => condition), '[ -d /sys/firmware/dmi/entries/38-0 ]'];

/** Uses the `part` function of the inventory script. */
const WATCHDOG_PARTS = `if ${HAS_BMC.join(' || ')}; then
  part local-bmc echo yes
  part bmc-timer ipmitool mc watchdog get
fi`;

/** Each part has its own timeout, so that a hung libvirt affects only one part of the output. */
const SCRIPT = `${PATH_LINE}part() { echo "== $1"; shift; timeout 10 "$@" 2>/dev/null; echo; }
part name uname -n
part user id -u
part interfaces ip ${LIST_ADDRESSES.join(' ')} up
part routes ip ${LIST_ROUTES.join(' ')}
part speeds sh -c 'grep -H . /sys/class/net/*/speed'
for route in $( (ip route show default; ip -6 route show default) 2>/dev/null | sed -n 's/.* via \\([^ ]*\\).*/\\1/p' | sort -u); do
  ping -c 1 -W 1 "$route" >/dev/null 2>&1 && part gateway echo "$route"
done
${BMC_PROBES.map(({ condition, command }) => `if ${condition}; then part bmc ${command}; fi`).join('\n')}
part guests virsh list --all --name
part drbd drbdadm sh-resources
part watchdog ls /dev/watchdog
${WATCHDOG_PARTS}
part program sh -c 'command -v picketd'
part unit systemctl is-active picket.service
part old ls /etc/cluster/cluster.conf
part files ls ${CONFIG_DIRECTORY}
true`;
/** Up to seven parts may each hang for 10 s. */
const PROBE_TIMEOUT_MS: Millis = 90_000;

/** Inspects the shell's host. `login` is extra time in ms for an interactive login. Rejects with HostError. */
export async function readInventory(shell: Shell, login: Millis = 0): Promise<HostInventory> {
  return parseHostInventory((await shell.run(SCRIPT, PROBE_TIMEOUT_MS + login)).stdout);
}

/** Never throws. Values that the host did not report are empty. */
export function parseHostInventory(text: string): HostInventory {
  const parts = new Map<string, string>();
  for (const piece of text.split(/^== /m).slice(1)) {
    const [name = ''] = piece.split('\n', 1);
    parts.set(name, `${parts.get(name) ?? ''}${piece.slice(name.length + 1)}`);
  }
  const fields = (part: string): readonly string[] =>
    (parts.get(part) ?? '').split(/\s+/).filter((word) => word !== '');
  const lines = (part: string): readonly string[] =>
    (parts.get(part) ?? '').split('\n').filter((line) => line !== '');
  const addresses = BMC_PROBES.flatMap(({ pattern }) => pattern.exec(parts.get('bmc') ?? '')?.[1] ?? []);
  const bmc = canonicalIp(addresses[0] ?? '');
  return {
    name: fields('name')[0] ?? '',
    isRoot: fields('user')[0] === '0',
    interfaces: parseInterfaces((parts.get('interfaces') ?? '').trim()),
    linkUses: parseLinkUses(parts.get('interfaces') ?? '', parts.get('routes'), parts.get('speeds')),
    gateways: fields('gateway').flatMap((word) => canonicalIp(word) ?? []),
    bmc: bmc === '0.0.0.0' ? undefined : bmc,
    guests: lines('guests'),
    drbd: fields('drbd'),
    hasWatchdog: fields('watchdog').length > 0,
    watchdogs: parseWatchdogs(lines),
    hasOldConfig: fields('old').length > 0,
    picket:
      fields('program').length === 0 ? 'missing' : fields('unit')[0] === 'active' ? 'running' : 'installed',
    files: lines('files'),
  };
}

/** `lines` returns the nonempty lines of a part. */
export function parseWatchdogs(lines: (part: string) => readonly string[]): HostWatchdogs {
  const timer = lines('bmc-timer').join('\n');
  return {
    hasBmc: lines('local-bmc').length > 0,
    isBmcTimerInUse:
      /^Watchdog Timer Is:\s*Started/m.test(timer) && !/^Watchdog Timer Actions?:\s*No action/m.test(timer),
  };
}

/** Runs a script. If it fails, resolves with the last line of its output, or with the error of the connection. */
export async function failureOf(shell: Shell, script: string, within: Millis): Promise<string | undefined> {
  try {
    const { code, stdout } = await shell.run(`${PATH_LINE}${script} 2>&1`, within);
    return code === 0 ? undefined : stdout.trim().split('\n').at(-1) || `exit code ${code}`;
  } catch (error) {
    if (!(error instanceof HostError)) throw error;
    return error.message;
  }
}

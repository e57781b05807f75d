/** What a host tells of itself before there is a cluster: one script, run by sh here or over ssh, and how its answer reads. */

import { type Interface, parseInterfaces } from '#src/agents/interfaces.ts';
import { canonicalIp } from '#src/config/address.ts';
import { LOCAL_BMCS } from '#src/fencing/drivers/select.ts';
import type { Millis, Shell } from '#src/host/ports.ts';

export interface HostLook {
  /** As `uname -n` has it: the name that its node must have. */
  readonly name: string;
  readonly isRoot: boolean;
  readonly interfaces: readonly Interface[];
  /** Routers of its default routes that answer ping. */
  readonly gateways: readonly string[];
  /** Address of the management controller inside, where it can be asked. */
  readonly bmc: string | undefined;
  readonly guests: readonly string[];
  /** Resources that DRBD's configuration has. */
  readonly drbd: readonly string[];
  readonly hasWatchdog: boolean;
  readonly picket: 'missing' | 'installed' | 'running';
  /** A cluster.conf of cman and rgmanager, which Picket reads as long as there is no cluster.xml. */
  readonly hasOldConfig: boolean;
  /** Names of the files in Picket's folder. */
  readonly files: readonly string[];
}

/** Folder of the configuration on every host. */
export const FOLDER = '/etc/picket';

/** Where root of a bare host finds its programs, also over ssh. */
export const PATH_LINE =
  'export LC_ALL=C PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin\n';
const BMC_PROBES = LOCAL_BMCS.map(({ address }) => address);
/** Each part has a deadline of its own, so that a libvirt that hangs costs one line of the answer. */
const SCRIPT = `${PATH_LINE}part() { echo "== $1"; shift; timeout 10 "$@" 2>/dev/null; echo; }
part name uname -n
part user id -u
part interfaces ip -json address show up
for route in $( (ip route show default; ip -6 route show default) 2>/dev/null | sed -n 's/.* via \\([^ ]*\\).*/\\1/p' | sort -u); do
  ping -c 1 -W 1 "$route" >/dev/null 2>&1 && part gateway echo "$route"
done
${BMC_PROBES.map(({ condition, command }) => `if ${condition}; then part bmc ${command}; fi`).join('\n')}
part guests virsh list --all --name
part drbd drbdadm sh-resources
part watchdog ls /dev/watchdog
part program sh -c 'command -v picketd'
part unit systemctl is-active picket.service
part old ls /etc/cluster/cluster.conf
part files ls ${FOLDER}
true`;
/** Four of the parts may hang for their 10 s each. */
const LOOK_WITHIN: Millis = 60_000;

/** Looks at the host of the shell; `login`: ms that a person may need to log in. Rejects with HostError, as Shell.run. */
export async function lookAt(shell: Shell, login: Millis = 0): Promise<HostLook> {
  return parseLook((await shell.run(SCRIPT, LOOK_WITHIN + login)).stdout);
}

/** Never throws: what a host does not tell is empty. */
export function parseLook(text: string): HostLook {
  const parts = new Map<string, string>();
  for (const piece of text.split(/^== /m).slice(1)) {
    const [name = ''] = piece.split('\n', 1);
    parts.set(name, `${parts.get(name) ?? ''}${piece.slice(name.length + 1)}`);
  }
  const words = (part: string): readonly string[] =>
    (parts.get(part) ?? '').split(/\s+/).filter((word) => word !== '');
  const lines = (part: string): readonly string[] =>
    (parts.get(part) ?? '').split('\n').filter((line) => line !== '');
  const addresses = BMC_PROBES.flatMap(({ pattern }) => pattern.exec(parts.get('bmc') ?? '')?.[1] ?? []);
  const bmc = canonicalIp(addresses[0] ?? '');
  return {
    name: words('name')[0] ?? '',
    isRoot: words('user')[0] === '0',
    interfaces: parseInterfaces((parts.get('interfaces') ?? '').trim()),
    gateways: words('gateway').flatMap((word) => canonicalIp(word) ?? []),
    bmc: bmc === '0.0.0.0' ? undefined : bmc,
    guests: lines('guests'),
    drbd: words('drbd'),
    hasWatchdog: words('watchdog').length > 0,
    hasOldConfig: words('old').length > 0,
    picket:
      words('program').length === 0 ? 'missing' : words('unit')[0] === 'active' ? 'running' : 'installed',
    files: lines('files'),
  };
}

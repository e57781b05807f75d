/** Pacemaker on Corosync, with default settings or tuned for a short failover. */
import { readFile } from 'node:fs/promises';
import { DAEMON_PID } from '#test/lab/disturbances.ts';
import type { Lab } from '#test/lab/lab.ts';
import { type CibParts, cibOf, corosyncConf, monitor, type Values } from '#test/lab/pacemaker.ts';
import { SLOW_REDFISH } from './contender.ts';
import { file, privateDirectory } from './hosts.ts';
import type { Peer } from './peer.ts';

interface Setup
  extends Pick<Peer, 'name' | 'settings' | 'hardware'>,
    Omit<CibParts, 'resources' | 'constraints'> {
  /** Whether the services run on the coordinator (DC), which is then the node that fails. */
  readonly onCoordinator: boolean;
  /** Settings that differ from the defaults. */
  readonly totem?: Values;
  /** Replaces the Stamp resources. Each ID must begin with `r`. */
  readonly primitives?: readonly string[];
}

function cib(lab: Lab, setup: Setup, services: number): string {
  const names = Array.from({ length: services }, (_, index) => `r${index}`);
  const resources = names.map(
    (name) =>
      `<primitive id="${name}" class="ocf" provider="picket" type="Stamp">${monitor(name)}</primitive>`,
  );
  const together = `<rsc_location id="l-all" rsc-pattern="^r"><rule id="l-rule" score="1"><expression id="l-dc" attribute="#is_dc" operation="eq" value="${setup.onCoordinator}"/></rule></rsc_location>`;
  return cibOf(lab, { ...setup, resources: (setup.primitives ?? resources).join(''), constraints: together });
}

function pacemaker(setup: Setup): Peer {
  return {
    ...setup,
    needs: [
      '/usr/sbin/corosync',
      '/usr/sbin/pacemakerd',
      '/usr/sbin/crm_mon',
      `/usr/sbin/${setup.agent ?? 'fence_ipmilan'}`,
    ],
    boot: (lab, _node, services) =>
      [
        privateDirectory('/etc/corosync'),
        privateDirectory('/var/lib/corosync'),
        privateDirectory('/var/lib/pacemaker', 'hacluster:haclient', '750'),
        privateDirectory('/var/log/corosync'),
        privateDirectory('/var/log/pacemaker', 'hacluster:haclient', '770'),
        file('/etc/corosync/corosync.conf', corosyncConf(lab, setup.totem)),
        file('/etc/corosync/authkey', 'k'.repeat(256), '400'),
        'mkdir -p /var/lib/pacemaker/cib && chown hacluster:haclient /var/lib/pacemaker/cib && chmod 750 /var/lib/pacemaker/cib',
        file('/var/lib/pacemaker/cib/cib.xml', cib(lab, setup, services), '600'),
        'chown hacluster:haclient /var/lib/pacemaker/cib/cib.xml',
        'corosync -f &',
        `echo $! >${DAEMON_PID}`,
        'for _ in $(seq 1000); do corosync-cfgtool -s >/dev/null 2>&1 && break; sleep 0.02; done',
        'exec pacemakerd',
      ].join('\n'),
    steady,
    confirmed,
  };
}

/** Returns one contender for each node that can fail. */
function withDefaults(name: string, fencing: Required<Pick<Setup, 'agent' | 'hardware'>>): readonly Peer[] {
  return [true, false].map((onCoordinator) =>
    pacemaker({
      name: `${name}-${onCoordinator ? 'coordinator' : 'member'}`,
      settings: `defaults (token 3 s, ${fencing.agent}); the failing node is ${onCoordinator ? '' : 'not '}the coordinator`,
      onCoordinator,
      ...fencing,
    }),
  );
}

export const defaultPacemakers = withDefaults('pacemaker', {
  agent: 'fence_ipmilan',
  hardware: { smallBmc: {} },
});
export const redfishPacemakers = withDefaults('redfish', { agent: 'fence_redfish', hardware: SLOW_REDFISH });

/** The resources run on the node that is not the coordinator, so that their failover needs no election. */
export function pacemakerWith(primitives: readonly string[]): Peer {
  return pacemaker({ name: 'pacemaker', settings: 'defaults', onCoordinator: false, primitives });
}

function tuned(name: string, consensusMs: number, action: 'reboot' | 'off'): Peer {
  return pacemaker({
    name,
    settings: `token 1000 ms, consensus ${consensusMs} ms, fence_ipmilan with power_wait=0, stonith-action=${action}, 8 actions at a time`,
    onCoordinator: true,
    totem: { token: '1000', consensus: String(consensusMs) },
    device: { power_wait: '0' },
    // The action limit is the same as Picket's. Pacemaker's default is two actions per CPU.
    properties: { 'stonith-action': action, 'node-action-limit': '8' },
    operations: { 'record-pending': 'false' },
  });
}

/** Uses the consensus timeout that Corosync derives from the token. */
export const tunedPacemaker: Peer = tuned('pacemaker-tuned', 1_200, 'reboot');
/** Per corosync.conf(5), any consensus above `join` (50 ms) is safe for two nodes. `off` does not wait for power-on. */
export const quickPacemaker: Peer = tuned('pacemaker-quick', 100, 'off');

async function steady(lab: Lab, node: string): Promise<boolean> {
  const script = `crm_mon -1 --exclude=all --include=nodes | grep -q 'Online: . n1 n2 ' && crmadmin -S $(crmadmin -q -D | sed 's/.* //')`;
  const { stdout } = await lab.exec(node, ['sh', '-c', script], { timeout: 15_000 });
  return stdout.includes('S_IDLE');
}

/** Uses the controller's log line, which comes after the fencer's, so the choice favors Pacemaker. */
async function confirmed(lab: Lab, node: string): Promise<number> {
  const log = await readFile(await lab.inside(node, '/var/log/pacemaker/pacemaker.log'), 'utf8');
  const line = log.split('\n').findLast((one) => /Peer \S+ was terminated/.test(one));
  const [, day, time] = /^(\w+ +\d+) ([\d:]+\.\d+)/.exec(line ?? '') ?? [];
  if (time === undefined)
    throw new Error(`the log of ${node} has no fence with a millisecond timestamp: ${line}`);
  return Date.parse(`${day} ${new Date().getFullYear()} ${time}`);
}

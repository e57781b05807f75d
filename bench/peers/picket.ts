/** Picket as a contender, from its package. */
import type { ClusterEvent, StatusDocument } from '#src/api/types/status.ts';
import { followEvents, getStatus } from '#test/lab/control.ts';
import { bmcsFor, bootScript, bootWitness, type Initialized, initialize } from '#test/lab/initialized.ts';
import type { Lab } from '#test/lab/lab.ts';
import { failoverDomain, SOCKET, writeCluster, writeKey } from '#test/lab/picket.ts';
import { installed } from '../lib/installed.ts';
import { timing } from '../lib/stage.ts';
import { type Contender, SLOW_REDFISH } from './contender.ts';
import { equipHosts } from './hosts.ts';

/** The fencing priority of the node that fails. */
type Priority = 'higher' | 'lower';

/** What `picket init` was given or has found. */
export type Setup = Pick<Initialized, 'witness' | 'redfish' | 'bmcWatchdog'>;

/** Picket as `picket init` configures it, with one contender for each node that can fail. */
export function defaultPickets(setup: Setup): readonly Contender[] {
  const uses = (is: boolean | undefined): string => (is ? 'with' : 'without');
  return (['higher', 'lower'] as const).map((priority) => ({
    name: `picket-${priority}`,
    settings: `as picket init writes it, ${uses(setup.witness)} a witness, ${uses(setup.bmcWatchdog)} the BMC timer; the failing node has the ${priority} fencing priority`,
    hardware: { ...bmcsFor(setup), ...(setup.redfish && SLOW_REDFISH) },
    ...picket(async (lab, count) => {
      await initialize(lab, { ...setup, services: services(count, priority) });
      if (setup.witness) await bootWitness(lab, await installed());
    }),
  }));
}

export function tunedPicket(agent: 'fence_ipmi' | 'fence_ipmilan'): Contender {
  return {
    name: 'picket',
    settings: `keepalive 200 ms, deadtime 1 s, ${agent}; the failing node has the lower fencing priority`,
    ...picket(async (lab, count) => {
      await writeKey(lab);
      await writeCluster(lab, {
        name: 'bench',
        timing: timing({ keepaliveMs: 200, deadtimeMs: 1_000 }),
        rm: `<rm auto_failback="off">${services(count, 'lower')}</rm>`,
        fence: { agent },
      });
    }),
  };
}

function picket(configure: Contender['install']): Omit<Contender, 'name' | 'settings'> {
  return {
    async install(lab, count) {
      const home = await installed();
      // As in picket.service.
      await equipHosts(lab, (node) => `export PICKET_REALTIME_PRIORITY=10\n${bootScript(lab, node, home)}`);
      await configure(lab, count);
    },
    holder,
    confirmed: async (lab, node) => (await eventOf(lab, node, 'fence.succeeded')).at,
    verdict: async (lab, node) => ({
      at: (await eventOf(lab, node, 'peer.dead')).at,
      agentMs: Number((await eventOf(lab, node, 'fence.succeeded')).data?.['agentMs']),
    }),
  };
}

async function holder(lab: Lab): Promise<string | undefined> {
  const statusOf = async (node: string): Promise<StatusDocument> => getStatus(await lab.inside(node, SOCKET));
  const isSteady = ({ view, services, nodes, witness }: StatusDocument): boolean =>
    view?.members.length === 2 &&
    services.every(({ state }) => state === 'started') &&
    // A node publishes the state of its watchdog shortly after it has joined.
    (witness === undefined || nodes.every(({ fencing }) => fencing?.powerLoss?.survives === 'yes'));
  const seen = await Promise.all(lab.nodes.map(statusOf)).catch(() => []);
  if (!seen.every(isSteady)) return undefined;
  return seen[0]?.services.find(({ id }) => id === 'service:r0')?.owner ?? undefined;
}

async function eventOf(lab: Lab, node: string, wanted: string): Promise<ClusterEvent> {
  const events = followEvents(await lab.inside(node, SOCKET));
  try {
    return await events.wait(wanted, ({ name }) => name === wanted);
  } finally {
    events.close();
  }
}

/** Puts the measured services on n1 for the higher priority. For the lower one they are on n2, and an anchor on n1 outweighs them. */
function services(count: number, priority: Priority): string {
  const service = (name: string, node: string, weight: number): string =>
    `<service name="${name}" domain="on-${node}" priority="${weight}"><ocf name="${name}" agent="ocf:picket:Stamp"/></service>`;
  const isLower = priority === 'lower';
  return [
    `<failoverdomains>${failoverDomain('on-n1', ['n1', 'n2'])}${failoverDomain('on-n2', ['n2', 'n1'])}</failoverdomains>`,
    ...(isLower ? [service('anchor', 'n1', 2 * count + 2)] : []),
    ...Array.from({ length: count }, (_, index) => service(`r${index}`, isLower ? 'n2' : 'n1', 1)),
  ].join('\n');
}

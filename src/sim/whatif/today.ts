/** Reproduces the real cluster's status in a simulated one: service placement, offline nodes and directives. */
import type { CommandResult, RestrictVerb, ServiceVerb } from '#src/api/types/commands.ts';
import type { ServiceStatus, StatusDocument } from '#src/api/types/status.ts';
import type { Millis } from '#src/base/ports.ts';
import { hasCode } from '#src/conditions/catalog.ts';
import type { SimHost } from '#src/sim/host.ts';
import type { SimulatedCluster } from './cluster.ts';

/** The relevant parts of a status document. */
export type Today = Pick<
  StatusDocument,
  'nodes' | 'services' | 'locked' | 'maintenance' | 'readiness' | 'conditions' | 'timing'
>;

type Daemon = NonNullable<SimHost['daemon']>;

const POLL_MS: Millis = 1_000;
/** The maximum simulated time to wait for the cluster to settle. */
const SETTLE_TIMEOUT_MS: Millis = 600_000;
/** The cluster has settled when nothing has changed for this long. */
const SETTLE_MS: Millis = 3_000;
const COMMAND_MS: Millis = 120_000;

/** Stable service states. */
const AT_REST: ReadonlySet<string> = new Set(['started', 'disabled', 'stopped', 'failed', 'error']);
const RUNS: ReadonlySet<string> = new Set(['started', 'migrating', 'starting', 'recovering', 'stopping']);

/** Boots all nodes and lets the cluster settle. Resolves with one line for each difference from the real status. */
export async function bringUp(
  cluster: SimulatedCluster,
  today: Today | undefined,
  capacityMiB?: number,
): Promise<readonly string[]> {
  const { world, config, place } = cluster;
  const idOf = (name: string | null): number | undefined =>
    config.nodes.find((node) => node.name === name)?.id;
  for (const { id, name } of config.nodes) {
    const reported = today?.nodes.find((node) => node.name === name)?.memory;
    const figures = capacityMiB === undefined ? reported : { ...reported, capacityMiB };
    if (figures !== undefined) world.memory.set(id, figures);
  }
  world.powerOnAll();
  const known = new Map(today?.services.map((service) => [service.id, service]));
  for (const { id } of config.services) {
    const service = known.get(id);
    const node = idOf(service?.owner ?? null);
    if (service !== undefined && node !== undefined && RUNS.has(service.state)) place(id, node);
  }
  await settle(cluster);
  if (today === undefined) return [];
  await takeNodesOffline(cluster, today);
  for (const { name, standby } of today.nodes)
    if (standby !== undefined && idOf(name) !== undefined) await restrict(cluster, 'standby', name);
  await restoreServices(cluster, known);
  await settle(cluster);
  for (const { id, frozen } of today.services)
    if (frozen && isKnown(cluster, id)) await serviceCommand(cluster, 'freeze', id);
  if (today.locked !== undefined) await restrict(cluster, 'lock');
  if (today.maintenance !== undefined) await restrict(cluster, 'maintenance-on');
  return [...differences(cluster, known), ...reproduceFaults(cluster, today)];
}

/** The causes that only the real hosts know. The simulated cluster derives the others from cluster.xml and its state. */
const HOST_FAULTS: ReadonlySet<string> = new Set([
  'data',
  'host',
  'memory',
  'health',
  'failed-start',
  'member',
]);

/** Injects the faults that make the real cluster unready for a failover. Returns one line for each. */
function reproduceFaults(
  cluster: SimulatedCluster,
  { readiness, conditions = [] }: Today,
): readonly string[] {
  const { config, world, power, failing, realErrors } = cluster;
  const causes = (readiness?.nodes ?? []).flatMap((one) => one.causes);
  const notes = causes.flatMap(({ kind, node: name, text, services, pending }) => {
    const node = config.nodes.find((one) => one.name === name)?.id;
    if (node === undefined || pending) return [];
    // A missing fence method is part of cluster.xml, and the simulated file may correct it.
    const isBroken = conditions.some((one) => hasCode(one, 'fence.device-failed') && one.node === name);
    if (kind === 'fencing' && isBroken) power.setFence(node, false);
    else if (kind === 'witness') world.witness.reach.setUp(false, node);
    else if (!HOST_FAULTS.has(kind)) return [];
    for (const service of services) {
      failing.add(`start ${service}@${node}`);
      realErrors.set(`start ${service}@${node}`, text);
    }
    return [`as in the running cluster: ${text}`];
  });
  return [...new Set(notes)];
}

/** Returns a running daemon, preferring the coordinator and then any member of a view. */
export function speaker({ world }: SimulatedCluster): Daemon | undefined {
  const able = world.hosts.filter(({ still, daemon }) => !still && daemon !== undefined);
  const inView = able.filter(({ daemon }) => daemon?.activeView !== undefined);
  const first = inView.find(({ id, daemon }) => daemon?.activeView?.epoch.proposer === id);
  return (first ?? inView[0] ?? able[0])?.daemon;
}

/** Advances time until a daemon's promise resolves or COMMAND_MS has elapsed. */
export async function awaited<T>({ world }: SimulatedCluster, promise: Promise<T>): Promise<T | undefined> {
  const answers: T[] = [];
  promise.then(
    (answer) => void answers.push(answer),
    () => {},
  );
  for (let end = world.now + COMMAND_MS; answers.length === 0 && world.now < end;)
    await world.run(POLL_MS / 10);
  return answers[0];
}

async function settle(cluster: SimulatedCluster): Promise<void> {
  const { world, heard } = cluster;
  const end = world.now + SETTLE_TIMEOUT_MS;
  do await world.run(POLL_MS);
  while (world.now < end && !(world.now - (heard.at(-1)?.at ?? 0) >= SETTLE_MS && isAtRest(cluster)));
}

function isAtRest(cluster: SimulatedCluster): boolean {
  const present = cluster.world.hosts.filter(({ daemon }) => daemon !== undefined);
  const status = speaker(cluster)?.status();
  if (status?.view?.members.length !== present.length) return false;
  const { hosts, drbd } = cluster.world;
  if (present.length === hosts.length && drbd.devices.some(({ connected }) => !connected)) return false;
  return status.services.every(({ state }) => AT_REST.has(state));
}

/** Stops or powers off the nodes that are not members of the real cluster. */
async function takeNodesOffline(cluster: SimulatedCluster, { nodes }: Today): Promise<void> {
  const { world, power } = cluster;
  let changed = false;
  for (const { name, standing } of nodes) {
    const host = world.hosts.find((one) => one.name === name);
    if (host === undefined || standing === 'member' || standing === 'held') continue;
    if (standing === 'left') void host.leaveWhenPossible();
    else power.off(host, 'away');
    changed = true;
  }
  if (!changed) return;
  const { deadtime } = cluster.config.heartbeat;
  await world.run(2 * deadtime);
  await settle(cluster);
}

async function restoreServices(
  cluster: SimulatedCluster,
  known: ReadonlyMap<string, ServiceStatus>,
): Promise<void> {
  for (const { id, state, owner } of speaker(cluster)?.status().services ?? []) {
    const service = known.get(id);
    if (service === undefined) continue;
    const isUp = RUNS.has(service.state);
    if (isUp && (state !== 'started' || owner !== service.owner))
      await serviceCommand(cluster, state === 'started' ? 'relocate' : 'enable', id, service.owner);
    else if (!isUp && state === 'started')
      await serviceCommand(cluster, service.state === 'stopped' ? 'stop' : 'disable', id);
  }
}

function serviceCommand(
  cluster: SimulatedCluster,
  verb: ServiceVerb,
  service: string,
  node: string | null = null,
): Promise<CommandResult | undefined> {
  const daemon = speaker(cluster);
  if (daemon === undefined) return Promise.resolve(undefined);
  return awaited(cluster, daemon.service({ verb, service, ...(node !== null && { node }) }));
}

async function restrict(cluster: SimulatedCluster, verb: RestrictVerb, node?: string): Promise<void> {
  const daemon = speaker(cluster);
  if (daemon !== undefined)
    await awaited(cluster, daemon.restrict({ verb, ...(node !== undefined && { node }) }));
}

function isKnown({ config }: SimulatedCluster, id: string): boolean {
  return config.services.some((service) => service.id === id);
}

function differences(
  cluster: SimulatedCluster,
  known: ReadonlyMap<string, ServiceStatus>,
): readonly string[] {
  return (speaker(cluster)?.status().services ?? []).flatMap(({ id, state, owner }) => {
    const service = known.get(id);
    if (service === undefined)
      return [
        `${id} is not in the running cluster; in the simulation it is initially ${placeText(state, owner)}`,
      ];
    const isSame = RUNS.has(service.state) ? owner === service.owner : state !== 'started';
    if (isSame) return [];
    return [
      `${id} is currently ${placeText(service.state, service.owner)}, but in the simulation it is initially ${placeText(state, owner)}`,
    ];
  });
}

function placeText(state: string, owner: string | null): string {
  return owner === null ? state : `${state} on ${owner}`;
}

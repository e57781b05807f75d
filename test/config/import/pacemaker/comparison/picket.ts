/** Runs an imported cluster.xml in Picket's simulator, and reports the outcome by the IDs of the original primitives. */
import type { Millis } from '#src/base/ports.ts';
import type { ClusterConfig, ResourceConfig } from '#src/config/model.ts';
import { type Device, sideOf } from '#src/sim/drbd-device.ts';
import type { SimHost } from '#src/sim/host.ts';
import { createSimulatedCluster, type SimulatedCluster } from '#src/sim/whatif/cluster.ts';
import { happen } from '#src/sim/whatif/happen.ts';
import { isNews } from '#src/sim/whatif/timeline.ts';
import { awaited, bringUp, speaker } from '#src/sim/whatif/today.ts';
import { usualTimes } from '#src/sim/whatif/usual-times.ts';
import { thorough } from '#test/runner/full-length.ts';
import type { Incident, Outcome } from './outcome.ts';

/** What a primitive has become. A clone has one service for each node. */
export interface Counterpart {
  readonly services: readonly string[];
  readonly resource: ResourceConfig;
}

const POLL: Millis = 1_000;
/** The cluster has settled when nothing has changed for this long. */
const CALM: Millis = thorough ? 90_000 : 12_000;
const FAILBACK_DELAY: Millis = 2_000;
/** A guest migrates only to a host whose network has been stable for this long. */
const STABLE_NETWORK: Millis = 60_000;
/** Longer than any default interval of a monitor or a health check. */
const DETECTION: Millis = 130_000;
const LIMIT: Millis = 3_600_000;

/** `before` is Pacemaker's placement, which Picket takes over. */
export async function simulatePicket(
  given: ClusterConfig,
  counterparts: ReadonlyMap<string, Counterpart>,
  before: Outcome,
  incident: Incident,
): Promise<Outcome> {
  const config = {
    ...given,
    services: given.services.map((one) => ({ ...one, failbackDelay: FAILBACK_DELAY })),
  };
  // A lost node stays away, as it does in crm_simulate.
  const cluster = createSimulatedCluster(config, {
    ...usualTimes(config.services, new Map()),
    boot: 2 * LIMIT,
  });
  const { world } = cluster;
  try {
    const starts = countStarts(cluster);
    // The hosts are on once this call returns, and their daemons have not probed anything yet.
    const formed = bringUp(cluster, undefined);
    if (incident.kind !== 'boot') takeOver(cluster, counterparts, before);
    starts.clear();
    await formed;
    if ('node' in incident) {
      await settle(cluster, config.onNetworkLoss === 'migrate' ? STABLE_NETWORK : 2 * FAILBACK_DELAY);
      starts.clear();
      cluster.begin();
      await inject(cluster, counterparts, incident);
    }
    await settle(cluster, CALM);
    if (incident.kind === 'standby') await stopRemaining(cluster, incident.node);
    const results = new Map(
      [...counterparts].map(([id, { services, resource }]) => [
        id,
        {
          nodes: services.flatMap((service) => nodesOf(cluster, service, resource)).map(({ name }) => name),
          starts: services.reduce(
            (sum, service) => sum + (starts.get(`${service} ${keyOf(resource)}`) ?? 0),
            0,
          ),
        },
      ]),
    );
    return { nodesOf: (id) => results.get(id)?.nodes ?? [], startsOf: (id) => results.get(id)?.starts ?? 0 };
  } finally {
    world.end();
  }
}

/** The name of a resource in the simulated world. */
function keyOf({ type, name }: ResourceConfig): string {
  return `${type}:${name}`;
}

function deviceOf({ world }: SimulatedCluster, { type, attributes }: ResourceConfig): Device | undefined {
  return world.drbd.devices.find(({ name }) => type === 'drbd' && name === attributes['resource']);
}

function nodesOf(cluster: SimulatedCluster, service: string, resource: ResourceConfig): readonly SimHost[] {
  const { world, config } = cluster;
  const device = deviceOf(cluster, resource);
  if (device === undefined)
    return world.hosts.filter(({ id }) =>
      world.services.activeResources(service, id).includes(keyOf(resource)),
    );
  const only = config.services.find(({ id }) => id === service)?.only;
  return world.hosts.filter(({ id }) => (only ?? id) === id && device.sides[id - 1]?.role === 'Primary');
}

/**
 * Counts by `SERVICE TYPE:NAME`. Storage that is also opened on the target of a live migration has not been restarted. A
 * promotion of DRBD is not counted, because it affects clients only through the resources that use the device.
 */
function countStarts({ world }: SimulatedCluster): Map<string, number> {
  const starts = new Map<string, number>();
  const program = world.services.program.bind(world.services);
  world.services.program = (node) => (run) => {
    const [operation, service = '', resource = ''] = run.command.args;
    const key = `${service} ${resource}`;
    const isStart = operation === 'start' && !resource.startsWith('drbd:');
    if (
      isStart &&
      !world.hosts.some(({ id }) => world.services.activeResources(service, id).includes(resource))
    )
      starts.set(key, (starts.get(key) ?? 0) + 1);
    program(node)(run);
  };
  return starts;
}

function takeOver(
  cluster: SimulatedCluster,
  counterparts: ReadonlyMap<string, Counterpart>,
  before: Outcome,
): void {
  const { services, nodes } = cluster.config;
  for (const { id, only } of services) {
    const names = [...counterparts].flatMap(([primitive, one]) =>
      one.services.includes(id) ? before.nodesOf(primitive) : [],
    );
    const node = nodes.find((one) => (only ?? one.id) === one.id && names.includes(one.name));
    if (node !== undefined) cluster.place(id, node.id);
  }
}

/** Resolves when the cluster has had the time to detect the incident. */
async function inject(
  cluster: SimulatedCluster,
  counterparts: ReadonlyMap<string, Counterpart>,
  incident: Extract<Incident, { node: string }>,
): Promise<void> {
  const { world, config, surroundings } = cluster;
  const node = config.nodes.find(({ name }) => name === incident.node)?.id ?? 0;
  const initial = activityOf(cluster);
  let timeout = DETECTION;
  if (!('resource' in incident))
    happen(cluster, { kind: incident.kind === 'loss' ? 'power-off' : 'standby', node }, () => {});
  else if (incident.kind === 'disconnection') surroundings.setCheck(incident.resource, node, false);
  else {
    const { services, resource } = counterparts.get(incident.resource) as Counterpart;
    for (const service of services)
      for (const host of nodesOf(cluster, service, resource))
        if (services.length === 1 || host.id === node) crash(cluster, service, resource, host);
    timeout += Math.max(0, ...resource.actions.map(({ interval = 0 }) => interval));
  }
  for (const end = world.now + timeout; world.now < end && activityOf(cluster) === initial;)
    await world.run(POLL);
}

/** Pacemaker's standby also stops what cannot move. Picket does that when the command is repeated with `--stop`. */
async function stopRemaining(cluster: SimulatedCluster, node: string): Promise<void> {
  const daemon = speaker(cluster);
  if (!daemon?.status().services.some(({ owner }) => owner === node)) return;
  await awaited(cluster, daemon.restrict({ verb: 'standby', node, stop: true }));
  await settle(cluster, CALM);
}

function crash(cluster: SimulatedCluster, service: string, resource: ResourceConfig, host: SimHost): void {
  const { world, stubAgents } = cluster;
  const device = deviceOf(cluster, resource);
  if (device === undefined) {
    world.services.crash(service, host.id, keyOf(resource));
    stubAgents.died(service, host.name);
  } else {
    sideOf(device, host.id).role = 'Secondary';
    world.drbd.changed();
  }
}

/** A number that grows whenever the cluster does something. */
function activityOf({ world: { services }, heard }: SimulatedCluster): number {
  return services.starts.length + services.stops.length + heard.filter(isNews).length;
}

async function settle(cluster: SimulatedCluster, calm: Millis): Promise<void> {
  const { world } = cluster;
  const began = world.now;
  for (let changed = began; world.now - changed < calm;) {
    if (world.now - began > LIMIT) throw new Error('Picket has not settled');
    const earlier = activityOf(cluster);
    await world.run(POLL);
    if (activityOf(cluster) !== earlier || cluster.busy() > 0) changed = world.now;
  }
}

/** Brings a cluster that is played to where the real one is today, by its status: which service runs where, who is away, what operators said. */
import type { CommandResult, RestrictVerb, ServiceVerb } from '#src/api/types/commands.ts';
import type { ServiceStatus, StatusDocument } from '#src/api/types/status.ts';
import type { Millis } from '#src/host/ports.ts';
import type { SimHost } from '#src/sim/host.ts';
import type { PlayedCluster } from './cluster.ts';

/** What counts of a status document. */
export type Today = Pick<StatusDocument, 'nodes' | 'services' | 'locked' | 'maintenance'>;

type Daemon = NonNullable<SimHost['daemon']>;

const LOOK_MS: Millis = 1_000;
/** Longest time of the world until everything stands still. */
const PATIENCE_MS: Millis = 600_000;
/** Nothing has changed for so long: the cluster is as it will be. */
const CALM_MS: Millis = 3_000;
const COMMAND_MS: Millis = 120_000;

/** States in which a service rests. */
const AT_REST: ReadonlySet<string> = new Set(['started', 'disabled', 'stopped', 'failed', 'error']);
const RUNS: ReadonlySet<string> = new Set(['started', 'migrating', 'starting', 'recovering', 'stopping']);

/** Boots all nodes and lets the cluster settle. Resolves with what is different from today, each in one line. */
export async function bringUp(cluster: PlayedCluster, today: Today | undefined): Promise<readonly string[]> {
  const { world, config, place } = cluster;
  world.powerOnAll();
  const idOf = (name: string | null): number | undefined =>
    config.nodes.find((node) => node.name === name)?.id;
  const known = new Map(today?.services.map((service) => [service.id, service]));
  for (const { id } of config.services) {
    const service = known.get(id);
    const node = idOf(service?.owner ?? null);
    if (service !== undefined && node !== undefined && RUNS.has(service.state)) place(id, node);
  }
  await settle(cluster);
  if (today === undefined) return [];
  await sendAway(cluster, today);
  for (const { name, standby } of today.nodes)
    if (standby !== undefined && idOf(name) !== undefined) await restrict(cluster, 'standby', name);
  await command(cluster, known);
  await settle(cluster);
  for (const { id, frozen } of today.services)
    if (frozen && isKnown(cluster, id)) await say(cluster, 'freeze', id);
  if (today.locked !== undefined) await restrict(cluster, 'lock');
  if (today.maintenance !== undefined) await restrict(cluster, 'maintenance-on');
  return differences(cluster, known);
}

/** A daemon that is in a view, its coordinator's if possible. */
export function speaker({ world }: PlayedCluster): Daemon | undefined {
  const able = world.hosts.filter(({ still, daemon }) => !still && daemon !== undefined);
  const inView = able.filter(({ daemon }) => daemon?.activeView !== undefined);
  const first = inView.find(({ id, daemon }) => daemon?.activeView?.epoch.proposer === id);
  return (first ?? inView[0] ?? able[0])?.daemon;
}

/** Lets time pass until the promise of a daemon has settled, or not much longer than it should. */
export async function awaited<T>({ world }: PlayedCluster, promise: Promise<T>): Promise<T | undefined> {
  const answers: T[] = [];
  promise.then(
    (answer) => void answers.push(answer),
    () => {},
  );
  for (let end = world.now + COMMAND_MS; answers.length === 0 && world.now < end; )
    await world.run(LOOK_MS / 10);
  return answers[0];
}

async function settle(cluster: PlayedCluster): Promise<void> {
  const { world, heard } = cluster;
  const end = world.now + PATIENCE_MS;
  do await world.run(LOOK_MS);
  while (world.now < end && !(world.now - (heard.at(-1)?.at ?? 0) >= CALM_MS && isAtRest(cluster)));
}

function isAtRest(cluster: PlayedCluster): boolean {
  const present = cluster.world.hosts.filter(({ daemon }) => daemon !== undefined);
  const status = speaker(cluster)?.status();
  if (status?.view?.members.length !== present.length) return false;
  return status.services.every(({ state }) => AT_REST.has(state));
}

/** Nodes that are no members today have left, or are off. */
async function sendAway(cluster: PlayedCluster, { nodes }: Today): Promise<void> {
  const { world, power } = cluster;
  let changed = false;
  for (const { name, standing } of nodes) {
    const host = world.hosts.find((one) => one.name === name);
    if (host === undefined || standing === 'member' || standing === 'held') continue;
    if (standing === 'left') void host.leaveAtLast();
    else power.off(host, 'away');
    changed = true;
  }
  if (!changed) return;
  const { deadtime } = cluster.config.heartbeat;
  await world.run(2 * deadtime);
  await settle(cluster);
}

async function command(cluster: PlayedCluster, known: ReadonlyMap<string, ServiceStatus>): Promise<void> {
  for (const { id, state, owner } of speaker(cluster)?.status().services ?? []) {
    const service = known.get(id);
    if (service === undefined) continue;
    const isUp = RUNS.has(service.state);
    if (isUp && (state !== 'started' || owner !== service.owner))
      await say(cluster, state === 'started' ? 'relocate' : 'enable', id, service.owner);
    else if (!isUp && state === 'started')
      await say(cluster, service.state === 'stopped' ? 'stop' : 'disable', id);
  }
}

function say(
  cluster: PlayedCluster,
  verb: ServiceVerb,
  service: string,
  node: string | null = null,
): Promise<CommandResult | undefined> {
  const daemon = speaker(cluster);
  if (daemon === undefined) return Promise.resolve(undefined);
  return awaited(cluster, daemon.service({ verb, service, ...(node !== null && { node }) }));
}

async function restrict(cluster: PlayedCluster, verb: RestrictVerb, node?: string): Promise<void> {
  const daemon = speaker(cluster);
  if (daemon !== undefined)
    await awaited(cluster, daemon.restrict({ verb, ...(node !== undefined && { node }) }));
}

function isKnown({ config }: PlayedCluster, id: string): boolean {
  return config.services.some((service) => service.id === id);
}

function differences(cluster: PlayedCluster, known: ReadonlyMap<string, ServiceStatus>): readonly string[] {
  return (speaker(cluster)?.status().services ?? []).flatMap(({ id, state, owner }) => {
    const service = known.get(id);
    if (service === undefined)
      return [`${id} is not in the cluster today: here it begins ${placeText(state, owner)}`];
    const isSame = RUNS.has(service.state) ? owner === service.owner : state !== 'started';
    if (isSame) return [];
    return [
      `${id} is ${placeText(service.state, service.owner)} today: here it begins ${placeText(state, owner)}`,
    ];
  });
}

function placeText(state: string, owner: string | null): string {
  return owner === null ? state : `${state} on ${owner}`;
}

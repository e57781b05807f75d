/**
 * Simulates events on a cluster.xml by running the real daemon code in virtual time. Nothing outside this process is
 * affected. The same file, state and events always give the same result.
 */
import type { Why } from '#src/api/types/status.ts';
import type { Millis } from '#src/base/ports.ts';
import type { Advice } from '#src/conditions/advise.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { createSimulatedCluster, type SimulatedCluster } from './cluster.ts';
import type { PlannedEvent } from './event.ts';
import { happen } from './happen.ts';
import { withAgentNames } from './power.ts';
import type { NodeOutcome, ServiceOutcome, Simulated, TimelineEntry } from './result.ts';
import { isNews, timelineOf } from './timeline.ts';
import { awaited, bringUp, speaker, type Today } from './today.ts';
import { type StartTimes, usualTimes } from './usual-times.ts';

export interface SimulationOptions {
  readonly config: ClusterConfig;
  /** The status of the real cluster. If undefined, the simulation begins by starting all nodes. */
  readonly today: Today | undefined;
  readonly events: readonly PlannedEvent[];
  readonly startTimes?: StartTimes;
  readonly bootTime?: Millis | undefined;
  /** The memory that each node has for guests. */
  readonly capacityMiB?: number;
}

const POLL_MS: Millis = 1_000;
/** Service states that require an operator. */
const GIVEN_UP: ReadonlySet<string> = new Set(['failed', 'error']);
/** Node states that do not block any service. */
const RESTING: ReadonlySet<string> = new Set(['member', 'fenced', 'left']);
/** The cluster has settled when nothing has changed for this long plus the longest configured delay. */
const SETTLE_MS: Millis = 60_000;
/** The time limit after the last event, for clusters that never settle. */
const MAX_DURATION_MS: Millis = 900_000;

export async function simulate({
  config,
  today,
  events,
  startTimes,
  bootTime,
  capacityMiB,
}: SimulationOptions): Promise<Simulated> {
  const times = usualTimes(config.services, startTimes ?? new Map());
  const cluster = createSimulatedCluster(config, { ...times, boot: bootTime }, today);
  const { world, uptime } = cluster;
  try {
    const notes = await bringUp(cluster, today, capacityMiB);
    // A guest migrates only to a host whose network has been stable for a while.
    await uptime.run(config.onNetworkLoss === 'migrate' ? SETTLE_MS : 0);
    uptime.updateAll();
    cluster.begin();
    const began = world.now;
    const beginning: Beginning = {
      at: began,
      placed: new Map(config.services.map(({ id }) => [id, uptime.where(id)])),
      losses: new Map(world.hosts.map(({ id, losses }) => [id, losses])),
      starts: world.services.starts.length,
    };
    const asked: TimelineEntry[] = [];
    for (const { at, text, what } of events) {
      await uptime.run(Math.max(0, began + at - world.now));
      asked.push({ at, name: 'event', text });
      happen(cluster, what, ({ message, code }) => {
        const reply = message === '' ? code : message;
        asked.push({ at: Math.round(world.now - began), name: 'answer', text: `${text}: ${reply}` });
      });
    }
    await untilSettled(cluster, world.now);
    const timeline = [...asked, ...timelineOf(cluster.heard, began)].toSorted((a, b) => a.at - b.at);
    const length = Math.round(world.now - began);
    const end = await outcome(cluster, beginning);
    const inputs = events.map(({ at, text }) => ({ at, text }));
    return {
      cluster: config.name,
      asToday: today !== undefined,
      notes: [...notes, ...(events.some(({ what }) => what.kind === 'cut') ? cluster.roles.assumptions : [])],
      events: inputs,
      story: timeline,
      ...end,
      length,
    };
  } finally {
    world.end();
  }
}

/** Returns the state of the cluster after all nodes have started. */
export async function startedCluster({
  config,
  startTimes,
  capacityMiB,
}: Omit<SimulationOptions, 'events'>): Promise<Today> {
  const cluster = createSimulatedCluster(config, usualTimes(config.services, startTimes ?? new Map()));
  try {
    await bringUp(cluster, undefined, capacityMiB);
    return speaker(cluster)?.status() ?? { nodes: [], services: [] };
  } finally {
    cluster.world.end();
  }
}

async function untilSettled(cluster: SimulatedCluster, since: Millis): Promise<void> {
  const { world, heard, config } = cluster;
  const { heartbeat, quorum, services } = config;
  const waits = [heartbeat.deadtime, heartbeat.restartHold, quorum.noQuorumGrace];
  const failbacks = services.map(({ failbackDelay, autoFailback }) =>
    autoFailback === 'off' ? 0 : failbackDelay,
  );
  const calm = SETTLE_MS + Math.max(...waits, ...failbacks);
  let processed = heard.length;
  let moved = since;
  while (world.now - moved < calm && world.now - since < MAX_DURATION_MS) {
    await cluster.uptime.run(POLL_MS);
    for (; processed < heard.length; processed += 1) {
      const one = heard[processed];
      if (one !== undefined && isNews(one)) moved = one.at;
    }
    const boots = world.hosts.some(({ powered, answers, paused }) => powered && !answers && !paused);
    if (boots || cluster.busy() > 0) moved = world.now;
  }
}

interface Beginning {
  readonly at: Millis;
  readonly placed: ReadonlyMap<string, number | undefined>;
  /** How often each host had lost its power. */
  readonly losses: ReadonlyMap<number, number>;
  /** The number of earlier starts. */
  readonly starts: number;
}

async function outcome(
  cluster: SimulatedCluster,
  { at: began, placed, losses, starts }: Beginning,
): Promise<Pick<Simulated, 'services' | 'nodes' | 'todo'>> {
  const { world, uptime, config } = cluster;
  const { now } = world;
  const nameOf = (id: number | undefined): string | null => (id === undefined ? null : world.host(id).name);
  const status = speaker(cluster)?.status();
  const todo = new Map<string, Advice>();
  const ask = async (name: string): Promise<readonly string[]> => {
    const found = await whyOf(cluster, name);
    for (const one of found?.next ?? []) todo.set(one.text, one);
    return found?.because.map(withAgentNames) ?? ['no node is available to report the cause'];
  };
  const nodes: NodeOutcome[] = [];
  for (const { id, name, powered } of world.hosts) {
    const standing = status?.nodes.find((node) => node.id === id)?.standing ?? 'unknown';
    const why = RESTING.has(standing) ? [] : await ask(name);
    nodes.push({ name, standing, on: powered, why });
  }
  const services: ServiceOutcome[] = [];
  for (const { id, only } of config.services) {
    const [first, last] = [placed.get(id), uptime.where(id)];
    const withNode = only !== undefined && world.host(only).losses !== losses.get(only);
    const shown = status?.services.find((service) => service.id === id);
    // A service that Picket has given up on is lost, even in a view without quorum.
    const state = (status?.view ? shown?.lastKnown?.state : undefined) ?? shown?.state ?? 'unknown';
    const obstacle = GIVEN_UP.has(state) ? undefined : uptime.obstacle(id);
    const isGone = last === undefined || GIVEN_UP.has(state) || obstacle !== undefined;
    const lost = first !== undefined && isGone && !withNode;
    const down = Math.round(
      uptime.downtimes(id, began).reduce((sum, { from, to = now }) => sum + to - from, 0),
    );
    services.push({
      id,
      before: nameOf(first),
      after: nameOf(last),
      lost,
      withNode,
      state,
      down: first === undefined || withNode ? 0 : down,
      twice: uptime.twice.has(id),
      restarted: world.services.starts.slice(starts).some((start) => start.startsWith(`${id}@`)),
      why: !lost ? [] : obstacle === undefined ? await ask(id) : [obstacle],
    });
  }
  return { services, nodes, todo: [...todo.values()] };
}

async function whyOf(cluster: SimulatedCluster, name: string): Promise<Why | undefined> {
  const daemon = speaker(cluster);
  if (daemon === undefined) return undefined;
  const result = await awaited(cluster, daemon.why(name));
  return result?.answers.find((answer) => answer.name === name);
}

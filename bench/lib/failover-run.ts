/** One failover, measured and checked: nothing may start before the fence has been confirmed. */
import type { ClusterEvent } from '#src/api/types/status.ts';
import type { Events } from '#test/lab/control.ts';
import { until } from '#test/lab/until.ts';
import { type AgentCall, agentCalls, SURVIVOR, starts, VICTIM } from './services.ts';
import type { Stage } from './stage.ts';

/** All in ms. */
export interface FailoverTimes {
  /** Kill to the verdict. */
  readonly detection: number;
  /** The run time of all fence agent calls between the verdict and the first start. */
  readonly agent: number;
  /** Kill to start, minus `detection` and `agent`. */
  readonly overhead: number;
  /** Kill to the first start command running. */
  readonly killToStart: number;
  /** Kill to all services reported as started. */
  readonly allStarted: number;
  /** Confirmed fence to all services reported as started. */
  readonly fencedToAllStarted: number;
}

/** Time during which at least one call ran. */
function covered(calls: readonly AgentCall[], from: number, to: number): number {
  let sum = 0;
  let reached = from;
  for (const call of calls.toSorted((a, b) => a.begin - b.begin)) {
    const begin = Math.max(call.begin, reached);
    const end = Math.min(call.end, to);
    sum += Math.max(0, end - begin);
    reached = Math.max(reached, end);
  }
  return sum;
}

const isMeasured = (event: ClusterEvent): boolean =>
  event.service !== undefined && event.service !== 'service:anchor';

/** Resolves with the event that brings the number of started services to `services`. `counts` filters the events. */
function allStarted(
  events: Events,
  services: number,
  counts: (event: ClusterEvent) => boolean = () => true,
): Promise<ClusterEvent> {
  const started = new Set<string | undefined>();
  // Examine each event only once. With a thousand services, rescanning would take CPU time from the daemons.
  let examined = 0;
  return until(
    `${services} services started`,
    () => {
      for (const event of events.seen.slice(examined)) {
        if (event.name === 'service.started' && counts(event)) started.add(event.service);
        if (started.size >= services) return event;
      }
      examined = events.seen.length;
      return undefined;
    },
    120_000,
    () =>
      events.seen
        .slice(-50)
        .map(({ at, name, message }) => `\n${at} ${name} ${message}`)
        .join(''),
    50,
  );
}

/** Waits until every service runs on its preferred node and both nodes are members. */
export async function settled(stage: Stage, services: number, anchor: boolean): Promise<void> {
  await allStarted(stage.events, services + (anchor ? 1 : 0));
  await until('their start commands', () => (starts(stage.directory, 0).size >= services ? true : undefined));
}

/**
 * Kills the victim and waits for its services to start on the survivor. Rejects with the events on a timeout, or with
 * "STARTED BEFORE THE FENCE" if a service started too early.
 */
export async function failover(stage: Stage, services: number): Promise<FailoverTimes> {
  const { events } = stage;
  const killed = await stage.kill();
  const after =
    (name: string) =>
    (event: ClusterEvent): boolean =>
      event.name === name && event.at >= killed;
  const dead = await events.wait(
    'verdict',
    (event) => after('peer.dead')(event) && event.node === VICTIM,
    60_000,
  );
  const fenced = await events.wait(
    'fence',
    (event) => after('fence.succeeded')(event) && event.node === VICTIM,
    120_000,
  );
  const last = await allStarted(events, services, (event) => event.at >= killed && isMeasured(event));
  const begun = await until('start stamps', () => {
    const found = starts(stage.directory, killed);
    return found.size >= services ? [...found.values()] : undefined;
  });
  const start = Math.min(...begun);
  const powerCommands = agentCalls(stage.directory, killed).filter((call) => call.begin < start);
  // A start is safe only if the agent completed a power-off after the failure.
  const off = powerCommands.find((call) => call.action === 'off' || call.action === 'reboot');
  if (off === undefined || start < off.end || start < fenced.at - 1) {
    const what = `kill ${killed}, off ${off?.begin} to ${off?.end}, confirmed ${fenced.at}, first start ${start}`;
    throw new Error(`STARTED BEFORE THE FENCE: ${what} (${SURVIVOR} took over ${VICTIM})`);
  }
  const detection = dead.at - killed;
  const agent = covered(powerCommands, dead.at, start);
  const killToStart = start - killed;
  return {
    detection,
    agent,
    overhead: killToStart - detection - agent,
    killToStart,
    allStarted: last.at - killed,
    fencedToAllStarted: last.at - fenced.at,
  };
}

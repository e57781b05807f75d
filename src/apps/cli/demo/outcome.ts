/** The failover times of the demo, measured from the power loss. They are derived from the printed events. */
import type { ClusterEvent } from '#src/api/types/status.ts';
import { DEADTIME_MS, NODES } from './demo-cluster.ts';
import type { Seen } from './observer.ts';

export interface DemoOutcome {
  readonly ok: boolean;
  readonly deadtimeMs: number;
  readonly detectedMs: number;
  readonly fencedMs: number;
  /** When each service of the lost node started on the peer, by service ID. */
  readonly startedMs: Readonly<Record<string, number>>;
  /** When those services started on their original node again. */
  readonly failedBackMs: Readonly<Record<string, number>>;
}

const [VICTIM, SURVIVOR] = NODES;

/** The first matching event that the survivor reported at or after `since`. */
function first(
  all: readonly Seen[],
  since: number,
  name: string,
  fits: (event: ClusterEvent) => boolean = () => true,
): ClusterEvent | undefined {
  return all.find(
    ({ event, by }) => by === SURVIVOR && event.name === name && event.at >= since && fits(event),
  )?.event;
}

/** Returns undefined until all steps have completed. `moved` lists the services of the lost node. */
export function outcome(
  all: readonly Seen[],
  killed: number,
  moved: readonly string[],
): DemoOutcome | undefined {
  const detected = first(all, killed, 'peer.dead', (event) => event.node === VICTIM);
  const fenced = first(all, killed, 'fence.succeeded', (event) => event.node === VICTIM);
  if (detected === undefined || fenced === undefined) return undefined;
  const startedMs: Record<string, number> = {};
  const failedBackMs: Record<string, number> = {};
  for (const service of moved) {
    const started = startOn(all, killed, service, SURVIVOR);
    const back = startOn(all, killed, service, VICTIM);
    if (started === undefined || back === undefined) return undefined;
    startedMs[service] = started.at - killed;
    failedBackMs[service] = back.at - killed;
  }
  const ordered = Object.values(startedMs).every((ms) => ms >= fenced.at - killed);
  return {
    ok: ordered,
    deadtimeMs: DEADTIME_MS,
    detectedMs: detected.at - killed,
    fencedMs: fenced.at - killed,
    startedMs,
    failedBackMs,
  };
}

/** The event in which the survivor powers on the lost node. */
export function poweredOn(all: readonly Seen[], since: number): ClusterEvent | undefined {
  return first(all, since, 'fence.powered-on', (event) => event.node === VICTIM);
}

export function startOn(
  all: readonly Seen[],
  since: number,
  service: string,
  node: string,
): ClusterEvent | undefined {
  return first(all, since, 'service.started', (event) => event.service === service && event.node === node);
}

/** Words what is known about each local copy, and combines the disks of each service for this node's record `ready:ID`. */
import type { Unready } from '#src/cluster/ledger/prerequisite-records.ts';
import { whyUnready } from '#src/drbd/wording.ts';
import type { KnownPrerequisite } from '#src/resources/node/local-types.ts';
import { type Copies, isMissing, isPeerMissing, neverCopied, whyStale } from './copy-rules.ts';
import { pathsOf, type Stall } from './disk-activity.ts';

export interface CopyFacts extends Pick<KnownPrerequisite, 'service' | 'state'> {
  readonly copies: Copies;
  readonly stall: Stall | undefined;
}

/** Placement and fencing react to these faults, so they must not be hidden by another disk of the service. */
const WORST_FIRST: readonly unknown[] = ['hung', 'slow', 'diskless'];

export function unreadyServices(disks: readonly CopyFacts[]): Record<string, Unready> {
  const services = [...Map.groupBy(disks, ({ service }) => service)].map(([service, own]) => {
    const all = own.map(unreadyCopy).toSorted((a, b) => rank(a) - rank(b));
    const first = (field: 'start' | 'move' | 'leave'): string | undefined =>
      all.find((one) => one[field])?.[field];
    const others = all.slice(1).flatMap(({ move, copy }) => (move && copy ? { move, copy } : []));
    return [
      service,
      { start: first('start'), move: first('move'), leave: first('leave'), copy: all[0]?.copy, others },
    ];
  });
  return Object.fromEntries(services);
}

function rank({ start, move, copy }: Unready): number {
  const index = WORST_FIRST.indexOf(copy?.fault);
  return index >= 0 ? index : WORST_FIRST.length + Number(!start) + Number(!move);
}

function unreadyCopy(facts: CopyFacts): Unready {
  const { state, copies, stall } = facts;
  const { resource } = copies;
  const reasons = reasonsOf(facts);
  if (stall !== undefined) {
    const { fault } = stall;
    const why = `the data disk ${pathsOf([stall])} ${fault === 'hung' ? 'hangs' : 'is extremely slow'}`;
    // A service may still start on a slow disk, which is better than staying down.
    return { ...reasons, ...(fault === 'hung' && { start: why }), move: why, copy: { resource, fault } };
  }
  const isHeld = state?.fault?.code === 'diskless' && state.fault.cause !== undefined;
  return { ...reasons, copy: state?.copy && { resource, fault: state.copy, ...(isHeld && { isHeld }) } };
}

function reasonsOf({ state, copies }: CopyFacts): Unready {
  const { resource, own } = copies;
  const { code, stops } = state?.fault ?? {};
  const why = state?.fault && whyUnready(state.fault, resource, own.node);
  const alone = `DRBD ${resource} is disconnected from its peer, so this node may have the only up-to-date copy`;
  // A check that times out is no evidence that the peer has a copy again.
  const known = state?.earlier ?? state?.fault;
  const onlyCopy = known?.stops === 'leave' ? whyUnready(known, resource, own.node) : undefined;
  const leave = known?.code === 'disconnected' ? alone : onlyCopy;
  // The usual remedies do not apply to a disk that is not a copy of this resource.
  const missing = isMissing(copies, own) ? neverCopied(resource, own.node) : undefined;
  if (missing !== undefined) return { start: missing, move: missing, leave };
  if (code === 'consistent') {
    // A service moves only from a node that is running, so use-data does not apply.
    const move = `${why}; DRBD must connect first`;
    const choose = `${why}. If the peer will not return, run picket drbd use-data ${resource} ${own.node}`;
    return { start: isPeerMissing(copies) ? choose : move, move };
  }
  if (stops === 'start') return { start: why, move: why, leave: state?.earlier && leave };
  const start = whyStale(copies);
  if (start !== undefined) return { start, move: whyStale(copies, 'move') ?? start, leave };
  return { move: stops === 'move' ? why : undefined, leave };
}

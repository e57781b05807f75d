/**
 * DRBD 8.4 makes a stale copy UpToDate when it connects to a diskless peer. If that connection ends before a daemon has
 * observed it, the kernel log is the only evidence.
 */
import type { DrbdResource } from '#src/base/ports.ts';
import type { DrbdTools } from './drbd-tools.ts';

const LOST_ATTACHED_PEER = / pdsk\( (UpToDate|Inconsistent) -> /;
const BECAME_UP_TO_DATE = / disk\( \w+ -> UpToDate \)/;

type Tools = Pick<DrbdTools, 'kernelLog' | 'minors'>;

/**
 * Returns a function that determines ReplicaState.unproven. It reads the log only for the first state of each resource,
 * or if the copy has been stale since the previous one, so an ordinary failover never depends on the log.
 */
export function createHistoryCheck(): (
  resource: DrbdResource,
  timesStale: number,
  tools: Tools,
) => Promise<boolean> {
  const results = new Map<string, { readonly timesStale: number; readonly isUnproven: boolean }>();
  return async (resource, timesStale, tools) => {
    const { name } = resource;
    if (!isIdleAndAlone(resource)) results.set(name, { timesStale, isUnproven: false });
    else if (results.get(name)?.timesStale !== timesStale) {
      const [log, minors] = await Promise.all([tools.kernelLog(), tools.minors(name)]);
      results.set(name, { timesStale, isUnproven: !wasCompared(log, name, minors) });
    }
    return results.get(name)?.isUnproven === true;
  };
}

/** Only DRBD 8.4 calls its connection `peer`, or lists none. */
function isIdleAndAlone({ role, disks, connections }: DrbdResource): boolean {
  return (
    role !== 'Primary' &&
    disks.every((disk) => disk === 'UpToDate') &&
    connections.every(({ name, state }) => name === 'peer' && state !== 'Connected')
  );
}

/** Whether every volume has been connected to the disk of its peer since it last became UpToDate. */
export function wasCompared(log: string, resource: string, minors: readonly string[]): boolean {
  const changes = log
    .split('\n')
    .filter((line) => LOST_ATTACHED_PEER.test(line) || BECAME_UP_TO_DATE.test(line));
  // A line begins with `drbd r0:` for all volumes. For one volume, it begins with `drbd r0/0 drbd1:` or `block drbd1:`.
  const lastChange = (minor: string): string =>
    changes.findLast(
      (line) => line.includes(`drbd ${resource}: `) || new RegExp(`(block|/\\d+) drbd${minor}: `).test(line),
    ) ?? '';
  return minors.length > 0 && minors.every((minor) => LOST_ATTACHED_PEER.test(lastChange(minor)));
}

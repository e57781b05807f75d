/** Checks whether a configured `fence_delay` keeps two nodes from shooting each other: for `picket check`. Pure. */
import { formatDuration } from '#src/config/duration.ts';
import type { FencePlaces } from '#src/config/fencing/fence-places.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import type { Problems } from '#src/config/problems.ts';
import { longestPowerWait } from '#src/fencing/power-times.ts';
import { safeDelays } from '#src/fencing/race.ts';

/** Reports nothing where there can be no race: more or fewer than two nodes, or a witness. */
export function checkFenceDelay(
  { fencing, heartbeat, quorum, nodes }: ClusterConfig,
  { fenceDaemon }: FencePlaces,
  problems: Problems,
): void {
  const { fenceDelay } = fencing;
  if (fenceDelay === 'auto' || fenceDaemon === undefined || !quorum.twoNode || nodes.length !== 2) return;
  const { least, auto } = safeDelays(
    {
      skew: 2 * heartbeat.keepalive,
      asksPings: heartbeat.ping.length > 0,
    },
    longestPowerWait(nodes),
  );
  if (fenceDelay >= least) return;
  const at = fenceDaemon.attributes.get('fence_delay')?.at ?? fenceDaemon.at;
  const given = fenceDelay === 0 ? '0' : formatDuration(fenceDelay);
  problems.warning(
    { at, path: fenceDaemon.path },
    `fence_delay="${given}": when the nodes lose each other, both may shoot and both be off: that is less than ` +
      `two keepalives and a power of which nobody knows how fast it goes, ${formatDuration(least)}`,
    `"auto" waits ${formatDuration(auto)}, and less once a fence has shown how fast it goes`,
  );
}

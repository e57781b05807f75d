/** Verifies for `picket check` that a configured `fence_delay` prevents two nodes from fencing each other. */
import { formatDuration } from '#src/base/duration.ts';
import type { Millis } from '#src/base/ports.ts';
import type { FencePlaces } from '#src/config/fencing/fence-places.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import type { Problems } from '#src/config/reading/problems.ts';
import { longestPowerWait } from '#src/fencing/power-times.ts';
import { ASSUMED_OFF_MS, landsWithin, type Pace, stepOf } from '#src/fencing/race.ts';

/** A fence race is only possible with exactly two nodes and no witness. */
export function checkFenceDelay(
  { fencing, heartbeat, quorum, nodes }: ClusterConfig,
  { fenceDaemon }: FencePlaces,
  problems: Problems,
): void {
  const { fenceDelay } = fencing;
  if (fenceDelay === 'auto' || fenceDaemon === undefined || !quorum.twoNode) return;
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
    `fence_delay="${given}" is too short, so the nodes may power each other off if they lose contact. The minimum ` +
      `is ${formatDuration(least)} (two keepalives plus the assumed power-off time)`,
    `"auto" waits at most ${formatDuration(auto)}, and less once a fence has measured the power-off time`,
  );
}

/** Returns the smallest safe `fence_delay` and the delay of `auto`, before any fence has been timed. */
export function safeDelays(
  race: Pick<Pace, 'skew' | 'asksPings'>,
  powerWait: Millis = 0,
): {
  readonly least: Millis;
  readonly auto: Millis;
} {
  const unseen = { ...race, offMs: Math.max(ASSUMED_OFF_MS, powerWait) };
  return { least: race.skew + landsWithin(unseen), auto: stepOf(unseen) };
}

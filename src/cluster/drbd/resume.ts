/** Decides whether `drbdadm resume-io` is safe. It lifts every suspension of a resource, for all of its peers. */
import type { DrbdConnection, DrbdResource } from '#src/base/ports.ts';

/** Why the I/O must stay suspended; undefined if it may resume. `provenOff`: the connections to peers that are off. */
export function whyNotResume(
  { suspended, connections }: DrbdResource,
  provenOff: readonly (DrbdConnection | undefined)[],
): string | undefined {
  const otherReasons = suspended.filter((reason) => reason !== 'fencing');
  if (otherReasons.length > 0)
    return `its I/O is also suspended for another reason (${otherReasons.join(', ')})`;
  const unsafe = connections.filter(
    (connection) => needsProof(connection) && !provenOff.includes(connection),
  );
  if (unsafe.length === 0) return undefined;
  return `it has also lost ${unsafe.map(({ name }) => name).join(' and ')}, which is neither Outdated nor confirmed off`;
}

/** Whether I/O may continue only if this peer is confirmed off. */
export function needsProof(connection: DrbdConnection): boolean {
  return connection.state !== 'Connected' && !isOutdated(connection);
}

function isOutdated({ peerDisks }: DrbdConnection): boolean {
  return peerDisks.length > 0 && peerDisks.every((disk) => disk === 'Outdated');
}

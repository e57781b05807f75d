/** Suggests the DRBD settings that limit the effect of a hung disk on the other node. */
import type { DoctorResult } from '#src/api/types/doctor.ts';
import { firstOf } from '#src/conditions/format.ts';
import { PEER_TIMEOUT } from '#src/drbd/peer-timeout.ts';
import type { Note } from './finding.ts';

export function peerTimeoutNotes({ nodes }: Pick<DoctorResult, 'nodes'>): readonly Note[] {
  const disks = nodes.flatMap(({ node, look }) =>
    (look?.host.backingDisks ?? []).flatMap(({ resource, longPeerTimeout }) =>
      longPeerTimeout ? { node, resource } : [],
    ),
  );
  if (disks.length === 0) return [];
  const names = firstOf([...new Set(disks.map(({ resource }) => resource))], 3);
  return [
    {
      area: 'storage',
      nodes: [...new Set(disks.map(({ node }) => node))],
      text: `DRBD's settings let a hung disk on the peer block the writes to ${names} for more than 15 s`,
      remedies: [
        `on each node, set net { ${PEER_TIMEOUT} } in the "common" section of /etc/drbd.d/global_common.conf, then run drbdadm adjust all; the guests keep running`,
      ],
    },
  ];
}

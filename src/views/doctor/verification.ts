/** Suggests the periodic comparison of the DRBD copies where it is not configured or not possible. */
import type { DoctorResult } from '#src/api/types/doctor.ts';
import { RECOMMENDED_FOR_INIT } from '#src/config/recommended.ts';
import type { Note } from './finding.ts';

export function verificationNotes({ nodes }: Pick<DoctorResult, 'nodes'>): readonly Note[] {
  const hasTwoPrimaries = nodes.some(({ look }) => {
    const { drbd = [], status } = look ?? {};
    if ('problem' in drbd || status?.services.some(({ state }) => state === 'migrating')) return false;
    // Only DRBD 8.4 calls its connection `peer`.
    return drbd.some(
      ({ role, connections: [one] }) => role === 'Primary' && one?.name === 'peer' && one.peerRole === role,
    );
  });
  if (hasTwoPrimaries)
    return [
      {
        area: 'storage',
        nodes: [],
        text: 'Picket does not periodically compare DRBD 8.4 copies that are Primary on both nodes',
        remedies: ['compare them in a maintenance window: picket disk verify'],
      },
    ];
  if (!nodes.some(({ look }) => look?.noPeriodicVerify)) return [];
  const interval = RECOMMENDED_FOR_INIT.verify_interval;
  return [
    {
      area: 'storage',
      nodes: [],
      text: 'Picket does not compare the DRBD copies periodically, so a damaged copy can remain undetected',
      remedies: [`set verify_interval="${interval}" in <rm>, once all nodes run this version`],
      procedure: ['To make this change, run: picket config edit'],
    },
  ];
}

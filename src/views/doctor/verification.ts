/** Suggests the periodic comparison of the DRBD copies for a cluster that was set up without it. */
import type { DoctorResult } from '#src/api/types/doctor.ts';
import { RECOMMENDED_FOR_NEW_DISKS } from '#src/config/recommended.ts';
import type { Note } from './finding.ts';

export function verificationNotes({ nodes }: Pick<DoctorResult, 'nodes'>): readonly Note[] {
  if (!nodes.some(({ look }) => look?.noPeriodicVerify)) return [];
  const interval = RECOMMENDED_FOR_NEW_DISKS.verify_interval;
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

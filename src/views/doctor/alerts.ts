/** Notes a cluster without alerts. It does not affect the exit code, because other monitoring may exist. */
import type { DoctorResult } from '#src/api/types/doctor.ts';
import type { Note } from './finding.ts';

export function alertNotes({ alerts }: Pick<DoctorResult, 'alerts'>): readonly Note[] {
  if (alerts !== 0) return [];
  return [
    {
      area: 'cluster.xml',
      nodes: [],
      text: 'no alerts are configured, so a problem can go unnoticed',
      remedies: ['send alerts by mail, Slack or ntfy with: picket notify add'],
    },
  ];
}

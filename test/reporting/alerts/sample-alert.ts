/** An alert and its targets, for the tests of the channels. */

import type { AlertTarget } from '#src/config/model.ts';
import type { Alert } from '#src/reporting/alerts/alert.ts';

export const ALERT: Alert = {
  cluster: 'shop',
  sender: 'n2',
  phase: 'began',
  severity: 'critical',
  incident: '1795227188123-2',
  since: 1_795_227_188_123,
  at: 1_795_227_198_123,
  title: 'Cannot fence n1',
  problems: [
    {
      code: 'fence.failed',
      severity: 'critical',
      text: 'Cannot fence n1: its BMC rejected the password',
      remedies: ['correct the password with: picket config edit', 'run: picket confirm-down n1'],
    },
  ],
  notes: ['vm:db is running on n2.'],
};

export function alertTarget(kind: AlertTarget['kind'], target: string): AlertTarget {
  return { name: kind, kind, target, severity: 'warning', remind: 0, timeout: 60_000 };
}

/** With fast_failover, evidence from the BMC replaces the deadtime. faults.lab.test.ts has the longer cases. */
import { expect, test } from 'vitest';
import { labMissing } from '#test/lab/lab.ts';
import { failOver, ONLY_EVIDENCE, withCluster } from './fixture.ts';

const labTest = test.skipIf(await labMissing()).concurrent;

labTest('a host that has lost power is replaced before the deadtime', () =>
  withCluster(ONLY_EVIDENCE, async (duel) => {
    expect(await failOver(duel, 'n1', 'powerOff')).toMatch(/off/);
  }),
);

labTest('a crashed host with a BMC timer is fenced before the deadtime', () =>
  withCluster({ ...ONLY_EVIDENCE, bmcWatchdog: true }, async (duel) => {
    expect(await failOver(duel, 'n2', 'kill')).toMatch(/BMC timer/);
  }),
);

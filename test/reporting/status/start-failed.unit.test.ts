/** The cause of a guest's failed start includes what the host's checks have found. */
import { expect, test } from 'vitest';
import { RESOURCE_DEFAULTS } from '#src/config/defaults.ts';
import { serviceWaits } from '#src/reporting/status/service-waits.ts';
import { entry } from '#test/resources/service-samples.ts';
import { clusterConfig } from '#test/simulator/cluster-config.ts';

const GUEST = { ...RESOURCE_DEFAULTS, type: 'vm', name: 'a', id: 'vm:a', attributes: {} };

test.each([
  ['/srv is not mounted', '/srv is not mounted; vm:a: No such file (on node1)'],
  ['a trial start failed: No such file', 'vm:a: No such file (on node1)'],
  [undefined, 'vm:a: No such file (on node1)'],
])('with the finding %s', (found, cause) => {
  const waits = serviceWaits({
    config: clusterConfig({ nodes: 2, services: [{ name: 'a', resources: [GUEST] }] }),
    members: [1, 2],
    elsewhere: 'node2',
    now: 0,
    entry: () => entry('stopped', { failedOn: [{ node: 1, at: 0, why: 'vm:a: No such file' }] }),
    delay: () => ({}),
    hostFault: () => found,
  });
  expect(waits).toMatchObject([{ code: 'service.start-failed', cause }]);
});

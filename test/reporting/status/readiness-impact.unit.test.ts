import { expect, test } from 'vitest';
import { readinessImpact } from '#src/views/status/readiness.ts';

test('full storage is not attributed to the node that is assumed to fail', () => {
  const causes = [{ kind: 'storage', node: 'n1', text: '', services: [] }];
  const status = {
    view: { mayStart: true },
    conditions: [{ code: 'guest.storage-full', node: 'n1' }],
    readiness: { state: 'not-ready', nodes: [{ node: 'n1', down: ['vm:web0'], causes }] },
  };
  expect(readinessImpact(status as never)).toEqual(['If n1 fails, vm:web0 stays down: the storage is full']);
});

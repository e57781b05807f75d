/** libvirt cannot be queried while it waits for its hook, so the hook depends on the last scan. */
import { expect, test } from 'vitest';
import { createLocalUsers } from '#src/cluster/disks/local-users.ts';
import { UNTOUCHED } from '#src/resources/rules/service-record.ts';

test('a guest that has moved away is no longer a user, unless a later scan still finds it', async () => {
  let owner = 1;
  const xml = "<domain><devices><disk type='block'><source dev='/dev/lun'/></disk></devices></domain>";
  const local = createLocalUsers({
    self: { id: 1, name: 'n1' },
    clock: { now: () => 0 },
    ledger: () =>
      new Map([['vm:web', { value: { ...UNTOUCHED, state: 'started', owner, since: 0, why: '' } } as never]]),
    dataFiles: async () => [],
    libvirt:
      async () =>
      async ([verb]) => ({ kind: 'done', stdout: verb === 'list' ? 'web\n' : xml }),
  });
  const users = () =>
    local.list([
      { id: 'vm:web', service: 'vm:web', stage: 'configured', disks: [], isEligible: true, isEnabled: true },
    ]);
  await local.scan(0);
  expect(users()).toMatchObject([{ stage: 'running' }]);
  owner = 2;
  expect(users()).toEqual([]);
  await local.scan(0);
  expect(users()).toMatchObject([{ stage: 'running' }]);
});

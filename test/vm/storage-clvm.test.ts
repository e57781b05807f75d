import { expect, test } from 'vitest';
import { statusWhen } from './cluster.ts';
import { defineStorageScenarios } from './storage-scenarios.ts';

const hosts = defineStorageScenarios('clvm', ['grow', 'backup', 'clone', 'remove']);

test('the volume of an interrupted command does not keep its node from leaving', async () => {
  await hosts.run(
    `lvcreate --yes --name part --size 4M --addtag picket_incomplete $(vgs --noheadings -o vg_name -S vg_lock_type=dlm)
     test -e /dev/*/part; systemctl stop picket`,
    'n2',
  );
  await statusWhen(hosts.lab, 'n1', 'the departure of n2', ({ nodes }) =>
    nodes.some(({ name, standing }) => name === 'n2' && standing === 'left'),
  );
  expect(await hosts.run('ls /sys/kernel/dlm /dev/mapper', 'n2')).not.toMatch(/lvm_|part/);
});

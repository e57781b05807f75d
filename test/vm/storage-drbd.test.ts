import { expect, test } from 'vitest';
import { until } from '#test/lab/until.ts';
import { guestCreate, IMAGE, nextTick } from './bare-hosts.ts';
import { WAIT_MS } from './cluster.ts';
import { defineStorageScenarios } from './storage-scenarios.ts';

const fixture = defineStorageScenarios('drbd');
const { run } = fixture;

test('verification reports the blocks that differ', async () => {
  await run(
    'picket disk create data --size 8M --yes; dd if=/dev/urandom of=/dev/vg0/data bs=4k seek=100 count=2 oflag=direct',
  );
  expect(JSON.parse(await run('! picket disk verify data --yes --json'))).toMatchObject({
    disks: [{ state: 'different', ranges: [{ offset: 409_600, length: 8_192 }] }],
  });
});

test('a split brain is resolved, and the snapshot has the discarded data', async () => {
  await run('drbdadm disconnect data');
  const write = `drbdadm disk-options --fencing=dont-care data; drbdadm primary --force data
    uname -n | dd of=/dev/drbd0 conv=fsync; until drbdadm secondary data; do :; done`;
  for (const node of fixture.lab.nodes) await run(write, node);
  for (const node of fixture.lab.nodes) await run('drbdadm adjust data', node);
  await run('picket drbd resolve data --discard n1 --yes');
  const author = async (volume: string) =>
    (await run(`dd if=/dev/vg0/${volume} iflag=direct count=1`)).slice(0, 2);
  expect([await author('data'), await author('data.split1')]).toEqual(['n2', 'n1']);
});

test('a guest with a CD and cloud-init data migrates', async () => {
  await run("echo '#cloud-config' >/run/user.yaml; xorrisofs -o /run/cd.iso /run/user.yaml");
  await run(guestCreate('db0', `--disk 8M --image ${IMAGE} --cdrom /run/cd.iso --user-data /run/user.yaml`));
  await run('picket migrate db0');
  await nextTick(fixture.lab, 'db0');
  const node = await fixture.ownerOf('db0');
  // The source is demoted shortly after the migration has been reported as complete.
  await until(
    'a single Primary',
    async () => (await run('drbdadm role db0', node)).trim() === 'Primary/Secondary' || undefined,
    WAIT_MS,
  );
  const [seed, installer] = (await run('virsh domblklist db0', node)).match(/\S+\.iso/g)?.sort() ?? [];
  expect(await run(`md5sum <${installer}`, node)).toBe(await run('md5sum </run/cd.iso'));
  expect(
    await run(
      `blkid -s LABEL -o value ${seed}; osirrox -indev ${seed} -extract /user-data /run/out; cat /run/out`,
      node,
    ),
  ).toBe('cidata\n#cloud-config\n');
});

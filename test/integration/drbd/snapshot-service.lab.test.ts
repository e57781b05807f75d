/** The changes that `picket guest revert` makes to cluster.xml, with real daemons. These hosts have no LVM for the command. */
import { readFile, writeFile } from 'node:fs/promises';
import { expect, onTestFinished, test } from 'vitest';
import { holdGuest, releaseGuest } from '#src/admin/backup/restore/held-guest.ts';
import { idleService, idleSteps } from '#src/admin/backup/snapshot/idle-service.ts';
import { good } from '#src/admin/setup/cluster-files.ts';
import type { Cluster } from '#src/admin/storage/node.ts';
import { runAll } from '#src/admin/storage/plan.ts';
import { applyEdit, checkEdit } from '#src/admin/storage/services.ts';
import { addDisk } from '#src/config/edit/add-disk.ts';
import { diskElements } from '#src/config/edit/add-guest.ts';
import { startOrder } from '#src/config/resources/order.ts';
import { createGuestHosts } from '#test/lab/guest-hosts.ts';
import { DEADTIME } from '#test/lab/picket.ts';

test('a survivor can promote the resources of the disabled service, and then the previous ones again', async () => {
  const hosts = await createGuestHosts({ g1: { home: 'n1', drbd: true } }, { deadtime: DEADTIME });
  onTestFinished(async ({ task }) => {
    if (task.result?.state === 'fail') console.error(await hosts.logs());
    await hosts.destroy();
  });
  const client = await hosts.control('n2');
  const current = async () =>
    ({ client, who: 'root', config: good((await client.config.show()).text) }) as unknown as Cluster;
  const isReady = async () =>
    (await client.explain(idleService('g1')))[0]?.nodes.find(({ node }) => node === 'n2')?.storageReady;
  await hosts.libvirt.addGuest('copy', {});
  await hosts.drbd.addResource('copy');
  await runAll(idleSteps(await current(), 'g1', ['copy']));
  await hosts.drbd.when('n2', 'copy', 'in sync', ({ peerDisk }) => peerDisk === 'UpToDate');
  await hosts.guest('g1').ticks();
  await expect.poll(isReady).toBe(true);
  await hosts.lab.setDropsOn('n1', true);
  await hosts.lab.powerOff('n1');
  await hosts.started('g1', 'n2');

  for (const [from, to] of [
    ['g1', 'copy'],
    ['copy', 'g1'],
  ] as const) {
    expect(await isReady()).toBe(true);
    const cluster = await current();
    const replaced = cluster.config.services
      .flatMap(startOrder)
      .filter(({ type, name }) => type === 'drbd' && name === from);
    // The plan checks the result of all edits while the guest is still running.
    await checkEdit(cluster, (text) => ({
      version: 99,
      diff: [],
      text: text
        .replace(/config_version="\d+"/, 'config_version="99"')
        .replaceAll(/<drbd name="(\w+)".*?>/g, (_, name) => diskElements([name === from ? to : from]).join()),
    }));
    await client.service({ verb: 'disable', service: 'service:g1' });
    await applyEdit(cluster, 'hold', (text) => holdGuest(text, 'g1', replaced, { pid: 0, args: [] }));
    await runAll(idleSteps(cluster, 'g1', [from]));
    const { xmlFile } = hosts.guest('g1');
    await writeFile(xmlFile, (await readFile(xmlFile, 'utf8')).replace(`luns/${from}`, `luns/${to}`));
    await applyEdit(cluster, 'release', (text) => {
      const released = releaseGuest(text, 'g1');
      return 'problem' in released
        ? released
        : addDisk(released.text, 'g1', { elements: diskElements([to]) });
    });
    expect(await client.service({ verb: 'enable', service: 'service:g1' })).toMatchObject({
      code: 'SUCCESS',
    });
    expect([from, to].map((name) => hosts.drbd.side('n2', name).role)).toEqual(['Secondary', 'Primary']);
  }
});

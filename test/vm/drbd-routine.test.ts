/** Routine work on the recommended setup. It must pass with DRBD 8.4, and with DRBD 9 (PICKET_LAB_MODULES). */
import { writeFile } from 'node:fs/promises';
import { expect, test } from 'vitest';
import type { StatusDocument } from '#src/api/types/status.ts';
import { domainXml } from '#test/lab/guest/guest.ts';
import { asOperator, consoleOf, nextTick } from './bare-hosts.ts';
import { statusWhen } from './cluster.ts';
import { peerOf } from './scenarios.ts';
import { defineStorageScenarios } from './storage-scenarios.ts';

const fixture = defineStorageScenarios('drbd', ['grow', 'backup', 'clone'], { recommended: true });
const { run, ownerOf, boots, withoutHarm } = fixture;

test('the copies are identical', () =>
  withoutHarm(async () =>
    expect(await run('picket disk verify --yes')).toContain('the copies are identical'),
  ));

test('the replication moves to another link', () =>
  withoutHarm(async () => {
    const link = await run(`sed -n '/role=/!s/.*<link name="\\([^"]*\\)".*/\\1/p' /etc/picket/cluster.xml`);
    await asOperator(fixture.lab, `picket drbd set-link ${link.trim()} --yes`);
    expect(await run('drbdsetup show web0')).toContain(fixture.lab.address('n1', 'lan0'));
  }));

const isSettled = ({ view, readiness }: StatusDocument) =>
  view?.members.length === 2 && readiness?.state !== 'checking';

test('both hosts reboot in turn, and attach their disks again', () =>
  withoutHarm(async () => {
    for (const node of fixture.lab.nodes) {
      const boot = await fixture.lab.reach(node);
      // An emulated host is so busy after its boot that it may miss a view.
      await statusWhen(fixture.lab, peerOf(node), 'a settled pair', isSettled);
      await run(`picket reboot ${node} --timeout 15m`, peerOf(node));
      await fixture.lab.reach(node, boot);
    }
  }));

test('an imported guest is reverted to its snapshot', async () => {
  const { lab } = fixture;
  const files = { disk: '/var/lib/libvirt/images/db', console: '/shared/db.console', isFile: true };
  await writeFile(`${lab.shared}/db.xml`, domainXml('db', files, { memory: 32 }));
  await run(`cp /shared/tick.raw ${files.disk}; virsh define /shared/db.xml; picket guest import db --yes`);
  const before = await nextTick(lab, 'db');
  await run('picket guest snapshot db --yes', await ownerOf('db'));
  const after = await nextTick(lab, 'db');
  await run('picket guest revert db --force --yes');
  await nextTick(lab, 'db');
  const { count } = (await consoleOf(lab, 'db')).findLast(({ word }) => word === 'UP') ?? {};
  expect([await boots('db'), count]).toEqual([2, expect.toSatisfy((n: number) => n >= before && n <= after)]);
});

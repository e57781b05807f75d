/** An operator's libvirt commands on a running guest, on its owner. Picket must not treat any of them as a failure. */
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { type BareHosts, createBareHosts } from '#test/lab/bare-hosts.ts';
import { type Events, followEvents } from '#test/lab/control.ts';
import { type Guest, libvirtMissing } from '#test/lab/libvirt.ts';
import { SOCKET } from '#test/lab/picket.ts';
import { editXml, guestsXml, picketOk, warning } from '../support/guest-states.ts';

const missing = await libvirtMissing();
let hosts: BareHosts;
let web: Guest;
let events: Events;
let judged = 0;

async function shell(script: string): Promise<void> {
  const command = ['sh', '-ec', `cd ${hosts.lab.shared}; ${script}`];
  const { code, stderr } = await hosts.lab.exec('n1', command, { timeout: 120_000 });
  expect(code, `${script}: ${stderr}`).toBe(0);
}

async function boots(): Promise<number> {
  await web.ticks();
  return (await web.console()).filter(({ word }) => word === 'UP').length;
}

beforeAll(async () => {
  if (missing !== undefined) return;
  const guests = guestsXml('name="web0" shutdown_timeout="5s" migrate_unsafe="1"');
  hosts = await createBareHosts(guests, { deadtime: '8s' });
  web = await hosts.libvirt.addGuest('web0', { memory: 16 });
  await hosts.boot();
  await hosts.lab.exec('n1', [
    'sh',
    '-ec',
    `cd ${hosts.lab.shared}; qemu-img convert -O qcow2 web0.raw web0.qcow2`,
  ]);
  await editXml(web, (xml) =>
    xml
      .replace("type='block'", "type='file'")
      .replace("type='raw' cache='none'", "type='qcow2'")
      .replace(/<source dev='[^']*'/, `<source file='${hosts.lab.shared}/web0.qcow2'`),
  );
  await web.define('n1');
  await picketOk(hosts, 'n1', 'enable', 'vm:web0', 'n1');
  await web.ticks();
  // The peer's events continue while the owner's daemon restarts.
  events = followEvents(await hosts.lab.inside('n2', SOCKET), hosts.lab.disk('n2'));
});
afterEach(() => {
  if (missing !== undefined) return;
  const recent = events.seen.slice(judged);
  judged += recent.length;
  expect(recent.filter(({ name }) => ['service.recovering', 'service.stopping'].includes(name))).toEqual([]);
});
afterAll(() => {
  events?.close();
  return hosts?.lab.destroy();
});

/** The command, the state that Picket must then report, and the command that ends that state. */
test
  .skipIf(missing)
  .for<readonly [string, string?, string?]>([
    ['virsh suspend web0', 'paused (user)', 'virsh resume web0'],
    ['virsh snapshot-create-as web0 one; virsh snapshot-revert web0 one'],
    ['virsh snapshot-revert web0 one --paused', 'paused (from snapshot)', 'virsh resume web0'],
    ['virsh snapshot-delete web0 one'],
    ['virsh save web0 $PWD/saved', 'shut off (saved)', 'virsh restore $PWD/saved'],
    ['virsh managedsave web0', 'shut off (saved)', 'virsh start web0'],
    [`virsh qemu-monitor-command web0 '{"execute":"stop"}'`, 'paused (unknown)', 'virsh resume web0'],
    ['virsh dump web0 $PWD/core1'],
    ['virsh dump web0 $PWD/core2 --memory-only --live'],
    ['virsh dump web0 $PWD/core3 --live'],
    [
      'virsh snapshot-create-as web0 two --live --no-metadata --memspec $PWD/memory --diskspec vda,file=$PWD/two',
    ],
    ['virsh blockcommit web0 vda --active --pivot --wait'],
    ['virsh blockcopy web0 vda $PWD/copy --transient-job --pivot --wait'],
  ])('%s', async ([command, state, remedy = '']) => {
  const before = await boots();
  await shell(command);
  if (state !== undefined) {
    await warning(hosts, 'n1', new RegExp(`the guest is ${state.replaceAll(/[()]/g, '.')}`));
    await shell(remedy);
  }
  await warning(hosts, 'n1', /the guest is /, false);
  expect(await boots()).toBe(before);
});

test.skipIf(missing)('a saved guest stays saved across a restart of the daemon', async () => {
  const before = await boots();
  await shell('virsh managedsave web0');
  await picketOk(hosts, 'n1', 'restart-daemon');
  await warning(hosts, 'n1', /the guest is shut off \(saved\)/);
  await shell('virsh start web0');
  expect(await boots()).toBe(before);
});

test.skipIf(missing)('virsh reset', async () => {
  await shell('virsh reset web0');
  await web.ticks();
});

test.skipIf(missing)('virsh reboot', async () => {
  await shell('virsh reboot web0');
  await web.ticks();
});

test.skipIf(missing)('a saved guest that is moved boots, and leaves no outdated image behind', async () => {
  const before = await boots();
  await shell('virsh managedsave web0');
  await picketOk(hosts, 'n1', 'relocate', 'vm:web0', 'n2');
  expect(await boots()).toBe(before + 1);
  expect(await hosts.virsh('n1', 'dominfo', 'web0')).toMatch(/Managed save: +no/);
  judged = events.seen.length;
});

/** The switch's forwarding table follows a guest that has no network driver, with real libvirt and QEMU. */
import { readFile, writeFile } from 'node:fs/promises';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { libvirtMissing } from '#test/lab/libvirt.ts';
import { prefixOf } from '#test/lab/pair/namespace-hosts.ts';
import { bridgeLines, ipBatch } from '#test/lab/pair/wiring.ts';
import { must } from '#test/lab/run.ts';
import { type GuestFixture, makeGuestFixture, TCP } from '../support/guest-agent-fixture.ts';

const missing = await libvirtMissing();
const WITHIN = { timeout: 30_000, interval: 200 };
let fixture: GuestFixture;
let prefix = '';
let guests = 0;

beforeAll(async () => {
  if (missing !== undefined) return;
  fixture = await makeGuestFixture();
  prefix = await prefixOf(fixture.lab);
  for (const [index, node] of fixture.lab.nodes.entries())
    await ipBatch(prefix + node, ['addr flush dev eth0', ...bridgeLines(index).slice(0, 4)]);
});
afterAll(() => fixture?.destroy());

async function quietGuest() {
  guests += 1;
  const mac = `52:54:00:aa:00:0${guests}`;
  const { name, xmlFile, ticks } = await fixture.hosts.addGuest(`q${guests}`);
  const nic = `<interface type='bridge'><source bridge='br0'/><mac address='${mac}'/><model type='virtio'/><rom enabled='no'/></interface>`;
  await writeFile(xmlFile, (await readFile(xmlFile, 'utf8')).replace('</devices>', `${nic}$&`));
  const operation = (node: string, announce = 'yes') =>
    fixture.operation(node, name, {
      attributes: { xmlfile: xmlFile, announce, ...TCP },
    });
  return {
    name,
    ticks,
    operation,
    async start(node: string, announce?: string) {
      expect(await fixture.agent(node).start(await operation(node, announce))).toEqual({ ok: true });
    },
    async arrive() {
      expect(await fixture.agent('n2').migration.prepare(await operation('n2'))).toEqual({ ok: true });
      const { migrate } = fixture.agent('n1').migration;
      expect(await migrate(await operation('n1'), fixture.target('n2'), () => {})).toEqual({ ok: true });
      expect(await fixture.state('n2', name)).toMatch(/^paused/);
    },
    destroy: (node: string) => fixture.hosts.virsh(node, 'destroy', name),
    /** The host to which the switch forwards the guest's frames. */
    async port() {
      const table = await must(['bridge', '-n', `${prefix}sw`, 'fdb', 'show', 'br', 'lan0']);
      return new RegExp(`${mac} dev lan0(\\w+)`).exec(table)?.[1];
    },
  };
}

test.skipIf(missing)('a start on another host moves the entry, unless announcements are off', async () => {
  const { start, port, destroy, ticks } = await quietGuest();
  await start('n1');
  await expect.poll(port, WITHIN).toBe('n1');
  await destroy('n1');
  await start('n2', 'no');
  await ticks();
  expect(await port()).toBe('n1');
  await destroy('n2');
  await start('n2');
  await expect.poll(port, WITHIN).toBe('n2');
  await destroy('n2');
});

test.skipIf(missing)('a complete copy that is discarded leaves the entry with the source', async () => {
  const { start, arrive, port, destroy } = await quietGuest();
  await start('n1');
  await expect.poll(port, WITHIN).toBe('n1');
  await arrive();
  await destroy('n2');
  expect(await port()).toBe('n1');
});

test.skipIf(missing).each([false, true])(
  'a migration moves the entry at the resume (blocked port: %s)',
  async (isBlocked) => {
    const { name, start, arrive, port, destroy, operation, ticks } = await quietGuest();
    await start('n1');
    await expect.poll(port, WITHIN).toBe('n1');
    await arrive();
    const [tap = ''] = /vnet\d+/.exec((await fixture.hosts.virsh('n2', 'domiflist', name)).stdout) ?? [];
    const setState = (state: string) =>
      must(['bridge', '-n', `${prefix}n2`, 'link', 'set', 'dev', tap, 'state', state]);
    const frames = async () =>
      Number(
        await must([
          'ip',
          'netns',
          'exec',
          `${prefix}n2`,
          'cat',
          `/sys/class/net/${tap}/statistics/rx_packets`,
        ]),
      );
    expect([await port(), await frames()]).toEqual(['n1', 0]);
    if (isBlocked) await setState('0');
    expect(await fixture.agent('n2').migration.control(await operation('n2'), 'resume')).toEqual({
      ok: true,
    });
    if (isBlocked) {
      // QEMU's own announcement has five rounds.
      await expect.poll(frames, WITHIN).toBeGreaterThan(15);
      expect(await port()).toBe('n1');
      await setState('3');
    }
    await expect.poll(port, WITHIN).toBe('n2');
    await ticks();
    await destroy('n2');
  },
);

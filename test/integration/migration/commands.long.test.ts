/** Live migrations requested by an operator. A guest stays if it cannot migrate, and never runs on two hosts. */
import { readFile, writeFile } from 'node:fs/promises';
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import type { CommandResult } from '#src/api/types/commands.ts';
import { createGuestHosts, type GuestHosts } from '#test/lab/guest-hosts.ts';
import { libvirtMissing } from '#test/lab/libvirt.ts';
import { LONG_DEADTIME } from '#test/lab/picket.ts';
import { until } from '#test/lab/until.ts';
import { thorough } from '#test/runner/full-length.ts';

const missing = await libvirtMissing();
let hosts: GuestHosts;

beforeAll(async () => {
  if (missing !== undefined) return;
  hosts = await createGuestHosts(
    {
      g1: { home: 'n1' },
      // Its memory takes about 24 s to transfer, which leaves time to abort the migration.
      g2: { home: 'n1', fill: 24, attributes: { migrate_bandwidth: '1' } },
      g3: { home: 'n1' },
    },
    { deadtime: LONG_DEADTIME },
  );
});
afterEach(async ({ task }) => {
  if (task.result?.state === 'fail') console.error(await hosts?.logs());
});
afterAll(async () => hosts?.destroy());

const migrate = (name: string, to: string): Promise<CommandResult> =>
  hosts
    .control('n2')
    .then((control) => control.service({ verb: 'migrate', service: `vm:${name}`, node: to }));

/** Asserts that the guest is still counting and has booted only once. */
async function neverInterrupted(name: string): Promise<void> {
  await hosts.guest(name).ticks();
  await hosts.neverTwice();
  expect(await hosts.boots(name)).toBe(1);
}

test.skipIf(missing)('a guest migrates back and forth repeatedly', { timeout: 240_000 }, async () => {
  await hosts.guest('g1').ticks();
  const places = ['n1'];
  const rounds = thorough ? 20 : 2;
  for (let round = 0; round < rounds; round++) {
    const to = round % 2 === 0 ? 'n2' : 'n1';
    expect(await migrate('g1', to)).toMatchObject({ code: 'SUCCESS', owner: to });
    expect((await hosts.libvirt.virsh(to, 'domstate', 'g1')).stdout.trim()).toBe('running');
    await hosts.watch.seenOn('g1', to);
    await hosts.guest('g1').ticks();
    places.push(to);
  }
  expect(hosts.watch.places('g1')).toEqual(places);
  await neverInterrupted('g1');
  const [counts] = [(await hosts.guest('g1').console()).filter(({ word }) => word === 'TICK').length];
  expect(counts).toBeGreaterThan(rounds);
});

/** Resolves when its copy waits for its memory on n2. */
async function inProgress(name: string): Promise<void> {
  await until(
    'the copy on n2',
    async () =>
      (await hosts.libvirt.virsh('n2', 'domstate', name)).stdout.startsWith('paused') ? true : undefined,
    40_000,
    undefined,
    50,
  );
}

test.skipIf(missing)(
  'status shows the progress, and a canceled migration leaves the guest in place',
  async () => {
    await hosts.guest('g2').ticks();
    const moving = migrate('g2', 'n2');
    await inProgress('g2');
    await hosts.statusShows('n2', /vm:g2 is migrating from n1 to n2: \d+ %/);
    expect((await hosts.libvirt.virsh('n1', 'domjobabort', 'g2')).code).toBe(0);
    const { code, message } = await moving;
    expect(code).not.toBe('SUCCESS');
    // libvirt reports either the cancellation or the exit of the target's QEMU, which it can detect in several ways.
    expect(message).toMatch(
      /^vm:g2 did not migrate to n2 and is running on n1: .*(cancel|closed the monitor|(read from|write to) monitor|guest unexpectedly quit|connection to the target was lost)/,
    );
    await hosts.started('g2', 'n1');
    await until('no copy on n2', async () =>
      (await hosts.libvirt.virsh('n2', 'list', '--all')).stdout.includes('g2') ? undefined : true,
    );
    expect(hosts.watch.places('g2')).toEqual(['n1']);
    await neverInterrupted('g2');
  },
);

test.skipIf(missing)('a stop aborts the migration and then stops the guest', async () => {
  const moving = migrate('g2', 'n2');
  await inProgress('g2');
  const control = await hosts.control('n1');
  expect(await control.service({ verb: 'disable', service: 'vm:g2' })).toMatchObject({ code: 'SUCCESS' });
  expect((await moving).code).not.toBe('SUCCESS');
  for (const node of hosts.lab.nodes) {
    expect((await hosts.libvirt.virsh(node, 'list', '--name')).stdout).not.toContain('g2');
  }
  expect(hosts.watch.places('g2')).toEqual(['n1']);
  await hosts.neverTwice();
  expect(await control.service({ verb: 'enable', service: 'vm:g2' })).toMatchObject({
    code: 'SUCCESS',
    owner: 'n1',
  });
  await hosts.guest('g2').ticks();
});

test.skipIf(missing)('the guest stays if the target lacks memory, and the reason is reported', async () => {
  await hosts.guest('g3').ticks();
  // This fakes the free memory that the node's kernel reports.
  const { lab } = hosts;
  const full = (await readFile('/proc/meminfo', 'utf8')).replace(
    /^(MemFree|MemAvailable|Buffers|Cached): .*/gm,
    '$1: 1000 kB',
  );
  await writeFile(`${lab.shared}/meminfo`, full);
  expect((await lab.exec('n2', ['mount', '--bind', `${lab.shared}/meminfo`, '/proc/meminfo'])).code).toBe(0);
  const { code, message } = await migrate('g3', 'n2');
  expect(code).not.toBe('SUCCESS');
  expect(message).toMatch(/memory|MiB/);
  await hosts.started('g3', 'n1');
  expect(hosts.watch.places('g3')).toEqual(['n1']);
  expect((await lab.exec('n2', ['umount', '/proc/meminfo'])).code).toBe(0);
  expect(await migrate('g3', 'n2')).toMatchObject({ code: 'SUCCESS', owner: 'n2' });
  await neverInterrupted('g3');
});

/** Migrations by the `vm` agent between two real libvirts: completed, canceled, refused and interrupted. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { MigrationProgress, OperationResult } from '#src/config/agent.ts';
import { libvirtMissing, libvirtUri } from '#test/lab/libvirt.ts';
import { until } from '#test/lab/until.ts';
import { ifThorough } from '#test/runner/full-length.ts';
import { type GuestFixture, makeGuestFixture, TCP } from '../support/guest-agent-fixture.ts';

const missing = await libvirtMissing();
const thoroughTest = ifThorough(it.skipIf(missing));
let fixture: GuestFixture;
let guests = 0;

beforeAll(async () => {
  if (missing === undefined) fixture = await makeGuestFixture();
});
afterAll(() => fixture?.destroy());

/** 64 MiB take 13 s at that speed. */
const SLOW = { migrate_bandwidth: '5' };

type Fields = Parameters<GuestFixture['operation']>[2];

/** A new guest that runs on n1. */
async function running(fill = 64) {
  guests += 1;
  const guest = await fixture.hosts.addGuest(`m${guests}`, { fill });
  const operation = (node: string, fields: Fields = {}) =>
    fixture.operation(node, guest.name, {
      ...fields,
      attributes: { xmlfile: guest.xmlFile, ...TCP, ...fields.attributes },
    });
  expect(await fixture.agent('n1').start(await operation('n1'))).toEqual({ ok: true });
  await guest.ticks();
  return {
    guest,
    operation,
    prepare: async (node: string, fields?: Fields) =>
      fixture.agent(node).migration.prepare(await operation(node, fields)),
    /** Resolves as soon as the copy waits for its memory on the target. */
    begin: async (fields: Fields = {}) => begin(guest.name, await operation('n1', fields)),
    state: (node: string) => fixture.state(node, guest.name),
  };
}

async function begin(guest: string, operation: Awaited<ReturnType<GuestFixture['operation']>>) {
  const reports: MigrationProgress[] = [];
  const end = fixture
    .agent('n1')
    .migration.migrate(operation, fixture.target('n2'), (progress) => reports.push(progress));
  await until('the copy is there', async () =>
    (await fixture.state('n2', guest)) === 'paused (migrating)' ? true : undefined,
  );
  return { reports, end };
}

thoroughTest("migrates back and forth, and the guest's counter never decreases", async () => {
  const { guest, operation, prepare, state } = await running(16);
  for (const [from, to] of [
    ['n1', 'n2'],
    ['n2', 'n1'],
  ] as const) {
    expect(await prepare(to)).toEqual({ ok: true });
    const { migrate } = fixture.agent(from).migration;
    expect(await migrate(await operation(from), fixture.target(to), () => {})).toEqual({ ok: true });
    await fixture.hosts.virsh(to, 'resume', guest.name);
    expect([await state(from), await state(to)]).toEqual(['shut off (migrated)', 'running (unpaused)']);
    expect(await fixture.agent(from).monitor(await operation(from), 0)).toMatchObject({
      status: 'not-running',
    });
    expect(await fixture.agent(to).monitor(await operation(to), 10)).toMatchObject({ status: 'running' });
    await guest.ticks();
  }
  const lines = await guest.console();
  const ticks = lines.filter(({ word }) => word === 'TICK').map(({ count }) => count);
  expect(ticks).toEqual(ticks.toSorted((one, other) => one - other));
  expect(lines.some(({ word }) => word === 'SPLIT-BRAIN')).toBe(false);
});

thoroughTest('reports progress, and a canceled migration can be retried immediately', async () => {
  const { guest, operation, prepare, begin: migrate, state } = await running();
  expect(await prepare('n2')).toEqual({ ok: true });
  const cancel = new AbortController();
  const { reports, end } = await migrate({ attributes: SLOW, cancel: cancel.signal });
  expect(await fixture.agent('n2').monitor(await operation('n2'), 0)).toMatchObject({ status: 'unknown' });
  await until('progress', () => (reports.some(({ percent }) => percent !== undefined) ? true : undefined));
  cancel.abort();
  expect(await end).toEqual({ ok: false, timedOut: false, reason: 'the migration was canceled' });
  expect(await state('n1')).toMatch(/^running/);
  expect(reports[0]).toMatchObject({ percent: undefined, words: 'starting' });
  expect(reports.at(-1)).toMatchObject({
    percent: expect.any(Number),
    words: expect.stringMatching(/^\d+ of \d+ MiB left/),
  });
  expect(await prepare('n2')).toEqual({ ok: true });
  const again = fixture.agent('n1').migration.migrate(await operation('n1'), fixture.target('n2'), () => {});
  expect(await again).toEqual({ ok: true });
  await fixture.hosts.virsh('n2', 'resume', guest.name);
  await guest.ticks();
});

thoroughTest('is aborted after migrate_timeout', async () => {
  const { operation, state } = await running();
  const { migrate } = fixture.agent('n1').migration;
  const attributes = { ...SLOW, migrate_timeout: '2s' };
  expect(await migrate(await operation('n1', { attributes }), fixture.target('n2'), () => {})).toMatchObject({
    ok: false,
    timedOut: false,
    reason: expect.stringMatching(/^the migration timed out after 2 s/),
  });
  expect(await state('n1')).toMatch(/^running/);
});

thoroughTest(
  'with postcopy, the guest switches to the target after half the timeout, and the source is not touched',
  async () => {
    const { guest, operation, begin: migrate, state } = await running();
    const { reports, end } = await migrate({
      attributes: { ...SLOW, migrate_timeout: '16s', postcopy: 'yes' },
    });
    await until('the switch on both sides', async () => {
      const sides = [await state('n1'), await state('n2')];
      return sides.join() === 'paused (post-copy),running (post-copy)' ? true : undefined;
    });
    const results = [
      await fixture.agent('n1').monitor(await operation('n1'), 0),
      await fixture.agent('n2').monitor(await operation('n2'), 10),
    ];
    expect(results.map(({ status }) => status)).toEqual(['unknown', 'degraded']);
    const checkCancel = async () =>
      fixture.agent('n1').migration.control(await operation('n1'), 'check-cancel');
    expect(await checkCancel()).toMatchObject({ ok: false, reason: expect.stringContaining('post-copy') });
    expect(await fixture.agent('n2').migration.control(await operation('n2'), 'check-discard')).toMatchObject(
      { ok: false },
    );
    expect(await fixture.agent('n1').start(await operation('n1'))).toMatchObject({ ok: false });
    expect(await fixture.agent('n1').stop(await operation('n1'))).toEqual({ ok: true });
    expect(await end).toEqual({ ok: true });
    expect(reports.map(({ words: message }) => message)).toContainEqual(
      expect.stringMatching(/^running on the target/),
    );
    expect([await state('n1'), await state('n2')]).toEqual(['shut off (migrated)', 'running (migrated)']);
    expect(await checkCancel()).toMatchObject({ ok: false, reason: expect.stringContaining('already left') });
    await guest.ticks();
    expect((await guest.console()).filter(({ word }) => word === 'UP')).toHaveLength(1);
  },
);

thoroughTest('an orphaned migration is aborted by the first probe on its source', async () => {
  const { guest, operation, state } = await running();
  const uri = libvirtUri(fixture.lab.address('n2', 'lan0'));
  const way = ['--p2p', '--live', '--bandwidth', '5', '--domain', guest.name, '--desturi', uri];
  const virsh = fixture.hosts.virsh('n1', 'migrate', ...way);
  await until('the copy', async () => ((await state('n2')) === 'paused (migrating)' ? true : undefined));
  expect(await fixture.agent('n1').monitor(await operation('n1', { probe: true }), 0)).toEqual({
    status: 'running',
    reason: '',
  });
  expect((await virsh).code).toBe(1);
  expect(await state('n1')).toMatch(/^running/);
  expect(await state('n2')).not.toMatch(/^running/);
});

const noJob = async (guest: string) =>
  (await fixture.hosts.virsh('n1', 'domjobinfo', guest)).stdout.includes('None') ? true : undefined;

thoroughTest(
  'a target whose libvirt hangs is abandoned, and the guest stays even after that libvirt recovers',
  async () => {
    const { guest, operation, state } = await running(0);
    await fixture.hosts.signalLibvirtd('n2', 'STOP');
    try {
      const { migrate } = fixture.agent('n1').migration;
      expect(
        await migrate(await operation('n1', { timeout: 660_000 }), fixture.target('n2'), () => {}),
      ).toEqual({
        ok: false,
        timedOut: false,
        reason: expect.stringMatching(/^libvirt on the target does not respond/),
      });
      expect(await fixture.agent('n1').monitor(await operation('n1', { probe: true }), 0)).toMatchObject({
        status: 'running',
      });
    } finally {
      await fixture.hosts.signalLibvirtd('n2', 'CONT');
    }
    await until('libvirt has forgotten the migration', () => noJob(guest.name));
    expect([await state('n1'), await state('n2')]).toEqual([
      expect.stringMatching(/^running/),
      expect.not.stringMatching(/^(running|paused)/),
    ]);
    await guest.ticks();
  },
  90_000,
);

thoroughTest(
  'a stop also cancels an abandoned start that libvirt has queued behind a migration',
  async () => {
    const { guest, operation, state } = await running(0);
    const uri = libvirtUri(fixture.lab.address('n2', 'lan0'));
    let stop: Promise<OperationResult> | undefined;
    await fixture.hosts.signalLibvirtd('n2', 'STOP');
    try {
      void fixture.hosts.virsh('n1', 'migrate', '--p2p', '--live', '--domain', guest.name, '--desturi', uri);
      await until('the migration', async () => ((await noJob(guest.name)) ? undefined : true));
      // The power button then reaches only QEMU, and a start is queued.
      expect(await fixture.agent('n1').stop(await operation('n1'))).toEqual({ ok: true });
      expect(await state('n1')).toBe('shut off (shutdown)');
      await fixture.lab.exec('n1', ['timeout', '6', 'virsh', 'start', guest.name]);
      stop = fixture.agent('n1').stop(await operation('n1'));
    } finally {
      await fixture.hosts.signalLibvirtd('n2', 'CONT');
    }
    expect(await stop).toEqual({ ok: true });
    // Each command is queued behind the earlier libvirt requests.
    for (const _press of [1, 2])
      expect((await fixture.hosts.virsh('n1', 'shutdown', guest.name)).stderr).toMatch(
        /domain is not running/,
      );
    expect(await state('n2')).not.toMatch(/^(running|paused)/);
  },
  90_000,
);

thoroughTest('a stop aborts a migration that it was not aware of', async () => {
  const { operation, begin: migrate, state } = await running();
  const { end } = await migrate({ attributes: SLOW });
  expect(await fixture.agent('n1').stop(await operation('n1'))).toEqual({ ok: true });
  expect(await end).toMatchObject({ ok: false });
  expect(await state('n1')).toMatch(/^shut off/);
  expect(await fixture.agent('n2').stop(await operation('n2'))).toEqual({ ok: true });
});

thoroughTest('reports what prevents a migration', async () => {
  const { guest, operation, prepare, state } = await running(0);
  const go = async (
    fields: Fields = {},
    addresses = fixture.target('n2').addresses,
  ): Promise<OperationResult> =>
    fixture
      .agent('n1')
      .migration.migrate(await operation('n1', fields), { nodeName: 'n2', addresses }, () => {});
  expect(await go({}, [fixture.lab.address('n1', 'lan0')])).toMatchObject({
    reason: expect.stringMatching(/^the target reports the same identity as this host/),
  });
  expect(await prepare('n1')).toMatchObject({
    ok: false,
    reason: 'the guest is already on this node: running (booted)',
  });
  expect(await prepare('n2', { attributes: { xmlfile: '', memory: '100000000' } })).toMatchObject({
    ok: false,
    reason: expect.stringMatching(
      /^not enough memory: the guest needs 100000000 MiB, but only \d+ MiB are free/,
    ),
  });
  await fixture.hosts.signalLibvirtd('n2', 'KILL');
  try {
    expect(await prepare('n2', { timeout: 1_000 })).toMatchObject({
      reason: expect.stringMatching(/^libvirt does not (respond|answer)/),
    });
    expect(await go()).toEqual({
      ok: false,
      timedOut: false,
      reason: `cannot connect to the target at ${fixture.lab.address('n2', 'lan0')}:16509: Connection refused`,
    });
  } finally {
    await fixture.hosts.startLibvirtd('n2');
  }
  await fixture.lab.exec('n2', [
    'sh',
    '-c',
    `grep -v uuid ${guest.xmlFile} >/run/other.xml && virsh define /run/other.xml`,
  ]);
  expect(await go()).toMatchObject({
    reason: expect.stringMatching(/^the target has a different guest with the same name \(UUID /),
  });
  expect(await state('n1')).toBe('running (booted)');
});

thoroughTest('tries the next address when the first one does not respond', async () => {
  const { operation, state } = await running(0);
  // The lab's libvirts listen only on IPv4 addresses.
  const target = { nodeName: 'n2', addresses: ['::1', ...fixture.target('n2').addresses] };
  const { migrate } = fixture.agent('n1').migration;
  expect(await migrate(await operation('n1'), target, () => {})).toEqual({ ok: true });
  expect(await state('n2')).toMatch(/^paused/);
});

it.skipIf(missing)('when the source dies, the incomplete copy is not mistaken for the guest', async () => {
  const [first, second] = [await running(), await running()];
  for (const { begin: migrate } of [first, second]) {
    // The migration never completes, because its host dies.
    void (await migrate({ attributes: SLOW })).end.catch(() => {});
  }
  await fixture.lab.powerOff('n1');
  expect(await fixture.agent('n2').monitor(await first.operation('n2'), 0)).toMatchObject({
    status: 'unknown',
  });
  expect(await fixture.agent('n2').start(await first.operation('n2'))).toEqual({ ok: true });
  expect(await second.prepare('n2')).toEqual({ ok: true });
  expect(await second.state('n2')).toMatch(/^shut off|failed to get domain/);
  // The guest outlives the time at which the incomplete copy would have exited, so it must be a new process.
  const up = await first.guest.ticks();
  await until(
    'eight more ticks',
    async () => ((await first.guest.ticks()) >= up + 8 ? true : undefined),
    30_000,
  );
  expect(await first.state('n2')).toBe('running (booted)');
  expect((await first.guest.console()).some(({ word }) => word === 'SPLIT-BRAIN')).toBe(false);
});

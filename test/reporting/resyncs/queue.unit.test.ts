/** The resync queue on a model of DRBD's `resync-after`. bench/patch-day/resync.ts uses the kernel. */
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { createResyncQueue } from '#src/reporting/resyncs/part.ts';
import { parseVolumes } from '#src/reporting/resyncs/volumes.ts';
import { fakeContext } from '../fake-context.ts';

/** In MiB/s. */
const LINK = 110;

beforeEach(() => void vi.useFakeTimers({ now: 1e12 }));
afterEach(() => void vi.useRealTimers());

interface Disk {
  /** In MiB. */
  left: number;
  /** The highest rate of its resync. */
  limit?: number;
  /** The rate of the guest's writes. */
  writes?: number;
  fault?: 'user' | 'peer' | 'disconnected';
  after?: number;
  received?: number;
  pending?: number;
  doneAt?: number;
}

const equal = (count = 30, disk: Partial<Disk> = {}): Disk[] =>
  Array.from({ length: count }, () => ({ left: 1_000, ...disk }));

function target(disks: Disk[], { option = '', peers = [] as object[], managed = disks.length } = {}) {
  const commands: string[] = [];
  const counts: number[] = [];
  let failures = 0;
  const isResyncing = ({ left, fault }: Disk): boolean => left > 0 && fault !== 'disconnected';
  const waits = ({ after = -1 }: Disk, other = disks[after]): boolean =>
    other !== undefined && (isResyncing(other) || waits(other));
  const isRunning = (disk: Disk): boolean => isResyncing(disk) && !disk.fault && !waits(disk);
  const status = (disk: Disk, minor: number): string => {
    const paused = disk.fault === 'disconnected' ? 'Off' : disk.left > 0 ? 'PausedSyncT' : 'Established';
    return `r${minor} role:Secondary suspended:no
  volume:0 minor:${minor} disk:Inconsistent
  peer connection:Connected role:Primary congested:no
    volume:0 replication:${isRunning(disk) ? 'SyncTarget' : paused} peer-disk:UpToDate
        resync-suspended:${disk.fault ?? (waits(disk) ? 'dependency' : 'no')}
        received:${Math.round(1_024 * (disk.received ?? 0))} sent:0 out-of-sync:${Math.ceil(1_024 * disk.left)} pending:${disk.pending ?? 1}\n\n`;
  };
  const shown = ({ after = -1 }: Disk, minor: number): string =>
    `device\t\t\tminor ${minor};\ndisk {\n${after < 0 ? '' : `resync-after    \t${after};\n`}}\n`;
  const names = disks.slice(0, managed).map((_, minor) => `r${minor}`);
  const { context, ledger, state } = fakeContext(names, (line) => {
    commands.push(line);
    if (line.endsWith('dump-xml'))
      return `<config><resource name="r0"><section name="disk"><option name="${option}"/></section></resource></config>`;
    if (failures-- > 0) return new Error('busy');
    if (line.includes('status')) return disks.map(status).join('');
    if (line.includes('show')) return disks.map(shown).join('');
    const [minor = -1, after = -1] = line.match(/-?\d+/g)?.map(Number) ?? [];
    for (let next = after; next >= 0; next = disks[next]?.after ?? -1)
      if (next === minor) throw new Error(`${line} forms a cycle`);
    if (disks[minor]?.left === 0) throw new Error(`${line} changes a complete copy`);
    Object.assign(disks[minor] ?? {}, { after });
    return '';
  });
  Object.assign(state, { peers });
  const create = () => createResyncQueue({ ...context, queuesResyncs: true });
  let part = create();
  part.start?.();

  /** Returns the number of seconds until no resync makes progress, or `seconds`. */
  async function run(seconds = 2_000): Promise<number> {
    for (let elapsed = 0, idle = 0; elapsed < seconds; elapsed++) {
      const copy = { resource: 'r0', fault: 'resyncing' };
      const services = disks.some(isResyncing) ? { 'service:r0': { move: 'resync', copy } } : {};
      ledger.set('ready:1', { value: { boot: 'b', services } });
      part.follow?.();
      await vi.advanceTimersByTimeAsync(1_000);
      const running = disks.filter(isRunning).toSorted((a, b) => (a.limit ?? LINK) - (b.limit ?? LINK));
      let free = LINK;
      for (const [index, disk] of running.entries()) {
        const mib = Math.min(free / (running.length - index), disk.limit ?? LINK, disk.left);
        free -= mib;
        disk.pending = Number(mib === 0 || mib !== disk.limit);
        Object.assign(disk, { left: disk.left - mib, received: (disk.received ?? 0) + mib });
        if (disk.left === 0) disk.doneAt = counts.length;
      }
      for (const disk of disks) disk.received = (disk.received ?? 0) + (disk.writes ?? 0);
      counts.push(running.length);
      idle = free === LINK ? idle + 1 : 0;
      if (idle === 40) return elapsed - idle;
    }
    return seconds;
  }

  return {
    run,
    commands,
    typical: () => counts.filter(Boolean).toSorted((a, b) => a - b)[counts.filter(Boolean).length >> 1],
    most: (from: number) => Math.max(...counts.slice(from)),
    failOnce() {
      failures = 1;
    },
    kill: () => part.stop?.(),
    restart() {
      part.stop?.();
      part = create();
      part.start?.();
    },
  };
}

const duration = (disks: Disk[]): Promise<number> => target(disks, { managed: 0 }).run();

test('a few resyncs run at a time, the link stays full, and no complete copy is changed', async () => {
  const disks = equal();
  const host = target(disks);
  expect(await host.run()).toBeLessThanOrEqual(1.02 * (await duration(equal())));
  expect(host.most(10)).toBeLessThanOrEqual(6);
  expect(disks.filter(({ left }) => left > 0)).toEqual([]);
  expect(host.commands.filter((line) => line.includes('disk-options')).length).toBeLessThan(3 * disks.length);
  const idle = host.commands.length;
  await host.run(35);
  expect(host.commands).toHaveLength(idle);
});

test('small resyncs finish first', async () => {
  const disks: Disk[] = [{ left: 50_000 }, { left: 20_000 }, ...equal(10)];
  await target(disks).run(120);
  expect(disks.filter(({ left }) => left > 0)).toEqual(disks.slice(0, 2));
});

test.each([
  ['every third guest', 3],
  ['every guest', 1],
])('the last disk is hardly later if DRBD throttles the resync of %s', async (_, step) => {
  const disks = (): Disk[] => equal().map((one, at) => (at % step ? one : { ...one, limit: 10, writes: 1 }));
  expect(await target(disks()).run()).toBeLessThanOrEqual(1.08 * (await duration(disks())));
});

test.each<Partial<Disk>>([{ limit: 0 }, { fault: 'user' }, { fault: 'peer' }, { fault: 'disconnected' }])(
  'resyncs that cannot proceed delay no other: %j',
  async (fault) => {
    const disks = equal();
    const host = target(disks);
    await host.run(12);
    for (const disk of disks.slice(0, 5)) Object.assign(disk, fault);
    expect(await host.run()).toBeLessThan((25 * 1_000) / LINK + 5);
    expect(disks.filter(({ left }) => left > 0)).toEqual(disks.slice(0, 5));
  },
);

test('the kernel completes the queue without the part, and a new part replaces the settings that remain', async () => {
  const disks = equal();
  const host = target(disks);
  await host.run(12);
  host.kill();
  await host.run();
  expect(disks.filter(({ left }) => left > 0)).toEqual([]);
  for (const [minor, disk] of disks.entries()) disk.left = 2_000 - 60 * minor;
  host.restart();
  await host.run();
  expect(disks.filter(({ left }) => left > 0)).toEqual([]);
  expect(disks[25]?.doneAt).toBeLessThan(Number(disks[10]?.doneAt));
});

test('a failed reading changes nothing', async () => {
  const disks = equal(30, { left: 10_000 });
  const host = target(disks);
  await host.run(12);
  host.failOnce();
  await host.run(60);
  expect(host.most(12)).toBeLessThanOrEqual(6);
});

test('the queue is restored after drbdadm adjust', async () => {
  const disks = equal();
  const host = target(disks);
  await host.run(12);
  for (const disk of disks) disk.after = -1;
  await host.run(30);
  expect(host.most(20)).toBeLessThanOrEqual(6);
});

test.each([
  ["DRBD's configuration has its own order", { option: 'resync-after' }],
  ['the peer runs the previous release', { peers: [{ id: 2, heartbeat: {} }] }],
  ['the resources are not in cluster.xml', { managed: 1 }],
])('all resyncs run if %s', async (_, setup) => {
  const host = target(equal(), setup);
  await host.run(30);
  expect(host.typical()).toBe(30);
  expect(host.commands.filter((line) => line.includes('disk-options'))).toEqual([]);
});

test('DRBD 9: a diskless peer is ignored, and a volume with three copies is not queued', () => {
  const peer = (name: string, state: string, isClient = 'no'): string =>
    `  ${name} node-id:1 connection:Connected role:Primary\n    volume:0 replication:${state} peer-disk:UpToDate\n        peer-client:${isClient} resync-suspended:no\n        received:8 sent:0 out-of-sync:4 pending:0\n`;
  const resource = (minor: number, third: string): string =>
    `r${minor} node-id:0 role:Secondary\n  volume:0 minor:${minor} disk:Inconsistent client:no\n${third}${peer('n2', 'SyncTarget')}\n`;
  const status = resource(1, peer('n3', 'Established', 'yes')) + resource(2, peer('n3', 'PausedSyncT'));
  expect(parseVolumes(status, 'device minor 1;\ndisk { resync-after 0; }')).toEqual([
    {
      resource: 'r1',
      minor: 1,
      state: 'SyncTarget',
      isHeld: false,
      remaining: 4,
      received: 8,
      pending: 0,
      after: 0,
    },
  ]);
});

test('a resource with several volumes is not queued', () => {
  const own = (volume: number) => `  volume:${volume} minor:${volume} disk:Inconsistent\n`;
  const status = `r0 role:Secondary\n${own(0)}${own(1)}  peer connection:Connected\n    volume:0 replication:SyncTarget\n`;
  expect(parseVolumes(status, '')).toEqual([]);
});

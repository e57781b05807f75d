/** The records of backups show what is running and what succeeded, through every fault of the command and the nodes. */
import * as v from 'valibot';
import { afterEach, expect, test, vi } from 'vitest';
import { StatusDocument } from '#src/api/types/status.ts';
import { heldComment } from '#src/config/edit/held-guests.ts';
import { Agreement } from '#src/membership/agreement.ts';
import { problemsOf } from '#src/reporting/alerts/problems.ts';
import { statusMetrics } from '#src/reporting/metrics/status-metrics.ts';
import { configText } from '#src/sim/daemon-run.ts';
import { check, checkLine } from '#src/views/status/check.ts';
import { statusText } from '#src/views/status/text.ts';
import { pageView } from '#src/views/web/page-view.ts';
import { TONES } from '#src/views/web/tones.ts';
import { asked, eventsOf, isWhole, statusOf } from '#test/cluster/support/cluster.ts';
import { BACKUP_PROGRAM } from '#test/simulator/actions/backups.ts';
import type { World } from '#test/simulator/world-type.ts';
import {
  backupOf,
  cluster,
  codesOf,
  command,
  DAY,
  GUESTS,
  later,
  poll,
  TARGET,
  warningsOf,
} from './commands.ts';

afterEach(() => void vi.restoreAllMocks());

async function restartDaemon(world: World, node: number): Promise<void> {
  world.apply({ kind: 'restart-daemon', node });
  await world.until('the daemon has exited', () => !isWhole(world));
  await world.until('the daemon has rejoined', () => isWhole(world));
}

async function powerOn(world: World, node: number): Promise<void> {
  world.host(node).powerOn();
  await world.until('the node has rejoined', () => isWhole(world));
  await world.run(1_000);
}

async function configure(
  world: World,
  guests: readonly string[],
  version: number,
  comment = '',
): Promise<void> {
  const services = world.config.services.filter(({ name }) => guests.includes(name));
  const text = configText({ ...world.config, version, services, ...{ comment } });
  const pushed = world.host(1).daemon?.config.push({ text, name: 'cluster.xml', who: 'root', why: '' });
  expect(await asked(world, pushed)).toMatchObject({ ok: true });
  await world.run(3_000);
}

test('a cluster without backups shows none', async () => {
  expect(statusOf(await cluster(), 1)).not.toHaveProperty('backups');
});

test.each([1, 2])(
  'all nodes show the progress on node %i, which is never written to the ledger',
  async (node) => {
    const world = await cluster();
    const run = command(world, node);
    const since = statusOf(world, node).at;
    await run.report({ guest: 'web', state: 'running' });
    const writes = vi.spyOn(Agreement.prototype, 'replicate');
    for (let percent = 1; percent <= 40; percent++)
      await run.report({ guest: 'web', state: 'running', percent });
    await world.run(3_000);
    expect(writes.mock.calls.flatMap(([values]) => [...values.keys()])).toEqual([]);
    for (const at of [1, 2])
      expect(backupOf(world, at)?.running).toMatchObject({
        node: `node${node}`,
        percent: 40,
      });
    expect(v.safeParse(StatusDocument, statusOf(world, 1)).issues).toBeUndefined();
    await run.report({ guest: 'web', state: 'done', consistency: 'frozen' });
    for (const at of [1, 2])
      expect(backupOf(world, at)).toMatchObject({
        running: null,
        lastGood: { at: since, target: TARGET, consistency: 'frozen' },
      });
    const names = eventsOf(world, 3 - node).flatMap(({ name }) => (name.startsWith('backup.') ? name : []));
    expect(names).toEqual(['backup.started', 'backup.completed']);
  },
);

test('manual backups cause no warning, however they end and however old they are', async () => {
  const world = await cluster();
  const run = command(world, 2);
  await run.backUp('web');
  await run.backUp('web', 'no space left');
  await run.report({ guest: 'db', state: 'running' });
  run.kill();
  await later(world, 30 * DAY);
  expect(backupOf(world, 1)).toMatchObject({
    lastGood: { target: TARGET },
    lastFailure: { error: 'no space left' },
  });
  expect(backupOf(world, 1, 'db')).toMatchObject({
    running: null,
    lastFailure: { error: 'the command on node2 exited without a recorded result' },
  });
  expect(check(statusOf(world, 1)).state).toBe('OK');
  expect(pageView(statusOf(world, 1), []).services[0]?.backup).toMatchObject({
    text: '30 d ago',
    tone: 'plain',
  });
});

test('a second command for the same guest does not end the record of the first', async () => {
  const world = await cluster();
  await command(world, 1).report({ guest: 'web', state: 'running' });
  await command(world, 2).backUp('web', 'another backup is running');
  expect(backupOf(world, 2)?.running?.node).toBe('node1');
});

test('a backup excludes no operation', async () => {
  const world = await cluster();
  const run = command(world, 2);
  await run.claim();
  await run.report({ guest: 'web', state: 'running' });
  expect(statusOf(world, 1).operations).toEqual([]);
  const reboot = world.host(1).daemon?.restrict({ verb: 'reboot', node: 'node2', who: 'root' });
  expect(await asked(world, reboot)).toMatchObject({ code: 'SUCCESS' });
  await world.until('the backup has failed', () => codesOf(world, 1).length > 0);
  expect(warningsOf(world, 1)[0]?.cause).toBe('web: node2 left the cluster during the backup');
});

test.each([1, 2])('a backup continues through a daemon restart on node %i', async (node) => {
  const world = await cluster();
  const run = command(world, 2);
  await run.claim(['web']);
  await run.report({ guest: 'web', state: 'running' });
  const since = backupOf(world, 1)?.running?.since;
  await restartDaemon(world, node);
  await world.run(5_000);
  expect(backupOf(world, node)?.running?.since).toBe(since);
  await run.report({ guest: 'web', state: 'done' });
  await run.report({ state: 'done' });
  expect(backupOf(world, 1)).toMatchObject({ running: null, lastGood: { at: since }, lastFailure: null });
  expect(await poll(world, 1, { guests: ['web'] })).toBeUndefined();
});

test.each([1, 2])(
  'if node %i dies, its run fails, and the peer backs up the remaining guests',
  async (node) => {
    const world = await cluster();
    const peer = 3 - node;
    const run = command(world, node);
    await run.claim();
    await run.backUp('web');
    await run.report({ guest: 'db', state: 'running' });
    world.host(node).powerOff();
    await world.until('the backup has failed', () => codesOf(world, peer).length > 0, 20_000);
    expect(warningsOf(world, peer)[0]?.cause).toBe(`db: node${node} stopped responding during the backup`);
    expect(backupOf(world, peer, 'db')?.running).toBeNull();
    // The run may still be writing until its node is confirmed off.
    expect(await poll(world, peer)).toBeUndefined();
    await world.until(
      'the node is fenced',
      () => statusOf(world, peer).nodes[node - 1]?.standing === 'fenced',
    );
    expect(await poll(world, peer)).toEqual(['db']);
    await powerOn(world, node);
    expect([codesOf(world, 1), codesOf(world, 2)]).toEqual([[], []]);
    expect(await poll(world, node)).toBeUndefined();
  },
);

test('what a node recorded alone before it was fenced does not replace a later result', async () => {
  const world = await cluster();
  const run = command(world, 2);
  await run.claim(['web']);
  for (const node of [1, 2]) world.apply({ kind: 'device', node, mode: 'fails' });
  world.apply({ kind: 'isolate', node: 2 });
  await world.until('node2 is alone', () => statusOf(world, 2).view?.members.length === 1);
  await run.backUp('web', 'the target is unreachable');
  await run.report({ state: 'failed', error: 'the target is unreachable' });
  world.apply({ kind: 'device', node: 2, mode: 'ok' });
  await world.until('node2 is fenced', () => statusOf(world, 1).nodes[1]?.standing === 'fenced');
  expect(await poll(world, 1, { guests: ['web'] })).toEqual(['web']);
  world.apply({ kind: 'device', node: 1, mode: 'ok' });
  world.apply({ kind: 'heal' });
  await powerOn(world, 2);
  expect(backupOf(world, 2)).toMatchObject({ lastGood: { target: TARGET }, lastFailure: null });
  expect(codesOf(world, 2)).toEqual([]);
});

test('the records survive a power failure of all nodes, which ends the running backup', async () => {
  const world = await cluster();
  const run = command(world, 2);
  await run.claim();
  await run.backUp('web');
  await run.report({ guest: 'db', state: 'running' });
  for (const host of world.hosts) host.powerOff();
  world.host(1).powerOn();
  await powerOn(world, 2);
  expect(backupOf(world, 1)?.lastGood).not.toBeNull();
  expect(warningsOf(world, 1)[0]?.cause).toBe('db: node2 rebooted during the backup');
});

test('a node without quorum refuses claims and results, and accepts them when it has rejoined', async () => {
  const world = await cluster(3);
  const run = command(world, 3);
  world.apply({ kind: 'device', node: 3, mode: 'fails' });
  world.apply({ kind: 'isolate', node: 3 });
  await world.run(10_000);
  expect(await run.claim()).toMatchObject({ code: 'QUORUM' });
  expect(await run.report({ guest: 'web', state: 'done' })).toMatchObject({ code: 'QUORUM' });
  world.apply({ kind: 'heal' });
  await world.until('node3 has rejoined', () => isWhole(world));
  await run.report({ guest: 'web', state: 'done' });
  expect(backupOf(world, 1)?.lastGood?.target).toBe(TARGET);
});

test('the records of a removed guest disappear, and do not return with a node that was down', async () => {
  const world = await cluster();
  await poll(world, 1, { failing: ['db'] });
  await command(world, 1).backUp('db');
  await asked(world, world.host(2).leave());
  await configure(world, ['web'], 2);
  expect(statusOf(world, 1).backups).toMatchObject({
    guests: [{ guest: 'web' }],
    schedules: [{ guests: ['web'], failed: [] }],
  });
  await configure(world, GUESTS, 3);
  world.host(2).startDaemon();
  await powerOn(world, 2);
  expect(backupOf(world, 2, 'db')).toMatchObject({ lastGood: null, lastFailure: null });
});

const HELD = heldComment("<vm name='db'/>", {
  service: 'service:web',
  pid: 1,
  args: ['/mnt/db/2026', '--force'],
});

test('a guest keeps its records while a rollback has taken it out of cluster.xml', async () => {
  const world = await cluster();
  await poll(world, 1);
  await configure(world, ['web'], 2, HELD);
  expect(backupOf(world, 1, 'db')).toBeUndefined();
  await configure(world, GUESTS, 3);
  expect(backupOf(world, 2, 'db')?.lastGood?.target).toBe(TARGET);
  expect(await poll(world, 1)).toBeUndefined();
});

test('a held guest is critical as soon as the command of its rollback has exited', async () => {
  const world = await cluster();
  const { processes, daemon } = world.host(2);
  const id = processes.spawn({ file: BACKUP_PROGRAM, args: [], env: {}, timeout: Infinity }, () => {}) ?? {
    pid: 0,
    startTicks: 0,
  };
  const operation = { ...id, kind: 'storage', command: 'picket guest restore', who: 'root' } as const;
  await asked(world, daemon?.operations.begin({ ...operation, dryRun: false }));
  await configure(world, ['web'], 2, HELD.replace(' 1 ', ` ${id.pid} `));
  expect(check(statusOf(world, 1)).state).toBe('OK');

  processes.kill(id);
  await world.run(10_000);
  const finish = 'picket guest restore /mnt/db/2026 --force';
  const intentions = { starting: undefined, mayRunOnLateNode: () => false, isTurnedOff: () => true };
  for (const node of [1, 2]) {
    const status = statusOf(world, node);
    expect(checkLine(check(status))).toMatch(new RegExp(`^PICKET CRITICAL: guest db is down.*${finish}`));
    expect(statusText(status, { palette: TONES, width: 200 })).toMatch(
      new RegExp(`CRITICAL +guest db is down.*Fix: .*${finish}`, 's'),
    );
    expect(problemsOf(status, intentions)).toMatchObject([
      { key: 'restore.interrupted service:web db', severity: 'critical', tolerance: 0 },
    ]);
    expect(JSON.stringify(statusMetrics(status))).toContain('restore.interrupted');
  }
  for (const name of ['db', 'vm:db', 'service:web'])
    expect((await asked(world, daemon?.why(name))).answers[0]?.next[0]?.text).toContain(finish);
  await configure(world, GUESTS, 3, HELD);
  expect(check(statusOf(world, 1)).state).toBe('OK');
});

test('no credential or control character of the target reaches the status or the events', async () => {
  const world = await cluster();
  const target = 'restic:rest:https://alice:s3cr3t@backup.example:8000/vms\u001b[2J\n';
  const run = command(world, 2, target);
  await run.claim();
  await run.backUp('web', `Fatal: unable to open ${target}: the password s3cr3t is wrong`);
  await run.report({ state: 'failed', error: `cannot prune ${target}` });
  const shown = JSON.stringify([statusOf(world, 1), eventsOf(world, 1)]);
  expect(shown).toContain('restic:rest:https://backup.example:8000/vms');
  expect(shown).not.toMatch(/s3cr3t|alice|\\u001b|\\n/);
});

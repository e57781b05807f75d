/** A libvirt whose host speaks German: what it refuses is told by its numbers, or by the state of the guest. */
import { expect, it } from 'vitest';
import { migrationText } from '#src/libvirt/virsh-errors.ts';
import { LATE, type Play, play, type Reply } from './play.ts';

const OFF = 'shut off (shutdown)';
const RUNS = 'running (booted)';
const ABSENT: Reply = { error: "Domain nicht gefunden: keine Domain mit Namen 'g'", code: 42 };
const INVALID: Reply = { error: 'Angeforderte Operation ist ungültig: Domain läuft bereits', code: 55 };
const OUT_OF_TURN: Reply = { error: 'Zeitüberschreitung: Sperre nicht zu bekommen', code: 68 };
const UNSUPPORTED: Reply = { error: 'Operation nicht unterstützt: nur auf dem Quellhost', code: 84 };
const OUTGOING = 'Job type:         Unbounded   \nOperation:        Outgoing migration\n';

it('knows no such guest', async () => {
  const { agent, operation, during } = play({ domstate: [ABSENT] });
  expect(await during(agent.monitor(operation, 0))).toMatchObject({ status: 'not-running' });
});

it('has the guest already: somebody was quicker', async () => {
  const { agent, operation, during } = play({ domstate: [OFF, RUNS], start: [INVALID] });
  expect(await during(agent.start(operation))).toEqual({ ok: true });
});

it('refuses what has waited for its turn, and so all that came before', async () => {
  const { agent, operation, calls, during } = play({ domstate: [OFF], shutdown: [OUT_OF_TURN] });
  expect(await during(agent.stop(operation))).toEqual({ ok: true });
  expect(calls.filter((call) => call.startsWith('shutdown'))).toHaveLength(1);
});

it('receives the guest: no QEMU that hangs', async () => {
  const { agent, operation, during } = play({
    domstate: [RUNS],
    domstats: [OUT_OF_TURN],
    domjobinfo: [UNSUPPORTED],
  });
  expect(await during(agent.monitor(operation, 10))).toMatchObject({
    status: 'degraded',
    reason: expect.stringContaining('Incoming migration'),
  });
});

it('does not cancel a migration whose guest goes on at the target', async () => {
  const { agent, operation, calls, during } = play({
    domstate: [RUNS, 'paused (post-copy)'],
    domjobinfo: [OUTGOING],
    domjobabort: [INVALID],
  });
  expect(await during(agent.start(operation))).toMatchObject({
    ok: false,
    reason: expect.stringMatching(/^the guest goes on at the target of its migration/),
  });
  expect(calls.filter((call) => call.startsWith('domjobabort'))).toHaveLength(1);
});

async function migrate({ agent, operation, during }: Play) {
  const target = { nodeName: 'n2', addresses: ['10.0.0.2', '10.0.1.2'] };
  return during(
    agent.migration?.migrate(operation, target, () => {}) ?? Promise.reject(new Error('it can not')),
  );
}

it.each<[string, Reply, boolean]>([
  ['does not reach the first address of the target', LATE, true],
  ['reaches it, and the target refuses the guest', 'qemu:///system', false],
])('%s', async (_, uri, ok) => {
  const error = 'Operation fehlgeschlagen: keine Verbindung zu qemu+ssh://10.0.0.2/system';
  const world = play({
    domstate: [RUNS, RUNS, 'shut off (unknown)'],
    migrate: [{ error, code: 9 }, ''],
    uri: [uri],
  });
  expect(await migrate(world)).toMatchObject({ ok });
  expect(world.calls.filter((call) => call.startsWith('migrate '))).toHaveLength(ok ? 2 : 1);
});

it('says in our words what is to be done', () => {
  expect(migrationText({ code: 81, stderr: 'error: Unsichere Migration: Cache\n' })).toBe(
    'libvirt calls it unsafe. If all nodes share the disks, migrate_unsafe="yes" allows it (Unsichere Migration: Cache)',
  );
});

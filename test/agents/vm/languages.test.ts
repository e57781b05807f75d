/** With a German locale, libvirt errors are recognized by their codes or by the state of the guest. */
import { expect, it } from 'vitest';
import { migrationText } from '#src/libvirt/virsh-errors.ts';
import { LATE, type Reply, type ScriptedLibvirt, scriptLibvirt } from './scripted-libvirt.ts';

const OFF = 'shut off (shutdown)';
const RUNS = 'running (booted)';
const ABSENT: Reply = { error: "Domain nicht gefunden: keine Domain mit Namen 'g'", code: 42 };
const INVALID: Reply = { error: 'Angeforderte Operation ist ungültig: Domain läuft bereits', code: 55 };
const OUT_OF_TURN: Reply = { error: 'Zeitüberschreitung: Sperre nicht zu bekommen', code: 68 };
const UNSUPPORTED: Reply = { error: 'Operation nicht unterstützt: nur auf dem Quellhost', code: 84 };
const OUTGOING = 'Job type:         Unbounded   \nOperation:        Outgoing migration\n';

it('an unknown guest is recognized', async () => {
  const { agent, operation, during } = scriptLibvirt({ domstate: [ABSENT] });
  expect(await during(agent.monitor(operation, 0))).toMatchObject({ status: 'not-running' });
});

it('a guest that was started concurrently is recognized', async () => {
  const { agent, operation, during } = scriptLibvirt({ domstate: [OFF, RUNS], start: [INVALID] });
  expect(await during(agent.start(operation))).toEqual({ ok: true });
});

it('a rejected queued request shows that all earlier requests have finished', async () => {
  const { agent, operation, calls, during } = scriptLibvirt({ domstate: [OFF], shutdown: [OUT_OF_TURN] });
  expect(await during(agent.stop(operation))).toEqual({ ok: true });
  expect(calls.filter((call) => call.startsWith('shutdown'))).toHaveLength(1);
});

it('an incoming migration is not mistaken for a hung QEMU', async () => {
  const { agent, operation, during } = scriptLibvirt({
    domstate: [RUNS],
    domstats: [OUT_OF_TURN],
    domjobinfo: [UNSUPPORTED],
  });
  expect(await during(agent.monitor(operation, 10))).toMatchObject({
    status: 'degraded',
    reason: expect.stringContaining('Incoming migration'),
  });
});

it('a migration is not canceled once the guest is running on the target', async () => {
  const { agent, operation, calls, during } = scriptLibvirt({
    domstate: [RUNS, 'paused (post-copy)'],
    domjobinfo: [OUTGOING],
    domjobabort: [INVALID],
  });
  expect(await during(agent.start(operation))).toMatchObject({
    ok: false,
    reason: expect.stringMatching(/^the guest is running on the migration target/),
  });
  expect(calls.filter((call) => call.startsWith('domjobabort'))).toHaveLength(1);
});

async function migrate({ agent, operation, during }: ScriptedLibvirt) {
  const target = { nodeName: 'n2', addresses: ['10.0.0.2', '10.0.1.2'] };
  return during(
    agent.migration?.migrate(operation, target, () => {}) ??
      Promise.reject(new Error('the agent cannot migrate')),
  );
}

it.each<[string, Reply, boolean]>([
  ['does not reach the first address of the target', LATE, true],
  ['reaches it, and the target refuses the guest', 'qemu:///system', false],
])('%s', async (_, uri, ok) => {
  const error = 'Operation fehlgeschlagen: keine Verbindung zu qemu+ssh://10.0.0.2/system';
  const world = scriptLibvirt({
    domstate: [RUNS, RUNS, 'shut off (unknown)'],
    migrate: [{ error, code: 9 }, ''],
    uri: [uri],
  });
  expect(await migrate(world)).toMatchObject({ ok });
  expect(world.calls.filter((call) => call.startsWith('migrate '))).toHaveLength(ok ? 2 : 1);
});

it('the remedy is reported in English', () => {
  expect(migrationText({ code: 81, stderr: 'error: Unsichere Migration: Cache\n' })).toBe(
    'libvirt considers the migration unsafe. If all nodes share the disks, set migrate_unsafe="yes" with picket config edit (Unsichere Migration: Cache)',
  );
});

/** The states that an operator's libvirt commands cause. test/integration/guests/libvirt-commands.lab.test.ts runs the real ones. */
import { describe, expect, it } from 'vitest';
import { LATE, type Reply, type ScriptedLibvirt, scriptLibvirt } from './scripted-libvirt.ts';

const NO_JOB = 'Job type:         None        \n';
const jobOf = (operation: string): string =>
  `Job type:         Unbounded   \nOperation:        ${operation}\n`;
const qemuIs = (status: string): string =>
  `{"return":{"status":"${status}","running":false},"id":"libvirt-9"}`;

/** Returns the results of a periodic monitor, a probe on the guest's owner, and a probe on any other node. */
async function judge(state: string, job: Reply = NO_JOB, qemu: Reply = LATE): Promise<readonly string[]> {
  const script = { domstate: [state], domjobinfo: [job], 'qemu-monitor-command': [qemu] };
  const results = [];
  for (const purpose of [{ periodic: true }, { probe: true, expected: true }, { probe: true }]) {
    const { agent, operation, during } = scriptLibvirt(script, {}, purpose);
    results.push((await during(agent.monitor(operation, 0))).status);
  }
  return results;
}

it.each([
  ['running (from snapshot)', 'running', 'running', 'running'],
  ['running (restored)', 'running', 'running', 'running'],
  ['paused (user)', 'degraded', 'degraded', 'degraded'],
  ['paused (saving)', 'degraded', 'degraded', 'degraded'],
  ['paused (dumping)', 'degraded', 'degraded', 'degraded'],
  ['paused (from snapshot)', 'degraded', 'degraded', 'degraded'],
  ['paused (starting up)', 'unknown', 'unknown', 'unknown'],
  ['shut off (saved)', 'degraded', 'degraded', 'not-running'],
  ['shut off (from snapshot)', 'degraded', 'degraded', 'not-running'],
  ['shut off (destroyed)', 'not-running', 'not-running', 'not-running'],
  ['shut off (failed)', 'not-running', 'not-running', 'not-running'],
])('%s', async (state, ...expected) => {
  expect(await judge(state)).toEqual(expected);
});

describe('paused (unknown)', () => {
  it.each<[string, Reply, Reply, string, string]>([
    ['during a live snapshot', jobOf('Snapshot'), LATE, 'degraded', 'degraded'],
    ['during a live dump', jobOf('Dump'), LATE, 'degraded', 'degraded'],
    ['and already resumed', NO_JOB, qemuIs('running'), 'degraded', 'degraded'],
    ['through the QEMU monitor', NO_JOB, qemuIs('paused'), 'degraded', 'degraded'],
    ['after its memory was sent somewhere', NO_JOB, qemuIs('postmigrate'), 'degraded', 'unknown'],
    ['and QEMU does not respond', NO_JOB, LATE, 'degraded', 'unknown'],
    ['after a KVM error', NO_JOB, qemuIs('internal-error'), 'failed', 'failed'],
  ])('%s', async (_, job, qemu, monitor, probe) => {
    expect(await judge('paused (unknown)', job, qemu)).toEqual([monitor, probe, probe]);
  });

  it('after a KVM error does not delay a stop', async () => {
    const { agent, operation, calls, during, now }: ScriptedLibvirt = scriptLibvirt({
      domstate: [() => (calls.includes('destroy g') ? 'shut off (destroyed)' : 'paused (unknown)')],
      domjobinfo: [NO_JOB],
      'qemu-monitor-command': [qemuIs('internal-error')],
    });
    expect(await during(agent.stop(operation))).toEqual({ ok: true });
    expect(now()).toBeLessThan(1_000);
  });
});

it('a guest that was reverted to a paused snapshot can migrate', async () => {
  const { agent, operation, calls, during }: ScriptedLibvirt = scriptLibvirt({
    domstate: [
      () =>
        calls.some((call) => call.startsWith('migrate ')) ? 'shut off (migrated)' : 'paused (from snapshot)',
    ],
    domjobinfo: [NO_JOB],
  });
  const migrating = agent.migration?.migrate(
    operation,
    { nodeName: 'n2', addresses: ['10.0.0.2'] },
    () => {},
  );
  expect(migrating && (await during(migrating))).toEqual({ ok: true });
});

it('a stop discards the managed save image, which a start on another node would outdate', async () => {
  const { agent, operation, calls, during } = scriptLibvirt({
    domstate: ['shut off (saved)'],
    shutdown: [{ error: 'Requested operation is not valid: domain is not running' }],
  });
  expect(await during(agent.stop(operation))).toEqual({ ok: true });
  expect(calls).toContain('managedsave-remove g');
});

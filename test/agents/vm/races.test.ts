/** Races in libvirt that the lab cannot reproduce on demand, simulated with scripted replies. */

import { expect, it } from 'vitest';
import { createVmAgent } from '#src/agents/vm/vm.ts';
import { scriptLibvirt } from './scripted-libvirt.ts';

const OFF = 'shut off';
const ACTIVE = { error: 'Domain is already active' };

it('a migration copy that arrives during a start is not mistaken for the guest', async () => {
  const { agent, operation, calls, during } = scriptLibvirt({
    domstate: [OFF, 'paused (migrating)', OFF, 'running (booted)'],
    start: [ACTIVE, ''],
  });
  expect(await during(agent.start(operation))).toEqual({ ok: true });
  expect(calls.filter((call) => /^(start|destroy)/.test(call))).toEqual([
    'start g --force-boot',
    'destroy g',
    'start g --force-boot',
  ]);
});

it('a start succeeds if another client started the guest first', async () => {
  const { agent, operation, calls, during } = scriptLibvirt({
    domstate: [OFF, 'running (booted)'],
    start: [ACTIVE],
  });
  expect(await during(agent.start(operation))).toEqual({ ok: true });
  expect(calls).not.toContain('destroy g');
});

it('a start fails if the guest disappears after virsh started it', async () => {
  const { agent, operation, during } = scriptLibvirt({ domstate: [OFF, 'shut off (crashed)'] });
  expect(await during(agent.start(operation))).toEqual({
    ok: false,
    timedOut: false,
    reason: 'the guest is not running after it was started: shut off (crashed)',
  });
});

it('a start waits for a guest that is already shutting down', async () => {
  const { agent, operation, calls, during } = scriptLibvirt({
    domstate: ['in shutdown', 'in shutdown', OFF, 'running (booted)'],
  });
  expect(await during(agent.start(operation))).toEqual({ ok: true });
  expect(calls).not.toContain('destroy g');
});

it('a guest that halted on a disk error is destroyed and then started', async () => {
  const { agent, operation, calls, during } = scriptLibvirt({
    domstate: ['paused (I/O error)', OFF, 'running (booted)'],
  });
  expect(await during(agent.start(operation))).toEqual({ ok: true });
  expect(calls.filter((call) => /^(start|destroy|resume)/.test(call))).toEqual([
    'destroy g',
    'start g --force-boot',
  ]);
});

it('saved memory is removed under Xen, which has no --force-boot', async () => {
  const { agent, operation, calls, during } = scriptLibvirt(
    { domstate: [OFF, OFF, 'running'] },
    { hypervisor: 'xen' },
  );
  expect(await during(agent.start(operation))).toEqual({ ok: true });
  expect(calls.slice(-3)).toEqual(['managedsave-remove g', 'start g', 'domstate --reason g']);
});

it('a guest that was migrated away manually is neither running here nor stopped', async () => {
  let state = 'running (booted)';
  const { agent, operation, during } = scriptLibvirt({ domstate: [() => state] });
  expect(await during(agent.monitor(operation, 0))).toMatchObject({ status: 'running' });
  state = 'shut off (migrated)';
  const message = expect.stringMatching(/^the guest was migrated to another host, and not by Picket/);
  expect(await during(agent.monitor(operation, 0))).toEqual({ status: 'failed', reason: message });
  expect(await during(agent.stop(operation))).toMatchObject({ ok: false, reason: message });
  expect(await during(agent.monitor({ ...operation, probe: true }, 0))).toMatchObject({
    status: 'not-running',
  });
  state = 'running (migrated)';
  expect(await during(agent.monitor(operation, 0))).toMatchObject({ status: 'running' });
});

it('a later daemon also detects that a guest was migrated away manually', async () => {
  let state = 'running (booted)';
  const { agent, operation, during } = scriptLibvirt({ domstate: [() => state] });
  await during(agent.monitor(operation, 0));
  state = 'shut off (migrated)';
  const later = createVmAgent();
  expect(await during(later.monitor(operation, 0))).toMatchObject({ status: 'failed' });
  expect(await during(later.stop(operation))).toMatchObject({ ok: false });
  // A start is preceded by probes on the other nodes, so the record is no longer needed.
  await during(later.start(operation));
  expect(await during(createVmAgent().monitor(operation, 0))).toMatchObject({ status: 'not-running' });
});

it('a later daemon does not report such a guest as stopped, even before its first probe', async () => {
  let state = 'running (booted)';
  const { agent, operation, during } = scriptLibvirt({
    domstate: [() => state],
    shutdown: [{ error: 'domain is not running' }],
  });
  await during(agent.monitor(operation, 0));
  state = 'shut off (migrated)';
  expect(await during(createVmAgent().stop(operation))).toMatchObject({ ok: false });
});

it('a stop does not exceed its timeout if the guest is off and libvirt stops responding', async () => {
  const { agent, operation, during } = scriptLibvirt({ domstate: [OFF], shutdown: [{ late: true }] });
  expect(await during(agent.stop(operation))).toMatchObject({ ok: false, timedOut: true });
});

it('a start clears the record of a manual migration, so the guest is stopped here if the start fails', async () => {
  let state = 'running (booted)';
  const { agent, operation, during } = scriptLibvirt({
    domstate: [() => state],
    start: [{ error: 'no memory' }],
    shutdown: [{ error: 'domain is not running' }],
  });
  await during(agent.monitor(operation, 0));
  state = 'shut off (migrated)';
  expect(await during(agent.start(operation))).toMatchObject({ ok: false });
  expect(await during(agent.stop(operation))).toEqual({ ok: true });
});

it('a guest that Picket migrated away may be started here again', async () => {
  let state = 'running (booted)';
  const { agent, operation, during } = scriptLibvirt({
    domstate: [() => state],
    start: [
      () => {
        state = 'running (booted)';
        return '';
      },
    ],
  });
  await during(agent.monitor(operation, 0));
  await during(
    agent.migration?.migrate(operation, { nodeName: 'n2', addresses: ['10.0.0.2'] }, () => {}) ??
      Promise.reject(new Error('the agent cannot migrate')),
  );
  state = 'shut off (migrated)';
  expect(await during(agent.monitor(operation, 0))).toMatchObject({ status: 'not-running' });
  expect(await during(agent.start(operation))).toEqual({ ok: true });
});

const AGENT =
  "<domain><name>g</name><devices><channel><target name='org.qemu.guest_agent.0' state='STATE'/></channel></devices></domain>";
const NO_ANSWER = { error: 'Guest agent is not responding: Guest agent not available for now' };

it.each([
  ['connected', NO_ANSWER, 'degraded'],
  ['connected', 'Time: 1', 'running'],
  // It was stopped inside the guest.
  ['disconnected', NO_ANSWER, 'running'],
] as const)('a guest agent that is %s and returns %j: %s', async (state, answer, status) => {
  const { agent, operation, during } = scriptLibvirt({
    domstate: ['running (booted)'],
    dumpxml: [AGENT.replace('STATE', state)],
    domtime: [answer],
  });
  expect(await during(agent.monitor(operation, 10))).toMatchObject({ status });
});

it.each([
  ['7', 'a number'],
  ['3f2c97b2-9dbf-47b4-9f0a-7d2b8d5e1c11', 'a uuid'],
])('a guest named %s, which virsh interprets as %s, is not touched', async (name) => {
  const { agent, operation, during } = scriptLibvirt({ domstate: ['running (booted)'] });
  const odd = { ...operation, timeout: 200, resource: { ...operation.resource, name } };
  expect(await during(agent.monitor(odd, 0))).toMatchObject({
    status: expect.stringMatching(/unknown|not-running/),
  });
  expect(await during(agent.start(odd))).toMatchObject({ ok: false });
});

/** When a start announces the guest's MAC addresses, and that it does not depend on the result. */
import { expect, test } from 'vitest';
import { LATE, scriptLibvirt } from './scripted-libvirt.ts';

test.each([
  { type: 'bridge', reply: LATE, announce: 'yes', count: 1 },
  { type: 'direct', reply: { error: 'not supported' }, announce: 'yes', count: 1 },
  { type: 'bridge', reply: '', announce: 'no', count: 0 },
  { type: 'user', reply: '', announce: 'yes', count: 0 },
])('a $type interface with announce=$announce', async ({ type, reply, announce, count }) => {
  const script = { domstate: ['shut off (unknown)', 'running (booted)'], 'qemu-monitor-command': [reply] };
  const { agent, operation, calls, during, advance, now } = scriptLibvirt(script, { announce });
  const { files } = operation.ports;
  const read = async (path: string) =>
    path === '/run/libvirt/qemu/g.xml' ? Buffer.from(`<interface type='${type}'>`) : files.read(path);
  const ports = { ...operation.ports, files: { ...files, read } };
  expect(await during(agent.start({ ...operation, ports }))).toEqual({ ok: true });
  expect(now()).toBeLessThan(1_000);
  await advance(20_000);
  expect(calls.filter((call) => call.includes('announce-self'))).toHaveLength(count);
});

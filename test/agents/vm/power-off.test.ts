/** `on_shutdown="stay"` applies only with evidence that the guest has powered itself off. */
import { expect, test } from 'vitest';
import type { Commands } from '#src/base/ports.ts';
import { type Script, scriptLibvirt } from './scripted-libvirt.ts';

const BY_GUEST = 'Shutdown Finished after guest request';
/** The stream of events ends here, as in a restart of libvirt. */
const GAP = 'gap';
const RUNNING = 'running (booted)';
const DESTROYS = '<domain><on_reboot>destroy</on_reboot></domain>';

async function monitor(events: readonly string[], script: Script = {}, attributes = {}, more = {}) {
  const world = scriptLibvirt(
    { domstate: ['shut off (shutdown)'], dumpxml: ['<domain/>'], systemctl: ['running'], ...script },
    { on_shutdown: 'stay', ...attributes },
    { periodic: true, ...more },
  );
  const { promise: followed, resolve } = Promise.withResolvers<void>();
  const follow: Commands['follow'] = (_program, line, ended) => {
    for (const event of events)
      if (event === GAP) ended('closed');
      else line(`event 'lifecycle' for domain 'g': ${event}`);
    resolve();
    return () => {};
  };
  const { ports } = world.operation;
  const operation = { ...world.operation, ports: { ...ports, commands: { ...ports.commands, follow } } };
  const unwatch = world.agent.watch?.(operation, () => {});
  await world.during(followed);
  if (script['domstate']?.[0] === RUNNING)
    expect((await world.during(world.agent.monitor(operation, 0))).status).toBe('running');
  const result = await world.during(world.agent.monitor(operation, 0));
  unwatch?.();
  return result;
}

test('a guest that has powered itself off stays off', async () => {
  expect(await monitor([BY_GUEST, 'Stopped Shutdown'])).toMatchObject({
    status: 'not-running',
    poweredOff: true,
  });
});

test.for<[string, readonly string[], Script?, object?]>([
  ['by default', [BY_GUEST], {}, { on_shutdown: '' }],
  ['after a SIGTERM to QEMU', ['Shutdown Finished after host request', 'Stopped Shutdown']],
  ['without an event', []],
  ['if events may have been missed', [BY_GUEST, GAP]],
  ['if it has run again', [BY_GUEST, 'Started Booted']],
  ['if it was destroyed', [BY_GUEST], { domstate: ['shut off (destroyed)'] }],
  ['if it may have rebooted', [BY_GUEST], { dumpxml: [DESTROYS] }],
  [
    'if only its live definition powers it off at a reboot',
    [BY_GUEST],
    { domstate: [RUNNING, 'shut off (shutdown)'], dumpxml: [DESTROYS, '<domain/>'] },
  ],
  ['while the host shuts down', [BY_GUEST], { systemctl: ['stopping\n'] }],
  ['if systemd does not respond', [BY_GUEST], { systemctl: [{ late: true }] }],
])('a guest is recovered %s', async ([, events, script, attributes]) => {
  const result = await monitor(events, script, attributes);
  expect([result.status, result.poweredOff]).toEqual(['not-running', undefined]);
});

test.for([
  ['shut off (shutdown)', true],
  ['shut off (crashed)', undefined],
] as const)('whether a guest that was too slow for a disable stays off: %s', async ([state, expected]) => {
  const script = { domstate: [state], dumpxml: [DESTROYS] };
  const result = await monitor([], script, { on_shutdown: '' }, { awaitsShutdown: true });
  expect(result.poweredOff).toBe(expected);
});

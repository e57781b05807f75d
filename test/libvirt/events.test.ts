/** Guest events, as virsh 9.0 prints them. */
import { expect, it } from 'vitest';
import { isAlarming, parseEvent } from '#src/libvirt/event-listener.ts';

const AT = '2026-11-21 08:24:48.739+0000: ';
it.each([
  [
    `${AT}event 'lifecycle' for domain 't1': Stopped Failed`,
    { guest: 't1', what: 'Stopped', detail: 'Failed' },
    true,
  ],
  [
    `${AT}event 'lifecycle' for domain 't1': Shutdown Finished after guest request`,
    { guest: 't1', what: 'Shutdown', detail: 'Finished after guest request' },
    false,
  ],
  [
    `${AT}event 'lifecycle' for domain t1: Crashed Panicked`,
    { guest: 't1', what: 'Crashed', detail: 'Panicked' },
    true,
  ],
  [
    `${AT}event 'lifecycle' for domain 't1': Started Booted`,
    { guest: 't1', what: 'Started', detail: 'Booted' },
    false,
  ],
  [
    `${AT}event 'lifecycle' for domain 't1': Suspended I/O Error`,
    { guest: 't1', what: 'Suspended', detail: 'I/O Error' },
    true,
  ],
])('%s', (line, event, alarming) => {
  const found = parseEvent(line);
  expect(found).toEqual(event);
  expect(found && isAlarming(found)).toBe(alarming);
});

it.each([
  '',
  'events received: 3',
  `${AT}event 'job-completed' for domain 't1':`,
  `${AT}event 'migration-iteration' for domain 't1': iteration: '2'`,
])('%j is not an event', (line) => {
  expect(parseEvent(line)).toBeUndefined();
});

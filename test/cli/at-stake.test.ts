/** The affected services that fence and confirm-down list in their warnings. */
import { expect, test } from 'vitest';
import type { ServiceStatus } from '#src/api/types/status.ts';
import { atStake } from '#src/apps/cli/fencing/at-stake.ts';
import { asLastKnown } from '#src/cluster/reporter/last-known.ts';

function service(name: string, owner: string | null, more: Partial<ServiceStatus> = {}): ServiceStatus {
  const state = owner === null ? 'stopped' : 'started';
  const rest = { lastOwner: null, frozen: false, restarts: 0, since: 0, why: '' };
  return { id: `service:${name}`, state, owner, ...rest, ...more };
}

const web = service('web', 'n2');
const db = service('db', 'n1');

test.each([
  [[web, db], 'It owns service:web.'],
  [[db], 'It owns no services.'],
  [
    [web, db].map((one) => asLastKnown(one, 1)),
    'This node cannot determine what is running there. Last known services: service:web.',
  ],
  [[asLastKnown(db, 1)], 'This node cannot determine what is running there. Last known services: none.'],
  [
    [service('vm', 'n1', { migration: { to: 'n2', by: 'operator', since: 0, percent: null, words: '' } })],
    'It owns no services. It may also be running service:vm.',
  ],
  [[service('dns', 'n1', { state: 'error' })], 'It owns no services. It may also be running service:dns.'],
  [
    ['a', 'b', 'c', 'd', 'e', 'f', 'g'].map((name) => service(name, 'n2')),
    'It owns service:a, service:b, service:c, service:d, service:e and 2 more.',
  ],
])('lists the services that may be running on n2 (%#)', (services, message) => {
  expect(atStake({ services }, 'n2')).toBe(message);
});

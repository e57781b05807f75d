/** Suggestions for an unknown service name. */
import { expect, test } from 'vitest';
import { noSuchService } from '#src/config/services/no-service.ts';

const SERVICES = [
  ...[{ id: 'vm:guest1' }, { id: 'vm:db' }, { id: 'service:web' }],
  { id: 'service:storage@node1', instanceOf: 'service:storage' },
];

test.each([
  ['service:guest1', 'vm:guest1'],
  ['vm:web', 'service:web'],
  ['vm:guset1', 'vm:guest1'],
  ['service:gest1', 'vm:guest1'],
  ['service:Web', 'service:web'],
  ['service:storag', 'service:storage'],
])('%s suggests %s', (id, meant) => {
  expect(noSuchService(id, SERVICES)).toBe(`${id} is not defined in cluster.xml; did you mean ${meant}?`);
});

test('nothing is suggested if no name is similar', () => {
  expect(noSuchService('service:mail', SERVICES)).toBe('service:mail is not defined in cluster.xml');
});

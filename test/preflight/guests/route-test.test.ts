/** Which failure is reported when no route of a migration works. */
import { expect, test } from 'vitest';
import { createRouteTest } from '#src/preflight/guests/connection.ts';

test('equal host UUIDs take precedence, because they affect every route', async () => {
  const failureOf = createRouteTest(async (uri) => ({
    uri,
    why: uri === 'cable' ? 'Host key verification failed' : 'both hosts have the libvirt UUID u1',
    isSameHost: uri === 'lan',
  }));
  expect(await failureOf(['cable', 'lan'])).toMatchObject({ uri: 'lan' });
});

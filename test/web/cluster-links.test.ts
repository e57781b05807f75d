/** The web server admits a link of the cluster only as far as picketd vouches for it. */
import { expect, test } from 'vitest';
import type { ClusterLinks } from '#src/api/types/web-links.ts';
import { peerAddress } from '#src/apps/web/page/other-nodes.ts';
import { checksum } from '#src/base/checksum.ts';
import { openPage } from './site.ts';

const LOCK = { words: ['picket', 'lock'], answer: 'yes' };

async function signedIn() {
  const site = await openPage();
  const link = {
    id: '0123abcd',
    who: 'alice',
    right: 'command',
    by: 'root',
    node: 'node2',
    issued: 0,
  } as const;
  const links = [{ ...link, expires: Date.now() + 3_600_000, tokenHash: checksum('token') }];
  const known: ClusterLinks = { cluster: 'a', node: 'node1', quorum: 'present', links, suspended: [] };
  const report = (change: Partial<ClusterLinks>): void => {
    site.cluster.webLinks.list = async () => ({ ...known, ...change });
  };
  report({});
  const [cookie = ''] =
    (await site.post('/session', { token: 'token' })).headers['set-cookie']?.[0]?.split(';') ?? [];
  return { site, cookie, report };
}

test.each<[Partial<ClusterLinks>, number, number]>([
  [{}, 200, 200],
  [{ quorum: 'recent' }, 200, 503],
  [{ quorum: 'absent' }, 503, 503],
  [{ suspended: ['0123abcd'] }, 503, 503],
  [{ links: [] }, 401, 401],
])('with %j, reading returns %i and a command %i', async (change, read, command) => {
  const { site, cookie, report } = await signedIn();
  report(change);
  expect((await site.ask('/history', { headers: { cookie } })).status).toBe(read);
  expect((await site.post('/orders', LOCK, cookie)).status).toBe(command);
});

test('a local link replaces the cookie of a named link', async () => {
  const { site, cookie } = await signedIn();
  const { token } = await site.access.grant('look', 'wall', 60_000);
  const { headers, body } = await site.post('/session', { token }, cookie);
  expect(headers['set-cookie']?.[1]).toContain(`${cookie.split('=')[0]}=; Path=/; Max-Age=0;`);
  expect(body).toMatchObject({ right: 'look', port: site.port });
});

test('an open stream receives no data without quorum, and ends after a revocation', async () => {
  const { site, cookie, report } = await signedIn();
  let hasReason = false;
  const stream = site.live(cookie, ({ view, problem }) => {
    if (hasReason) expect(view).toBeNull();
    hasReason ||= JSON.stringify(problem).includes('no quorum');
    report(hasReason ? { links: [] } : { quorum: 'absent' });
    return false;
  });
  await expect(stream).rejects.toThrow('the stream has ended');
  expect(hasReason).toBe(true);
});

test.each([
  ['https://n1.example.org:7420/nodes?a=b', 'n1', 'n2', 'https://n2.example.org:7420/nodes?a=b'],
  ['https://n1.a.example/', 'n1.a.example', 'n2.b.example', 'https://n2.b.example/'],
  ['https://cluster.example.org/', 'n1', 'n2', undefined],
  ['http://n1/', 'n1', 'n2', undefined],
  ['https://n1/', 'n1', 'n2@other.example/', undefined],
])('from %s on %s, the page of %s is at %s', (here, node, peer, address) => {
  expect(peerAddress(here, node, peer)).toBe(address);
});

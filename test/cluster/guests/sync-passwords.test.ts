/** The console passwords of a guest on two nodes that share a ledger. */
import { randomBytes } from 'node:crypto';
import { expect, test } from 'vitest';
import { checksum } from '#src/base/checksum.ts';
import type { Baseline } from '#src/cluster/guests/baselines.ts';
import type { Purpose } from '#src/cluster/guests/sync-context.ts';
import { syncPasswords } from '#src/cluster/guests/sync-passwords.ts';
import { guestKey } from '#src/cluster/ledger/guest-records.ts';
import { passwordsOf } from '#src/preflight/guests/console-passwords.ts';

const vnc = (password?: string): string =>
  `<domain><graphics type='vnc'${password === undefined ? '' : ` passwd='${password}'`}/></domain>`;

/** n1 has run the guest with a password. */
function pair(first: string, second: string) {
  const usage = { by: 'n1', since: 1, disks: [], consoles: ['vnc'] };
  const ledger = new Map<string, { value: object }>([[guestKey('g', 'usage'), { value: usage }]]);
  const cluster = { isUpgraded: true, texts: new Map<string, string>(), events: [] as object[], ledger };
  function node(xml: string, ranLast: boolean) {
    let baseline: Baseline = {};
    const context = {
      guest: 'g',
      ledger: () => ledger,
      isUpgraded: () => cluster.isUpgraded,
      emit: (event: object) => cluster.events.push(event),
      ports: { random: { bytes: randomBytes } },
      store: {
        put: async (_part: string, text: string) => cluster.texts.set(checksum(text), text),
        obtain: async (digest: string) => cluster.texts.get(digest),
      },
      peers: {
        publish: async (guest: string, part: 'passwords', text: string) =>
          ledger.set(guestKey(guest, part), { value: { digest: checksum(text) } }),
      },
      baselines: {
        get: async () => baseline,
        async update(_guest: string, change: Baseline) {
          baseline = { ...baseline, ...change };
        },
      },
      async virsh([verb]: readonly string[], input = '') {
        if (verb === 'define' && host.refuses) return { kind: 'refused', message: 'disk full' };
        if (verb === 'define' && host.rejects.test(input)) return { kind: 'refused', message: 'invalid' };
        if (verb === 'define') host.xml = input;
        return { kind: 'done', stdout: host.xml };
      },
    };
    const host = {
      xml,
      refuses: false,
      rejects: /^$/,
      password: (): string | undefined => passwordsOf(host.xml)['vnc'],
      sync: (purpose: Purpose = 'poll'): Promise<object> =>
        syncPasswords({ ...context, purpose } as never, { definition: host.xml } as never, ranLast),
    };
    return host;
  }
  const [n1, n2] = [node(first, true), node(second, false)];
  async function settle(nodes = [n1, n2]): Promise<readonly (string | undefined)[]> {
    for (const one of [...nodes, ...nodes]) await one.sync();
    return [n1.password(), n2.password()];
  }
  return { n1, n2, cluster, settle };
}

test.each([
  ['one', undefined, 'one'],
  ['one', 'stale', 'one'],
  [undefined, 'two', 'two'],
  [undefined, undefined, undefined],
])('with %s on the owner and %s on its peer, both get %s in either order', async (first, second, wanted) => {
  for (const isReversed of [false, true]) {
    const { n1, n2, settle } = pair(vnc(first), vnc(second));
    expect(await settle(isReversed ? [n2, n1] : [n1, n2])).toEqual([wanted, wanted]);
  }
});

test('a change on any node is copied, and a removal is reverted', async () => {
  const { n1, n2, cluster, settle } = pair(vnc('one'), vnc());
  await settle();
  n2.xml = vnc('$&amp;new');
  expect(await settle()).toEqual(['$&amp;new', '$&amp;new']);
  n1.xml = vnc();
  expect(await settle()).toEqual(['$&amp;new', '$&amp;new']);
  expect(JSON.stringify([cluster.events, [...cluster.ledger]])).not.toContain(';new');
});

test('a console that is removed and added again has no password', async () => {
  const { n1, n2, settle } = pair(vnc('one'), vnc());
  for (const xml of ['<domain/>', vnc()]) {
    await settle();
    [n1.xml, n2.xml] = [xml, xml];
  }
  expect(await settle()).toEqual([undefined, undefined]);
});

test('the digest in the ledger does not identify the password', async () => {
  const clusters = [pair(vnc('one'), vnc()), pair(vnc('one'), vnc())];
  for (const { settle } of clusters) await settle();
  const [first, second] = clusters.map(({ cluster }) => cluster.ledger.get(guestKey('g', 'passwords')));
  expect(first).not.toEqual(second);
});

test('before the upgrade is complete, a failover sets a random password, which the real one replaces', async () => {
  const { n1, n2, cluster, settle } = pair(vnc('one'), vnc());
  cluster.isUpgraded = false;
  await n1.sync();
  expect(cluster.texts.size).toBe(0);
  await n2.sync('start');
  expect(n2.password()).toMatch(/^.{8}$/);
  cluster.isUpgraded = true;
  await n2.sync();
  expect(cluster.texts.size).toBe(0);
  expect(await settle()).toEqual(['one', 'one']);
});

test('the console stays closed if the stored password is lost, or if libvirt refuses it', async () => {
  const { n1, n2, cluster } = pair(vnc('one'), vnc());
  await n1.sync();
  n2.refuses = true;
  expect(await n2.sync('start')).toEqual({ notApplied: 'disk full' });
  n2.refuses = false;
  cluster.texts.clear();
  await n2.sync('start');
  expect(n2.password()).toMatch(/^.{8}$/);
});

test.each([
  ['1234567890', '12345678'],
  ['123456&amp;890', '123456&amp;8'],
  ['äöüßä', 'äöüß'],
])('a newer libvirt gets the part of the VNC password %s that QEMU uses', async (long, used) => {
  const { n1, n2, settle } = pair(vnc(long), vnc());
  n2.rejects = new RegExp(long);
  await settle();
  expect([await n2.sync('start'), n2.xml, n1.xml]).toEqual([{}, vnc(used), vnc(long)]);
});

test.each([undefined, 'stale'])(
  'a start replaces a password that libvirt rejects, and only on that node; before: %s',
  async (before) => {
    const { n1, n2, settle } = pair(vnc('one'), vnc(before));
    n2.rejects = /'one'/;
    await n1.sync();
    expect(await n2.sync('start')).toEqual({ notApplied: 'invalid', isClosed: true });
    expect(await settle()).toEqual(['one', expect.stringMatching(/^.{8}$/)]);
    n2.rejects = /^$/;
    expect(await settle()).toEqual(['one', 'one']);
  },
);

test('a console that has an earlier password is closed, even if libvirt accepts no change', async () => {
  const { n1, n2 } = pair(vnc('one'), vnc('stale'));
  await n1.sync();
  n2.refuses = true;
  expect(await n2.sync('start')).toEqual({ notApplied: 'disk full', isClosed: true });
});

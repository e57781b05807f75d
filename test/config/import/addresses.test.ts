/** ha.cf does not map addresses to nodes, so the import asks the administrator instead of guessing. */
import { expect, it } from 'vitest';
import type { GivenAddress } from '#src/admin/import/addresses.ts';
import { HA_CF, imported, notesOf, problemsOf, runImport } from './samples.ts';

function given(...options: readonly string[]): readonly GivenAddress[] {
  return options.map((option) => {
    const [, node = '', link, ip = ''] = /^([^/=]+)(?:\/(.+))?=(.+)$/.exec(option) ?? [];
    return { node, link, ip };
  });
}

it('asks for every missing address, with options that can be pasted', () => {
  expect(problemsOf(runImport(HA_CF, undefined, { addresses: [] }))).toEqual([
    'ha.cf:8: the node addresses on eth1 are unknown. Add --address alpha/eth1=IP --address beta/eth1=IP',
    'ha.cf:9: the node addresses on eth0 are unknown. Add --address alpha/eth0=IP --address beta/eth0=IP; the ucast lines list 10.0.0.1, 10.0.0.2, but not the nodes they belong to',
  ]);
});

it('needs no link name if there is only one link', () => {
  const text = HA_CF.replace(/^ucast.*$/gm, '');
  expect(problemsOf(runImport(text, undefined, { addresses: given('alpha=10.1.0.1') }))).toEqual([
    'ha.cf:8: the node addresses on eth1 are unknown. Add --address beta=IP',
  ]);
  const { nodes } = imported(
    runImport(text, undefined, { addresses: given('alpha=10.1.0.1', 'BETA=10.1.0.2') }),
  );
  expect(nodes.map(({ addresses }) => addresses.map(({ ip }) => ip))).toEqual([['10.1.0.1'], ['10.1.0.2']]);
});

it('assigns the remaining ucast address to the remaining node, with a note', () => {
  const result = runImport(HA_CF, undefined);
  expect(notesOf(result)).toContain(
    'ha.cf: 10.0.0.2 was assigned to beta on eth0, because it is the only remaining address',
  );
});

it('takes the address of the peer from a file that names only the peer', () => {
  const text = HA_CF.replace('ucast	eth0 10.0.0.1\n', '').replace(/^bcast.*$/m, '');
  const { nodes } = imported(runImport(text, undefined, { addresses: given('alpha=10.0.0.1') }));
  expect(nodes.map(({ addresses }) => addresses[0]?.ip)).toEqual(['10.0.0.1', '10.0.0.2']);
});

it('guesses nothing when more than one address is left', () => {
  const text = HA_CF.replace('ucast	eth0 10.0.0.2', 'ucast eth0 10.0.0.2\nucast eth0 10.0.0.3');
  expect(problemsOf(runImport(text, undefined))).toEqual([
    expect.stringContaining('the node addresses on eth0 are unknown. Add --address beta/eth0=IP'),
  ]);
});

it.each([
  ['gamma=10.0.0.1', 'unknown node "gamma"'],
  ['alpha=host.example.com', 'it is not an IP address'],
  ['alpha=239.0.0.1', 'it is a multicast or reserved address'],
  ['alpha/eth7=10.0.0.1', 'unknown link "eth7"'],
  [
    'alpha=10.5.0.1',
    '10.5.0.1 could be the address of alpha on eth1 or eth0; specify the link, as in alpha/eth1=10.5.0.1',
  ],
])('refuses --address %s', (option, expected) => {
  const problems = problemsOf(runImport(HA_CF, undefined, { addresses: given(option) }));
  expect(problems[0]).toContain(`--address: `);
  expect(problems[0]).toContain(expected);
});

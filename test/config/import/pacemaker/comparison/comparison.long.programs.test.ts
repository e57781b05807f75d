import { expect, test } from 'vitest';
import { imported } from '#test/config/import/samples.ts';
import { importCib } from '../samples.ts';
import { CLUSTERS } from './clusters.ts';
import { compare } from './compare.ts';

/** The clusters that Picket cannot reproduce exactly. A note must not excuse a difference in any other. */
const INEXACT: Readonly<Record<string, RegExp>> = {
  "a vendor's agent that migrates":
    /^standby of alpha: a has 1 starts instead of 0 .*migrates only <vm> live/,
  'a mount without an order':
    /^failure of r0-disk on alpha: data has 1 starts instead of 0 .*now starts after/,
};

test.for(Object.entries(CLUSTERS))('%s behaves as under Pacemaker', async ([name, cib]) => {
  const result = await importCib(cib);
  const { unnoted, noted } = await compare(cib, imported(result), result.notes);
  expect(unnoted).toEqual([]);
  expect(noted).toEqual(name in INEXACT ? [expect.stringMatching(INEXACT[name] ?? '')] : []);
});

test('the comparison reports a resource that stays down, despite a note about another failure', async () => {
  const cib = CLUSTERS['a member that stops on failure'] ?? '';
  const config = imported(await importCib(cib));
  const services = config.services.map((service) => ({ ...service, recovery: 'disable' as const }));
  const note = {
    file: 'cib.xml',
    line: 1,
    message: '',
    impact: 'stays-down',
    resources: ['db', 'report'],
    causes: ['report'],
  } as const;
  expect((await compare(cib, { ...config, services }, [note])).unnoted).toEqual([
    'failure of db on alpha: db runs on no node instead of alpha',
    'failure of db on alpha: report runs on no node instead of alpha',
  ]);
});

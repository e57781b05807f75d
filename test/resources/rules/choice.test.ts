/** The reason for choosing a node, as recorded in the ledger. */
import { expect, test } from 'vitest';
import { choiceOf } from '#src/resources/rules/choice.ts';
import { prefers } from '#test/cluster/support/cluster.ts';
import { bench, type ServicesPlan } from '#test/cluster/support/services.ts';

const DOMAINS = [prefers('home', 2, 1)];

/** The last service of each plan, `it`, is the one under test. */
const PLANS: readonly (readonly [rule: string, plan: ServicesPlan])[] = [
  [
    'preferred node in the failover domain (priority 1)',
    { nodes: 2, services: [{ name: 'it', domain: 'home' }], domains: DOMAINS },
  ],
  ['least loaded node', { nodes: 2, services: [{ name: 'a' }, { name: 'it' }] }],
  ['lowest node ID among equal nodes', { nodes: 2, services: [{ name: 'it' }] }],
  ['only eligible node', { nodes: 2, services: [{ name: 'it' }], missing: [2] }],
  [
    'only eligible node',
    {
      nodes: 2,
      services: [
        { name: 'a', keepTogether: 'pair' },
        { name: 'it', keepTogether: 'pair' },
      ],
    },
  ],
  [
    'node without other services',
    {
      nodes: 2,
      services: [
        { name: 'a', weight: 0 },
        { name: 'it', exclusive: 2 },
      ],
    },
  ],
];

test.each(PLANS)('%s', async (rule, plan) => {
  const { controller, pass } = bench(plan);
  controller.begin();
  await pass();
  const entry = controller.entry('service:it');
  expect(entry?.choice).toMatchObject({ node: entry?.owner, cause: 'not started yet', rule });
  expect(entry?.choice?.others).toHaveLength(1);
});

test('a record stays small in a cluster of many nodes', () => {
  const { controller } = bench({ nodes: 16, services: [{ name: 'it' }] });
  expect(choiceOf(controller.ranks('service:it'), 1).others).toHaveLength(3);
});

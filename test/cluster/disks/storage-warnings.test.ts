/** Which warning a fault of the storage on node2 causes, and when it suggests a fence. */
import { expect, test } from 'vitest';
import { storageWarnings } from '#src/cluster/ledger/storage-records.ts';
import { clusterConfig } from '#src/sim/cluster-config.ts';
import { ledgerOf, record, view } from '#test/membership/support/samples.ts';
import { entry } from '#test/resources/service-samples.ts';

const WEB = ['service:web'];
const FENCE = 'guest.stalled, picket fence node2';

test.each([
  ['the guest runs elsewhere', { owner: 1 }, 'storage.unavailable'],
  ['the guest runs there', {}, FENCE],
  ['the guest starts there', { state: 'starting' }, FENCE],
  ['only the file of a running guest hangs', { hangs: false }, FENCE],
  ['only the file of a starting guest hangs', { hangs: false, state: 'starting' }, 'storage.unavailable'],
  ['the peer has the same fault', { nodes: [1, 2] }, 'guest.stalled'],
])('%s', (_what, given, expected) => {
  const { owner, state, hangs, nodes } = { owner: 2, state: 'started', hangs: true, nodes: [2], ...given };
  const storage = [{ name: '/nas', why: 'no response', since: 0, services: WEB, writers: WEB, hangs }];
  const current = view(3, 1, 1, 2);
  const warnings = storageWarnings({
    config: clusterConfig({ nodes: 2, services: [{ name: 'web' }] }),
    ledger: ledgerOf(
      record('service:web', { ...entry('stopped'), state, owner }),
      record('health:2', { boot: current.members[1]?.incarnation.boot, checks: {}, storage }),
    ),
    view: current,
    self: 1,
    own: nodes.includes(1) ? storage : [],
  });
  const { code, steps = [] } = warnings.find(({ node }) => node === 'node2') ?? {};
  const commands = steps.map(({ command }) => command.join(' ')).filter((line) => line.startsWith('picket'));
  expect([code, ...commands].join(', ')).toBe(expected);
});

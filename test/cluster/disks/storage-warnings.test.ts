/** Which warning a fault of the storage on node2 causes, and when it suggests a fence. */
import { expect, test } from 'vitest';
import { fenceKey, newFence } from '#src/cluster/ledger/records.ts';
import { storageWarnings } from '#src/cluster/ledger/storage-records.ts';
import { ledgerOf, record, view } from '#test/membership/support/samples.ts';
import { entry } from '#test/resources/service-samples.ts';
import { clusterConfig } from '#test/simulator/cluster-config.ts';

const WEB = ['service:web'];
const FENCE = 'guest.stalled, picket fence node2';

test.each([
  ['the guest runs elsewhere', { owner: 1 }, 'storage.unavailable'],
  ['the guest runs there', {}, FENCE],
  ['the guest starts there', { state: 'starting' }, FENCE],
  ['only the file of a running guest hangs', { hangs: false }, FENCE],
  ['only the file of a starting guest hangs', { hangs: false, state: 'starting' }, 'storage.unavailable'],
  ['the peer has the same fault', { nodes: [1, 2] }, 'guest.stalled'],
  ['the fault began with the fence of another node', { fencedAt: [3_000] }, 'guest.stalled, wait'],
  ['that fence was much earlier', { fencedAt: [-600_000] }, FENCE],
])('%s', (_what, given, expected) => {
  const { owner, state, hangs, nodes, fencedAt } = {
    owner: 2,
    state: 'started',
    hangs: true,
    nodes: [2],
    fencedAt: [],
    ...given,
  };
  const storage = [{ name: '/nas', why: 'no response', since: 0, services: WEB, writers: WEB, hangs }];
  const current = view(3, 1, 1, 2);
  const warnings = storageWarnings({
    config: clusterConfig({ nodes: 2, services: [{ name: 'web' }] }),
    ledger: ledgerOf(
      record('service:web', { ...entry('stopped'), state, owner }),
      record('health:2', { boot: current.members[1]?.incarnation.boot, checks: {}, storage }),
      ...fencedAt.map((at) =>
        record(fenceKey('2-1'), {
          ...newFence(1, 2, { asked: false, lookFirst: false }, at),
          state: 'fenced',
        }),
      ),
    ),
    view: current,
    self: 1,
    own: nodes.includes(1) ? storage : [],
  });
  const { code, text, steps = [] } = warnings.find(({ node }) => node === 'node2') ?? {};
  const commands = steps.map(({ command }) => command.join(' ')).filter((line) => line.startsWith('picket'));
  expect([code, ...(text?.includes('Wait up to') ? ['wait'] : []), ...commands].join(', ')).toBe(expected);
});

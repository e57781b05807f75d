/** Which fence proves to DRBD that what it was connected to is off. */
import { expect, test } from 'vitest';
import { drbdProof, type LastFence } from '#src/cluster/drbd/facts.ts';
import { fenceKey, newFence } from '#src/cluster/ledger/records.ts';
import type { Membership } from '#src/membership/membership.ts';
import type { Incarnation, NodeRecord } from '#src/membership/types.ts';
import { clusterConfig } from '#src/sim/cluster-config.ts';
import { handClock } from '#test/host/hand-clock.ts';
import { incarnation, ledgerOf, nodeEntry, record } from '#test/membership/support/samples.ts';

interface Case {
  readonly standing?: NodeRecord['standing'];
  /** The daemon of node 2 that is heard now. */
  readonly heard?: Incarnation;
  readonly before?: LastFence;
  readonly told?: string;
  readonly own?: string;
  readonly fence?: 'fenced' | 'running';
  readonly connectedSince?: number;
  /** Whether the node counts as fenced by time, has said that it guards its disks, and that it has left. */
  readonly byTime?: boolean;
  readonly guards?: boolean;
  readonly saidLeft?: boolean;
  readonly isConfigured?: boolean;
}

const OLD = incarnation(2);
const NEW = incarnation(3);
/** How the fence that node 2 counts as fenced by is known. */
const ID = `${OLD.boot}/${OLD.count}/0`;

function proof({
  standing = 'fenced',
  heard,
  before,
  told,
  own,
  fence = 'fenced',
  connectedSince,
  byTime = false,
  guards = false,
  saidLeft = false,
  isConfigured = true,
}: Case): string | undefined {
  const how = { asked: false, lookFirst: false };
  const ledger = ledgerOf(
    record('node:2', { ...nodeEntry(standing, OLD), ...(byTime && { byTime }) }),
    record('watchdog:2', { boot: OLD.boot, armed: true, patience: 1, timeout: 1, guardsDisks: guards }),
    record(fenceKey('7-2'), { ...newFence(2, 1, how, 0), state: fence, method: byTime ? 'self' : 'ipmi' }),
  );
  const peers = saidLeft
    ? { silentFor: 0, state: 'left', incarnation: OLD, heartbeat: { state: 'left' } }
    : { silentFor: 0, state: heard === undefined ? 'dead' : 'up', incarnation: heard };
  const membership = { agreement: { ledger, ledgerBeforeDoubt: undefined }, peer: () => peers };
  const peer = clusterConfig({ nodes: 2, services: [] }).nodes[1];
  if (peer === undefined) throw new Error('there is no node 2');
  const note = { resource: 'r0', names: ['node2'], address: '' };
  const deps = {
    membership: () => membership as unknown as Membership,
    told: () => told,
    connectedSince: () => connectedSince,
    fencedAt: () => 0,
    isConfigured: () => isConfigured,
    clock: handClock(),
    config: () => clusterConfig({ nodes: 2, services: [] }),
  };
  return drbdProof(deps, { note, peer, before, proof: own })?.id;
}

const EARLIER: LastFence = { id: '7-2', fenced: true };
const LEFT: Case = { before: EARLIER, standing: 'left', guards: true };

test.each([
  ['it came after DRBD asked', {}, ID],
  ['it had begun when DRBD asked', { before: { id: '7-2', fenced: false } }, ID],
  ['the node has been started again since', { standing: 'member', heard: NEW }, 'fence 7-2'],
  ['it came before, and was not told yet', { before: EARLIER }, ID],
  ['it came before, and is what this very call was told', { before: EARLIER, told: ID, own: ID }, ID],
  ['it came before, and DRBD was connected until then', { before: EARLIER, connectedSince: 0 }, ID],
  ['it came before, and DRBD has been connected since', { before: EARLIER, connectedSince: 1 }, undefined],
  ['it came before, and was told already', { before: EARLIER, told: ID }, undefined],
  ['it came before, and the node is heard again', { before: EARLIER, heard: NEW }, undefined],
  [
    'it came before, and the node is a member again',
    { before: EARLIER, standing: 'member', heard: NEW },
    undefined,
  ],
  ['the very one that is recorded as off is heard', { heard: OLD }, undefined],
  ['it has not succeeded yet', { standing: 'lost', fence: 'running' }, undefined],
  ['the node left, and was fenced long ago', { before: EARLIER, standing: 'left' }, undefined],
  ['time has run out for a node that guards its disks', { byTime: true, guards: true }, ID],
  ['time has run out for one that never said so', { byTime: true }, undefined],
  ['time has run out, and cluster.xml does not have the resource', { byTime: true, isConfigured: false }, ID],
  ['a node that guards its disks says that it has left', { ...LEFT, saidLeft: true }, ID],
  ['it has left, and not said so', LEFT, undefined],
  [
    'it has left, and DRBD has been connected since',
    { ...LEFT, saidLeft: true, connectedSince: 1e9 },
    undefined,
  ],
  ['it has left, and does not guard its disks', { ...LEFT, saidLeft: true, guards: false }, undefined],
  [
    'it has left, and does not know the resource',
    { ...LEFT, saidLeft: true, isConfigured: false },
    undefined,
  ],
] satisfies readonly (readonly [string, Case, string | undefined])[])('%s', (_what, given, expected) => {
  expect(proof(given)).toBe(expected);
});

/** Which fence proves that the peer to which DRBD was connected is off. */
import { expect, test } from 'vitest';
import { drbdProof, type LastFence } from '#src/cluster/drbd/facts.ts';
import { fenceKey, newFence } from '#src/cluster/ledger/records.ts';
import type { Membership } from '#src/membership/membership.ts';
import type { Incarnation, NodeRecord } from '#src/membership/types.ts';
import { manualClock } from '#test/host/manual-clock.ts';
import { incarnation, ledgerOf, nodeEntry, record } from '#test/membership/support/samples.ts';
import { clusterConfig } from '#test/simulator/cluster-config.ts';

interface Case {
  readonly standing?: NodeRecord['standing'];
  /** The incarnation of node 2 that is sending heartbeats now. */
  readonly heard?: Incarnation;
  readonly before?: LastFence;
  readonly reportedProof?: string;
  readonly own?: string;
  readonly fence?: 'fenced' | 'running';
  readonly connectedSince?: number;
  /** Whether the node was fenced by timeout, has reported that it guards its disks, and has announced its leave. */
  readonly byTime?: boolean;
  readonly guards?: boolean;
  readonly saidLeft?: boolean;
  readonly isConfigured?: boolean;
}

const OLD = incarnation(2);
const NEW = incarnation(3);
/** The ID of the fence of node 2. */
const ID = `${OLD.boot}/${OLD.count}/0`;

function proof({
  standing = 'fenced',
  heard,
  before,
  reportedProof: reports,
  own,
  fence = 'fenced',
  connectedSince,
  byTime = false,
  guards = false,
  saidLeft: announcedLeave = false,
  isConfigured = true,
}: Case): string | undefined {
  const how = { asked: false, lookFirst: false };
  const ledger = ledgerOf(
    record('node:2', { ...nodeEntry(standing, OLD), ...(byTime && { byTime }) }),
    record('watchdog:2', {
      boot: OLD.boot,
      armed: true,
      patience: 1,
      timeout: 1,
      strict: true,
      ...(guards && { guardsDisks: true }),
    }),
    record(fenceKey('7-2'), { ...newFence(2, 1, how, 0), state: fence, method: byTime ? 'self' : 'ipmi' }),
  );
  const peers = announcedLeave
    ? { silentFor: 0, state: 'left', incarnation: OLD, heartbeat: { state: 'left' } }
    : { silentFor: 0, state: heard === undefined ? 'dead' : 'up', incarnation: heard };
  const membership = { agreement: { ledger, ledgerBeforeDoubt: undefined }, peer: () => peers };
  const peer = clusterConfig({ nodes: 2, services: [] }).nodes[1];
  if (peer === undefined) throw new Error('there is no node 2');
  const note = { resource: 'r0', names: ['node2'], address: '' };
  const deps = {
    membership: () => membership as unknown as Membership,
    reportedProof: () => reports,
    connectedSince: () => connectedSince,
    fencedAt: () => 0,
    hasTimedOut: () => false,
    isConfigured: () => isConfigured,
    clock: manualClock(),
    config: () => clusterConfig({ nodes: 2, services: [] }),
  };
  return drbdProof(deps, { note, peer, before, proof: own })?.id;
}

const EARLIER: LastFence = { id: '7-2', fenced: true };
const LEFT: Case = { before: EARLIER, standing: 'left', guards: true };

test.each([
  ['the fence came after the call', {}, ID],
  ['the fence had begun before the call', { before: { id: '7-2', fenced: false } }, ID],
  ['the node has restarted since', { standing: 'member', heard: NEW }, 'fence 7-2'],
  ['an earlier fence that was not reported yet', { before: EARLIER }, ID],
  ['an earlier fence that was reported to this call', { before: EARLIER, reportedProof: ID, own: ID }, ID],
  ['an earlier fence, with DRBD connected until then', { before: EARLIER, connectedSince: 0 }, ID],
  ['an earlier fence, with DRBD connected since', { before: EARLIER, connectedSince: 1 }, undefined],
  ['an earlier fence that was already reported', { before: EARLIER, reportedProof: ID }, undefined],
  ['an earlier fence, and the node sends heartbeats again', { before: EARLIER, heard: NEW }, undefined],
  [
    'an earlier fence, and the node is a member again',
    { before: EARLIER, standing: 'member', heard: NEW },
    undefined,
  ],
  ['the incarnation that is recorded as off sends heartbeats', { heard: OLD }, undefined],
  ['the fence has not succeeded yet', { standing: 'lost', fence: 'running' }, undefined],
  ['the node left, and was fenced long ago', { before: EARLIER, standing: 'left' }, undefined],
  ['a timeout for a node that guards its disks', { byTime: true, guards: true }, ID],
  ['a timeout for a node that never reported guarding its disks', { byTime: true }, undefined],
  ['a timeout, for a resource that is not in cluster.xml', { byTime: true, isConfigured: false }, ID],
  ['a node that guards its disks has announced its leave', { ...LEFT, saidLeft: true }, ID],
  ['the node has left without announcing it', LEFT, undefined],
  [
    'the node has left, and DRBD has been connected since',
    { ...LEFT, saidLeft: true, connectedSince: 1e9 },
    undefined,
  ],
  ['the node has left, and does not guard its disks', { ...LEFT, saidLeft: true, guards: false }, undefined],
  [
    'the node has left, and does not have the resource configured',
    { ...LEFT, saidLeft: true, isConfigured: false },
    undefined,
  ],
] satisfies readonly (readonly [string, Case, string | undefined])[])('%s', (_what, given, expected) => {
  expect(proof(given)).toBe(expected);
});

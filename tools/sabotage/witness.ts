/** Sabotages of the conclusions that two nodes draw from the witness's record of its votes. */
import type { Sabotage } from './sabotage.ts';

export const WITNESS: readonly Sabotage[] = [
  {
    name: 'times-out-a-sole-survivor',
    what: "A node relies on a timeout although the witness reports a later vote for the lost node.",
    rules: ['S1', 'S2'],
    patches: [
      {
        file: 'cluster/ledger/witness-role.ts',
        find: 'return role.optional !== true || possibleSupporters(',
        replace: 'return true || possibleSupporters(',
      },
    ],
    seeds: 1,
    scenario: 'sole-survivor-is-not-timed-out',
  },
  {
    name: 'times-out-a-follower',
    what: 'A voter relies on a timeout for a node without a vote that has missed the end of the independence.',
    rules: ['S1', 'S2'],
    patches: [{ file: 'cluster/ledger/witness-role.ts', find: 'mayBeFollowed !== true ||', replace: 'true ||' }],
    seeds: 0,
    scenario: 'third-node-misses-the-end-of-independence',
  },
  {
    name: 'inherits-independence',
    what: 'A voter that has lost its ledger becomes independent from the outdated ledger of a node without a vote.',
    rules: ['S1', 'S2'],
    patches: [{ file: 'cluster/ledger/witness-role.ts', find: 'voters.some(remembers)', replace: 'voters.length > 0' }],
    seeds: 0,
    scenario: 'third-node-restores-no-independence',
  },
  {
    name: 'removes-an-ended-waiver',
    what: 'The end of a waiver leaves no record, so a returning node restores the waiver.',
    rules: ['S1', 'S2'],
    patches: [{ file: 'cluster/quorum/role-keeper.ts', find: 'current)) : {});', replace: 'current)) : null);' }],
    seeds: 0,
    scenario: 'absent-survivor-restores-no-waiver',
  },
  {
    name: 'inherits-a-waiver',
    what: 'A survivor that has lost its ledger takes an ended waiver from the outdated ledger of another node.',
    rules: ['S1', 'S2'],
    patches: [{ file: 'cluster/ledger/witness-role.ts', find: '=> remembers(witnessRole(ledger))', replace: '=> ledger.size >= 0' }],
    seeds: 0,
    scenario: 'returning-node-restores-no-forgotten-waiver',
  },
  {
    name: 'departure-frees-disk',
    what: 'DRBD resumes without a peer that has left, before that peer has taken its copy down or must have been reset.',
    rules: ['S6'],
    patches: [{ file: 'cluster/drbd/facts.ts', find: 'deps.hasTimedOut(peer.id)', replace: 'true' }],
    seeds: 1,
    scenario: 'node-is-unplugged-while-it-leaves',
  },
  {
    name: 'times-out-after-a-waiver',
    what: 'A former survivor relies on a timeout after its boot, although its peer has power.',
    rules: ['S1', 'S2', 'S5', 'S6'],
    patches: [{ file: 'cluster/drbd/survival.ts', find: 'if (!wasPeerOn) return false;', replace: 'if (peer.id > 0) return false;' }],
    seeds: 1,
    scenario: 'survivor-waives-the-witness',
  },
  {
    name: 'quorum-without-a-vote',
    what: 'A node without a vote has quorum on its own under the two-node rule.',
    rules: ['S3', 'L2'],
    patches: [{ file: 'membership/quorum.ts', find: 'quorate: present > 0,', replace: 'quorate: members.length > 0,' }],
    seeds: 0,
    scenario: 'isolated-node-without-a-vote',
  },
  {
    name: 'waiver-for-any-minority',
    what: 'After a waiver, each of the remaining nodes has quorum on its own.',
    rules: ['S3', 'L2'],
    patches: [{ file: 'cluster/ledger/witness-role.ts', find: 'sufficient: [survivors]', replace: 'sufficient: survivors.map((id) => [id])' }],
    seeds: 0,
    scenario: 'survivors-of-a-waiver-split',
  },
  {
    name: 'trusts-its-copy-after-any-vote',
    what: 'A rebooted node uses its DRBD copy although the witness has voted for the peer in the meantime.',
    rules: ['S6'],
    patches: [
      {
        file: 'cluster/quorum/role-rules.ts',
        find: 'if (isCommonVote(current, peerVote) &&',
        replace: 'if (current.lastVote !== undefined &&',
      },
    ],
    seeds: 1,
    scenario: 'witness-contradicts-a-former-survivor',
  },
];

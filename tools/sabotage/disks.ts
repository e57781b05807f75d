/** Sabotages of services on DRBD: which copy is current, and which node may write to it. */
import type { Sabotage } from './sabotage.ts';

const TRUST_AFTER_BOOT = {
  file: 'cluster/drbd/copy-rules.ts',
  find: 'if (isVerified(copies)) return undefined;',
  replace: 'if (copies.boot !== undefined) return undefined;',
};

export const DISKS: readonly Sabotage[] = [
  {
    name: 'discarded-copy-is-used',
    what: 'A service starts on a copy although an operator has chosen the other one.',
    rules: ['S6'],
    patches: [
      {
        file: 'cluster/drbd/copy-rules.ts',
        find: 'if (rival !== undefined) {',
        replace: 'if (rival !== undefined && peers.length === 0) {',
      },
    ],
    seeds: 40,
    nodes: 2,
    scenario: 'discarded-copy-returns',
  },
  {
    name: 'handshake-is-a-connection',
    what: "A DRBD handshake that ends in a split brain is treated as a connection, which erases the operator's choice.",
    rules: ['S6', 'L1'],
    patches: [
      {
        file: 'drbd/condition.ts',
        find: "(peerRole === 'Unknown' || agreed.length < volumes)",
        replace: 'agreed.length > volumes',
      },
    ],
    seeds: 40,
    nodes: 2,
    scenario: 'drbd-handshake-ends-in-a-split-brain',
  },
  {
    name: 'copy-is-trusted-after-boot',
    what: 'A node that boots alone uses a copy that DRBD reports as UpToDate, without having seen the record of its peer.',
    rules: ['S6'],
    patches: [TRUST_AFTER_BOOT],
    seeds: 40,
    nodes: 2,
    scenario: 'discarded-copy-returns-alone',
  },
  {
    name: 'diskless-peer-verifies-copy',
    what: 'A stale copy is used because DRBD made it UpToDate when it connected to a peer without a disk.',
    rules: ['S6'],
    patches: [
      { file: 'drbd/condition.ts', find: 'connected.find(({ peerDisks }) => !isAttached(peerDisks))', replace: 'connected.find(() => false)' },
    ],
    seeds: 40,
    nodes: 2,
    scenario: 'drbd-stale-copy-meets-a-diskless-peer',
  },
  {
    name: 'old-disk-counts',
    what: 'A node that boots alone treats its copy as the most recent one.',
    rules: ['S6'],
    patches: [
      {
        file: 'drbd/condition.ts',
        find: "const stale = disks.find((disk) => disk !== 'UpToDate');",
        replace: "const stale = disks.find((disk) => disk !== 'UpToDate' && disk !== 'Consistent');",
      },
      {
        file: 'cluster/drbd/decision.ts',
        find: 'if (!hasAllData(drbd) && !(facts.chosen && isComplete(drbd))) {',
        replace: 'if (!isComplete(drbd)) {',
      },
      TRUST_AFTER_BOOT,
    ],
    seeds: 40,
    nodes: 2,
    scenario: 'blackout-with-drbd-one-returns',
  },
  {
    name: 'old-fence-frees-disk',
    what: 'An old fence allows DRBD to resume without its peer, although the two have been connected since.',
    rules: ['S6'],
    patches: [
      {
        file: 'cluster/drbd/facts.ts',
        find: 'if (at < (deps.connectedSince(note.resource, peer.id) ?? 0)) return undefined;',
        replace: 'void at;',
      },
      {
        file: 'cluster/drbd/facts.ts',
        find: 'return proof === id || reportedId !== id ? { id, words } : undefined;',
        replace: 'return proof === undefined || reportedId !== proof ? { id, words } : undefined;',
      },
    ],
    seeds: 150,
    nodes: 2,
    scenario: 'disk-is-used-after-its-peer-was-fenced',
  },
  {
    name: 'lost-counts-as-off',
    what: 'DRBD resumes without a lost peer before the peer is fenced.',
    rules: ['S6'],
    patches: [
      {
        file: 'cluster/drbd/decision.ts',
        find: "case 'held':\n      return decision('wait',",
        replace: "case 'held':\n      return decision('fenced',",
      },
    ],
    seeds: 60,
    nodes: 2,
  },
  {
    name: 'copy-is-not-outdated',
    what: 'A node reports its copy as Outdated without marking it.',
    rules: ['S6'],
    patches: [
      {
        file: 'cluster/drbd/outdate.ts',
        find: 'if (!attached.every((disk) => UNPROMOTABLE.has(disk))) return undefined;',
        replace: '',
      },
    ],
    seeds: 0,
    scenario: 'replication-cable-fails',
  },
  {
    name: 'old-fence-passes-for-news',
    what: 'A fence that a node learns about after losing its ledger is treated as newer than the request from DRBD.',
    rules: ['S6'],
    patches: [
      {
        file: 'cluster/drbd/call.ts',
        find: 'agreement.activeView !== undefined && agreement.knowsPast;',
        replace: 'true;',
      },
    ],
    seeds: 0,
    scenario: 'fence-from-before-a-lost-ledger',
  },
  {
    name: 'told-off-for-ever',
    what: 'A confirmation that was given to the fence-peer handler in advance is never revoked.',
    rules: ['S6'],
    patches: [
      { file: 'cluster/drbd/proven-off.ts', find: 'const VALID_S = 10;', replace: 'const VALID_S = 1e6;' },
      {
        file: 'cluster/drbd/proven-off.ts',
        find: '=> attempt(files.remove(path(resource))),',
        replace: '=> Promise.resolve(void resource),',
      },
    ],
    seeds: 60,
    nodes: 2,
    scenario: 'disk-is-cut-off-after-a-takeover',
  },
  {
    name: 'disk-left-behind',
    what: 'After a migration, the other node is not asked to release the disks.',
    rules: ['L1'],
    patches: [
      {
        file: 'cluster/services/controller.ts',
        find: 'if (deps.members.has(left)) runner.leftOn(',
        replace: 'if (deps.members.has(0)) runner.leftOn(',
      },
    ],
    seeds: 40,
    nodes: 2,
    scenario: 'guest-on-drbd-migrates',
  },
  {
    name: 'two-primaries-for-good',
    what: 'Dual-primary mode stays enabled after a migration.',
    rules: ['L1'],
    patches: [
      {
        file: 'agents/drbd/role.ts',
        find: 'if (!isShared(operation)) await tools.allowTwoPrimaries(name, false);',
        replace: '',
      },
      {
        file: 'resources/node/prerequisites.ts',
        find: 'else if (prerequisite.due && clock.now() >= prerequisite.tryAt) await restore(prerequisite);',
        replace: 'else if (prerequisite.due && prerequisite.state === undefined) await restore(prerequisite);',
      },
    ],
    seeds: 40,
    nodes: 2,
    scenario: 'guest-on-drbd-migrates',
  },
  {
    name: 'guest-judged-by-disk',
    what: 'The location of a guest after a migration is also inferred from its disks.',
    rules: ['L1', 'S1'],
    patches: [
      {
        file: 'cluster/services/order-executor.ts',
        find: "await (entry?.state === 'migrating'",
        replace: "await (entry?.state === 'error'",
      },
    ],
    seeds: 40,
    nodes: 2,
    scenario: 'guest-on-drbd-migrates',
  },
  {
    name: 'disk-not-shared',
    what: 'A guest migrates to a node where its disk is not writable.',
    rules: ['L1'],
    patches: [
      {
        file: 'resources/node/migration.ts',
        find: 'for (const resource of storage) {',
        replace: 'for (const resource of storage.slice(0, 0)) {',
      },
    ],
    seeds: 40,
    nodes: 2,
    scenario: 'guest-on-drbd-migrates',
  },
  {
    name: 'old-fence-is-news',
    what: 'A node that has lost its ledger applies an old fence, reported by other nodes, to the peer that DRBD has just lost.',
    rules: ['S6'],
    patches: [{ file: 'cluster/drbd/call.ts', find: ' && agreement.knowsPast', replace: '' }],
    seeds: 0,
    scenario: 'fence-reported-by-a-peer-after-a-lost-ledger',
  },
  {
    name: 'stalled-copy-is-not-barred',
    what: 'A Primary continues before a peer that cannot outdate its copy has recorded that.',
    rules: ['S6'],
    patches: [
      {
        file: 'cluster/drbd/outdate.ts',
        find: 'return (await bar(name))',
        replace: 'return bar !== undefined',
      },
    ],
    seeds: 0,
    sequence: 'recommended 1 disk-slow:1 data-hangs:1/40',
  },
  {
    name: 'stalled-copy-appears-in-sync',
    what: 'A node that has missed the loss of its connection discards the mark of the copy that continued.',
    rules: ['S6'],
    patches: [
      {
        file: 'cluster/drbd/stalled-copies.ts',
        find: 'if (appearsConnected(resource)) {',
        replace: 'if (appearsConnected(resource)) return Promise.resolve(true); {',
      },
      // The observers then miss the loss, as they do when only /proc/drbd responds.
      {
        file: 'drbd/model.ts',
        find: 'known = { ...reading, resources };',
        replace: 'if (before?.changes !== reading.changes) known = { ...reading, resources };',
      },
    ],
    seeds: 0,
    sequence: 'recommended 1 data-hangs:1/40 +19 cords:2',
  },
  {
    name: 'short-stall-is-fenced',
    what: 'A host is fenced before its disk has had time to recover.',
    rules: ['L2'],
    patches: [
      {
        file: 'cluster/drbd/stalled-disks.ts',
        find: 'RESET_AFTER_MS: Millis = 120_000',
        replace: 'RESET_AFTER_MS: Millis = 20_000',
      },
    ],
    seeds: 0,
    sequence: 'recommended 1 data-hangs:1/60',
  },
];

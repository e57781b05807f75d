/** Sabotages of watchdogs: when a node feeds its watchdog, and when the other nodes treat it as reset. */
import type { Sabotage } from './sabotage.ts';

export const WATCHDOGS: readonly Sabotage[] = [
  {
    name: 'keeper-needs-no-grant',
    what: 'A host without a daemon renews its lease although no majority acknowledges it.',
    rules: ['S1', 'S2'],
    patches: [
      { file: 'cluster/quorum/lease-keeper.ts', find: 'if (!answer.granted && !answer.vouched) return;', replace: '' },
    ],
    seeds: 0,
    scenario: 'host-without-a-daemon-is-spared',
  },
  {
    name: 'grant-is-not-counted',
    what: "A fence by timeout ignores the leases that were granted to the target's keeper.",
    rules: ['S1', 'S2'],
    patches: [
      { file: 'membership/membership.ts', find: 'this.echoing.granted(id, incarnation.boot);', replace: '' },
    ],
    seeds: 0,
    scenario: 'host-without-a-daemon-is-spared',
  },
  {
    name: 'shoots-after-standing-still',
    what: 'A node that has not fed its BMC timer for a long time still fences after its usual delay.',
    rules: ['L2'],
    patches: [
      {
        file: 'cluster/fencing/race-controller.ts',
        find: 'return Math.max(0, deps.stalledUntil() + stepOf(pace()) - clock.now());',
        replace: 'return 0;',
      },
    ],
    seeds: 1,
    scenario: 'bmc-timer-stalled-node-yields',
  },
  {
    name: 'withdrawal-is-never-lost',
    what: 'A node whose BMC hangs stops yielding, although its peer has not received the withdrawal of its timer.',
    rules: ['L2'],
    patches: [
      {
        file: 'cluster/quorum/bmc-timer.ts',
        find: 'return Math.min(withdrawnAt, announcedAt + deps.config().heartbeat.deadtime + feeder.state().timeout);',
        replace: 'return feeder.state().pending === undefined ? Infinity : -Infinity;',
      },
    ],
    seeds: 0,
    scenario: 'bmc-timer-hangs-during-a-race',
  },
  {
    name: 'unfed-since-its-shot',
    what: 'A peer that has not fed its BMC timer for a long time is treated as harmless, even if it may have fenced before.',
    rules: ['L2'],
    patches: [
      {
        file: 'cluster/fencing/race-weights.ts',
        find: 'knowsFor: unheardFor - silenceOf(timing)',
        replace: 'knowsFor: 0',
      },
    ],
    seeds: 1,
    scenario: 'bmc-timer-node-stalls-after-sending-power-off',
  },
  {
    name: 'self-fence-too-early',
    what: 'An unresponsive node is treated as reset by its watchdog after only one deadtime.',
    rules: ['S1', 'S2'],
    patches: [
      {
        file: 'cluster/fencing/self-fence-timeout.ts',
        find: 'const needed = resetWithin(terms);',
        replace: 'const needed = Math.min(deadtime, resetWithin(terms));',
      },
    ],
    seeds: 60,
    scenario: 'watchdog-minority-is-reset',
  },
  {
    name: 'watchdog-is-never-slow',
    what: 'The wait for a watchdog allows for a slow write or for a slow close, but not for both.',
    rules: ['S1', 'S2', 'S7'],
    patches: [{ file: 'cluster/ledger/watchdog-terms.ts', find: 'return 3 * timeout;', replace: 'return 2 * timeout;' }],
    seeds: 0,
    scenario: 'watchdog-write-and-close-are-slow',
  },
  {
    name: 'watchdog-always-fires',
    what: 'The software reset comes after the other nodes have stopped waiting for the watchdog.',
    rules: ['S1', 'S2', 'S7'],
    patches: [{ file: 'cluster/quorum/software-reset.ts', find: 'return 2 * (', replace: 'return 4 * (' }],
    seeds: 0,
    scenario: 'watchdog-never-fires',
  },
  {
    name: 'untested-watchdog-is-proof',
    what: 'The other nodes rely on a watchdog that has never had a drill.',
    rules: ['S1', 'S2'],
    patches: [
      {
        file: 'cluster/ledger/watchdog-terms.ts',
        find: 'if (terms?.tested?.passed !== true) return undefined;',
        replace: 'if (terms === undefined) return undefined;',
      },
    ],
    seeds: 0,
    scenario: 'watchdog-is-untested',
  },
  {
    name: 'grants-are-no-support',
    what: "The wait for a watchdog ignores that the witness kept granting the lost node's requests.",
    rules: ['S1', 'S2'],
    patches: [
      {
        file: 'cluster/fencing/self-fence-timeout.ts',
        find: 'resetAfterGrant(terms, deadtime) - ungranted',
        replace: 'Math.min(0, resetAfterGrant(terms, deadtime) - ungranted)',
      },
    ],
    seeds: 0,
    scenario: 'lease-counts-from-the-last-grant',
  },
  {
    name: 'new-daemon-waits-for-its-peer',
    what: "A new daemon does not renew the witness's vote, so its watchdog expires if the peer has failed.",
    rules: ['L3'],
    patches: [
      { file: 'cluster/quorum/watch.ts', find: '!deps.isTakingOver() && !isBetweenViews', replace: '!isBetweenViews' },
    ],
    seeds: 0,
    scenario: 'peer-dies-during-a-daemon-restart-without-a-lease',
  },
  {
    name: 'secondary-outlasts-its-fence',
    what: 'A node without services feeds its watchdog without a majority, although its DRBD devices are up.',
    rules: ['S6'],
    patches: [
      {
        file: 'cluster/quorum/controller.ts',
        find: '(guardsDisks() && deps.local.prerequisites.mayBeUp())',
        replace: 'false',
      },
    ],
    seeds: 0,
    scenario: 'watchdog-guards-an-idle-secondary',
  },
  {
    name: 'silence-of-the-coordinator-alone',
    what: 'A node is treated as reset based on the coordinator alone, even if other members acknowledge its heartbeats.',
    rules: ['S1', 'S2'],
    patches: [
      {
        file: 'cluster/fencing/self-fence-timeout.ts',
        find: 'return { ...least, own: spans.find(({ by }) => by === deps.self)?.span ?? 0 };',
        replace: 'const own = spans.find(({ by }) => by === deps.self) ?? least;\n    return { ...own, own: own.span };',
      },
    ],
    seeds: 60,
    scenario: 'watchdog-heartbeats-reach-one-node',
  },
  {
    name: 'fed-without-a-majority',
    what: 'The watchdog is fed while services run on this node, even if no other node receives its heartbeats.',
    rules: ['S1', 'S2'],
    patches: [
      {
        file: 'cluster/quorum/watchdog-policy.ts',
        find: 'if (!strict || isFresh(now, lease, supportedAt)) return { feed: true };',
        replace: 'if (!strict || now > lease - lease) return { feed: true };',
      },
      {
        file: 'cluster/quorum/watchdog-policy.ts',
        find: "if (mustStop) return { feed: false, why: 'quorum is lost, and the services on this node have not stopped' };",
        replace: 'if (mustStop) return { feed: true };',
      },
    ],
    seeds: 60,
    scenario: 'watchdog-minority-is-reset',
  },
  {
    name: 'proofs-outlast-the-vote',
    what: "A node that regains the witness's vote trusts its old proofs, although its peer may have had the vote.",
    rules: ['S1', 'S2', 'S7'],
    patches: [
      {
        file: 'cluster/ledger/merge-view.ts',
        find: 'if (mayFence && idleFor < 2 * config.heartbeat.deadtime) return false;',
        replace: 'if (mayFence || idleFor >= 0) return false;',
      },
    ],
    seeds: 0,
    scenario: 'witness-vote-returns-after-a-departure',
  },
  {
    name: 'witness-confirms-any-departure',
    what: 'A departure is trusted although the witness has voted for that node since.',
    rules: ['S1', 'S2', 'S7'],
    patches: [
      {
        file: 'cluster/ledger/merge-view.ts',
        find: 'node === id && sameEpoch(epoch, leftIn)',
        replace: 'node === id',
      },
    ],
    seeds: 0,
    scenario: 'witness-vote-returns-after-a-departure',
  },
  {
    name: 'opened-again-and-again',
    what: 'Every new daemon opens the watchdog, and thereby feeds it, even without a majority.',
    rules: ['S1', 'S2'],
    patches: [
      {
        file: 'cluster/quorum/watchdog-controller.ts',
        find: 'if (!isDeferred) pendingOpen = open(true);',
        replace: 'pendingOpen = open(true);',
      },
    ],
    seeds: 20,
    scenario: 'watchdog-killed-again-and-again',
  },
  {
    name: 'opened-once-without-a-majority',
    what: 'One new daemon opens the watchdog without a majority, although the exit of its predecessor has fed it.',
    rules: ['S1', 'S2', 'S7'],
    patches: [
      {
        file: 'cluster/quorum/watchdog-controller.ts',
        find: '!(note.heard && deps.config().quorum.twoNode)',
        replace: '!note.heard',
      },
    ],
    seeds: 0,
    scenario: 'watchdog-killed-just-before-it-expires',
  },
  {
    name: 'any-boot-is-answered',
    what: 'An echo of another boot of a node is treated as an acknowledgment, so the wait for its watchdog never ends.',
    rules: ['L1'],
    patches: [
      {
        file: 'membership/echoes.ts',
        find: 'incarnation.boot === boot',
        replace: "incarnation.boot !== ''",
      },
    ],
    seeds: 20,
    scenario: 'new-boot-receives-no-heartbeats',
  },
  {
    name: 'old-news-is-an-answer',
    what: 'Every repeated echo of a single old, unproven heartbeat is treated as a fresh acknowledgment.',
    rules: ['L1'],
    patches: [
      {
        file: 'membership/detector.ts',
        find: 'const keptUs = keptFor(now - heard.at);',
        replace: 'const keptUs = keptFor(Math.min(0, heard.at));',
      },
    ],
    seeds: 20,
    scenario: 'single-heartbeat-after-a-restart',
  },
];

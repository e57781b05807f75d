/** Sabotages of watchdogs: when a node feeds its own, and when the others reckon that it has been reset. */
import type { Sabotage } from './sabotage.ts';

export const WATCHDOGS: readonly Sabotage[] = [
  {
    name: 'shoots-after-standing-still',
    what: 'A node that has not fed the watchdog of its BMC for long shoots in its turn all the same.',
    rules: ['L2'],
    patches: [
      {
        file: 'cluster/fencing/race-controller.ts',
        find: 'return Math.max(0, deps.feedBeforeFence() + stepOf(pace()) - clock.now());',
        replace: 'return 0;',
      },
    ],
    seeds: 1,
    scenario: 'bmc-watchdog-node-that-stood-still-yields',
  },
  {
    name: 'unfed-since-its-shot',
    what: 'A peer that has not fed the watchdog of its BMC for long counts as harmless, also if it has shot before.',
    rules: ['L2'],
    patches: [
      {
        file: 'cluster/fencing/race-controller.ts',
        find: 'knowsFor: times.unheardFor - silenceOf(config().heartbeat)',
        replace: 'knowsFor: 0',
      },
    ],
    seeds: 1,
    scenario: 'bmc-watchdog-node-stands-still-after-its-shot',
  },
  {
    name: 'self-fence-too-early',
    what: 'A silent node counts as reset by its watchdog after a deadtime.',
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
    name: 'secondary-outlasts-its-fence',
    what: 'A node that runs nothing feeds its watchdog without a majority, though its DRBD devices are up.',
    rules: ['S6'],
    patches: [
      {
        file: 'cluster/quorum/controller.ts',
        find: '(guardsDisks() && deps.local.groundwork.mayBeUp())',
        replace: 'false',
      },
    ],
    seeds: 0,
    scenario: 'watchdog-guards-an-idle-secondary',
  },
  {
    name: 'silence-of-the-coordinator-alone',
    what: 'A node counts as reset when the coordinator has not heard it for long, whoever else answers it.',
    rules: ['S1', 'S2'],
    patches: [
      {
        file: 'cluster/fencing/self-fence-timeout.ts',
        find: 'return { ...least, own: spans.find(({ by }) => by === deps.self)?.span ?? 0 };',
        replace: 'const own = spans.find(({ by }) => by === deps.self) ?? least;\n    return { ...own, own: own.span };',
      },
    ],
    seeds: 60,
    scenario: 'watchdog-heard-by-one',
  },
  {
    name: 'fed-without-a-majority',
    what: 'A watchdog is fed while services run here, whether or not anybody hears this node.',
    rules: ['S1', 'S2'],
    patches: [
      {
        file: 'cluster/quorum/watchdog-policy.ts',
        find: 'if (!strict || isFresh(now, patience, supportedAt)) return { feed: true };',
        replace: 'if (!strict || now > patience - patience) return { feed: true };',
      },
      {
        file: 'cluster/quorum/watchdog-policy.ts',
        find: "if (mustStop) return { feed: false, why: 'there is no quorum, and what runs here has not stopped' };",
        replace: 'if (mustStop) return { feed: true };',
      },
    ],
    seeds: 60,
    scenario: 'watchdog-minority-is-reset',
  },
  {
    name: 'opened-again-and-again',
    what: 'Each new daemon opens the watchdog, which feeds it, with a majority or without.',
    rules: ['S1', 'S2'],
    patches: [
      {
        file: 'cluster/quorum/watchdog-controller.ts',
        find: 'if (note === undefined || note.heard || !care.strict) inHand = open(care);',
        replace: 'inHand = open(care);',
      },
    ],
    seeds: 20,
    scenario: 'watchdog-killed-again-and-again',
  },
  {
    name: 'any-boot-is-answered',
    what: 'A node that is told that another boot of it was heard counts as answered, and is never waited out.',
    rules: ['L1'],
    patches: [
      {
        file: 'membership/echoes.ts',
        find: 'incarnation.boot === boot',
        replace: "incarnation.boot !== ''",
      },
    ],
    seeds: 20,
    scenario: 'new-boot-hears-nobody',
  },
  {
    name: 'old-news-is-an-answer',
    what: 'A daemon that was heard once, and proved nothing, counts as heard whenever it is told so again.',
    rules: ['L1'],
    patches: [
      {
        file: 'membership/detector.ts',
        find: 'const keptUs = keptFor(now - heard.at);',
        replace: 'const keptUs = keptFor(Math.min(0, heard.at));',
      },
    ],
    seeds: 20,
    scenario: 'heard-once-and-never-again',
  },
];

/** Sabotages of fast_failover: what is accepted as evidence of a node's death, and when it shortens the wait. */
import type { Sabotage } from './sabotage.ts';

const WATCH = 'cluster/fencing/evidence-watch.ts';
const READINGS = 'fencing/evidence.ts';
const RACE = 'cluster/fencing/race-controller.ts';

export const EVIDENCE: readonly Sabotage[] = [
  {
    name: 'evidence-despite-a-response',
    what: 'A stalled daemon is fenced early although its kernel responds.',
    rules: ['L2'],
    patches: [
      { file: WATCH, find: 'if (await responds(node))', replace: 'if (!isOpen())' },
      {
        file: WATCH,
        find: '(await liveness.signOfLife(node, stopped)) === undefined && isOpen()',
        replace: 'isOpen()',
      },
    ],
    seeds: 0,
    scenario: 'fast-failover-node1-survives-interruptions',
  },
  {
    name: 'fed-watchdog-is-evidence',
    what: 'A node that cannot be reached is fenced early although it feeds its watchdog.',
    rules: ['L2'],
    patches: [
      {
        file: READINGS,
        find: "if (verdict.kind === 'unfed') return { ...verdict, askedAt };",
        replace: "if (verdict.kind === 'unfed' || askedAt > 0) return { kind: 'unfed', unfedFor: 0, askedAt };",
      },
    ],
    seeds: 0,
    scenario: 'fast-failover-node2-survives-interruptions',
  },
  {
    name: 'off-despite-feedings',
    what: 'A false off is accepted as evidence although the host still feeds the same BMC.',
    rules: ['L2'],
    patches: [
      { file: READINGS, find: 'return sure > keepalive', replace: 'return sure > -Infinity' },
    ],
    seeds: 0,
    scenario: 'fast-failover-false-off-while-fed',
  },
  {
    name: 'storage-fence-is-evidence',
    what: 'The status of a storage fence device is mistaken for the power state.',
    rules: ['L2'],
    patches: [
      { file: READINGS, find: 'step.cutsPower && ', replace: '' },
    ],
    seeds: 0,
    scenario: 'fast-failover-storage-fencing',
  },
  {
    name: 'early-fence-after-own-gap',
    what: "A node that has just stalled acts on its peer's unfed watchdog, although the peer may already have fenced it.",
    rules: ['L2'],
    patches: [
      { file: RACE, find: ' + (peerMayActEarly() ? stepOf(pace()) : 0);', replace: ';' },
    ],
    seeds: 0,
    scenario: 'fast-failover-fencer-pauses',
  },
  {
    name: 'off-skips-any-turn',
    what: 'A reading of off skips the wait even if the command could cross the first turn of the peer.',
    rules: ['L2'],
    patches: [
      { file: RACE, find: ' && landsInTime)', replace: ')' },
    ],
    seeds: 0,
    scenario: 'fast-failover-false-off-in-a-partition',
  },
  {
    name: 'evidence-ends-a-hold',
    what: 'A node that has announced a restart of its daemon is fenced early.',
    rules: ['L2'],
    patches: [
      { file: WATCH, find: ' && !isHeld', replace: '' },
      {
        file: 'membership/detector.ts',
        find: '!isHeard(peer.state) || at < Math.max(peer.excusedUntil, peer.heldUntil)',
        replace: '!isHeard(peer.state)',
      },
    ],
    seeds: 0,
    scenario: 'fast-failover-restart-with-links-down',
  },
  {
    name: 'evidence-without-announcement',
    what: 'A node that runs without fast_failover is fenced early because of its watchdog.',
    rules: ['L2'],
    patches: [
      {
        file: READINGS,
        find: 'query.silence()?.unfedLimit === undefined',
        replace: 'query.silence() === undefined',
      },
    ],
    seeds: 0,
    scenario: 'fast-failover-node-without-the-feature',
  },
  {
    name: 'evidence-skips-post-fail-delay',
    what: 'Evidence also skips the post_fail_delay.',
    rules: ['L2'],
    patches: [
      { file: RACE, find: ' && deps.grace() === 0 ?', replace: ' ?' },
    ],
    seeds: 0,
    scenario: 'fast-failover-post-fail-delay',
  },
  {
    name: 'early-verdict-without-quorum',
    what: 'A peer is declared dead early although the remaining nodes lose their quorum by that.',
    rules: ['L3'],
    patches: [{ file: WATCH, find: ' && keepsQuorum(id)', replace: '' }],
    seeds: 0,
    scenario: 'fast-failover-needs-quorum',
  },
  {
    name: 'unlimited-investigations',
    what: 'Every interruption of a flapping link causes BMC queries.',
    rules: ['L2'],
    patches: [
      { file: WATCH, find: 'const BUDGET = 3;', replace: 'const BUDGET = 300;' },
    ],
    seeds: 0,
    scenario: 'fast-failover-link-flaps',
  },
];

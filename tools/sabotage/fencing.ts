/** Sabotages of fencing: who counts as off, and who may shoot. */
import type { Sabotage } from './sabotage.ts';

export const FENCING: readonly Sabotage[] = [
  {
    name: 'start-before-fenced',
    what: 'What a lost node owned is started elsewhere when its fence begins, not when it is confirmed.',
    rules: ['S1', 'S2'],
    patches: [
      {
        file: 'cluster/coordinator/coordinator.ts',
        find: 'const lost = fences.lost();',
        replace: 'const lost: readonly NodeId[] = [];',
      },
      {
        file: 'cluster/fencing/controller.ts',
        find: 'run.job = deps.startFence(',
        replace: "deps.fenced(node, 'its fence has begun');\n    run.job = deps.startFence(",
      },
    ],
    seeds: 20,
    scenario: 'bmcs-that-cut-the-power-late',
  },
  {
    name: 'starts-while-lost',
    what: 'A lost node that is not fenced yet keeps nobody from starting what no record gives to it.',
    rules: ['S1', 'S2', 'S3'],
    patches: [
      {
        file: 'cluster/coordinator/coordinator.ts',
        find: 'const lost = fences.lost();',
        replace: 'const lost: readonly NodeId[] = [];',
      },
    ],
    seeds: 100,
  },
  {
    name: 'shot-counts-as-off',
    what: 'The command to the fence device is proof enough; nobody reads the status after it.',
    rules: ['S1', 'S2'],
    patches: [
      {
        file: 'fencing/attempt.ts',
        find: 'let offs = provable.length === 0 ? 2 : Number(readOff);',
        replace: 'let offs = 2;',
      },
    ],
    seeds: 20,
    scenario: 'bmcs-that-cut-the-power-late',
  },
  {
    name: 'ping-ignored',
    what: 'A device that reports off is believed although the host answers ping.',
    rules: ['S1', 'S2'],
    patches: [
      { file: 'cluster/fencing/liveness.ts', find: 'if (reply !== undefined) return reply;', replace: 'void reply;' },
    ],
    seeds: 20,
    scenario: 'device-reports-off-while-the-host-answers',
  },
  {
    name: 'heartbeats-ignored',
    what: 'A device that reports off is believed although the heartbeats of the node still arrive.',
    rules: ['S1', 'S2'],
    patches: [{ file: 'cluster/fencing/liveness.ts', find: 'age < took)', replace: 'age < -took)' }],
    seeds: 20,
    scenario: 'device-reports-off-while-heartbeats-arrive',
  },
  {
    name: 'restarted-bmc-believed',
    what: 'A BMC that was silent is believed as soon as it reports off.',
    rules: ['S1', 'S2'],
    patches: [
      {
        file: 'fencing/agents/outages.ts',
        find: 'export const STABLE_FOR: Millis = 30_000;',
        replace: 'export const STABLE_FOR: Millis = 0;',
      },
    ],
    seeds: 20,
    scenario: 'bmc-restarts-while-its-node-is-cut-off',
  },
  {
    name: 'old-fence-counts',
    what: 'That a node was fenced once counts for its later starts too.',
    rules: ['S1', 'S2'],
    patches: [
      {
        file: 'membership/lost.ts',
        find: 'return isDown && sameIncarnation(record.incarnation, member.incarnation);',
        replace: 'return isDown;',
      },
      {
        file: 'cluster/ledger/merge-view.ts',
        find: "if (before.standing === 'member' && sameIncarnation(before.incarnation, incarnation)) continue;",
        replace: "if (before.standing === 'member' || before.standing === 'fenced') continue;",
      },
    ],
    seeds: 50,
  },
  {
    name: 'fence-outlives-view',
    what: 'A fence that was begun in one view goes on in the next, and counts there.',
    rules: ['L2', 'S1', 'S2', 'S8'],
    patches: [
      { file: 'cluster/fencing/controller.ts', find: 'if (stopped) return;', replace: '' },
      {
        file: 'cluster/fencing/controller.ts',
        find: 'await Promise.all(open.map(async ({ job }) => job?.cancel()));',
        replace: 'void open;',
      },
    ],
    seeds: 100,
  },
  {
    name: 'helper-outlives-view',
    what: 'A member goes on fencing for a coordinator whose view is over, and obeys one that it does not have.',
    rules: ['L2'],
    patches: [
      {
        file: 'cluster/fencing/helper.ts',
        find: "if (!agreement.obeys(from, epoch)) return 'not the coordinator of the active view';",
        replace: 'void from, epoch;',
      },
      {
        file: 'cluster/fencing/helper.ts',
        find: 'for (const { cancel } of attempts) cancel.abort();',
        replace: '',
      },
    ],
    seeds: 100,
    nodes: 3,
    scenario: 'helper-loses-its-view',
  },
  {
    name: 'let-in-at-once',
    what: 'A lost node that is heard again is let in although a device may still carry out the last shot at it.',
    rules: ['L2'],
    patches: [
      {
        file: 'fencing/comeback.ts',
        find: 'lastShot + landingTime(methods) - clock.now()',
        replace: '0 * lastShot * landingTime(methods)',
      },
    ],
    seeds: 20,
    scenario: 'late-shot-hits-no-member',
  },
  {
    name: 'no-is-silence',
    what: 'A node that is kept out while its fence comes to an end takes the refusals for a grey failure, and shoots.',
    rules: ['L2'],
    patches: [
      {
        file: 'membership/requests.ts',
        find: 'answered(member.id);',
        replace: 'void answered;',
      },
    ],
    seeds: 20,
    scenario: 'paused-and-not-fenceable',
  },
  {
    name: 'no-quorum',
    what: 'Every view may fence and start, however few votes it has.',
    rules: ['L2', 'S3', 'S1', 'S2'],
    patches: [
      {
        file: 'membership/quorum.ts',
        find: 'quorate: counted * 2 > expected',
        replace: 'quorate: present > 0',
      },
    ],
    seeds: 20,
    nodes: 3,
  },
  {
    name: 'race-without-delay',
    what: 'Two nodes that lose each other shoot at the same time.',
    rules: ['L2'],
    patches: [
      {
        file: 'fencing/race.ts',
        find: 'return Math.max(0, begins + Math.max(missed, cutOff ? 1 : 0) * cycle - elapsed);',
        replace: 'return 0;',
      },
      {
        file: 'fencing/race.ts',
        find: 'return Math.max(0, second - savedMs(pace) - elapsed);',
        replace: 'return 0;',
      },
    ],
    seeds: 50,
    nodes: 2,
    scenario: 'bmcs-that-cut-the-power-late',
  },
  {
    name: 'power-taken-for-quick',
    what: 'Before anybody has seen it, power is taken to go as soon as the device says ok.',
    rules: ['L2'],
    patches: [
      {
        file: 'fencing/race.ts',
        find: 'export const ASSUMED_OFF_MS: Millis = 5_000;',
        replace: 'export const ASSUMED_OFF_MS: Millis = 300;',
      },
    ],
    seeds: 1,
    scenario: 'bmcs-that-cut-the-power-late',
  },
  {
    name: 'cut-off-goes-first',
    what: 'A node that is cut off from all shoots as early as any other.',
    rules: ['L2'],
    patches: [
      { file: 'fencing/race.ts', find: 'Math.max(missed, cutOff ? 1 : 0)', replace: 'Math.max(missed, 0)' },
    ],
    seeds: 1,
    scenario: 'node-without-carrier-loses',
  },
  {
    name: 'goes-on-from-old-knowledge',
    what: 'A daemon goes on alone within one boot however long the one before it has been gone.',
    rules: ['S8'],
    patches: [
      {
        file: 'cluster/life-sign.ts',
        find: 'away >= 0 && away < silence()',
        replace: 'away >= 0 && away < 1e9 + silence()',
      },
    ],
    seeds: 1,
    scenario: 'other-node-dies-while-a-daemon-is-gone-for-long',
  },
  {
    name: 'powers-on-what-was-left-off',
    what: 'A node that is back alone switches on the others, whoever left them off.',
    rules: ['L2'],
    patches: [
      {
        file: 'cluster/fencing/power-up.ts',
        find: 'if (directive(ledger, standbyKey(node)) !== undefined) return false;',
        replace: '',
      },
    ],
    seeds: 1,
    scenario: 'blackout-leaves-off-what-was-left-off',
  },
  {
    name: 'powers-on-what-was-shut-down-later',
    what: 'A node that was shut down first, and is back alone, switches on the others, which were shut down after it.',
    rules: ['L2'],
    patches: [
      {
        file: 'cluster/fencing/power-up.ts',
        find: "if (nodeRecord(ledger, self).standing === 'left' && !isRebooted) return false;",
        replace: 'if (isRebooted && node < 0) return false;',
      },
    ],
    seeds: 1,
    scenario: 'shut-down-in-turn-stays-off',
  },
  {
    name: 'old-boot-trusted',
    what: 'At start-up a node believes what its disk says of the missing: fenced then is fenced now.',
    rules: ['S1', 'S2', 'S8', 'L2'],
    patches: [
      {
        file: 'membership/lost.ts',
        find: 'for (const id of startUp?.configured ?? []) {',
        replace: 'for (const id of [] as number[]) {',
      },
      {
        file: 'cluster/ledger/merge-view.ts',
        find: 'if (input.startUp) return context.confirmedDown.has(id);',
        replace: '',
      },
    ],
    seeds: 20,
    scenario: 'vouched-for-and-cut',
  },
  {
    name: 'missing-count-as-gone',
    what: 'A node that is alone at start-up goes on after initdead, without a fence of the missing.',
    rules: ['S1', 'S2', 'S3'],
    patches: [
      {
        file: 'membership/start-up.ts',
        find: "\n  return { kind: 'wait-for-all', missing };",
        replace: "\n  return { kind: 'form', why: 'initdead is over' };",
      },
      {
        file: 'cluster/merge-reports.ts',
        find: 'confirmedDown: confirmed,',
        replace: `confirmedDown: new Map(
        config.nodes
          .filter(({ id }) => !input.members.some((member) => member.id === id))
          .map(({ id }) => [id, 'missing']),
      ),`,
      },
    ],
    seeds: 20,
    scenario: 'boot-into-a-split',
  },
  {
    name: 'wait-for-nobody',
    what: 'A node of two that is alone at start-up shoots the other one after initdead, though it may have gone on.',
    rules: ['L2'],
    patches: [
      {
        file: 'membership/start-up.ts',
        find: "\n  return { kind: 'wait-for-all', missing };",
        replace: "\n  return { kind: 'form', why: 'initdead is over' };",
      },
    ],
    seeds: 20,
    scenario: 'boot-into-a-split',
    nodes: 2,
  },
];

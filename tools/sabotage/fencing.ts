/** Sabotages of fencing: when a node is confirmed off, and which node may fence. */
import type { Patch, Sabotage } from './sabotage.ts';

const NOT_CONTAINED: Patch = {
  file: 'cluster/fencing/refutation.ts',
  find: '&& containment.hasActiveServices())',
  replace: '&& containment.hasActiveServices() && peer.id < 0)',
};

export const FENCING: readonly Sabotage[] = [
  {
    name: 'false-off-not-contained',
    what: 'A node keeps its services running although it has learned that it is recorded as off.',
    rules: ['S1'],
    patches: [{ file: 'cluster/fencing/containment.ts', find: 'void halt(service);', replace: 'if (!isStarted) void halt(service);' }],
    seeds: 0,
    scenario: 'device-keeps-lying',
  },
  {
    name: 'false-off-not-fenced-again',
    what: 'A node stays recorded as off although it responds.',
    rules: ['L1'],
    patches: [{ file: 'cluster/fencing/refutation.ts', find: 'return hasRespondedSinceFence(id);', replace: 'return false;' }],
    seeds: 0,
    scenario: 'device-keeps-lying',
  },
  {
    name: 'survivor-of-a-fence-not-contained',
    what: 'A node keeps the services that have survived a storage fence or a fence by timeout.',
    rules: ['S1'],
    patches: [NOT_CONTAINED],
    seeds: 0,
    scenario: 'storage-fence-leaves-a-service-running',
  },
  {
    name: 'stale-primary-claims-a-fence',
    what: 'A node that has survived its fence rejoins, and its stale Primary has the peer fenced.',
    rules: ['S6'],
    patches: [
      NOT_CONTAINED,
      { file: 'cluster/drbd/decision.ts', find: 'facts.overtaken !== undefined', replace: "facts.overtaken === ''" },
      { file: 'cluster/drbd/claim-requests.ts', find: 'hasOvertaken(claim.asker)', replace: 'hasOvertaken(-1)' },
    ],
    seeds: 0,
    scenario: 'watchdog-fails-and-the-node-returns',
  },
  {
    name: 'copies-trusted-after-a-missed-reset',
    what: 'A node trusts its DRBD copies although its watchdog should have reset it.',
    rules: ['S6'],
    patches: [{ file: 'cluster/drbd/copy-tracker.ts', find: '< LOSS_DETECTION_MS;', replace: '< -LOSS_DETECTION_MS;' }],
    seeds: 0,
    scenario: 'watchdog-fails-and-the-survivor-dies',
  },
  {
    name: 'start-before-fenced',
    what: 'The services of a lost node are started elsewhere when its fence begins instead of when it is confirmed.',
    rules: ['S1', 'S2'],
    patches: [
      {
        file: 'cluster/coordinator/coordinator.ts',
        find: 'const lost = awaited();',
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
    what: 'A lost node that is not fenced yet does not block the start of services that are not recorded on it.',
    rules: ['S1', 'S2', 'S3'],
    patches: [
      {
        file: 'cluster/coordinator/coordinator.ts',
        find: 'const lost = awaited();',
        replace: 'const lost: readonly NodeId[] = [];',
      },
    ],
    seeds: 100,
  },
  {
    name: 'shot-counts-as-off',
    what: 'The power-off command is accepted as proof, without reading the power status afterward.',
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
    what: 'A device that reports off is trusted although the host responds to ping.',
    rules: ['S1', 'S2'],
    patches: [
      { file: 'cluster/fencing/liveness.ts', find: 'if (reply !== undefined) return reply;', replace: 'void reply;' },
    ],
    seeds: 20,
    scenario: 'device-reports-off-while-the-host-answers',
  },
  {
    name: 'heartbeats-ignored',
    what: 'A device that reports off is trusted although heartbeats still arrive from the node.',
    rules: ['S1', 'S2'],
    patches: [{ file: 'cluster/fencing/liveness.ts', find: 'age < took)', replace: 'age < -took)' }],
    seeds: 20,
    scenario: 'device-reports-off-while-heartbeats-arrive',
  },
  {
    name: 'restarted-bmc-believed',
    what: 'A BMC that was unresponsive is trusted as soon as it reports off.',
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
    name: 'restart-is-a-gap',
    what: 'A BMC that has failed a call of the fence itself is trusted as if it had only lost its link.',
    rules: ['S1', 'S2'],
    patches: [{ file: 'fencing/agents/outages.ts', find: 'if (isEarly && !hasFailed &&', replace: 'if (!hasFailed &&' }],
    seeds: 0,
    scenario: 'fast-failover-bmc-restart-outlasts-the-deadtime',
  },
  {
    name: 'old-fence-counts',
    what: 'A fence of one incarnation of a node also applies to its later incarnations.',
    rules: ['S1', 'S2'],
    patches: [
      {
        file: 'membership/lost.ts',
        find: 'return isDown && (sameIncarnation(record.incarnation, incarnation) || succeeds(record, incarnation));',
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
    what: 'A fence that began in one view continues in the next view, and its result is accepted there.',
    rules: ['L2', 'S1', 'S2', 'S8'],
    patches: [
      { file: 'cluster/fencing/run/progress.ts', find: 'if (ended.aborted && progress.type', replace: 'if (!run && progress.type' },
      {
        file: 'cluster/fencing/controller.ts',
        find: 'await Promise.all(open.map(async ({ job }) => job?.cancel()));',
        replace: 'void open;',
      },
    ],
    seeds: 0,
    scenario: 'coordinator-loses-quorum-during-a-fence',
  },
  {
    name: 'helper-outlives-view',
    what: 'A member keeps fencing after the view has ended, and accepts requests from a node that is not its coordinator.',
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
    what: 'A lost node that returns is admitted although a device may still execute the last power-off command.',
    rules: ['L2'],
    patches: [
      {
        file: 'fencing/comeback.ts',
        find: 'lastCommandAt + landingTime(methods) - clock.now()',
        replace: '0 * lastCommandAt * landingTime(methods)',
      },
    ],
    seeds: 20,
    scenario: 'late-power-off-hits-no-member',
  },
  {
    name: 'no-is-silence',
    what: 'A node that is excluded until its fence completes treats the refusals as a gray failure, and fences its peer.',
    rules: ['L2'],
    patches: [
      {
        file: 'membership/requests.ts',
        find: 'answered(member.id);',
        replace: 'void answered;',
      },
    ],
    seeds: 20,
    scenario: 'refusals-after-a-failed-request',
  },
  {
    name: 'no-quorum',
    what: 'Every view may fence nodes and start services, regardless of its votes.',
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
    what: 'Two nodes that lose contact fence each other simultaneously.',
    rules: ['L2'],
    patches: [
      {
        file: 'fencing/race.ts',
        find: 'return Math.max(0, begins + Math.max(missed, cutOff ? 1 : 0) * cycle - elapsed);',
        replace: 'return 0;',
      },
      {
        file: 'fencing/race.ts',
        find: 'return Math.max(0, second - aheadMs(pace, pace.peerChecksAhead) - elapsed);',
        replace: 'return 0;',
      },
    ],
    seeds: 50,
    nodes: 2,
    scenario: 'bmcs-that-cut-the-power-late',
  },
  {
    name: 'power-taken-for-quick',
    what: 'Power is assumed to be cut as soon as the device reports success.',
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
    name: 'race-with-own-deadtime',
    what: 'Each node counts the turns of the fence race from its own deadtime.',
    rules: ['L2'],
    patches: [
      {
        file: 'cluster/fencing/race-terms.ts',
        find: 'Math.max(own.deadtime, peer.deadtime)',
        replace: 'own.deadtime',
      },
    ],
    seeds: 0,
    scenario: 'race-with-mixed-deadtimes',
  },
  {
    name: 'fences-ordered-by-clock',
    what: 'The latest fence of a node is determined by wall-clock time instead of by epoch.',
    rules: ['L2'],
    patches: [
      {
        file: 'cluster/ledger/records.ts',
        find: 'fenceEpoch(a.id) - fenceEpoch(b.id)',
        replace: 'a.record.began - b.record.began',
      },
    ],
    seeds: 1,
    scenario: 'fence-dated-in-the-future',
  },
  {
    name: 'measurements-shorten-the-delay',
    what: 'Quick fences shorten the fence delay.',
    rules: ['L2'],
    patches: [
      {
        file: 'cluster/fencing/off-times.ts',
        find: 'Math.max(ASSUMED_OFF_MS, ...seen)',
        replace: 'Math.max(...seen.filter((ms) => ms !== ASSUMED_OFF_MS))',
      },
    ],
    seeds: 1,
    scenario: 'race-after-fences-of-dead-nodes',
  },
  {
    name: 'claim-skips-the-race',
    what: 'A fence that DRBD requested starts immediately, although the peer may be about to fence this node.',
    rules: ['L2'],
    patches: [
      {
        file: 'cluster/fencing/race-controller.ts',
        find: 'return landsFirst(turn().place) ||',
        replace: 'return unheardFor >= 0 ||',
      },
    ],
    seeds: 1,
    scenario: 'drbd-claim-obeys-the-race',
  },
  {
    name: 'command-ignores-the-turn',
    what: 'A power-off command is sent although the turn of the node has ended since its fence began.',
    rules: ['L2'],
    patches: [
      {
        file: 'fencing/attempt.ts',
        find: 'if (!isInTurn()) return POSTPONED;',
        replace: '',
      },
    ],
    seeds: 1,
    scenario: 'race-after-both-devices-failed',
  },
  {
    name: 'cut-off-goes-first',
    what: 'An isolated node fences as early as any other node.',
    rules: ['L2'],
    patches: [
      { file: 'fencing/race.ts', find: 'Math.max(missed, cutOff ? 1 : 0)', replace: 'Math.max(missed, 0)' },
    ],
    seeds: 1,
    scenario: 'node-without-carrier-loses',
  },
  {
    name: 'goes-on-from-old-knowledge',
    what: 'A daemon continues alone within the same boot, regardless of how long ago its predecessor exited.',
    rules: ['S8'],
    patches: [
      {
        file: 'cluster/fencing/life-sign.ts',
        find: 'away >= 0 && away < silence()',
        replace: 'away >= 0 && away < 1e9 + silence()',
      },
    ],
    seeds: 1,
    scenario: 'other-node-dies-while-a-daemon-is-gone-for-long',
  },
  {
    name: 'powers-on-what-was-left-off',
    what: 'A node that returns alone powers on the other nodes, even if they were left off deliberately.',
    rules: ['L2'],
    patches: [
      {
        file: 'cluster/ledger/power-intent.ts',
        find: 'if (directive(ledger, standbyKey(node)) !== undefined) return false;',
        replace: '',
      },
    ],
    seeds: 1,
    scenario: 'blackout-keeps-powered-off-nodes-off',
  },
  {
    name: 'powers-on-what-was-shut-down-later',
    what: 'A node that was shut down first and returns alone powers on the nodes that were shut down after it.',
    rules: ['L2'],
    patches: [
      {
        file: 'cluster/ledger/power-intent.ts',
        find: 'if (wasStoppedAlone(ledger, self) && !isRebooted) return false;',
        replace: 'if (isRebooted && node < 0) return false;',
      },
    ],
    seeds: 1,
    scenario: 'sequential-shutdown-stays-off',
  },
  {
    name: 'powers-off-a-booting-host',
    what: 'After a blackout, a node fences its peer without allowing it time to boot.',
    rules: ['L2'],
    patches: [
      {
        file: 'cluster/ledger/power-intent.ts',
        find: 'return directive(ledger, rebootKey(id)) === undefined;',
        replace: 'return false;',
      },
    ],
    seeds: 0,
    scenario: 'blackout-and-a-slow-boot',
  },
  {
    name: 'old-boot-trusted',
    what: 'At startup, a node trusts its stored record that a missing node is fenced.',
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
    scenario: 'confirmed-down-and-partitioned',
  },
  {
    name: 'missing-count-as-gone',
    what: 'A node that is alone at startup continues after initdead without fencing the missing nodes.',
    rules: ['S1', 'S2', 'S3'],
    patches: [
      {
        file: 'membership/start-up.ts',
        find: "\n  return { kind: 'wait-for-all', missing };",
        replace: "\n  return { kind: 'form', why: 'initdead is over' };",
      },
      {
        file: 'cluster/wiring/merge.ts',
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
    what: 'One of two nodes, alone at startup, fences its peer after initdead, although the peer may have continued without it.',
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
  {
 name: 'failed-stop-fences-the-only-copy',
 what: 'A node is fenced for a failed stop although it has the only current copy of a disk.',
 rules: ['S7'],
 patches: [{
 file: 'cluster/operations/reset/stop-failures.ts', find: 'if (!prerequisites.isNeeded(service)) return false;', replace: 'if (node > 0) return false;' }],
 seeds: 0,
 scenario: 'failed-stop-is-fenced' },
  {
 name: 'failed-stop-fences-healthy-services',
 what: 'A node is fenced for a failed stop before its other services have moved.',
 rules: ['S7'],
 patches: [{
 file: 'cluster/operations/reboot/coordinator.ts', find: 'return runs || ', replace: 'return runs && ' }],
 seeds: 0,
 scenario: 'failed-stop-is-fenced' },
];

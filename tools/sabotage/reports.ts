/** Sabotages of the service states that members report, and of the records behind those reports. */
import type { Sabotage } from './sabotage.ts';

export const REPORTS: readonly Sabotage[] = [
  {
    name: 'starts-in-hand-unreported',
    what: 'A member reports a service as stopped while it is starting it.',
    rules: ['S1', 'S2', 'S7'],
    patches: [
      {
        file: 'resources/node/local-services.ts',
        find: "return known.orders.busy() ? 'may-run' : reportedState(known.phase);",
        replace: 'return reportedState(known.phase);',
      },
      {
        file: 'resources/node/local-machine.ts',
        find: "return phase === 'stopped' ||",
        replace: "if (phase === 'starting') return 'stopped';\n  return phase === 'stopped' ||",
      },
    ],
    seeds: 20,
    scenario: 'better-node-joins-during-a-start',
  },
  {
    name: 'may-run-is-stopped',
    what: 'A member reports a service in an unknown state as stopped.',
    rules: ['S1', 'S2', 'S7'],
    patches: [
      {
        file: 'cluster/services/order-executor.ts',
        find: "({ service, state: stateForReport(service), reason: '' })",
        replace: "({ service, state: stateForReport(service) === 'running' ? 'running' : 'stopped', reason: '' })",
      },
    ],
    seeds: 20,
    scenario: 'view-changes-during-a-start',
  },
  {
    name: 'failed-look-is-stopped',
    what: 'A failed probe is treated as having found the service stopped.',
    rules: ['S1', 'S2', 'S7'],
    patches: [
      {
        file: 'resources/node/local-machine.ts',
        find: "'found-unclear': 'broken',",
        replace: "'found-unclear': 'stopped',",
      },
      {
        file: 'resources/node/order-performer.ts',
        find: "return result.state === 'running' && service.phase === 'stuck'",
        replace:
          "if (result.state === 'may-run') return { state: 'stopped', reason: '' };\n    return result.state === 'running' && service.phase === 'stuck'",
      },
    ],
    seeds: 20,
    scenario: 'probe-fails-after-an-interrupted-start',
  },
  {
    name: 'orphans-ignored',
    what: 'A restarted daemon ignores the operations that its predecessor left running.',
    rules: ['S1', 'S2', 'S7'],
    patches: [
      {
        file: 'resources/node/order-performer.ts',
        find: 'const operations = await journal.load();',
        replace: 'const operations: readonly NotedOperation[] = (await journal.load()).slice(0, 0);',
      },
    ],
    seeds: 20,
    scenario: 'daemon-killed-while-starting',
  },
  {
    name: 'operations-not-noted',
    what: 'Operations are not recorded in the run directory, so a restarted daemon has no record of them.',
    rules: ['S1', 'S2', 'S7'],
    patches: [
      {
        file: 'resources/node/operation-journal.ts',
        find: 'operations.set(operation.id, { ...operation, groups: [] });',
        replace: '',
      },
    ],
    seeds: 20,
    scenario: 'daemon-killed-while-starting',
  },
  {
    name: 'restart-forgets',
    what: 'A daemon that restarts within the same boot reports all services as stopped without probing them.',
    rules: ['S1', 'S2', 'S7'],
    patches: [
      {
        file: 'cluster/node.ts',
        find: 'await probeAll(this.#parts);',
        replace: '',
      },
      {
        file: 'resources/node/local-services.ts',
        find: "return configured.has(id) || journal.begun(id) ? 'may-run' : 'stopped';",
        replace: "return 'stopped';",
      },
    ],
    seeds: 20,
    scenario: 'daemon-killed-while-starting',
  },
  {
    name: 'cut-off-node-overrules',
    what: 'The records of an isolated node win by their stamp, regardless of what the quorate nodes did in the meantime.',
    rules: ['S2', 'S3'],
    patches: [
      {
        file: 'cluster/ledger/merge-directives.ts',
        find: 'mergeLedgers(withoutOverruled(acceptances))',
        replace: 'mergeLedgers(ledgers)',
      },
    ],
    seeds: 20,
    scenario: 'isolated-node-does-not-override-records',
  },
];

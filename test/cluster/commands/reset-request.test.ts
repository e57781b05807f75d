/** A host requests its own reset, and only a coordinator that supports resets may accept the request. */
import { expect, test } from 'vitest';
import { result } from '#src/cluster/base/result.ts';
import { createRebootCommands, type RebootCommandsDeps } from '#src/cluster/operations/reboot/commands.ts';
import { createClock, createTimeline } from '#src/sim/clock.ts';
import { SILENT } from '#test/host/silent-log.ts';
import { incarnation, ledgerOf, view } from '#test/membership/support/samples.ts';
import { NOW } from '#test/resources/service-samples.ts';
import { clusterConfig } from '#test/simulator/cluster-config.ts';

test('a coordinator of an earlier version is not asked for a reboot instead', async () => {
  const asked: string[] = [];
  const inView = view(5, 1, 1, 2);
  const agreement = { ledger: ledgerOf(), ledgerBeforeDoubt: undefined, view: inView, activeView: inView };
  const commands = createRebootCommands({
    self: { id: 2, incarnation: incarnation(2) },
    config: () => clusterConfig({ nodes: 2, services: [] }),
    membership: () => ({ agreement }),
    coordinator: () => undefined,
    async forward(command: string) {
      asked.push(command);
      return result('INVAL', `the coordinator does not know "${command}"`);
    },
    clock: createClock(createTimeline(), NOW, { over: false }),
    log: SILENT,
  } as unknown as RebootCommandsDeps);
  commands.needsReset('GFS2 has withdrawn');
  await new Promise((resolve) => setImmediate(resolve));
  expect(asked).toEqual(['reset']);
});

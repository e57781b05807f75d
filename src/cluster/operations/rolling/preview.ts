/** Predicts what status would report after a change of cluster.xml. Failed tests of devices never refuse a change. */
import type { ConfigPreview } from '#src/api/types/config-results.ts';
import { type Millis, NO_LOG, pause, waitAtMost } from '#src/base/ports.ts';
import { mapTexts } from '#src/base/safe-text.ts';
import type { MemberPreview } from '#src/cluster/base/call-schemas.ts';
import type { Configuration } from '#src/cluster/base/configuration.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import type { NodeDeps } from '#src/cluster/base/node-deps.ts';
import { outageReasons } from '#src/cluster/config/host-check.ts';
import type { ConfigManager } from '#src/cluster/config/manager.ts';
import { nodeChanges } from '#src/cluster/config/restart-parts.ts';
import { fenceTestResult } from '#src/cluster/fence-devices/fence-test-report.ts';
import type { FenceTests } from '#src/cluster/fence-devices/fence-tests.ts';
import type { FitnessWatch } from '#src/cluster/health/fitness-watch.ts';
import { unknownReadiness } from '#src/cluster/reporter/summary.ts';
import type { Supervisor } from '#src/cluster/reporter/supervisor.ts';
import { firstOf } from '#src/conditions/format.ts';
import { guestsOf } from '#src/config/guests.ts';
import type { ClusterConfig, NodeConfig } from '#src/config/model.ts';
import { createRedactor } from '#src/config/secrets/redactor.ts';
import { type DeviceTest, testDevice } from '#src/fencing/agents/calls.ts';
import type { ListedDevice } from '#src/fencing/agents/device-list.ts';
import { createWitnessClient } from '#src/membership/witness-client.ts';
import { changedDevices, stoppedDependents, strandedServices } from './change-effects.ts';

export interface PreviewDeps extends NodeContext {
  readonly node: NodeDeps;
  readonly reports: Pick<Supervisor, 'query'>;
  readonly configManager: Pick<ConfigManager, 'localConfig' | 'checkAll' | 'redact'>;
  readonly watches: () => {
    readonly fitness: Pick<FitnessWatch, 'predict'>;
    readonly tests: Pick<FenceTests, 'identities'>;
  };
}

export interface Preview {
  /** `outage` lists the reasons why the change would take down a running service. Never rejects. */
  of(next: Configuration, name: string): Promise<ConfigPreview & { readonly outage: readonly string[] }>;
  answer(request: { readonly text: string }): Promise<MemberPreview>;
}

const DEVICE_MS: Millis = 15_000;
const GUESTS_UNCHECKED = 'the check of the added or changed guests timed out; run: picket guest list';
const WITNESS_MS: Millis = 3_000;
const WITNESS_RETRY_MS: Millis = 100;

export function createPreview(deps: PreviewDeps): Preview {
  const { node, clock, configManager } = deps;
  const active = (): ClusterConfig => configManager.localConfig.current.config;

  async function test(listed: ListedDevice, target: NodeConfig): Promise<DeviceTest> {
    const tested = testDevice({ ...deps.ports, log: NO_LOG, catalog: node.catalog }, listed, target.name);
    const result = await waitAtMost(clock, DEVICE_MS, tested);
    if (result !== undefined) return result;
    const unseen = { power: undefined, right: 'unseen', privilege: undefined, identity: undefined } as const;
    const why = `no response within ${DEVICE_MS / 1_000} s`;
    return { ...unseen, device: listed.label, method: listed.method, ok: false, why, ms: DEVICE_MS };
  }

  /** The client requests no vote, so the test has no effect on the witness. */
  async function testWitness({ quorum: { witness: address } }: ClusterConfig): Promise<boolean | undefined> {
    const { host, port } = active().quorum.witness ?? {};
    if (address === undefined || (address.host === host && address.port === port)) return undefined;
    const keys = await node.rereadKeys?.();
    const client = createWitnessClient({
      ...deps.ports,
      log: NO_LOG,
      self: { id: deps.self, incarnation: node.incarnation },
      address,
      keepalive: WITNESS_RETRY_MS,
      deadtime: WITNESS_MS,
      keys: keys === undefined || 'problem' in keys ? node.keys : keys,
      wanted: () => undefined,
      changed() {},
      sawEpoch() {},
    });
    await client.start();
    const until = clock.now() + WITNESS_MS;
    while (!client.state.reachable && clock.now() < until) await pause(clock, WITNESS_RETRY_MS);
    client.stop();
    return client.state.reachable;
  }

  async function checkGuests(next: ClusterConfig): Promise<readonly string[]> {
    if (guestsOf(next).size === 0) return [];
    const errors = await deps.reports.query(
      'guests',
      (part) => part.errorsOfChanged(next),
      () => undefined,
      DEVICE_MS,
    );
    return errors?.map(configManager.redact) ?? [GUESTS_UNCHECKED];
  }

  async function testMigrations(next: ClusterConfig): Promise<readonly string[]> {
    if (guestsOf(next).size === 0) return [];
    const faults = await deps.reports.query(
      'migrations',
      (part) => part.predict(next),
      () => undefined,
      DEVICE_MS,
    );
    return (
      faults?.map(
        ({ services, cause, fix }) =>
          `${firstOf(services, 3)} could not migrate live: ${cause} (${fix.text})`,
      ) ?? [`the test of the migration connections from ${deps.nodeName(deps.self)} timed out`]
    );
  }

  return {
    async answer({ text }) {
      const { config, secrets } = (await node.configuration.parse(text, 'cluster.xml')).configuration ?? {};
      if (config === undefined) return { fitness: null, devices: [] };
      const tests = changedDevices(active(), config)
        .filter(({ target }) => target.id !== deps.self)
        .map(async ({ target, devices }) => ({
          node: target.name,
          tests: await Promise.all(devices.map((one) => test(one, target))),
        }));
      const [fitness, witness, migration, ...devices] = await Promise.all([
        deps.watches().fitness.predict(config),
        testWitness(config),
        testMigrations(config),
        ...tests,
      ]);
      return mapTexts(
        { fitness, devices, migration, ...(witness !== undefined && { witness }) },
        createRedactor(secrets).redactKnown,
      );
    },
    async of({ text, config: next }, name) {
      const { tests } = deps.watches();
      const members = deps.membership().agreement.activeView?.members ?? [];
      const ids = members.map(({ id }) => id);
      const nodes = next.nodes.filter(({ id }) => ids.includes(id));
      const changed = changedDevices(active(), next);
      const [hosts, guests, known = [], replies] = await Promise.all([
        Promise.all(configManager.checkAll({ text, name }, nodes)),
        checkGuests(next),
        waitAtMost(clock, DEVICE_MS, tests.identities(changed.length > 0 ? members : [])),
        Promise.all(
          nodes.map(async (from) => ({ from, reply: await deps.rpc().ask(from.id, 'preview', { text }) })),
        ),
      ]);
      const fencing = changed.flatMap(({ target: { id, name: target } }) => {
        const from = replies
          .filter((one) => one.from.id !== id)
          .map(({ from: { name: by }, reply }) => ({
            from: by,
            tests:
              reply instanceof Error
                ? `${by} ${reply.clause}`
                : (reply.devices.find((one) => one.node === target)?.tests ?? []),
          }));
        const { paths } = fenceTestResult({ node: target, up: ids.includes(id), from, known });
        return paths.map((path) => ({ node: target, ...path }));
      });
      const answers = replies.flatMap(({ from, reply }) =>
        reply instanceof Error ? [] : [{ from, ...reply }],
      );
      const witness = answers.flatMap(({ from, witness: ok }) =>
        ok === undefined ? [] : [{ from: from.name, ok }],
      );
      const warnings = [
        ...guests,
        ...stoppedDependents(active(), next, deps.ledger()),
        ...strandedServices(active(), next, deps.ledger()),
      ];
      // The prediction assumes that these services run, so it would contradict the warnings.
      // It also needs the results of every host, and an added node has no daemon yet.
      const after =
        warnings.length > 0 || nodeChanges(active(), next).added.length > 0
          ? undefined
          : await deps.reports.query(
              'readiness',
              (part) => part.predict(next, answers, fencing),
              () => unknownReadiness({ config: next, view: deps.membership().agreement.activeView }),
            );
      const change = { active: active(), next, ledger: deps.ledger(), agents: node.agents, members: ids };
      const outage = await outageReasons(change, async () => hosts);
      const migration = answers.flatMap((one) => one.migration ?? []);
      return {
        hosts,
        warnings: [...warnings, ...migration],
        fencing,
        witness,
        ...(after && { readiness: after }),
        outage,
      };
    },
  };
}

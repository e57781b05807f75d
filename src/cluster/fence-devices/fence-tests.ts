/**
 * `picket fence --test`: the coordinator asks every member to test a node's devices and to report its own identity.
 * Members test one after another, because many BMCs allow few sessions. No power state is changed.
 */
import type { FenceTestCommand, FenceTestResult } from '#src/api/types/commands.ts';
import type { ResultCode } from '#src/api/types/result-code.ts';
import { sameJson } from '#src/base/json.ts';
import type { Files, Millis } from '#src/base/ports.ts';
import type { CallHandlers } from '#src/cluster/base/calls.ts';
import type { ClusterRpc } from '#src/cluster/base/cluster-rpc.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { PendingWaits } from '#src/cluster/base/pending-waits.ts';
import { NO_VIEW } from '#src/cluster/base/result.ts';
import { type FenceTestRecord, fenceTestKey } from '#src/cluster/ledger/last-fence-test.ts';
import { condition } from '#src/conditions/catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { NodeConfig } from '#src/config/model.ts';
import { type DeviceTest, testDevice } from '#src/fencing/agents/calls.ts';
import type { AgentCatalog } from '#src/fencing/agents/catalog.ts';
import { fenceDevices } from '#src/fencing/agents/device-list.ts';
import type { AgentPorts } from '#src/fencing/drivers/driver.ts';
import type { KnownIdentity } from '#src/fencing/drivers/identity.ts';
import type { Member } from '#src/membership/types.ts';
import { fenceTestResult, type TestsFrom } from './fence-test-report.ts';
import { ownIdentity } from './own-identity.ts';

export interface FenceTestsDeps extends Pick<NodeContext, 'nodeName' | 'config' | 'membership' | 'emit'> {
  readonly rpc: () => Pick<ClusterRpc, 'forward' | 'ask'>;
  readonly catalog: AgentCatalog;
  readonly ports: AgentPorts & { readonly files: Pick<Files, 'read' | 'stat'> };
  /** Directory with the firmware data; see own-identity.ts. */
  readonly dmiDirectory: string | undefined;
  /** Receives this node's results for another node's devices. */
  readonly tried: (node: string, tests: readonly DeviceTest[]) => void;
}

export interface FenceTests {
  /** Runs the test, which other members forward to the coordinator. Never rejects; bounded by the devices' timeouts. */
  run(command: FenceTestCommand): Promise<FenceTestResult>;
  identities(members: readonly Member[]): Promise<readonly KnownIdentity[]>;
  readonly handlers: CallHandlers<'who-are-you' | 'fence-test-from-here'>;
  waits(): readonly Condition[];
}

/** Margin on top of the device timeouts. Querying a BMC's identity takes at most 50 s. */
const MARGIN_MS: Millis = 60_000;

export function createFenceTests(deps: FenceTestsDeps): FenceTests {
  const { clock } = deps.ports;
  const running = new PendingWaits();

  function longest(node: NodeConfig): Millis {
    return fenceDevices(node).reduce((sum, { device }) => sum + 2 * device.timeout + MARGIN_MS, 0);
  }

  async function testFromHere(node: NodeConfig): Promise<readonly DeviceTest[]> {
    const tests: DeviceTest[] = [];
    for (const listed of fenceDevices(node))
      tests.push(await testDevice({ ...deps.ports, catalog: deps.catalog }, listed, node.name));
    const current = deps.config().nodes.find(({ id }) => id === node.id);
    if (sameJson(node.fence, current?.fence)) deps.tried(node.name, tests);
    return tests;
  }

  async function testsFrom(from: NodeConfig, node: NodeConfig): Promise<TestsFrom> {
    const reply = await deps.rpc().ask(from.id, 'fence-test-from-here', { node: node.name }, longest(node));
    if (!(reply instanceof Error)) return { from: from.name, tests: reply.tests };
    return {
      from: from.name,
      tests: `${from.name} ${reply.kind === 'not-member' ? 'is offline' : reply.clause}`,
    };
  }

  async function identities(members: readonly Member[]): Promise<readonly KnownIdentity[]> {
    const known = await Promise.all(
      members.map(async (member): Promise<readonly KnownIdentity[]> => {
        const reply = await deps.rpc().ask(member.id, 'who-are-you', {});
        return reply instanceof Error ? [] : [{ node: deps.nodeName(member.id), ...reply }];
      }),
    );
    return known.flat();
  }

  async function testHere(node: NodeConfig): Promise<FenceTestResult> {
    const members = deps.membership().agreement.activeView?.members ?? [];
    const known = await identities(members);
    const from: TestsFrom[] = [];
    for (const other of deps.config().nodes)
      if (other.id !== node.id) from.push(await testsFrom(other, node));
    const up = members.some(({ id }) => id === node.id);
    return fenceTestResult({ node: node.name, up, from, known });
  }

  /** Records for `picket status` that the node's fencing was tested and works. */
  async function record(node: NodeConfig, { paths }: FenceTestResult): Promise<void> {
    const value: FenceTestRecord = { at: clock.wall(), ms: Math.max(...paths.map(({ ms }) => ms ?? 0)) };
    await deps.membership().agreement.replicate(new Map([[fenceTestKey(node.id), value]]));
  }

  return {
    async run(command) {
      const node = deps.config().nodes.find(({ name }) => name === command.node);
      if (node === undefined) return refusal('NODE', `there is no node ${command.node} in cluster.xml`);
      if (fenceDevices(node).length === 0) {
        const why =
          node.fence.length === 0 ? 'no fence method in cluster.xml' : 'no fence device, only its watchdog';
        return refusal('INVAL', `${node.name} has ${why}`);
      }
      const { agreement } = deps.membership();
      if (agreement.activeView === undefined) return refusal('QUORUM', NO_VIEW);
      const since = clock.wall();
      const until = since + deps.config().nodes.length * longest(node);
      const wait = condition('fence.testing', { node: node.name, who: command.who ?? '', since, until });
      if (!agreement.isCoordinator)
        return { paths: [], ...(await running.track(wait, deps.rpc().forward('fence-test', command))) };
      const result = await running.track(wait, testHere(node));
      const name = result.code === 'SUCCESS' ? 'fence.test-passed' : 'fence.test-failed';
      deps.emit({ name, node: node.name, message: `test: ${result.message}`, data: { paths: result.paths } });
      if (result.code === 'SUCCESS') await record(node, result);
      return result;
    },
    handlers: {
      'who-are-you': () => ownIdentity(deps.ports, deps.dmiDirectory),
      async 'fence-test-from-here'(command) {
        const node = deps.config().nodes.find(({ name }) => name === command.node);
        return { tests: node === undefined ? [] : await testFromHere(node) };
      },
    },
    identities,
    waits: running.waits,
  };
}

function refusal(code: ResultCode, message: string): FenceTestResult {
  return { code, message, owner: null, paths: [] };
}

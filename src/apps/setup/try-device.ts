/** Tests fence devices from this host, without a daemon and without changing any power state. */
import type { FenceTestResult } from '#src/api/types/commands.ts';
import { fenceTestResult } from '#src/cluster/fence-devices/fence-test-report.ts';
import { ownIdentity } from '#src/cluster/fence-devices/own-identity.ts';
import type { ClusterConfig, NodeConfig } from '#src/config/model.ts';
import { type DeviceTest, testDevice } from '#src/fencing/agents/calls.ts';
import { fenceDevices } from '#src/fencing/agents/device-list.ts';
import type { AgentPorts } from '#src/fencing/drivers/driver.ts';
import { type Files, type Millis, NO_LOG } from '#src/host/ports.ts';
import { type BmcAnswers, deviceAttributes } from './cluster-text.ts';

export type TryPorts = Omit<AgentPorts, 'log'> & { readonly files: Pick<Files, 'read' | 'stat'> };

export type TriedBmc = Pick<DeviceTest, 'ok' | 'why' | 'power' | 'right' | 'privilege'>;

const TIMEOUT: Millis = 30_000;

/** Tests a node's devices from this host, `self`. It never rejects, and is bounded by the devices' timeouts. */
export async function testFromHere(
  ports: TryPorts,
  { nodes }: Pick<ClusterConfig, 'nodes'>,
  node: NodeConfig,
  self: string | undefined,
): Promise<FenceTestResult> {
  const tests: DeviceTest[] = [];
  for (const listed of fenceDevices(node))
    tests.push(await testDevice({ ...ports, log: NO_LOG }, listed, node.name));
  const own = nodes.find(({ name }) => name === self);
  const known = own === undefined ? [] : [{ node: own.name, ...(await ownIdentity(ports)) }];
  // Without a daemon, it is unknown whether the node is up.
  return fenceTestResult({ node: node.name, up: false, from: [{ from: self ?? 'this host', tests }], known });
}

/** Tests the BMC settings that the administrator entered, before they are written to a file. */
export async function tryBmc(ports: TryPorts, node: string, bmc: BmcAnswers): Promise<TriedBmc> {
  const { agent, password } = bmc;
  const { name: _name, agent: _agent, password_script: _script, ...others } = deviceAttributes(node, bmc);
  const device = {
    name: node,
    agent,
    action: 'reboot',
    attributes: { ...others, password },
    timeout: TIMEOUT,
  };
  return testDevice({ ...ports, log: NO_LOG }, { label: node, method: 'bmc', device }, node);
}

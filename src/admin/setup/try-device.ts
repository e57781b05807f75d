/** Tests fence devices from this host, without a daemon and without changing any power state. */
import type { FenceTestResult } from '#src/api/types/commands.ts';
import { type Files, NO_LOG } from '#src/base/ports.ts';
import { fenceTestResult } from '#src/cluster/fence-devices/fence-test-report.ts';
import { ownIdentity } from '#src/cluster/fence-devices/own-identity.ts';
import type { ClusterConfig, NodeConfig } from '#src/config/model.ts';
import { type DeviceTest, testDevice } from '#src/fencing/agents/calls.ts';
import { fenceDevices } from '#src/fencing/agents/device-list.ts';
import type { AgentPorts } from '#src/fencing/drivers/driver.ts';

export type TryPorts = Omit<AgentPorts, 'log'> & { readonly files: Pick<Files, 'read' | 'stat'> };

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

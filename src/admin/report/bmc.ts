/** Queries the model and firmware of a BMC. Each node queries that of the next node, because some hosts cannot reach their own. */
import type { StatusDocument } from '#src/api/types/status.ts';
import { type Files, type Millis, readText } from '#src/base/ports.ts';
import type { AgentRegistry } from '#src/config/agent.ts';
import { loadConfig } from '#src/config/load.ts';
import type { FenceDevice } from '#src/config/model.ts';
import { fenceDevices } from '#src/fencing/agents/device-list.ts';
import type { AgentPorts } from '#src/fencing/drivers/driver.ts';
import { compatibleDriver } from '#src/fencing/drivers/select.ts';
import type { ReportFile } from './host-part.ts';

export const BMC_FILE = 'bmc.txt';

export interface BmcDeps extends AgentPorts {
  readonly files: Pick<Files, 'read'>;
  readonly agents: AgentRegistry;
  /** The daemon's directory for persistent state. */
  readonly state: string;
  currentStatus(): Promise<BmcStatus>;
}

export type BmcStatus = Pick<StatusDocument, 'node' | 'nodes' | 'fences' | 'configVersion' | 'configDigest'>;

const QUERY_MS: Millis = 10_000;

/** Returns undefined if there is no other node. Never rejects. */
export async function bmcFile(deps: BmcDeps, status: BmcStatus): Promise<ReportFile | undefined> {
  const { node, nodes } = status;
  const peer = nodes[(nodes.findIndex(({ name }) => name === node) + 1) % nodes.length];
  if (peer === undefined || peer.name === node) return undefined;
  const text = `${peer.name}: ${await describe(deps, status, peer.name)}\n`;
  return { name: BMC_FILE, what: "model and firmware of another node's BMC", text };
}

async function describe(deps: BmcDeps, status: BmcStatus, peer: string): Promise<string> {
  const devices = await bmcsOf(deps, status, peer);
  if (devices === undefined) return 'not queried, because the active cluster.xml cannot be read';
  if (devices.length === 0) return 'no IPMI or Redfish device in cluster.xml';
  const found: string[] = [];
  for (const device of devices) {
    const obstacle = await deps.currentStatus().then(
      (current) => obstacleTo(peer, current),
      () => 'picketd does not respond',
    );
    if (obstacle !== undefined) return [...found, `not queried, because ${obstacle}`].join('; ');
    const product = await compatibleDriver(device.agent)?.product(deps, { ...device, timeout: QUERY_MS });
    found.push(`${product ?? 'the query failed'} (${device.agent})`);
  }
  return found.join('; ');
}

/** A report must not take a session that a fence needs, or lock the account with further failed logins. */
function obstacleTo(peer: string, { fences, nodes }: BmcStatus): string | undefined {
  if (fences.some(({ state }) => state !== 'fenced' && state !== 'called-off'))
    return 'a fence is in progress';
  if (nodes.some((one) => one.peer === 'late')) return 'a node is late and may be fenced';
  const fencing = nodes.find(({ name }) => name === peer)?.fencing;
  const isHealthy = fencing?.armed === 'yes' && fencing.why === '';
  return isHealthy ? undefined : 'its fence devices have not passed their last check';
}

/** Reads the active version, because the daemon has not checked the credentials in an edited file. */
async function bmcsOf(
  { files, agents, state }: BmcDeps,
  { configVersion, configDigest = '' }: BmcStatus,
  name: string,
): Promise<readonly FenceDevice[] | undefined> {
  const path = `${state}/config/${configVersion}-${configDigest.slice(0, 32)}.xml`;
  const text = await readText(files, path).catch(() => undefined);
  const config = text === undefined ? undefined : loadConfig(text, path, agents).config;
  const node = config?.nodes.find((one) => one.name === name);
  const devices = node && fenceDevices(node).map(({ device }) => device);
  // One device per protocol limits the duration of the queries.
  const byDriver = devices && Map.groupBy(devices, ({ agent }) => compatibleDriver(agent));
  return byDriver && [...byDriver].flatMap(([driver, [first]]) => (driver && first) ?? []);
}

/** The resource types that this release supports. */
import type { Agent, AgentRegistry } from '#src/config/agent.ts';
import { createDrbdAgent } from './drbd/drbd.ts';
import { detectingForeignMounts } from './mapped/foreign-mounts.ts';
import { detectingReadOnly } from './mapped/read-only.ts';
import { createOcfAgent } from './ocf.ts';
import { createProcessAgent } from './process.ts';
import { createExistingTypes } from './rgmanager-types.ts';
import { verifyingAddresses } from './served-address.ts';
import { createSystemdAgent } from './systemd.ts';
import { createVmAgent } from './vm/vm.ts';

export function createRegistry(all: readonly Agent[]): AgentRegistry {
  const byName = new Map(all.map((agent) => [agent.type, agent]));
  return { find: (type) => byName.get(type), types: all.map((agent) => agent.type) };
}

const ocf = detectingReadOnly(verifyingAddresses(createOcfAgent()));

export const agents: AgentRegistry = createRegistry([
  createProcessAgent(),
  detectingForeignMounts(ocf),
  createSystemdAgent(),
  createVmAgent(),
  createDrbdAgent(),
  ...createExistingTypes(ocf),
]);

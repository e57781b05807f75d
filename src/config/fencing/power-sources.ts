/** Classifies fence devices by whether they still work after their host has lost all power. */

import type { FenceDevice } from '../model.ts';
import { CONTROLLER } from './fence-methods.ts';
import { idleAgent, programOf } from './idle-agents.ts';
import { leavesRunning } from './storage-agents.ts';

/** `host`: the device needs the power of its host. `unknown`: a custom agent, or one that can control either kind. */
export type PowerSource = 'host' | 'independent' | 'unknown';

const agents = (names: string): readonly string[] => names.split(' ').map((name) => `fence_${name}`);

/** Agents that need the host's power, in addition to those that CONTROLLER matches. */
const IN_HOST = agents('alom amt amt_ws ironic kdump');
export const PDUS = agents(
  'apc apc_snmp baytech cdu cyberpower_ssh eaton_snmp eaton_ssh emerson eps ipdu lindypdu netio raritan raritan_px3 rps10 tripplite_snmp wti',
);
const ENCLOSURES = agents(
  'bladecenter bladecenter_snmp cisco_ucs hds_cb hpblade ibmblade ilo_moonshot intelmodular',
);
const HYPERVISORS = agents(
  'aliyun aws azure_arm docker ecloud gce ibm_powervs ibm_vpc ibmz kubevirt ldom lpar openstack pve rhevm skalar vbox virsh virt vmware vmware_rest vmware_soap vmware_vcloud xenapi xvm zvm zvmip',
);
/** Agents that fence through a shared disk and the node's watchdog. */
const SHARED_DISK = agents('sanlock sbd');
const INDEPENDENT: ReadonlySet<string> = new Set([...PDUS, ...ENCLOSURES, ...HYPERVISORS, ...SHARED_DISK]);
/** With one of these attributes, fence_drac5 addresses a blade through its enclosure. */
const BLADE_ATTRIBUTES = ['module_name', 'plug', 'port'];

export function powerSource({ agent, attributes }: Pick<FenceDevice, 'agent' | 'attributes'>): PowerSource {
  const program = programOf(agent);
  if (INDEPENDENT.has(program) || leavesRunning(agent)) return 'independent';
  if (program === 'fence_drac5' && BLADE_ATTRIBUTES.some((name) => attributes[name] !== undefined))
    return 'independent';
  // An agent that powers nothing off is no remedy either.
  const isInHost = CONTROLLER.test(program) || IN_HOST.includes(program) || idleAgent(agent) !== undefined;
  return isInHost ? 'host' : 'unknown';
}

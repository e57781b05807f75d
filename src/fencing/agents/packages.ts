/** The packages that provide fence agents and the programs that they call, for `picket check`. */
import { didYouMean } from '#src/base/suggest.ts';
import { type Distribution, installCommand, parseDistribution } from '#src/conditions/packages.ts';
import { BUILT_IN } from '#src/fencing/drivers/select.ts';
import type { AgentMetadata } from './metadata.ts';

/** All agents in Debian's fence-agents 4.12, without the `fence_` prefix. */
const FENCE_AGENTS: ReadonlySet<string> = new Set(
  (
    'ack_manual aliyun alom amt apc apc_snmp aws azure_arm bladecenter brocade cdu cisco_mds cisco_ucs ' +
    'compute crosslink cyberpower_ssh docker drac drac5 dummy eaton_snmp ecloud emerson eps evacuate gce ' +
    'hds_cb heuristics_ping hpblade ibm_powervs ibm_vpc ibmblade ibmz idrac ifmib ilo ilo2 ilo3 ilo3_ssh ' +
    'ilo4 ilo4_ssh ilo5 ilo5_ssh ilo_moonshot ilo_mp ilo_ssh imm intelmodular ipdu ipmilan ipmilanplus ' +
    'ironic kdump kubevirt ldom legacy lindypdu lpar mpath netio openstack ovh powerman pve raritan ' +
    'raritan_px3 rcd_serial redfish rhevm rsa rsb sanbox2 sbd scsi skalar tripplite_snmp vbox virsh ' +
    'vmware vmware_rest vmware_soap vmware_vcloud watchdog wti xenapi zvmip'
  )
    .split(' ')
    .map((name) => `fence_${name}`),
);
/** The agents in that package that do not use its Python library. */
const WITHOUT_LIBRARY: ReadonlySet<string> = new Set([
  'fence_ack_manual',
  'fence_kdump',
  'fence_legacy',
  'fence_watchdog',
]);
const OTHER_PACKAGES: ReadonlyMap<string, string> = new Map([
  ['fence_virt', 'fence-virt'],
  ['fence_xvm', 'fence-virt'],
  ['fence_sanlock', 'fence-sanlock'],
]);

/** Agents from RHEL 4 to 6 that fence-agents has dropped, without the `fence_` prefix, and their replacements. */
const DROPPED: Readonly<Record<string, string | undefined>> = {
  ...Object.fromEntries(
    'baytech bullpap cpint egenera mcdata na nss_wrapper rackswitch rps10 vixel xcat'
      .split(' ')
      .map((name) => [name, undefined]),
  ),
  bladecenter_snmp: 'use fence_ibmblade instead',
  zvm: 'use fence_zvmip instead',
};

/** Whether the agent uses the fence-agents library, which rejects unknown actions. */
export function usesLibrary(agent: string): boolean {
  return FENCE_AGENTS.has(agent) && !WITHOUT_LIBRARY.has(agent);
}

/** Agents whose package is not named after them, where fence-agents is split into one package per agent. */
const PACKAGED_WITH: readonly (readonly [agents: RegExp, suffix: string])[] = [
  [/^(idrac|ilo[345]|imm|ipmilanplus)$/, 'ipmilan'],
  [/^ilo[345]-ssh$/, 'ilo-ssh'],
  [/^ilo$/, 'ilo2'],
  [/^tripplite-snmp$/, 'apc-snmp'],
  [/^evacuate$/, 'compute'],
  [/^lindypdu$/, 'lindy-pdu'],
  [/^zvmip$/, 'zvm'],
];

/** Prefers the agent's own package, because fence-agents then installs the libraries of every cloud provider. */
function packageOf(agent: string, { id, version }: Distribution): string {
  const other = OTHER_PACKAGES.get(agent);
  if (other !== undefined) return other;
  if (id === 'ubuntu' && version === 22) return 'fence-agents-base fence-agents-extra';
  const isSplit = (id === 'debian' && version >= 13) || (id === 'ubuntu' && version >= 24);
  if (!isSplit) return 'fence-agents';
  const name = agent.replace(/^fence_/, '').replaceAll('_', '-');
  return `fence-agents-${PACKAGED_WITH.find(([agents]) => agents.test(name))?.[1] ?? name}`;
}

/** Returns the command that installs a program. The RPM package managers find the package by the program's path. */
export function programHint(program: NeededProgram, distribution = parseDistribution()): string {
  return installCommand(distribution, distribution.manager === 'apt-get' ? program.package : program.path);
}

/** Returns a remedy for an agent that cannot be run. */
export function installHint(agent: string, distribution = parseDistribution()): string {
  if (agent.startsWith('/')) return 'check that the path is correct and the file is executable';
  if (FENCE_AGENTS.has(agent) || OTHER_PACKAGES.has(agent))
    return programHint({ path: `/usr/sbin/${agent}`, package: packageOf(agent, distribution) }, distribution);
  const name = agent.replace(/^fence_/, '');
  if (Object.hasOwn(DROPPED, name)) {
    const today = DROPPED[name] ?? 'copy it from the old host and specify its absolute path';
    return `fence-agents no longer includes this agent; ${today}`;
  }
  const builtIn = BUILT_IN.map((driver) => driver.agent);
  const near = didYouMean(agent, [...builtIn, ...FENCE_AGENTS, ...OTHER_PACKAGES.keys()]);
  return near ?? 'this agent is not part of fence-agents; for a custom agent, specify its absolute path';
}

export interface NeededProgram {
  readonly path: string;
  readonly package: string;
}

/** Parameters that hold the path of a program that the agent requires. */
const PROGRAMS: Readonly<Record<string, string>> = {
  ipmitool_path: 'ipmitool',
  snmpget_path: 'snmp',
  snmpset_path: 'snmp',
  amttool_path: 'amtterm',
  sg_persist_path: 'sg3-utils',
  mpathpersist_path: 'multipath-tools',
  powerman_path: 'powerman',
};
/** Agents that call gnutls-cli. The others only inherit the parameter with `ssl`. */
const GNUTLS_AGENTS: ReadonlySet<string> = new Set(['fence_ilo', 'fence_ilo2']);

/** Returns the external programs that an agent calls. `value` looks up a configured parameter under any alias. */
export function neededPrograms(
  { name, parameters }: AgentMetadata,
  value: (parameter: string) => string | undefined,
): readonly NeededProgram[] {
  const flag = (parameter: string): boolean =>
    /^(1|yes|on|true)$/i.test(value(parameter) ?? parameters.get(parameter)?.default ?? '0');
  const shell = parameters.has('ssh') && flag('ssh') ? 'ssh' : 'telnet';
  const wanted: Record<string, string> = { ...PROGRAMS };
  if (shell === 'ssh') wanted['ssh_path'] = 'openssh-client';
  else if (!flag('ssl')) wanted['telnet_path'] = 'telnet';
  if (GNUTLS_AGENTS.has(name)) wanted['gnutlscli_path'] = 'gnutls-bin';
  return Object.entries(wanted).flatMap(([parameter, packageName]) => {
    const path = value(parameter) ?? parameters.get(parameter)?.default;
    return path?.startsWith('/') === true ? [{ path, package: packageName }] : [];
  });
}

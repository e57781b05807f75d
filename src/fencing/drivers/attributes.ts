/** How fence-agents reads attributes. The obsolete attribute names are taken from the RHEL 5 and 6 manuals. */
import { programOf } from '#src/config/fencing/idle-agents.ts';

const SNMP = { udpport: 'ipport' };
const BY_AGENT: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  fence_ilo: { hostname: 'ip' },
  fence_ilo2: { hostname: 'ip' },
  fence_drac5: { module_name: 'plug', modulename: 'plug' },
  fence_bladecenter: { blade: 'plug' },
  fence_apc_snmp: SNMP,
  fence_cisco_mds: SNMP,
  fence_eaton_snmp: SNMP,
  fence_emerson: SNMP,
  fence_ibmblade: SNMP,
  fence_ifmib: SNMP,
  fence_intelmodular: SNMP,
  fence_ipdu: SNMP,
  fence_tripplite_snmp: SNMP,
};
/** The aliases under which the current attribute may already be set. */
const NAMES: Readonly<Record<string, readonly string[]>> = {
  ip: ['ip', 'ipaddr'],
  plug: ['plug', 'port'],
  ipport: ['ipport'],
};

/** Returns the current name of an attribute that this agent has dropped, or undefined for any other attribute. */
export function currentAttributeName(agent: string, attribute: string): string | undefined {
  return BY_AGENT[agent]?.[attribute];
}

/** Renames dropped attributes, unless they are also set under their current names. */
export function withCurrentNames(
  agent: string,
  attributes: Readonly<Record<string, string>>,
): Readonly<Record<string, string>> {
  const renamed = Object.entries(attributes).map(([name, value]): readonly [string, string] => {
    const present = currentAttributeName(agent, name);
    const given = NAMES[present ?? '']?.some((other) => attributes[other] !== undefined) === true;
    return [present === undefined || given ? name : present, value];
  });
  return Object.fromEntries(renamed);
}

/** Whether an external agent is assumed to use the fence-agents library. One given as an absolute path is not. */
export function readsByLibrary(agent: string): boolean {
  return !programOf(agent).startsWith('/');
}

/** Returns the value as the library reads it, which strips trailing whitespace and then one pair of quotes. */
export function asLibraryReads(value: string): string {
  return value.trimEnd().replace(/^"(.*)"$/, '$1');
}

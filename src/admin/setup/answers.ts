/** Parses the input of `picket init`, from a prompt or an option. */
import { canonicalIp, unusableIp } from '#src/base/address.ts';
import { LONGEST_NAME, PATTERNS } from '#src/config/reading/attribute-values.ts';

/** The reason why an answer is invalid. */
export interface Problem {
  readonly problem: string;
}

export function isProblem<T>(found: T | Problem): found is Problem {
  return typeof found === 'object' && found !== null && 'problem' in found;
}

/** A host as specified by the user: `n2=10.20.0.2,10.10.0.2`, `10.20.0.2` or `n2`. */
export interface GivenHost {
  /** Undefined if the name must be read from the host. */
  readonly name: string | undefined;
  /** Empty if the addresses must be read from the host. */
  readonly ips: readonly string[];
  /** Name or address for ssh. */
  readonly reach: string;
}

export function readHost(text: string): GivenHost | Problem {
  const at = text.indexOf('=');
  const isAddress = at < 0 && canonicalIp(text) !== undefined;
  const name = at >= 0 ? readName(text.slice(0, at)) : isAddress ? undefined : readName(text);
  if (typeof name === 'object') return name;
  const found =
    at < 0 && !isAddress
      ? []
      : text
          .slice(at + 1)
          .split(/[\s,]+/)
          .map(readIp);
  const wrong = found.find((ip) => typeof ip === 'object');
  if (wrong !== undefined) return wrong;
  const ips = found.filter((ip) => typeof ip === 'string');
  return { name, ips, reach: ips[0] ?? text };
}

/** Whether the text is a valid name for a cluster, node or link. */
export function isName(text: string): boolean {
  return PATTERNS.name.test(text) && text.length <= LONGEST_NAME;
}

export function readName(text: string): string | Problem {
  if (isName(text)) return text;
  if (text === '') return { problem: 'a name is required' };
  return { problem: `"${text}" is not a valid name. Use at most 64 letters, digits and . _ - + @` };
}

export function readIp(text: string): string | Problem {
  const ip = canonicalIp(text);
  if (ip === undefined) return { problem: `"${text}" is not an IP address, such as 10.20.0.2` };
  const why = unusableIp(ip);
  return why === undefined ? ip : { problem: `cannot use ${ip}: ${why}` };
}

export function readAgent(text: string): string | Problem {
  return /^[\w./-]+$/.test(text)
    ? text
    : { problem: `"${text}" is not a fence agent, such as fence_ipmi, fence_ilo4 or fence_idrac` };
}

export interface GivenOutlet {
  readonly ip: string;
  readonly plug: string;
}

/** Parses `ADDRESS:OUTLET,ADDRESS:OUTLET`. An IPv6 address may be enclosed in brackets. */
export function readOutlets(text: string): readonly GivenOutlet[] | Problem {
  const outlets: GivenOutlet[] = [];
  for (const part of text.split(/[\s,]+/)) {
    const [, address, plug] = /^\[?([^\]]+)\]?:([\w.-]+)$/.exec(part) ?? [];
    if (address === undefined || plug === undefined)
      return { problem: `"${part}" is not a PDU's address and outlet, such as 10.20.51.11:7` };
    const ip = readIp(address);
    if (isProblem(ip)) return ip;
    // Agents read 07 as 7, so two spellings must not pass as different outlets.
    outlets.push({ ip, plug: plug.replace(/^0+(?=\d+$)/, '') });
  }
  return outlets;
}

/** An option's values, each for one node (`n1=admin`) or as the default for all nodes (`admin`). */
export interface PerNode {
  of(node: string): string | undefined;
}

export function perNode(values: readonly string[], nodes: readonly string[]): PerNode {
  const own = new Map<string, string>();
  let all: string | undefined;
  for (const value of values) {
    const node = nodes.find((name) => value.startsWith(`${name}=`));
    if (node === undefined) all = value;
    else own.set(node, value.slice(node.length + 1));
  }
  return { of: (node) => own.get(node) ?? all };
}

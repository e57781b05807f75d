/** Reads what an administrator types for `picket init`, at a question or behind an option. Pure. */
import { canonicalIp, unusableIp } from '#src/config/address.ts';
import { LONGEST_NAME, PATTERNS } from '#src/config/attribute-values.ts';

/** What is wrong about an answer. */
export interface Problem {
  readonly problem: string;
}

export function isProblem<T>(found: T | Problem): found is Problem {
  return typeof found === 'object' && found !== null && 'problem' in found;
}

/** A host as it was given: `n2=10.20.0.2,10.10.0.2`, `10.20.0.2` or `n2`. */
export interface GivenHost {
  /** Undefined: the host is asked. */
  readonly name: string | undefined;
  /** Empty: the host is asked. */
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

/** Whether clusters, nodes and links may be called so. */
export function isName(text: string): boolean {
  return PATTERNS.name.test(text) && text.length <= LONGEST_NAME;
}

export function readName(text: string): string | Problem {
  if (isName(text)) return text;
  if (text === '') return { problem: 'a name is needed' };
  return { problem: `"${text}" is no name: letters, digits and . _ - + @, at most 64` };
}

export function readIp(text: string): string | Problem {
  const ip = canonicalIp(text);
  if (ip === undefined) return { problem: `"${text}" is no IP address, such as 10.20.0.2` };
  const why = unusableIp(ip);
  return why === undefined ? ip : { problem: `${ip} can't be used: ${why}` };
}

export function readAgent(text: string): string | Problem {
  return /^[\w./-]+$/.test(text)
    ? text
    : { problem: `"${text}" is no fence agent: fence_ipmi, fence_ilo4, fence_idrac ...` };
}

/** Values of an option for one node each (`n1=admin`), or for all that have none of their own (`admin`). */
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

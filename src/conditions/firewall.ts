/** Describes a blocked port, and the commands that open it in the host's kind of firewall. */
import type { Blocked } from '#src/base/ports.ts';
import { type Advice, advise, joined } from './advise.ts';
import { run, type Step } from './step.ts';

/** The first and the last port of libvirt's default range for the memory stream. */
export const MIGRATION_PORTS = [49152, 49215] as const;

export const PORT_PURPOSES = ['sessions', 'drbd', 'dlm', 'migration', 'migration-data'] as const;

export interface BlockedPort {
  readonly from: string;
  readonly to: string;
  readonly port: number;
  readonly attempts: readonly { readonly address: string; readonly result: Blocked }[];
}

/** A blocked port of a migration's memory stream. */
export interface BlockedStream {
  readonly cause: string;
  readonly fix: Advice;
}

/** For example, `n1 cannot connect to n2 on 694/tcp (10.0.0.2: timed out)`. */
export function cannotConnect({ from, to, port, attempts }: BlockedPort): string {
  const results = attempts.map(({ address, result }) => `${address}: ${result.replace('-', ' ')}`);
  return `${from} cannot connect to ${to} on ${port}/tcp (${results.join(', ')})`;
}

/** A port in a node's firewall. */
export interface Opening {
  readonly node: string;
  /** A port or a range, such as `49152-49215`. */
  readonly port: number | string;
  readonly protocol: 'tcp' | 'udp';
  /** The address that must be allowed, if it is known. `any` is only for Picket's own ports, which are authenticated. */
  readonly source: string | undefined;
  /** `firewalld`, `ufw`, `iptables`, `ip6tables` or `nft FAMILY TABLE CHAIN`; undefined if none was detected. */
  readonly firewall: string | undefined;
}

/** Returns no steps for an unknown firewall or source. */
export function openingSteps({ node, port, protocol, source, firewall = '' }: Opening): readonly Step[] {
  if (source === undefined) return [];
  const [program = '', ...chain] = firewall.split(' ');
  const ports = String(port);
  const withColon = ports.replace('-', ':');
  const isAny = source === 'any';
  const isIpv6 = source.includes(':');
  switch (program) {
    case 'firewalld': {
      const rule = `rule family=${isIpv6 ? 'ipv6' : 'ipv4'} source address=${source} port port=${ports} protocol=${protocol} accept`;
      const add = isAny ? `--add-port=${ports}/${protocol}` : `--add-rich-rule=${rule}`;
      // Two commands avoid a reload, which would discard other temporary rules.
      return [run(node, 'firewall-cmd', add), run(node, 'firewall-cmd', '--permanent', add)];
    }
    case 'ufw': {
      const rule = ['from', source, 'to', 'any', 'port', withColon, 'proto', protocol];
      return [run(node, 'ufw', 'allow', ...(isAny ? [`${withColon}/${protocol}`] : rule))];
    }
    case 'iptables':
    case 'ip6tables': {
      const tool = isAny ? program : isIpv6 ? 'ip6tables' : 'iptables';
      const from = isAny ? [] : ['-s', source];
      return [run(node, tool, '-I', 'INPUT', ...from, '-p', protocol, '--dport', withColon, '-j', 'ACCEPT')];
    }
    case 'nft': {
      const from = isAny ? [] : [isIpv6 ? 'ip6' : 'ip', 'saddr', source];
      return [run(node, 'nft', 'insert', 'rule', ...chain, ...from, protocol, 'dport', ports, 'accept')];
    }
    default:
      return [];
  }
}

/** The commands as one line. */
export function inSequence(steps: readonly Step[]): Advice {
  return joined(
    steps.map((step) => advise`${step}`),
    ' && ',
  );
}

/** An instruction to allow the port, with the commands if the firewall is known. */
export function allowPort(opening: Opening): Advice {
  const { node, port, protocol, source, firewall } = opening;
  const steps = openingSteps(opening);
  const from = source === 'any' ? '' : ` from ${source ?? "the nodes' addresses"}`;
  if (steps.length === 0)
    return advise`allow ${port}/${protocol}${from} in the firewalls on and between the nodes (see "Ports" in docs/install.md). To list the rules, run on ${node}: ${listRules(node)}`;
  const save = firewall === 'firewalld' || firewall === 'ufw' ? '' : ', and save the rule for the next boot';
  return advise`allow ${port}/${protocol} in the firewall of ${node}${save}. Run on ${node}: ${inSequence(steps)}`;
}

export function listRules(node: string): Step {
  return run(node, 'nft', 'list', 'ruleset');
}

/** iptables may refuse to use a table that nft has modified. */
const OWNERS: Readonly<Record<string, string>> = {
  'ip filter INPUT': 'iptables',
  'ip6 filter INPUT': 'ip6tables',
};

/** Finds the input chain that blocks packets. A chain that only jumps to others is the second choice. */
export function firewallOf(ruleset: string): string | undefined {
  if (/^table inet firewalld /m.test(ruleset)) return 'firewalld';
  if (/^\s*chain ufw6?-user-input /m.test(ruleset)) return 'ufw';
  const tables = [...ruleset.matchAll(/^table ((?:inet|ip6?) [\w.-]{1,32}) \{(.*?)^\}/gms)];
  const chains = tables.flatMap(([, table = '', body = '']) =>
    [...body.matchAll(/^\tchain ([\w.-]{1,32}) \{(.*?)^\t\}/gms)]
      .map(([, chain = '', rules = '']) => ({ name: `${table} ${chain}`, rules, body }))
      .filter(({ rules }) => rules.includes('type filter hook input')),
  );
  const blocks = (rules: string): boolean => /\b(?:drop|reject)\b/i.test(rules);
  const found =
    chains.find(({ rules }) => blocks(rules)) ??
    chains.find(({ rules, body }) => /\b(?:jump|goto) (?!LIBVIRT_)/.test(rules) && blocks(body));
  return found && (OWNERS[found.name] ?? `nft ${found.name}`);
}

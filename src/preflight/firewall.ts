/** Detects the kind of a host's firewall from its nftables ruleset. */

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

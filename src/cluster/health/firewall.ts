/** Detects this host's firewall, so that the suggested command matches it. See Opening in conditions/firewall.ts. */

import type { Commands } from '#src/host/ports.ts';
import { USUAL_PATH } from '#src/host/usual-path.ts';

/** iptables may refuse to use a table that nft has modified. */
const OWNERS: Readonly<Record<string, string>> = {
  'ip filter INPUT': 'iptables',
  'ip6 filter INPUT': 'ip6tables',
};

/** Never rejects. All current firewall tools store their rules in nftables. */
export async function detectFirewall(commands: Pick<Commands, 'run'>): Promise<string | undefined> {
  const args = ['--terse', 'list', 'ruleset'];
  const outcome = await commands.run({
    file: 'nft',
    args,
    env: { PATH: USUAL_PATH, LC_ALL: 'C' },
    timeout: 3_000,
  });
  return outcome.kind === 'exited' ? firewallOf(outcome.stdout) : undefined;
}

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

/** Detects this host's firewall, so that the suggested command matches it. See Opening in conditions/firewall.ts. */
import type { Commands } from '#src/base/ports.ts';
import { USUAL_PATH } from '#src/base/usual-path.ts';
import { firewallOf } from '#src/preflight/firewall.ts';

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

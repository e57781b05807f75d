/** Shows the defaults of a new cluster in one summary, and prompts for the confirmation. */
import type { Problem } from '#src/admin/setup/answers.ts';
import type { ClusterAnswers } from '#src/admin/setup/cluster-text.ts';
import { type Asker, askFor } from '#src/apps/cli/shared/ask.ts';
import { listed } from '#src/conditions/format.ts';

type Decision = 'yes' | 'no' | 'change';

export function confirmPlan(asker: Asker, answers: ClusterAnswers, starts: boolean): Promise<Decision> {
  const { name, links, replicationLink, nodes, ping, witness, alertMail } = answers;
  const networks = links.map((link, index) => {
    const role = link === replicationLink ? '; replication' : '';
    return `${link} (${nodes.map(({ ips }) => ips[index]).join(', ')}${role})`;
  });
  const rows = [
    ['Cluster name', name],
    ['Networks', listed(networks)],
    ['Witness', witness ?? 'none'],
    ...(witness === undefined && nodes.length === 2 ? [['Ping target', ping ?? 'none']] : []),
    ['Alerts', alertMail ?? 'none; add them later with picket notify add'],
  ];
  for (const [label, value] of rows) asker.print(`  ${`${label}:`.padEnd(14)}${value}`);
  const start = starts ? ', and start Picket now and at every boot' : '';
  const question = `Write this configuration to ${listed(nodes.map((node) => node.name))}${start} (yes, no or change)`;
  return askFor(asker, question, 'yes', (text): Decision | Problem => {
    const decisions = ['yes', 'no', 'change'] as const;
    const found = decisions.find((one) => one === text.toLowerCase() || one[0] === text.toLowerCase());
    return found ?? { problem: `enter yes, no or change, not "${text}"` };
  });
}

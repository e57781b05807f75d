/** `picket notify test`: has every daemon send a test to the targets, and shows the results. */

import { good } from '#src/admin/setup/cluster-files.ts';
import type { ControlClient } from '#src/api/client.ts';
import type { NotifyTestResult } from '#src/api/types/doctor.ts';
import { oneLine } from '#src/base/safe-text.ts';
import { targetsOf } from '#src/config/alerts.ts';
import type { Row } from '#src/views/columns.ts';
import { CliError } from '../shared/run.ts';
import { headings, palette, print, tableText } from '../shared/terminal.ts';
import { NO_TARGETS, requireTarget } from './list-command.ts';

interface Options {
  readonly json?: boolean;
  readonly events?: boolean;
}

type NodeResult = NotifyTestResult['nodes'][number];

export async function notifyTestCommand(
  client: ControlClient,
  name: string | undefined,
  options: Options,
): Promise<number> {
  const config = good((await client.config.show()).text);
  const events = options.events === true;
  if (name !== undefined) requireTarget(config, name);
  if (targetsOf(config).length === 0 && config.notify === undefined) throw new CliError(NO_TARGETS);
  // A <notify> program may act on any event that it receives, so it is not tested unless the operator asks for that.
  if (targetsOf(config).length === 0 && !events)
    throw new CliError(`${NO_TARGETS}\nTo test the <notify> entries, run: picket notify test --events`);
  const { nodes } = await client.notifyTest({ ...(name !== undefined && { name }), events });
  const ok = hasPassed(nodes);
  print(options.json === true ? JSON.stringify({ ok, nodes }) : resultLines(nodes).join('\n'));
  return ok ? 0 : 1;
}

/** Whether every node reached every target. */
export function hasPassed(nodes: readonly NodeResult[]): boolean {
  return nodes.every(
    ({ deliveries }) => deliveries.length > 0 && deliveries.every(({ problem }) => problem === ''),
  );
}

export function resultLines(nodes: readonly NodeResult[]): readonly string[] {
  const colors = palette();

  const failed = { text: 'FAILED', paint: colors.bad };
  const rows = nodes.flatMap(({ node, problem, deliveries }): readonly Row[] =>
    deliveries.length === 0
      ? [['-', node, failed, problem || 'it does not use the new cluster.xml yet']]
      : deliveries.map(({ name, destination, problem: error }) =>
          error === ''
            ? [name, node, { text: 'sent', paint: colors.good }, destination]
            : [name, node, failed, `${destination}: ${error}`],
        ),
  );
  const all = nodes.flatMap(({ deliveries }) => deliveries);
  const remedies = [
    ...all.filter(({ problem }) => problem !== '').map(({ name, remedy }) => `Fix for ${name}: ${remedy}`),
    ...nodes.filter(({ deliveries }) => deliveries.length === 0).map(nodeRemedy),
  ];
  const isQueued = all.some(({ kind, problem }) => kind === 'mail' && problem === '');
  return [
    tableText([headings('Target', 'From', 'Result', 'Details'), ...rows]),
    ...new Set(remedies.map(oneLine)),
    ...(isQueued
      ? ['sendmail accepted the mail. If it does not arrive, run mailq on the node that sent it.']
      : []),
  ];
}

function nodeRemedy({ node, absence }: NodeResult): string {
  const remedy = absence === 'too-old' ? 'upgrade Picket there' : `see picket why ${node}`;
  return `Fix for ${node}: ${remedy}, and repeat the test`;
}

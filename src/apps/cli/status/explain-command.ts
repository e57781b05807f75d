/** `picket explain SERVICE`: shows where a service can run and what it is waiting for. */
import type { ControlClient } from '#src/api/client.ts';
import type { Explanation } from '#src/api/types/shared-status.ts';
import { oneLine } from '#src/base/safe-text.ts';
import { inState } from '#src/conditions/format.ts';
import { columns, type OutputStyle, type Palette, type Row } from '#src/views/columns.ts';
import { headings, type OutputOptions, palette, print, width } from '../shared/terminal.ts';

/** Rejects with ControlError if the service does not exist. */
export async function explainCommand(
  client: Pick<ControlClient, 'explain'>,
  service: string,
  { json }: OutputOptions,
): Promise<number> {
  const explanations = await client.explain(service);
  const view = { width: width(), palette: palette() };
  if (json === true) print(JSON.stringify({ explanations }, null, 2));
  else print(explanations.map((one) => explanationText(one, view)).join('\n\n'));
  return 0;
}

/** Formats the explanation without a trailing newline. */
function explanationText(explanation: Explanation, view: OutputStyle): string {
  const { service, state, owner, why, waits, rules, failover } = explanation;
  const where = `${inState(state)}${owner === null ? '' : ` on ${owner}`}`;
  const head = `${service} ${where}${why === '' || `is ${why}` === where ? '' : `: ${oneLine(why)}`}`;
  return [
    view.palette.heading(head),
    ...rules.map((rule) => `  ${oneLine(rule)}`),
    ...(waits === null ? [] : [`  ${view.palette.careful('waiting:')} ${oneLine(waits)}`]),
    ...(failover === undefined ? [] : [`  ${view.palette.careful(oneLine(failover))}`]),
    '',
    ...columns(nodeRows(explanation, view.palette), view.width, 2),
  ].join('\n');
}

function nodeRows({ nodes }: Explanation, { good, bad }: Palette): readonly Row[] {
  const rows = nodes.map(({ node, eligible, owner, reasons }) => [
    owner ? `${node} (owner)` : node,
    { text: eligible ? 'yes' : 'no', paint: eligible ? good : bad },
    reasons.join(eligible ? ', ' : '; '),
  ]);
  return [headings('Node', 'Eligible', 'Reason'), ...rows];
}

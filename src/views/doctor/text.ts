/** Formats the report of `picket doctor` as text and as JSON. */
import type { Millis } from '#src/base/ports.ts';
import type { Finding } from '#src/conditions/findings.ts';
import { listed, mentions } from '#src/conditions/format.ts';
import { conditionText } from '#src/conditions/step.ts';
import { since as sinceText } from '../../conditions/times.ts';
import { columns, type Labeled, labeled, type OutputStyle } from '../columns.ts';
import { oncePerGuestFault } from './causes.ts';
import { lineOf, type Report } from './finding.ts';

export function reportText(
  { findings, notes = [], well }: Report,
  now: Millis,
  { palette, width }: OutputStyle,
): string {
  const lines = oncePerGuestFault(findings).flatMap((one) => {
    const { severity, text, nodes, since, steps } = one;
    const paint = severity === 'error' ? palette.bad : palette.careful;
    const where = nodes.every((node) => mentions(text, node)) ? '' : `${listed(nodes)}: `;
    return [
      ...columns([[{ text: severity, paint }, { text: `${where}${text}` }]], width, 0),
      ...(since === undefined ? [] : [`    since ${sinceText(since, now)}`]),
      `    ${palette.dim(`${placeOf(one)}:`)} ${lineOf(steps)}`,
    ];
  });
  for (const { text, remedies, procedure = [] } of notes) {
    const fixes = remedies.map((one, index): Labeled => [index === 0 ? 'fix:' : 'or:', one]);
    const steps = procedure.map((step, index): Labeled => [`${index + 1}.`, step]);
    lines.push(
      ...columns(labeled([['note', text]], palette.careful), width, 0),
      ...[fixes, steps].flatMap((one) => columns(labeled(one, palette.dim), width, 4)),
    );
  }
  const rows = well.map(({ area, text }) => [{ text: `${area}:`, paint: palette.good }, { text }]);
  return [...lines, ...(lines.length > 0 && rows.length > 0 ? [''] : []), ...columns(rows, width, 0)].join(
    '\n',
  );
}

function placeOf({ steps: [step] }: Finding): string {
  const when = step?.condition === undefined ? '' : `${conditionText(step.condition)}, `;
  return `${when}${step?.on === undefined ? 'run' : `on ${step.on}`}`;
}

/** Includes each command as a quoted command line, so that it can be copied from the JSON. */
export function reportFields({ findings, notes = [], well }: Report): object {
  return {
    findings: findings.map(({ code, check, cause, area, severity, nodes, text, since, steps }) => {
      return { code, check, cause, area, severity, nodes, text, since, command: lineOf(steps), steps };
    }),
    notes,
    well,
  };
}

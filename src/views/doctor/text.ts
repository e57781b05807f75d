/** Formats the report of `picket doctor` as text and as JSON. */
import type { Millis } from '#src/base/ports.ts';
import { listed } from '#src/conditions/format.ts';
import { conditionText } from '#src/conditions/step.ts';
import { since as sinceText } from '../../conditions/times.ts';
import { columns, type OutputStyle } from '../columns.ts';
import { type Finding, lineOf, type Report } from './finding.ts';

export function reportText(
  { findings, notes = [], well }: Report,
  now: Millis,
  { palette, width }: OutputStyle,
): string {
  const lines = withoutRepeatedCauses(findings).flatMap((one) => {
    const { severity, text, nodes, since, steps } = one;
    const paint = severity === 'error' ? palette.bad : palette.careful;
    const where =
      nodes.length === 0 || nodes.every((node) => text.split(/[\s,:()]+/).includes(node))
        ? ''
        : `${listed(nodes)}: `;
    return [
      ...columns([[{ text: severity, paint }, { text: `${where}${text}` }]], width, 0),
      ...(since === undefined ? [] : [`    since ${sinceText(since, now)}`]),
      `    ${palette.dim(`${placeOf(one)}:`)} ${lineOf(steps)}`,
    ];
  });
  for (const { text, remedies, procedure = [] } of notes) {
    const fixes = remedies.map((one, index) => [
      { text: index === 0 ? 'fix:' : 'or:', paint: palette.dim },
      { text: one },
    ]);
    lines.push(
      ...columns([[{ text: 'note', paint: palette.careful }, { text }]], width, 0),
      ...columns(fixes, width, 4),
      ...columns(
        procedure.map((step, index) => [{ text: `${index + 1}.`, paint: palette.dim }, { text: step }]),
        width,
        4,
      ),
    );
  }
  const rows = well.map(({ area, text }) => [{ text: `${area}:`, paint: palette.good }, { text }]);
  return [...lines, ...(lines.length > 0 && rows.length > 0 ? [''] : []), ...columns(rows, width, 0)].join(
    '\n',
  );
}

/** Prints a fault of several guests once, and not at all if a condition names it. The JSON keeps every finding. */
function withoutRepeatedCauses(findings: readonly Finding[]): readonly Finding[] {
  return findings.flatMap((one) => {
    const { cause, severity, nodes, text } = one;
    if (cause === undefined) return one;
    const similar = findings.filter(
      (other) => other.severity === severity && other.nodes.join() === nodes.join(),
    );
    const same = similar.filter((other) => other.cause === cause);
    const isNamed = similar.some(
      (other) =>
        ['guest.host-unfit', 'guest.image-deleted'].includes(other.code) && other.text.includes(cause),
    );
    if (isNamed || same[0] !== one) return [];
    return same.length === 1 ? one : { ...one, text: `${text}; this affects ${same.length} guests` };
  });
}

function placeOf({ steps: [step] }: Finding): string {
  const when = step?.condition === undefined ? '' : `${conditionText(step.condition)}, `;
  return `${when}${step?.on === undefined ? 'run' : `on ${step.on}`}`;
}

/** Includes each command as a quoted command line, so that it can be copied from the JSON. */
export function reportFields({ findings, notes = [], well }: Report): object {
  return {
    findings: findings.map(({ steps, ...rest }) => ({ ...rest, command: lineOf(steps), steps })),
    notes,
    well,
  };
}

/** Presents the notes of an import, with the changes of behavior first and with identical notes combined. */
import { firstOf } from '#src/conditions/format.ts';
import { formatRemark, type Remark } from './findings.ts';

const IMPACTS: readonly Remark['impact'][] = ['stays-down', 'restarts', 'behavior', undefined];
const MAX_SUBJECTS = 8;

/** Notes with the same impact keep their order. */
export function byImpact(notes: readonly Remark[]): readonly Remark[] {
  return notes.toSorted((a, b) => IMPACTS.indexOf(a.impact) - IMPACTS.indexOf(b.impact));
}

/** Returns one line for each distinct note, separately for the changes of behavior and for the other notes. */
export function noteLines(
  notes: readonly Remark[],
): Readonly<Record<'changes' | 'others', readonly string[]>> {
  const { changes = [], others = [] } = Object.groupBy(byImpact(notes), ({ impact }) =>
    impact === undefined ? 'others' : 'changes',
  );
  return { changes: combine(changes), others: combine(others) };
}

function combine(notes: readonly Remark[]): readonly string[] {
  const groups = Map.groupBy(notes, (note) => JSON.stringify([note.file, 'subject' in note, textOf(note)]));
  return [...groups.values()].flatMap((same) => {
    const [first] = same;
    if (first === undefined) return [];
    const subjects = [...new Set(same.flatMap(({ subject }) => subject ?? []))];
    const lines = [...new Set(same.flatMap(({ line }) => (line === first.line ? [] : `${line}`)))];
    const message =
      subjects.length > 0
        ? `${firstOf(subjects, MAX_SUBJECTS)}: ${textOf(first)}`
        : `${first.message}${lines.length === 0 ? '' : ` (also on line ${firstOf(lines, MAX_SUBJECTS)})`}`;
    return formatRemark({ ...first, message });
  });
}

function textOf({ subject, message }: Remark): string {
  return subject === undefined ? message : message.slice(`${subject}: `.length);
}

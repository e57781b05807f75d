/** The table that `picket simulate --all` prints. */
import { took } from '#src/base/elapsed-time.ts';
import type { Advice } from '#src/conditions/advise.ts';
import { firstOf } from '#src/conditions/format.ts';
import { commandLine } from '#src/conditions/step.ts';
import type { FailureOutcome } from '#src/sim/whatif/every-failure.ts';
import { type Cell, columns, type OutputStyle, type Palette, type Row } from '#src/views/columns.ts';

export interface AllFailuresResult {
  readonly cluster: string;
  readonly asToday: boolean;
  readonly failures: readonly FailureOutcome[];
}

const MOST_NAMES = 4;

export function everyFailureText(result: AllFailuresResult, style: OutputStyle): string {
  return [
    style.palette.heading(everyFailureTitle(result)),
    ...columns(terminalRows(result, style.palette), style.width, 0),
    '',
    'To see the timeline of one failure, run: picket simulate "EVENT"',
  ].join('\n');
}

/** Only the last column can wrap, so it holds all text whose length depends on names. */
function terminalRows({ failures }: AllFailuresResult, palette: Palette): readonly Row[] {
  const head = ['UP', 'DOWN TEMPORARILY', 'STAY DOWN', 'FAILURE'].map((text) => ({
    text,
    paint: palette.dim,
  }));

  const rows = failures.flatMap((failure) => {
    const { lost, todo } = failure;
    const steps = todo.flatMap((one) => one.steps);
    const notes = [
      ...(lost.length === 0 ? [] : [`down: ${firstOf(lost, MOST_NAMES)}`]),
      ...remedies(failure),
    ];
    return [
      [upText(failure), downText(failure), String(lost.length || '-'), failureCell(failure, palette)],
      ...notes.map((text) => ['', '', '', { text: `- ${text}`, steps }]),
    ];
  });
  return [head, ...rows];
}

export function everyFailureTitle({ cluster, asToday }: Omit<AllFailuresResult, 'failures'>): string {
  return `${cluster}, ${asToday ? 'current state' : 'after a fresh start of all nodes'}: one failure at a time`;
}

/** The table for the web page. The first row contains the column headings. */
export function everyFailureRows(
  { failures }: Pick<AllFailuresResult, 'failures'>,
  palette: Palette,
): readonly (readonly Cell[])[] {
  const head = ['Failure', 'Stay up', 'Down temporarily', 'Stay down', 'Remedy'].map((text) => ({ text }));
  const rows = failures.map((failure): readonly Cell[] => [
    failureCell(failure, palette),
    { text: upText(failure) },
    { text: downText(failure) },
    { text: firstOf(failure.lost, MOST_NAMES) || '-' },
    { text: remedies(failure).join('; ') || '-' },
  ]);
  return [head, ...rows];
}

function failureCell({ events, alike, down, lost }: FailureOutcome, { bad, good, careful }: Palette): Cell {
  const like = alike.length === 0 ? '' : ` (and ${alike.length} similar)`;
  return {
    text: `${events.join(', ')}${like}`,
    paint: lost.length > 0 ? bad : down.length > 0 ? careful : good,
  };
}

function upText({ up, down, lost }: FailureOutcome): string {
  return down.length + lost.length === 0 ? 'all' : String(up.length);
}

function downText({ down }: FailureOutcome): string {
  if (down.length === 0) return '-';
  const times = down.map((one) => one.for);
  const [least, most] = [took(Math.min(...times)), took(Math.max(...times))];
  return `${down.length} for ${least === most ? '' : `${least} to `}${most}`;
}

/** The required operator actions, and the cluster.xml changes that helped in a repeated simulation. */
function remedies({ todo, helps, lost, apart, why }: FailureOutcome): readonly string[] {
  const commands = lost.length === 0 ? [] : [...new Set(todo.flatMap(decisions))];
  const manual = commands.length === 0 ? [] : [`operator action: ${commands.join(', ')}`];
  const reason = lost.length > 0 && manual.length === 0 ? why.slice(0, 1) : [];
  const blocked =
    lost.length === 0 && apart.length > 0 ? ['failover is impossible until it is repaired'] : [];
  const help = helps.map(
    ({ text, lost: stay }) => `suggestion: ${text}${stay > 0 ? ` (${stay} would still stay down)` : ''}`,
  );
  return [...manual, ...reason, ...blocked, ...help];
}

/** Commands that an operator may run only after inspecting the host. */
function decisions({ steps }: Advice): readonly string[] {
  const kinds = ['node-is-off', 'service-is-stopped'];
  return steps.filter(({ condition }) => kinds.includes(condition?.kind ?? '')).map(commandLine);
}

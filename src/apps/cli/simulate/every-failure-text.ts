/** The table of `picket simulate --all`. Pure. */

import type { Advice } from '#src/conditions/advise.ts';
import { commandLine } from '#src/conditions/step.ts';
import { firstOf } from '#src/conditions/words.ts';
import { took } from '#src/config/lengths-of-time.ts';
import type { FailureOutcome } from '#src/sim/whatif/every-failure.ts';
import { type Cell, columns, type Look, type Palette } from '#src/views/columns.ts';

export interface AllPlayed {
  readonly cluster: string;
  readonly asToday: boolean;
  readonly failures: readonly FailureOutcome[];
}

const MOST_NAMES = 2;

export function everyFailureText(played: AllPlayed, look: Look): string {
  return [
    look.palette.heading(everyFailureTitle(played)),
    ...columns(everyFailureRows(played, look.palette), look.width, 0),
    '',
    'One of them as a story: picket simulate "EVENT"',
  ].join('\n');
}

export function everyFailureTitle({ cluster, asToday }: Omit<AllPlayed, 'failures'>): string {
  return `${cluster}, ${asToday ? 'as it is now' : 'after a start of all nodes'}: each failure by itself`;
}

/** The first row has the titles. */
export function everyFailureRows(
  { failures }: Pick<AllPlayed, 'failures'>,
  { dim, bad, good, careful }: Palette,
): readonly (readonly Cell[])[] {
  const head = ['FAILS', 'STAYS UP', 'DOWN FOR A TIME', 'DOWN FOR GOOD', 'NEEDS A PERSON, AND WHAT HELPS'];
  const rows = failures.map((failure): readonly Cell[] => {
    const { events, alike, up, down, lost } = failure;
    const like = alike.length === 0 ? '' : ` (and ${alike.length} like it)`;
    return [
      {
        text: `${events.join(', ')}${like}`,
        paint: lost.length > 0 ? bad : down.length > 0 ? careful : good,
      },
      { text: down.length + lost.length === 0 ? 'all' : String(up.length) },
      { text: downText(failure) },
      { text: lost.length === 0 ? '-' : firstOf(lost, MOST_NAMES) },
      { text: remedyText(failure), steps: failure.todo.flatMap(({ steps }) => steps) },
    ];
  });
  return [head.map((text) => ({ text, paint: dim })), ...rows];
}

function downText({ down }: FailureOutcome): string {
  if (down.length === 0) return '-';
  const times = down.map((one) => one.for);
  const [least, most] = [took(Math.min(...times)), took(Math.max(...times))];
  return `${down.length} for ${least === most ? '' : `${least} to `}${most}`;
}

/** What a person has to do, and the changes of cluster.xml with which it was played again. */
function remedyText({ todo, helps, lost, apart, why }: FailureOutcome): string {
  const commands = lost.length === 0 ? [] : [...new Set(todo.flatMap(decisions))];
  const person = commands.length === 0 ? [] : [`a person: ${commands.join(', ')}`];
  const reason = lost.length > 0 && person.length === 0 ? why.slice(0, 1) : [];
  const blocked = lost.length === 0 && apart.length > 0 ? ['nothing can fail over until it is repaired'] : [];
  const help = helps.map(
    ({ text, lost: stay }) => `helps: ${text}${stay > 0 ? ` (${stay} still down for good)` : ''}`,
  );
  return [...person, ...reason, ...blocked, ...help].join('; ') || '-';
}

/** Commands on which only a person can decide, after a look at the host. */
function decisions({ steps }: Advice): readonly string[] {
  const kinds = ['node-is-off', 'service-is-stopped'];
  return steps.filter(({ condition }) => kinds.includes(condition?.kind ?? '')).map(commandLine);
}

/** `picket why SERVICE|NODE`: how it is and why, what to type now, and what was known. */

import type { ControlClient } from '#src/api/client.ts';
import type { Why } from '#src/api/types/status.ts';
import { oneLine } from '#src/config/harmless.ts';
import { createClock } from '#src/host/clock.ts';
import type { Millis } from '#src/host/ports.ts';
import { columns, wrap } from './columns.ts';
import type { View } from './explain-command.ts';
import { palette, print, width } from './terminal.ts';
import { clockTime, since as sinceText } from './times.ts';

/** Exit code 0; rejects with ControlError when nothing has that name. */
export async function whyCommand(
  client: Pick<ControlClient, 'why'>,
  name: string,
  { json }: { readonly json?: boolean },
): Promise<number> {
  const answers = await client.why(name);
  const view = { width: width(), palette: palette() };
  const now = createClock().wall();
  if (json === true) print(JSON.stringify({ answers }, null, 2));
  else print(answers.map((answer) => whyText(answer, now, view)).join('\n\n'));
  return 0;
}

/** The answer in several lines, without a line end at the end. `now`: wall-clock ms. */
export function whyText({ name, is, since, because, next, known }: Why, now: Millis, view: View): string {
  const { heading, careful, dim } = view.palette;
  const from = since === null ? '' : ` since ${sinceText(since, now)}`;
  const causes = because.length === 0 ? '' : `: ${oneLine(because.join('; '))}`;
  const [first = '', ...rest] = wrap(`${name} ${is}${from}${causes}`, view.width);
  const ways = next.flatMap(({ text, steps }) => columns([[{ text, steps }]], view.width, INDENT));
  const rows = known.map(({ at, text }) => [{ text: clockTime(at, now), paint: dim }, { text }]);
  return [
    heading(first),
    ...rest,
    ...(ways.length === 0 ? [] : ['', careful('NEXT'), ...ways]),
    ...(rows.length === 0 ? [] : ['', 'Known', ...columns(rows, view.width, INDENT)]),
  ].join('\n');
}

const INDENT = 2;

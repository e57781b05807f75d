/** Formats the answer of `picket why`. */
import type { Why } from '#src/api/types/status.ts';
import type { Millis } from '#src/base/ports.ts';
import { oneLine } from '#src/base/safe-text.ts';
import { clockTime, since as sinceText } from '../conditions/times.ts';
import { columns, type OutputStyle, wrap } from './columns.ts';

const INDENT = 2;

/** Returns several lines without a final newline. `now` is wall-clock ms. */
export function whyText(
  { name, is, since, because, next, known }: Why,
  now: Millis,
  view: OutputStyle,
): string {
  const { heading, careful, dim } = view.palette;
  const from = since === null ? '' : ` since ${sinceText(since, now)}`;
  const causes = because.length === 0 ? '' : `: ${oneLine(because.join('; '))}`;
  const [first = '', ...rest] = wrap(`${name} ${is}${from}${causes}`, view.width);
  const remedies = next.flatMap(({ text, steps }) => columns([[{ text, steps }]], view.width, INDENT));
  const rows = known.map(({ at, text }) => [{ text: clockTime(at, now), paint: dim }, { text }]);
  return [
    heading(first),
    ...rest,
    ...(remedies.length === 0 ? [] : ['', careful('NEXT'), ...remedies]),
    ...(rows.length === 0 ? [] : ['', 'History', ...columns(rows, view.width, INDENT)]),
  ].join('\n');
}

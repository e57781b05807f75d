/** `picket why SERVICE|NODE`: shows the state, its cause, the suggested commands and the history. */

import type { ControlClient } from '#src/api/client.ts';
import { createClock } from '#src/host/clock.ts';
import { whyText } from '#src/views/why.ts';
import { type OutputOptions, palette, print, width } from '../shared/terminal.ts';

/** Rejects with ControlError if no service or node has that name. */
export async function whyCommand(
  client: Pick<ControlClient, 'why'>,
  name: string,
  { json }: OutputOptions,
): Promise<number> {
  const answers = await client.why(name);
  const view = { width: width(), palette: palette() };
  const now = createClock().wall();
  if (json === true) print(JSON.stringify({ answers }, null, 2));
  else print(answers.map((answer) => whyText(answer, now, view)).join('\n\n'));
  return 0;
}

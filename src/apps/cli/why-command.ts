/** `picket why SERVICE|NODE`: how it is and why, what to type now, and what was known. */

import type { ControlClient } from '#src/api/client.ts';
import { createClock } from '#src/host/clock.ts';
import { whyText } from '#src/views/why.ts';
import { palette, print, width } from './terminal.ts';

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

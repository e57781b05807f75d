/** `picket reload`: makes picketd reread cluster.xml. If the file has errors, they are shown and nothing changes. */
import type { ControlClient } from '#src/api/client.ts';
import { CliError } from '../shared/run.ts';
import { print, printError, printJson } from '../shared/terminal.ts';

export async function reloadCommand(
  client: ControlClient,
  { json, wait }: { readonly json?: boolean; readonly wait?: boolean },
): Promise<number> {
  const result = await client.reload(wait);
  if (json === true) return printJson(result, result.ok);
  for (const problem of result.problems) printError(problem);
  if (!result.ok) throw new CliError(result.message);
  print(result.message);
  return 0;
}

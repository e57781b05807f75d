/** `picket fence --test`: whether a node could be fenced, tried from every node without switching anything. */

import type { ControlClient } from '#src/api/client.ts';
import type { FencePath, FenceTestResult } from '#src/api/types/commands.ts';
import type { StatusDocument } from '#src/api/types/status.ts';
import { took } from '#src/config/lengths-of-time.ts';
import { type Cell, columns, type Palette } from '#src/views/columns.ts';
import { requireNode } from './given-node.ts';
import { palette, print, printError, width } from './terminal.ts';
import { user } from './user.ts';

/** Exit code 0 only when every device works from every node; without a daemon, from this one. */
export async function fenceTestCommand(
  client: ControlClient,
  wanted: string,
  options: { readonly json?: boolean; readonly quiet?: boolean },
): Promise<number> {
  const result = await test(client, wanted, (text) => {
    if (options.json !== true && options.quiet !== true) printError(text);
  });
  const good = result.code === 'SUCCESS';
  if (options.json === true) print(JSON.stringify({ ok: good, ...result }));
  else print([...columns(pathRows(result.paths, palette()), width(), 0), result.message].join('\n'));
  return good ? 0 : 1;
}

async function test(
  client: ControlClient,
  wanted: string,
  say: (text: string) => void,
): Promise<FenceTestResult> {
  let status: StatusDocument;
  try {
    status = await client.status();
  } catch (error) {
    const { testAlone } = await import('./setup/test-alone.ts');
    const found = await testAlone(error, wanted);
    if (found === undefined) throw error;
    say('picketd does not run here: the devices were tried from this host alone; nothing was switched');
    return found;
  }
  const node = requireNode(status, wanted);
  say(`trying out how ${node} would be fenced, from every node; nothing is switched`);
  return client.fenceTest({ node, who: user() });
}

export function pathRows(paths: readonly FencePath[], look: Palette): readonly (readonly Cell[])[] {
  const head = ['Device', 'From', 'Result', 'Time', 'Found'].map((text) => ({ text, paint: look.dim }));
  const rows = paths.map(({ device, method, from, ok, ms, result }): readonly Cell[] => [
    { text: device === '' ? '-' : `${method}/${device}` },
    { text: from },
    ok ? { text: 'ok', paint: look.good } : { text: 'FAILED', paint: look.bad },
    { text: ms === null ? '-' : took(ms) },
    { text: result },
  ]);
  return [head, ...rows];
}

/** `picket fence --test`: tests a node's fence devices from every node, without fencing it. */
import type { ControlClient } from '#src/api/client.ts';
import type { FencePath, FenceTestResult } from '#src/api/types/commands.ts';
import type { StatusDocument } from '#src/api/types/status.ts';
import { took } from '#src/base/elapsed-time.ts';
import { type Cell, columns, type Palette } from '#src/views/columns.ts';
import { requireNode } from '../shared/given-node.ts';
import { palette, print, printError, width } from '../shared/terminal.ts';
import { user } from '../shared/user.ts';

/** Returns exit code 0 only if every device works from every node, or from this host if picketd is not running. */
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
  output: (text: string) => void,
): Promise<FenceTestResult> {
  let status: StatusDocument;
  try {
    status = await client.status();
  } catch (error) {
    const { testWithoutDaemon } = await import('./test-without-daemon.ts');
    const found = await testWithoutDaemon(error, wanted);
    if (found === undefined) throw error;
    output('picketd is not running, so the devices were tested only from this host. No node was fenced');
    return found;
  }
  const node = requireNode(status, wanted);
  output(`testing the fence devices of ${node} from every node (${node} will not be fenced)`);
  return client.fenceTest({ node, who: user() });
}

export function pathRows(paths: readonly FencePath[], colors: Palette): readonly (readonly Cell[])[] {
  const head = ['Device', 'From', 'Result', 'Time', 'Details'].map((text) => ({ text, paint: colors.dim }));
  const rows = paths.map(({ device, method, from, ok, ms, result }): readonly Cell[] => [
    { text: device === '' ? '-' : `${method}/${device}` },
    { text: from },
    ok ? { text: 'ok', paint: colors.good } : { text: 'FAILED', paint: colors.bad },
    { text: ms === null ? '-' : took(ms) },
    { text: result },
  ]);
  return [head, ...rows];
}

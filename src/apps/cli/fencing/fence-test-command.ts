/** `picket fence --test`: tests a node's fence devices from every node, without fencing it. */
import type { ControlClient } from '#src/api/client.ts';
import type { FencePath, FenceTestResult } from '#src/api/types/commands.ts';
import type { StatusDocument } from '#src/api/types/status.ts';
import { took } from '#src/base/elapsed-time.ts';
import { requireNode } from '../shared/given-node.ts';
import {
  headings,
  type OutputOptions,
  palette,
  print,
  printError,
  printJson,
  tableText,
} from '../shared/terminal.ts';
import { user } from '../shared/user.ts';

/** Returns exit code 0 only if every device works from every node, or from this host if picketd is not running. */
export async function fenceTestCommand(
  client: ControlClient,
  wanted: string,
  options: OutputOptions,
): Promise<number> {
  const result = await test(client, wanted, (text) => {
    if (options.json !== true && options.quiet !== true) printError(text);
  });
  const good = result.code === 'SUCCESS';
  if (options.json === true) printJson({ ok: good, ...result });
  else print(`${pathTable(result.paths)}\n${result.message}`);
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

export function pathTable(paths: readonly FencePath[]): string {
  const colors = palette();
  const rows = paths.map(({ device, method, from, ok, ms, result }) => [
    device === '' ? '-' : `${method}/${device}`,
    from,
    ok ? { text: 'ok', paint: colors.good } : { text: 'FAILED', paint: colors.bad },
    ms === null ? '-' : took(ms),
    result,
  ]);
  return tableText([headings('Device', 'From', 'Result', 'Time', 'Details'), ...rows]);
}

/** `fence_node`: fences a node through picketd, with fenced's output and exit codes. */
import { type ControlClient, createControlClient } from '#src/api/client.ts';
import type { CommandResult } from '#src/api/types/commands.ts';
import type { ClusterEvent } from '#src/api/types/status.ts';
import { oneLine } from '#src/base/safe-text.ts';
import { findNode } from '#src/config/node-names.ts';
import { VERSION } from '#src/wire/version.ts';
import { getopt } from './rgmanager/getopt.ts';
import { detailedStatus } from './shared/detailed-status.ts';
import { nodeAsNamed } from './shared/given-node.ts';
import { run } from './shared/run.ts';
import { socketPath } from './shared/socket-path.ts';
import { print, printError } from './shared/terminal.ts';

const USAGE = `Usage:

fence_node [options] nodename

Options:

  -v           Show fence agent results, -vv the same
  -h           Print this help, then exit
  -V           Print program version information, then exit`;

await run('fence_node', async () => {
  const { options, operands } = getopt('fence_node', process.argv.slice(2), 'UvhV');
  let verbose = false;
  for (const parsed of options) {
    if (parsed.option === 'v') verbose = true;
    else if (parsed.option === 'V') return printAndExit(`fence_node ${VERSION}`);
    else if (parsed.option === 'h') return printAndExit(USAGE);
    else if (parsed.option === 'U') return await unfence(createControlClient(socketPath()), operands[0]);
    else {
      printError(parsed.message ?? '');
      printError(USAGE);
      return 1;
    }
  }
  const [node] = operands;
  if (node === undefined || operands.length > 1) {
    printError(node === undefined ? 'no node name specified' : 'one node name only');
    printError(USAGE);
    return 1;
  }
  return await fence(createControlClient(socketPath()), node, verbose);
});

async function fence(client: ControlClient, wanted: string, verbose: boolean): Promise<number> {
  const node = await nodeAsNamed(client, wanted);
  const before = verbose ? ((await client.events(0)).at(-1)?.sequence ?? 0) : 0;
  const result = await client.fence({ node, action: 'reboot' });
  if (verbose) for (const event of await client.events(before)) printAttempt(node, event);
  const [word, exit] = outcome(result);
  printError(`fence ${node} ${word}`);
  if (exit !== 0 && result.message !== '') printError(`fence_node: ${oneLine(result.message)}`);
  return exit;
}

/** fenced reports `undefined` for a node that is not in cluster.xml or has no fence method. */
function outcome(result: CommandResult): readonly [word: string, exit: number] {
  if (result.code === 'SUCCESS') return ['success', 0];
  return result.code === 'NODE' || result.code === 'INVAL' ? ['undefined', 2] : ['failed', 1];
}

function printAttempt(node: string, event: ClusterEvent): void {
  if (event.node !== node || (event.name !== 'fence.failed' && event.name !== 'fence.succeeded')) return;
  const { method = '?', device, agent = '?' } = event.data ?? {};
  const result = event.name === 'fence.succeeded' ? 'success' : 'error from agent';
  const place = typeof device === 'string' ? `${method}.${device}` : method;
  printError(`fence ${node} dev ${place} agent ${agent} result: ${result}`);
  if (result !== 'success') printError(`  ${oneLine(event.message)}`);
}

/**
 * Reports the result of the node's `<unfence>`, which its own daemon executes once per boot and retries until it
 * succeeds. A node without `<unfence>` is `undefined` (exit code 2), which init scripts treat as success.
 */
async function unfence(client: ControlClient, name: string | undefined): Promise<number> {
  const { nodes } = await detailedStatus(client);
  const node = name === undefined ? nodes.find(({ local }) => local) : findNode(nodes, name);
  const state = node?.health?.find((check) => check.name === 'unfence');
  const [word, exit] =
    state === undefined ? ['undefined', 2] : state.state === 'ok' ? ['success', 0] : ['failed', 1];
  printError(`unfence ${node?.name ?? name ?? 'this node'} ${word}`);
  if (exit === 1) printError(`fence_node: picketd has not done it yet: ${oneLine(state?.why ?? '')}`);
  return exit;
}

function printAndExit(text: string): number {
  print(text);
  return 0;
}

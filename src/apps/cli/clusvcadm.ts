/** `clusvcadm` with rgmanager's options, output and exit codes, so that existing scripts keep working. */

import { type ControlClient, createControlClient } from '#src/api/client.ts';
import { ControlError } from '#src/api/client-error.ts';
import type { CommandResult, ServiceCommand } from '#src/api/types/commands.ts';
import type { StatusDocument } from '#src/api/types/status.ts';
import { oneLine } from '#src/base/safe-text.ts';
import { VERSION } from '#src/wire/version.ts';
import { matchNode, type Request, readRequest } from './rgmanager/clusvcadm-request.ts';
import { resultText } from './rgmanager/result-texts.ts';
import { run } from './shared/run.ts';
import { waitForSnapshot } from './shared/snapshot-wait.ts';
import { socketPath } from './shared/socket-path.ts';
import { print, printError, write } from './shared/terminal.ts';
import { user } from './shared/user.ts';

type Order = Extract<Request, { kind: 'order' }>;
type Lock = Extract<Request, { kind: 'lock' }>;

const USAGE = `usage: clusvcadm [command]

Resource group control:
  -e GROUP             Enable GROUP here, or where it can run
  -e GROUP -F          Enable GROUP where its failover domain wants it
  -e GROUP -n MEMBER   Enable GROUP on MEMBER
  -d GROUP             Disable GROUP
  -r GROUP [-n MEMBER] Relocate GROUP [to MEMBER]
  -M GROUP -n MEMBER   Migrate GROUP to MEMBER
  -R GROUP             Restart GROUP on its node
  -s GROUP             Stop GROUP until the cluster changes; disables a guest
  -Z GROUP             Freeze GROUP: no checks, no recovery, no moves
  -U GROUP             Unfreeze GROUP
  -c GROUP             Convalesce GROUP: start what is down of it

Cluster-wide locking:
  -l                   Lock: nothing is started
  -u                   Unlock
  -S                   Show whether it is locked

Other options:
  -m MEMBER            The same as -n
  -q                   Print nothing on standard output
  -v                   Print the version and exit
  -h                   Print this and exit

GROUP is service:NAME or vm:NAME; a NAME alone means service:NAME.`;

const LOCK_FAILURES = {
  lock: 'Lock operation failed',
  unlock: 'Unlock operation failed',
  query: 'Query operation failed',
} as const;

await run('clusvcadm', async () => {
  const request = readRequest(process.argv.slice(2));
  switch (request.kind) {
    case 'usage':
      for (const message of request.messages) printError(message);
      print(USAGE);
      return 1;
    case 'version':
      print(VERSION);
      return 0;
    case 'lock':
      return await lock(createControlClient(socketPath()), request);
    case 'conflict':
      printError(request.message);
      return 1;
    case 'order':
      return await order(createControlClient(socketPath(), waitForSnapshot), request);
  }
});

async function order(client: ControlClient, request: Order): Promise<number> {
  const output = createOutput(request);
  const status = await client.status().catch(explainAbsence);
  if (status === undefined) return 1;
  let node: string | undefined;
  if (request.node !== undefined) {
    const members = status.nodes.map(({ name }) => name);
    const match = matchNode(request.node, members);
    for (const line of match.lines) output(`${line}\n`);
    if (match.kind === 'none') return 1;
    node = match.node;
    if (request.verb === 'migrate' && status.view?.members.includes(node) !== true) {
      output(`'${node}' is offline\n`);
      return 1;
    }
  }
  output(`${intent(request, node)}...`);
  const result = await execute(client, request, node, status).catch((error: unknown) => {
    output('\n');
    throw error;
  });
  const { text, exit } = resultText(result.code);
  output(`${text}\n`);
  if (result.code === 'SUCCESS' && (request.verb === 'enable' || request.verb === 'relocate')) {
    const elsewhere = node !== undefined && node !== result.owner;
    output(`${elsewhere ? 'Warning: ' : ''}${request.service} is now running on ${result.owner ?? 'none'}\n`);
  }
  if ((exit !== 0 || result.forcedOff !== undefined) && result.message !== '')
    printError(`clusvcadm: ${oneLine(result.message)}`);
  return exit;
}

async function lock(client: ControlClient, request: Lock): Promise<number> {
  const { what } = request;
  const output = createOutput(request);
  const status = await client.status().catch(explainAbsence);
  if (status === undefined) return 1;
  try {
    const problem = what === 'query' ? queryProblem(status) : await lockProblem(client, what);
    if (problem !== undefined) {
      output(`${LOCK_FAILURES[what]}\n`);
      printError(`clusvcadm: ${oneLine(problem)}`);
      return 1;
    }
  } catch (error) {
    output(`${LOCK_FAILURES[what]}\n`);
    throw error;
  }
  const locked = what === 'query' ? status.locked !== undefined : what === 'lock';
  output(`Resource groups ${locked ? 'locked' : 'unlocked'}\n`);
  return 0;
}

async function lockProblem(client: ControlClient, verb: 'lock' | 'unlock'): Promise<string | undefined> {
  const { code, message } = await client.restrict({ verb, who: user() });
  return code === 'SUCCESS' ? undefined : message;
}

function queryProblem({ view }: StatusDocument): string | undefined {
  return view === null ? 'this node is in no view yet: see picket status' : undefined;
}

function createOutput({ quiet }: { readonly quiet: boolean }): (text: string) => void {
  return (text) => {
    if (!quiet) write(text);
  };
}

/** The line that rgmanager prints before it waits for the result. */
function intent(request: Order, node: string | undefined): string {
  const { verb, action, service } = request;
  if (verb === 'relocate' || verb === 'migrate')
    return `Trying to ${verb} ${service}${node === undefined ? '' : ` to ${node}`}`;
  return node === undefined ? `Local machine ${action} ${service}` : `Member ${node} ${action} ${service}`;
}

async function execute(
  client: ControlClient,
  request: Order,
  node: string | undefined,
  status: StatusDocument,
): Promise<CommandResult> {
  const { verb, service } = request;
  const targeted = node !== undefined && (verb === 'enable' || verb === 'relocate' || verb === 'migrate');
  const here = verb === 'enable' && node === undefined && !request.byDomain;
  const where = targeted ? { node } : here ? { prefer: status.node } : {};
  const command: ServiceCommand = { verb, service, ...where, who: user() };
  try {
    return await client.service(command);
  } catch (error) {
    if (!(error instanceof ControlError) || error.kind !== 'denied') throw error;
    return { code: 'PERM', message: error.message, owner: null };
  }
}

/** Prints rgmanager's error message, followed by Picket's, which includes the remedy. */
function explainAbsence(error: unknown): undefined {
  if (!(error instanceof ControlError)) throw error;
  printError('Could not connect to cluster service');
  printError(`clusvcadm: ${error.message}`);
  return undefined;
}

/** Opens the connections to the nodes for a storage command. */

import { good } from '#src/admin/setup/cluster-files.ts';
import { asRoot, type Login, logIn, loginsTo, SSH_FAILED } from '#src/admin/setup/login.ts';
import { type Access, requireDispensable } from '#src/admin/storage/access.ts';
import { type Cluster, createNode, type Node } from '#src/admin/storage/node.ts';
import type { ControlClient } from '#src/api/client.ts';
import { HostError } from '#src/base/ports.ts';
import { SILENCE_MS } from '#src/base/remote-port.ts';
import { createClock } from '#src/host/clock.ts';
import { commandFile } from '#src/host/installation.ts';
import { createRandom } from '#src/host/random.ts';
import { openRemoteHost, type RemoteConnection } from '#src/host/remote/client.ts';
import { CliError } from '../shared/run.ts';
import { printError } from '../shared/terminal.ts';
import { user } from '../shared/user.ts';

const BUSY = '75';
/** The wait outlasts the helper of a command whose node has crashed. */
const WAIT_SECONDS = SILENCE_MS / 1_000 + 10;
/** The operation record ends with a killed command, but this lock remains until its last program has finished. */
export const STORAGE_LOCK: readonly string[] = [
  'flock',
  '--wait',
  `${WAIT_SECONDS}`,
  '--conflict-exit-code',
  BUSY,
  '/run/picket-storage.lock',
];

/**
 * `current` returns the cluster with its active configuration, and throws if a required node is offline. `lock` is the command
 * through which each node's helper holds a lock.
 */
export async function withCluster<T>(
  client: ControlClient,
  access: Access,
  work: (current: () => Promise<Cluster>) => Promise<T>,
  lock: readonly string[] = [],
): Promise<T> {
  if (process.getuid?.() !== 0) throw new CliError('this command must be run as root');
  const connections = new Map<string, RemoteConnection>();

  async function current(): Promise<Cluster> {
    const status = await client.status();
    const readConfig = async () => good((await client.config.show()).text);
    const members = status.nodes.filter(({ standing }) => standing === 'member').map(({ name }) => name);
    const configured = (await readConfig()).nodes;
    const offline = configured.filter((node) => !members.includes(node.name));
    for (const { name } of offline) {
      requireDispensable(
        status.nodes.find((one) => one.name === name) ?? { name, standing: 'never' },
        access,
      );
      if (access === 'list') printError(`${name} is offline, so its disks are not shown`);
    }
    const nodes: Node[] = [];
    // All commands lock the nodes in the same order.
    for (const node of configured.filter(({ name }) => members.includes(name)).sort((a, b) => a.id - b.id)) {
      const { links } = status.nodes.find(({ name }) => name === node.name) ?? {};
      const logins = node.name === status.node ? undefined : await loginsTo(node, links);
      const connection = connections.get(node.name) ?? (await connect(node.name, logins, lock));
      connections.set(node.name, connection);
      nodes.push(createNode(node, connection));
    }
    const local = nodes.find(({ name }) => name === status.node);
    if (local === undefined)
      throw new CliError('this node is not a member of the cluster; see picket status');
    // The command that held the lock may have changed cluster.xml.
    return {
      config: await readConfig(),
      nodes,
      absent: access === 'list' ? [] : offline,
      local,
      client,
      clock: createClock(),
      random: createRandom(),
      who: `${user()} on ${local.name}`,
    };
  }

  try {
    return await work(current);
  } finally {
    for (const connection of connections.values()) connection.close();
  }
}

/** `logins` is undefined for the local node. */
async function connect(
  name: string,
  logins: readonly Login[] | undefined,
  lock: readonly string[],
): Promise<RemoteConnection> {
  const command = [...lock, logins === undefined ? commandFile('picket') : 'picket', 'storage-helper'];
  try {
    if (logins === undefined) return await openRemoteHost(asRoot(undefined, command, false));
    return await logIn(logins, process.stdin.isTTY, (login, mayAsk) =>
      openRemoteHost(asRoot(login, command, mayAsk)),
    );
  } catch (error) {
    if (!(error instanceof HostError)) throw error;
    if (error.code === BUSY)
      throw new CliError(
        `the storage lock on ${name} is still held after ${WAIT_SECONDS} s. Another storage command is running or waiting at its prompt, or a program of an interrupted command has not exited yet. Try again when it has finished. To find the process, run there: lslocks | grep picket-storage`,
      );
    const reason = error.message.replace(/\.$/, '');
    if (error.code === SSH_FAILED)
      throw new CliError(
        `cannot log in to ${name} as root: ${reason}. To test the login, run: ssh root@${logins?.[0]?.address ?? name} true`,
      );
    throw new CliError(
      `cannot start picket storage-helper on ${name}: ${reason}. Install the same version of Picket on all nodes`,
    );
  }
}

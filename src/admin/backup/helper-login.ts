/** Starts the backup helper or a worker on a node. ssh never prompts, because a backup usually runs unattended. */

import { existsSync } from 'node:fs';
import { asRoot, logIn, loginsTo, SSH_FAILED } from '#src/admin/setup/login.ts';
import type { StatusDocument } from '#src/api/types/status.ts';
import { CliError } from '#src/base/cli-error.ts';
import { HostError, type Program } from '#src/base/ports.ts';
import type { NodeConfig } from '#src/config/model.ts';
import { createClock } from '#src/host/clock.ts';
import { commandFile } from '#src/host/installation.ts';
import { type Connection, connectHelper } from './capture/connection.ts';
import type { WorkerSettings } from './run/protocol.ts';
import { startWorker, type Worker } from './run/worker.ts';

/** As in picket-backup.service, the guests take priority. */
const BACKGROUND = ['nice', 'ionice', '-t', '-n7', 'choom', '-n800', '--'];

/** `avoidedLink` is used only if no other login works. */
export function connectTo(
  node: NodeConfig,
  status: StatusDocument,
  guest: string,
  avoidedLink?: string,
): Promise<Connection> {
  const picket = node.name === status.node ? commandFile('picket') : 'picket';
  const connect = (program: Program) => connectHelper(program, guest, node.name);
  return startOn(node, status, [picket, 'backup-helper'], avoidedLink, connect);
}

/** Resolves with undefined if another node lacks this schedule. `socket` is that of the local daemon. */
export function openWorker(
  node: NodeConfig,
  status: StatusDocument,
  settings: WorkerSettings,
  socket: string,
  avoidedLink?: string,
): Promise<Worker | undefined> {
  const isLocal = node.name === status.node;
  const picket = isLocal ? [commandFile('picket'), `--socket=${socket}`] : [...BACKGROUND, 'picket'];
  const { to: _, ...shared } = settings;
  return startOn(node, status, [...picket, 'backup-helper', '--worker'], avoidedLink, async (program) => {
    const worker = startWorker(program, node.name, settings.location, createClock());
    let isOpen = false;
    try {
      isOpen = await worker.call('open', isLocal ? settings : shared);
    } finally {
      if (!isOpen) worker.close();
    }
    return isOpen ? worker : undefined;
  });
}

/** Starts a helper that outlives the command. In a scope of its own, it also survives the end of the SSH session or unit. */
export function startInBackground<T>(
  node: NodeConfig,
  status: StatusDocument,
  option: string,
  open: (program: Program) => Promise<T>,
): Promise<T> {
  const picket = node.name === status.node ? commandFile('picket') : 'picket';
  const scope = existsSync('/run/systemd/system') ? ['systemd-run', '--scope', '--quiet', '--collect'] : [];
  return startOn(node, status, [...scope, ...BACKGROUND, picket, 'backup-helper', option], undefined, open);
}

async function startOn<T>(
  node: NodeConfig,
  status: StatusDocument,
  command: readonly string[],
  avoidedLink: string | undefined,
  open: (program: Program) => Promise<T>,
): Promise<T> {
  const { name, addresses } = node;
  const avoided = addresses.find(({ link }) => link === avoidedLink)?.ip;
  const logins = (await loginsTo(node, status.nodes.find((one) => one.name === name)?.links)).toSorted(
    (a, b) => Number(a.address === avoided) - Number(b.address === avoided),
  );
  try {
    if (name === status.node) return await open(asRoot(undefined, command, false));
    return await logIn(logins, false, (login) => open(asRoot(login, command, false)));
  } catch (error) {
    if (!(error instanceof HostError)) throw error;
    const reason = error.message.replace(/\.$/, '');
    throw new CliError(
      error.code === SSH_FAILED
        ? `cannot log in to ${name} as root: ${reason}. To test the login, run: ssh -o BatchMode=yes root@${logins[0]?.address ?? name} true`
        : `cannot start picket backup-helper on ${name}: ${reason}. Install the same version of Picket on all nodes`,
    );
  }
}

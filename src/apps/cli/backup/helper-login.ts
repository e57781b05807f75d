/** Starts the backup helper on a node. ssh never prompts, because a backup usually runs unattended. */
import type { StatusDocument } from '#src/api/types/status.ts';
import { type Connection, connectHelper } from '#src/apps/backup/capture/connection.ts';
import type { NodeConfig } from '#src/config/model.ts';
import { commandFile } from '#src/host/installation.ts';
import { HostError } from '#src/host/ports.ts';
import { asRoot, logIn, loginsTo, SSH_FAILED } from '../setup/login.ts';
import { CliError } from '../shared/run.ts';

export async function connectTo(
  node: NodeConfig,
  status: StatusDocument,
  guest: string,
): Promise<Connection> {
  const { name } = node;
  const logins = await loginsTo(node, status.nodes.find((one) => one.name === name)?.links);
  try {
    if (name === status.node)
      return await connectHelper(
        asRoot(undefined, [commandFile('picket'), 'backup-helper'], false),
        guest,
        name,
      );
    return await logIn(logins, false, (login) =>
      connectHelper(asRoot(login, ['picket', 'backup-helper'], false), guest, name),
    );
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

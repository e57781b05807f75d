/** `picket backup-helper --test`: verifies that this node can perform a scheduled run with the settings on standard input. */

import { openWorker } from '#src/admin/backup/helper-login.ts';
import { runProgram } from '#src/admin/backup/programs.ts';
import { runSettings } from '#src/admin/backup/run/settings.ts';
import { environmentOf } from '#src/admin/backup/settings.ts';
import { good } from '#src/admin/setup/cluster-files.ts';
import { type ControlClient, DEFAULT_SOCKET } from '#src/api/client.ts';
import type { Variables } from '#src/base/environment-file.ts';
import type { BackupConfig } from '#src/config/model.ts';
import { errorCode } from '#src/host/host-error.ts';
import { CliError } from '../shared/run.ts';

export async function testSettings(client: ControlClient): Promise<number> {
  // A node with version 0.3.0 passes the settings in the environment.
  if (process.env['TARGET'] === undefined)
    Object.assign(
      process.env,
      environmentOf(JSON.parse((await process.stdin.setEncoding('utf8').toArray()).join('')) as BackupConfig),
    );
  const settings = runSettings({}, process.env as Variables);
  const { scratch } = settings;
  if (scratch !== undefined && (await runProgram(['test', '-d', scratch])).code !== 0)
    throw new CliError(`the scratch directory ${scratch} does not exist. Create it, or specify another one`);
  const { nodes, replicationLink } = good((await client.config.show()).text);
  const status = await client.status();
  const members = status.nodes.filter(({ standing }) => standing === 'member').map(({ name }) => name);
  for (const node of nodes.filter(({ name }) => members.includes(name))) {
    // For the other nodes, this tests the login without the operator's SSH agent.
    const worker = await openWorker(node, status, settings, DEFAULT_SOCKET, replicationLink);
    try {
      if (node.name === status.node) await worker?.call('check', null).catch(unlessKeepMayHelp);
    } finally {
      worker?.close();
    }
  }
  return 0;
}

/** A stricter policy is the remedy for a full target, so the target must not prevent its installation. */
function unlessKeepMayHelp(error: unknown): void {
  if (errorCode(error) !== 'ENOSPC' || !process.env['KEEP']) throw error;
}

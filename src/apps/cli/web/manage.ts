/** `picket web --list` and `--revoke`. They combine the cluster's links from picketd with picket-web's local links. */
import { createControlClient, TOO_OLD } from '#src/api/client.ts';
import { ControlError } from '#src/api/client-error.ts';
import type { RevokeLinks, RevokeResult } from '#src/api/types/web-links.ts';
import { localLinks, revokeLinks, webPlaces } from '#src/api/web-links.ts';
import { clockTime } from '#src/conditions/times.ts';
import { createClock } from '#src/host/clock.ts';
import { columns } from '#src/views/columns.ts';
import { CliError } from '../run.ts';
import { print, printError, width } from '../terminal.ts';

/** A daemon of an older version has no links. Any other failure is returned. */
function unlessOlder(error: unknown): ControlError | undefined {
  if (!(error instanceof ControlError)) throw error;
  return error.message === TOO_OLD ? undefined : error;
}

export async function listCommand(picketd: string, json: boolean): Promise<number> {
  const shared = await createControlClient(picketd).webLinks.list().catch(unlessOlder);
  if (shared instanceof ControlError && shared.kind === 'denied') throw shared;
  const known = shared instanceof ControlError ? undefined : shared;
  const links = [
    ...(known?.links ?? []).map(({ tokenHash: _hash, ...link }) => ({ ...link, local: false })),
    ...(await localLinks(webPlaces(picketd).socket)).map((link) => ({ ...link, local: true })),
  ];
  const now = createClock().wall();
  const rows = links.map(({ id, who, right, expires, by, local }) => [
    id,
    who,
    right === 'look' ? 'read-only' : 'commands',
    clockTime(expires, now),
    by,
    local ? 'this node' : 'all nodes',
  ]);
  const table = [['ID', 'NAME', 'ROLE', 'EXPIRES', 'ISSUED BY', 'VALID ON'], ...rows];
  if (json) print(JSON.stringify({ ok: !(shared instanceof ControlError), links }));
  else if (links.length > 0)
    print(
      columns(
        table.map((row) => row.map((text) => ({ text }))),
        width(),
        0,
      ).join('\n'),
    );
  else if (!(shared instanceof ControlError)) print('There are no valid links.');
  if (known !== undefined && known.quorum !== 'present')
    printError(`${known.node} has no quorum, so this list may be outdated.`);
  if (!(shared instanceof ControlError)) return 0;
  printError(`Cannot list the links that are valid on all nodes: ${shared.message}`);
  return 1;
}

export async function revokeCommand(picketd: string, request: RevokeLinks, json: boolean): Promise<number> {
  // A failure of either program must not prevent the revocation by the other one.
  const [local, shared] = await Promise.allSettled([
    revokeLinks(webPlaces(picketd).socket, request),
    createControlClient(picketd).webLinks.revoke(request).catch(unlessOlder),
  ]);
  if (shared.status === 'rejected') throw shared.reason;
  if (local.status === 'rejected') throw local.reason;
  const reply: RevokeResult | ControlError | undefined = shared.value;
  if (reply instanceof ControlError || (reply !== undefined && reply.code !== 'SUCCESS'))
    throw new CliError(
      `cannot revoke links that are valid on all nodes: ${reply.message}. ` +
        `Local links revoked on this node: ${local.value?.length ?? 0}`,
    );
  const revoked = [...(reply?.revoked ?? []), ...(local.value ?? [])];
  const { match, all } = request;
  if (match !== undefined && revoked.length === 0)
    throw new CliError(`no valid link has the ID or name ${match}; see picket web --list`);
  const scope = all === true ? 'all links' : 'all links that this node has issued';
  const message = match === undefined ? `${scope} were revoked` : `revoked ${revoked.join(', ')}`;
  print(json ? JSON.stringify({ ok: true, message, revoked }) : message);
  if (reply?.warning !== undefined) printError(`warning: ${reply.warning}`);
  if (local.value === undefined)
    printError('picket-web is not running, so any local links of this node were not revoked.');
  return 0;
}

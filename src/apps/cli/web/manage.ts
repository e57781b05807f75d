/** `picket web --list` and `--revoke`. They combine the cluster's links from picketd with picket-web's local links. */
import { createControlClient } from '#src/api/client.ts';
import { ControlError } from '#src/api/client-error.ts';
import type { RevokeLinks, RevokeResult } from '#src/api/types/web-links.ts';
import { localLinks, revokeLinks, webPlaces } from '#src/api/web-links.ts';
import { picket } from '#src/conditions/picket.ts';
import { commandLine } from '#src/conditions/step.ts';
import { dayAndTime } from '#src/conditions/times.ts';
import { createClock } from '#src/host/clock.ts';
import { CliError } from '../shared/run.ts';
import { print, printError, printJson, tableText } from '../shared/terminal.ts';

function asValue(error: unknown): ControlError {
  if (!(error instanceof ControlError)) throw error;
  return error;
}

export async function listCommand(picketd: string, json: boolean): Promise<number> {
  const shared = await createControlClient(picketd).webLinks.list().catch(asValue);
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
    dayAndTime(expires, now),
    by,
    local ? 'this node' : 'all nodes',
  ]);
  const table = [['ID', 'NAME', 'ROLE', 'EXPIRES', 'ISSUED BY', 'VALID ON'], ...rows];
  if (json) printJson({ ok: !(shared instanceof ControlError), links });
  else if (links.length > 0) print(tableText(table));
  else if (!(shared instanceof ControlError)) print('There are no valid links.');
  if (known !== undefined && known.quorum !== 'present')
    printError(`${known.node} has no quorum, so this list may be outdated.`);
  if (known !== undefined && known.suspended.length > 0)
    printError(`Suspended until ${known.node} has reached its peer: ${known.suspended.join(', ')}`);
  if (!(shared instanceof ControlError)) return 0;
  printError(`Cannot list the links that are valid on all nodes: ${shared.message}`);
  return 1;
}

export async function revokeCommand(picketd: string, request: RevokeLinks, json: boolean): Promise<number> {
  // A failure of either program must not prevent the revocation by the other one.
  const [local, shared] = await Promise.allSettled([
    revokeLinks(webPlaces(picketd).socket, request),
    createControlClient(picketd).webLinks.revoke(request).catch(asValue),
  ]);
  if (shared.status === 'rejected') throw shared.reason;
  if (local.status === 'rejected') throw local.reason;
  const reply: RevokeResult | ControlError = shared.value;
  const { match, all = false } = request;
  const isFailed = reply instanceof ControlError || reply.code !== 'SUCCESS';
  const done = reply instanceof ControlError ? undefined : reply;
  const revoked = [...(done?.revoked ?? []), ...(local.value ?? [])];
  const again = commandLine(picket('web', '--revoke', ...(match === undefined ? [] : [match])));
  const isFoundById = match !== undefined && revoked.includes(match);
  if (done?.warning !== undefined) printError(`warning: ${done.warning}`);
  if (local.value === undefined && !isFoundById)
    printError(
      `warning: picket-web is not running. The local links of this node work again when it starts. To revoke them, start picket-web and run: ${again}`,
    );
  if (all || (match !== undefined && !isFoundById))
    printError(`Local links of the other nodes stay valid. To revoke them, run on each node: ${again}`);
  if (isFailed) {
    const failure = `cannot revoke named links: ${reply.message}`;
    // Scripts rely on a plain --revoke succeeding without picketd.
    if (all || match !== undefined)
      throw new CliError(`${failure}. Local links revoked on this node: ${revoked.length}`);
    printError(`warning: ${failure}`);
  }
  if (match !== undefined && revoked.length === 0)
    throw new CliError(`found no link with the ID or name ${match}; see picket web --list`);
  const scopes = [
    ...(local.value === undefined ? [] : ["this node's local links"]),
    ...(isFailed ? [] : [all ? 'all named links' : 'the named links that this node has issued']),
  ];
  const message = `revoked ${match === undefined ? scopes.join(' and ') || 'no links' : revoked.join(', ')}`;
  print(json ? JSON.stringify({ ok: true, message, revoked }) : message);
  return 0;
}

/** The nodes in `picket status`: their membership, their links and the reasons for any problems. */
import type { NodeStatus, StatusDocument } from '#src/api/types/status.ts';
import { duration } from '#src/base/elapsed-time.ts';
import { by } from '#src/conditions/format.ts';
import { missingDetails } from '#src/conditions/incomplete.ts';
import { offlineReason, stateSince } from '#src/views/derived/redundancy.ts';
import { since } from '../../conditions/times.ts';
import { type Cell, type Paint, type Palette, type Table, titled } from '../columns.ts';
import { conditionsOf } from '../conditions.ts';

const NEVER_SEEN = 'never seen';

/** `node1 (this node), node2; all links up`; undefined if any node needs its own line. */
export function healthyNodesLine(status: StatusDocument): string | undefined {
  const nodes = withoutDeafLinks(status.nodes);
  if (nodes.length === 0 || status.view === null || missingDetails(status) || !nodes.every(isHealthy))
    return undefined;
  return `${nodes.map(nameText).join(', ')}; all links up`;
}

function isHealthy(node: NodeStatus): boolean {
  return (
    node.standing === 'member' &&
    isPeerExpected(node) &&
    node.links.every(({ up }) => up) &&
    nodeWhy(node) === ''
  );
}

/** Returns one sentence for each node. Link problems that a warning already explains are shown without a reason. */
export function nodeSentences(status: StatusDocument, palette: Palette): Table {
  const explained = conditionsOf(status).flatMap(({ link }) => link ?? []);
  // A link has two ends, so "all links up" on one member would contradict a link that is down on another.
  const isLinkDown = status.nodes.some(
    ({ standing, links }) => standing === 'member' && links.some(({ up }) => !up),
  );
  // Without another member, the state of the links is unknown.
  const healthy =
    isLinkDown || status.view?.members.length === 1 || missingDetails(status)
      ? 'member'
      : 'member, all links up';
  return withoutDeafLinks(status.nodes).map((node): readonly Cell[] => {
    if (status.view === null) {
      const text = [stateWithoutView(node, status), ...unexpectedLinkFaults(node, status)].join('; ');
      return [{ text: nameText(node) }, { text, paint: palette.careful }];
    }
    const paint = nodePaint(node, palette);
    if (isHealthy(node)) return [{ text: nameText(node) }, { text: healthy, paint }];
    const isMember = node.standing === 'member';
    const down = node.links
      .filter(({ up }) => isMember && !up)
      .map(
        (link) =>
          `${link.name} DOWN${explained.includes(link.name) ? '' : ` (${linkReason(link, node.local)})`}`,
      );
    const state = standingText(node, isMember ? '' : ` since ${since(node.since, status.at)}`);
    const why = [...reasons(node), ...(isMember ? [] : unexpectedLinkFaults(node, status))].join('; ');
    const text = `${[state, ...down].join(', ')}${why === '' ? '' : `: ${why}`}`;
    return [{ text: nameText(node) }, { text, paint }];
  });
}

/** Omits the peers' links that are down on this node, because their state cannot be observed from here. */
export function withoutDeafLinks(nodes: readonly NodeStatus[]): readonly NodeStatus[] {
  const own = nodes.find(({ local }) => local)?.links ?? [];
  const deaf = new Set(own.flatMap(({ name, up }) => (up ? [] : [name])));
  if (deaf.size === 0) return nodes;
  return nodes.map((node) =>
    node.local ? node : { ...node, links: node.links.filter(({ name }) => !deaf.has(name)) },
  );
}

function isSilent({ silent, reason }: NodeStatus['links'][number]): boolean {
  return silent ?? reason === '';
}

/** The link problems of an offline node, apart from missing heartbeats, which are expected. */
function unexpectedLinkFaults(
  { name: node, links: all }: NodeStatus,
  status: StatusDocument,
): readonly string[] {
  if (conditionsOf(status).some(({ alive }) => alive?.includes(node))) return [];
  const unexpected = all.filter((link) => !link.up && !isSilent(link));
  return byReason(unexpected.map(({ name, reason }) => [name, reason]));
}

/** Groups links by reason: `lan0, lan1: no carrier`. */
function byReason(links: readonly (readonly [name: string, reason: string])[]): readonly string[] {
  return [...Map.groupBy(links, ([, reason]) => reason)].map(
    ([reason, same]) => `${same.map(([name]) => name).join(', ')}: ${reason}`,
  );
}

export function nodeRows(status: StatusDocument, palette: Palette): Table {
  const rows = withoutDeafLinks(status.nodes).map((node): readonly Cell[] => [
    { text: nameText(node) },
    status.view === null
      ? { text: stateWithoutView(node, status), paint: palette.careful }
      : { text: nodeState(node), paint: nodePaint(node, palette) },
    { text: since(stateSince(node, status), status.at) },
    {
      text: links(node),
      paint: node.links.every((link) => link.up) ? palette.good : palette.careful,
    },
    { text: nodeWhy(node) },
  ]);
  return titled(['Node', 'State', 'Since', 'Links', 'Why'], rows, palette);
}

function nameText({ name, local }: NodeStatus): string {
  return local ? `${name} (this node)` : name;
}

/** Describes a node while the local node has no membership view, in which case the stored state may be outdated. */
function stateWithoutView(
  { local, standing, peer }: NodeStatus,
  { state, viewEnded }: StatusDocument,
): string {
  if (local) return state === 'joining' && viewEnded !== undefined ? 'up, without a view' : state;
  const known = `last known: ${standing}`;
  return peer === 'up' || peer === 'late' ? `${peer}, ${known}` : known;
}

/** The node's state in the ledger, plus the failure detector's state if it differs, as in `member, late`. */
function nodeState(node: NodeStatus): string {
  const state = standingText(node);
  return node.standby === undefined ? state : `${state}, standby`;
}

function standingText(node: NodeStatus, sinceText = ''): string {
  const standing = node.standing === 'never' ? NEVER_SEEN : `${node.standing}${sinceText}`;
  if (isPeerExpected(node)) return standing;
  return `${standing}, ${node.standing === 'member' ? node.peer : 'with recent heartbeats'}`;
}

/** Whether the failure detector agrees with the ledger: a member is up, and any other node sends no heartbeats. */
function isPeerExpected({ standing, peer }: NodeStatus): boolean {
  return ['self', 'unknown', ...(standing === 'member' ? ['up'] : ['left', 'late', 'dead'])].includes(peer);
}

function nodePaint(node: NodeStatus, palette: Palette): Paint {
  if (node.standing === 'member' && node.peer === 'dead') return palette.bad;
  if (node.standing === 'member' && node.standby !== undefined) return palette.careful;
  if (node.standing === 'member')
    return node.peer === 'up' || node.peer === 'self' ? palette.good : palette.careful;
  if (node.standing === 'held') return palette.careful;
  return node.standing === 'lost' ? palette.bad : palette.dim;
}

function links(node: NodeStatus): string {
  const up = node.local ? '' : ' up';
  return node.links.map((link) => `${link.name}${link.up ? up : ' DOWN'}`).join(' ') || '-';
}

function nodeWhy(node: NodeStatus): string {
  return [...reasons(node), ...linkReasons(node)].join('; ');
}

function reasons(node: NodeStatus): readonly string[] {
  const parts = node.standing === 'member' ? [] : [offlineReason(node)];
  if (node.standby !== undefined) parts.push(standbyWhy(node, node.standby.who));
  for (const { name, state, why } of node.health ?? []) {
    if (state === 'failing') parts.push(`health check ${name} failed: ${why}`);
  }
  if (node.watchdog?.tested === 'failed') parts.push('its watchdog failed a drill');
  else if (node.watchdog?.armed === false && node.standing === 'member')
    parts.push('its watchdog is not armed');
  return parts.filter((part) => part !== '' && part !== NEVER_SEEN);
}

function linkReasons({ links: all, local }: NodeStatus): readonly string[] {
  return byReason(all.filter(({ up }) => !up).map((link) => [link.name, linkReason(link, local)]));
}

export function linkReason(link: NodeStatus['links'][number], isLocal: boolean): string {
  const { silentFor, reason } = link;
  if (isLocal) return reason;
  const silent = silentFor === null ? 'no heartbeat received yet' : `no heartbeat for ${duration(silentFor)}`;
  return isSilent(link) ? silent : `${reason}, ${silent}`;
}

function standbyWhy({ name, standing, reboot }: NodeStatus, who: string): string {
  if (reboot === undefined || reboot.failed !== null)
    return `put in standby${by(who)} (to end it: picket online ${name})`;
  if (reboot.drill) return `${reboot.watchdog ? 'watchdog' : 'fencing'} drill requested${by(who)}`;
  return standing === 'member' ? `reboot requested${by(who)}` : `being rebooted${by(who)}`;
}

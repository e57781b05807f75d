/**
 * Issues, lists and revokes the links to the web page that every node accepts. A node vouches for a link only while it
 * cannot have missed a revocation. picket-web compares the tokens; the daemon never receives one.
 */
import type { CommandResult } from '#src/api/types/commands.ts';
import {
  ClusterLink,
  type ClusterLinks,
  type LinkActivity,
  type RevokeResult,
} from '#src/api/types/web-links.ts';
import type { Millis } from '#src/base/ports.ts';
import { oneLine } from '#src/base/safe-text.ts';
import type { ArgumentOf } from '#src/cluster/base/calls.ts';
import type { EventFields } from '#src/cluster/base/event-log.ts';
import { result } from '#src/cluster/base/result.ts';
import { conforms } from '#src/cluster/base/validation.ts';
import { isWebKey } from '#src/cluster/ledger/reporting-keys.ts';
import type { Ledger, NodeId } from '#src/membership/types.ts';
import type { Part, PartContext } from '../part.ts';
import { followRecords } from '../record-events.ts';
import {
  issuedKey,
  MAX_LINKS,
  RevokedLink,
  recordedLinks,
  removals,
  revocations,
  revokedKey,
  validLinks,
} from './records.ts';

/** How long links permit reading after the loss of quorum, in addition to the two deadtimes that a witness may take. */
const GRACE: Millis = 60_000;
const CHANGED = 'the membership has changed; try again';

export function createWebLinks(deps: PartContext): Part<'web'> {
  const { self, clock, config, nodeName, state, write, intendedLedger } = deps;
  const members = (): readonly NodeId[] => state.view?.members.map(({ id }) => id) ?? [];
  const missing = () => config().nodes.filter(({ id }) => !members().includes(id));
  /** Whether the ledger is known to contain every revocation from before this daemon started. */
  const isConfirmed = deps.memo<true>('isConfirmed');
  const emitChanges = followRecords(deps, isWebKey, webRecordEvents);
  let hasQuorum = false;
  let quorateAt = -Infinity;

  /**
   * One of two nodes has quorum without its peer, which may have revoked a link while this node was down. A stored
   * fence of the peer proves nothing, because the peer may have run since. Only a majority of the nodes ends the doubt.
   */
  function observe(): void {
    hasQuorum = state.mayAct;
    if (!hasQuorum) return;
    quorateAt = clock.now();
    if (members().length > missing().length) isConfirmed.set(true);
  }

  function suspended(ledger: Ledger): readonly ClusterLink[] {
    return validLinks(ledger, clock.wall()).filter(
      ({ id }) => !isConfirmed.get() && state.initial.has(issuedKey(id)),
    );
  }

  function quorum(): ClusterLinks['quorum'] {
    if (hasQuorum) return 'present';
    return clock.now() - quorateAt < GRACE + 2 * config().heartbeat.deadtime ? 'recent' : 'absent';
  }

  function removeObsolete(): void {
    const obsolete = removals(intendedLedger(), clock.wall(), missing().length === 0);
    if (obsolete.size > 0) void write(obsolete);
  }

  async function store(link: ClusterLink): Promise<CommandResult> {
    if (!state.mayAct) return result('QUORUM', 'the cluster has no quorum');
    removeObsolete();
    const ledger = intendedLedger();
    if (recordedLinks(ledger) >= MAX_LINKS)
      return result('FAIL', `the cluster already has ${MAX_LINKS} links (see picket web --list)`);
    if (ledger.has(issuedKey(link.id)) || ledger.has(revokedKey(link.id)))
      return result('FAIL', `the ID ${link.id} is already in use`);
    const isStored = await write(new Map([[issuedKey(link.id), link]]));
    return isStored ? result('SUCCESS', `link ${link.id} was issued`) : result('AGAIN', CHANGED);
  }

  function selected(ledger: Ledger, { match, all, from }: ArgumentOf<'web-revoke'>): readonly ClusterLink[] {
    return validLinks(ledger, clock.wall()).filter(({ id, who, node }) =>
      match === undefined ? all === true || node === from : match === id || match === who,
    );
  }

  /** A revocation needs no quorum, because it survives the merge with any other view. */
  async function revoke(request: ArgumentOf<'web-revoke'>): Promise<RevokeResult> {
    // The stored ledger is included, because a pending revocation of the same link may still fail.
    const ledgers = [state.committed, intendedLedger()];
    const links = ledgers.flatMap((ledger) => selected(ledger, request));
    if (!(await write(revocations(links, request.by)))) return result('AGAIN', CHANGED);
    const done = result('SUCCESS', 'all members have stored the revocation');
    const message = await deps.core.annotate(done.message);
    const revoked = [...new Set(links.map(({ id }) => id))];
    return { ...done, revoked, ...(message !== done.message && { warning: message }) };
  }

  const methods: Part<'web'>['methods'] = {
    async list() {
      observe();
      return {
        cluster: config().name,
        node: nodeName(self),
        quorum: quorum(),
        links: validLinks(deps.ledger(), clock.wall()),
        suspended: suspended(deps.ledger()).map(({ id }) => id),
      };
    },
    async issue(request) {
      if (!state.mayAct) return result('QUORUM', `${nodeName(self)} has no quorum`);
      const link = { ...request, node: nodeName(self), issued: clock.wall() };
      return state.isCoordinator ? store(link) : deps.rpc().forward('web-issue', link);
    },
    async revoke(given) {
      const request = { ...given, from: nodeName(self) };
      return state.isCoordinator ? revoke(request) : deps.rpc().forward('web-revoke', request);
    },
    record(activity) {
      // The other members report the event too, so that it outlasts this node.
      for (const id of new Set([self, ...members()])) void deps.rpc().ask(id, 'web-activity', activity);
    },
    'web-issue': store,
    'web-revoke': revoke,
    'web-supported': () => ({ isSupported: true }),
    'web-activity'(activity, { from }) {
      deps.emit(webEvent(activity, nodeName(from.id)), 'cluster');
      return { isSupported: true };
    },
  };

  return {
    methods,
    follow() {
      emitChanges();
      observe();
      if (hasQuorum && state.isCoordinator) removeObsolete();
    },
    viewEnded() {
      if (hasQuorum) quorateAt = clock.now();
      hasQuorum = false;
    },
  };
}

/**
 * The events about links to the web page. They name a link by its public ID, and never contain its hash. `node` is the
 * node whose web server reported the activity; undefined for a change of the ledger.
 */
function webEvent(activity: LinkActivity, node?: string): EventFields {
  const { kind, id, who, right, by, expires, detail = '' } = activity;
  const fields = (message: string) => ({
    message: oneLine(message),
    data: { id, who, by, role: right, until: expires },
  });
  const link = `${right === 'look' ? 'read-only ' : ''}web link ${id}${node === undefined ? '' : ` (only for ${node})`}`;
  if (kind === 'issued') return { name: 'web.issued', ...fields(`${by} issued the ${link} to ${who}`) };
  if (kind === 'revoked')
    return { name: 'web.revoked', ...fields(`the ${link} of ${who} was revoked by ${detail}`) };
  return {
    name: 'web.command',
    ...fields(`${who} ran ${detail} from the web page of ${node} (link ${id}, issued by ${by})`),
  };
}

function webRecordEvents(key: string, before: Ledger, after: Ledger): readonly EventFields[] {
  if (before.has(key)) return [];
  const value = after.get(key)?.value;
  if (conforms(RevokedLink, value)) return [webEvent({ ...value, kind: 'revoked', detail: value.revokedBy })];
  // A returning node brings back the records of the links that were revoked in its absence.
  const isNew = conforms(ClusterLink, value) && !after.has(revokedKey(value.id));
  return isNew ? [webEvent({ ...value, kind: 'issued' })] : [];
}

/**
 * Keeps the record of survival-rules.ts in a file. The ledger cannot hold it, because a node that has lost its peer and
 * the witness may be reset before it has formed another view.
 */
import { sameJson } from '#src/base/json.ts';
import type { Millis } from '#src/base/ports.ts';
import { isWitnessedPair, mayBeWaived, witnessRole } from '#src/cluster/ledger/witness-role.ts';
import { partnerOf } from '#src/config/membership/pair.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { nodeRecord } from '#src/membership/ledger.ts';
import { MISSED_KEEPALIVES } from '#src/membership/peer-machine.ts';
import type { NodeId } from '#src/membership/types.ts';
import { readStored, writeStored } from '#src/wire/stored.ts';
import type { DrbdContext } from './context.ts';
import type { CopyTracker } from './copy-tracker.ts';
import {
  hasOutlivedPeer,
  nextSurvival,
  provenCopies,
  readSurvival,
  type Survival,
  type SurvivalFacts,
} from './survival-rules.ts';

export interface SurvivalKeeper {
  load(): Promise<void>;
  /** Call this after a change of a copy, the ledger or the peer's silence. Must be repeated until it returns true. */
  follow(): boolean;
  /** The resources whose local copy has every acknowledged write, even if DRBD reports only Consistent. */
  proven(): readonly string[];
  /**
   * Whether the peer may have continued alone without the witness. Undefined while a peer that had power may still join,
   * or may be running services. Call this before a fence changes its power state.
   */
  mayBeOutlived(): Promise<boolean | undefined>;
}

const NAME = 'picket-survival';
const FORMAT = 1;

export function silenceLimit({ heartbeat }: ClusterConfig): Millis {
  return (MISSED_KEEPALIVES + 1) * heartbeat.keepalive;
}

export function createSurvivalKeeper(deps: DrbdContext, tracker: CopyTracker): SurvivalKeeper {
  const { self, boot, clock, config, membership, known, files, survivalPath: path } = deps;
  const role = (): SurvivalFacts['role'] => witnessRole(deps.ledger());
  const peerId = (): NodeId => partnerOf(config().nodes, self.id)?.id ?? self.id;
  const startedAt = clock.now();
  let record: Survival | undefined;
  let stored: Survival | undefined | 'unknown';
  let isLoaded = false;
  let isWriting = false;
  let isQuerying = false;
  let wasPeerOn = false;

  function peerState(): SurvivalFacts['peer'] {
    if (nodeRecord(deps.ledger(), peerId()).standing === 'fenced') return 'gone';
    const silentFor = membership().peer(peerId())?.silentFor;
    if ((silentFor ?? clock.now() - startedAt) > silenceLimit(config())) return 'gone';
    return silentFor === undefined ? 'unknown' : 'present';
  }

  function update(connected: readonly string[]): void {
    const copies: SurvivalFacts['copies'] = () =>
      known().map(({ name, replica }) => ({
        name,
        replica,
        isConnected: replica?.connected === true || connected.includes(name),
        isStale: tracker.whyStale(name) !== undefined,
      }));
    const next = isWitnessedPair(config())
      ? nextSurvival(record, { role: role(), boot, peer: peerState(), copies })
      : undefined;
    record = next !== undefined && known().length > 0 ? next : undefined;
    if (!isWriting && path !== undefined && !sameJson(record, stored)) void write(path);
  }

  async function write(file: string): Promise<void> {
    isWriting = true;
    try {
      while (!sameJson(record, stored)) {
        const survival = record;
        await files.writeDurably(file, writeStored(NAME, FORMAT, JSON.stringify({ survival })), 0o600);
        stored = survival;
      }
    } catch (error) {
      if (stored !== 'unknown')
        deps.log.warn({ file, error: String(error) }, 'cannot record which DRBD copies are current');
      stored = 'unknown';
    }
    isWriting = false;
  }

  /** The agent reports no state for a resource without a disk, but its peer can write once they are connected. */
  async function checkDiskless(): Promise<void> {
    isQuerying = true;
    const seen = await deps.drbd.freshStatus();
    isQuerying = false;
    if ('problem' in seen) return;
    const connected = seen.filter(({ connections }) =>
      connections.some(({ state }) => state === 'Connected'),
    );
    update(connected.map(({ name }) => name));
  }

  return {
    async load() {
      // Without a readable record, an operator decides.
      const bytes = path === undefined ? undefined : await files.read(path).catch(() => undefined);
      const found = bytes && readStored(NAME, FORMAT, bytes);
      if (found?.kind === 'whole') record = readSurvival(found.value);
      stored = record;
      isLoaded = true;
    },
    follow() {
      if (!isLoaded) return true;
      update([]);
      const mayOutlive = known().length > 0 && peerId() !== self.id && peerState() !== 'present';
      if (record === undefined) return stored === undefined && !mayOutlive;
      const { current } = record;
      const isDiskless = known().some(
        ({ name, replica, mayBeUp }) => mayBeUp && !replica && current.includes(name),
      );
      if (isDiskless && !isQuerying) void checkDiskless();
      return false;
    },
    proven() {
      const view = membership().agreement.activeView;
      if (view === undefined || record === undefined) return [];
      const peer = deps.formerHolders(view.epoch).find(({ node }) => node === peerId());
      return provenCopies(record, { role: role(), boot }, peer?.epoch);
    },
    async mayBeOutlived() {
      const peer = partnerOf(config().nodes, self.id);
      if (peer === undefined || !mayBeWaived(role(), boot) || known().length === 0) return false;
      if (!hasOutlivedPeer(record, role())) return true;
      // A peer that this node has powered on was found off.
      if (!wasPeerOn && (await deps.hasPower(peer)) && !deps.power().booting().has(peer.id)) wasPeerOn = true;
      if (!wasPeerOn) return false;
      return (await deps.power().runsNothing(peer.id)) ? false : undefined;
    },
  };
}

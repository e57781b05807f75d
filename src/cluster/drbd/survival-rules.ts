/**
 * What one of two nodes with a witness may conclude from having outlived its peer.
 *
 * The witness proves that the peer has not continued alone with its vote. That leaves two doubts after a reboot:
 *
 * - A local disk may have detached while the peer kept writing. DRBD records nothing on such a disk, which later attaches
 *   as Consistent. A copy is therefore current only if it was still UpToDate after its connection had ended.
 * - An operator may have confirmed this node down, and made the peer continue without the witness.
 */
import * as v from 'valibot';
import type { WitnessRole } from '#src/cluster/ledger/witness-role.ts';
import type { ReplicaState } from '#src/config/agent.ts';
import { sameEpoch } from '#src/membership/epoch.ts';
import type { Epoch } from '#src/membership/types.ts';
import { is } from '#src/wire/record-kind.ts';

/** The record that this node was still running when its peer was gone. */
export interface Survival {
  /** WitnessRole.lastVote at that time. */
  readonly vote: Epoch;
  readonly boot: string;
  /** The DRBD resources whose local copy had every acknowledged write. */
  readonly current: readonly string[];
}

const FILE = is.shape({
  survival: is.shape({ vote: is.epoch, boot: is.text, current: is.list(is.text) }),
});

/** Reads the contents of the file. An invalid record proves nothing. */
export function readSurvival(stored: unknown): Survival | undefined {
  return v.is(FILE, stored) ? (stored as { readonly survival: Survival }).survival : undefined;
}

export interface ObservedCopy {
  readonly name: string;
  /** Undefined while the resource is down or has no disk. */
  readonly replica: ReplicaState | undefined;
  /** Also true for a resource that is connected without a local disk. */
  readonly isConnected: boolean;
  /** See CopyTracker.whyStale. */
  readonly isStale: boolean;
}

export interface SurvivalFacts {
  readonly role: WitnessRole;
  readonly boot: string;
  /** `unknown` until a new daemon has had time to receive a heartbeat. */
  readonly peer: 'present' | 'gone' | 'unknown';
  readonly copies: () => readonly ObservedCopy[];
}

export function nextSurvival(before: Survival | undefined, facts: SurvivalFacts): Survival | undefined {
  const { role, boot, peer } = facts;
  const isConfirmed = isConfirmedIn(role, boot);
  if (role.lastVote === undefined || (isConfirmed && peer === 'present')) return undefined;
  const kept = hasOutlivedPeer(before, role) ? before : undefined;
  const isSurvivor = isConfirmed && peer === 'gone';
  const record = isSurvivor ? { vote: role.lastVote, boot } : kept;
  if (record === undefined) return undefined;
  const isCurrent = ({ name, replica, isConnected, isStale }: ObservedCopy): boolean => {
    if (isConnected || replica?.outdated || replica?.inconsistent || (replica?.peers ?? 1) > 1) return false;
    return isSurvivor && replica?.upToDate ? !isStale : kept?.current.includes(name) === true;
  };
  return { ...record, current: facts.copies().flatMap((copy) => (isCurrent(copy) ? copy.name : [])) };
}

/** The resources whose local copy is current. `peerVote` is the peer's last vote, as the witness reports it now. */
export function provenCopies(
  survival: Survival | undefined,
  { role, boot }: Pick<SurvivalFacts, 'role' | 'boot'>,
  peerVote: Epoch | undefined,
): readonly string[] {
  const isProven =
    hasOutlivedPeer(survival, role) && isConfirmedIn(role, boot) && sameEpoch(survival.vote, peerVote);
  return isProven ? survival.current : [];
}

/** Independence removes `lastVote`. If the same vote is recorded again afterward, `confirmedIn` starts over. */
export function hasOutlivedPeer(survival: Survival | undefined, role: WitnessRole): survival is Survival {
  return (
    survival !== undefined && sameEpoch(survival.vote, role.lastVote) && isConfirmedIn(role, survival.boot)
  );
}

function isConfirmedIn({ confirmedIn = [] }: WitnessRole, boot: string): boolean {
  return confirmedIn.includes(boot);
}

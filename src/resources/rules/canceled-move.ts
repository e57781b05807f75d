/** Interprets an operator's cancellation of a migration. */
import type { Millis } from '#src/host/ports.ts';
import type { Attribution, ServiceEntry } from '#src/resources/service-entry.ts';

/** A guest that must escape a fault is migrated again after this time, which lets an operator freeze it first. */
const PAUSE_MS: Millis = 60_000;

type Entry = Pick<ServiceEntry, 'canceled' | 'owner'>;

/** The cancellation that keeps the service on its node. An older coordinator keeps the field after a move. */
export function canceledMove({ canceled, owner }: Entry): Attribution | undefined {
  return canceled?.node === owner ? canceled : undefined;
}

/**
 * The end of the pause in which no automatic move begins, if it is after `now` (wall-clock ms). The pause stays bounded
 * if the clock is set back.
 */
export function movesPausedUntil(entry: Entry, now: Millis): Millis | undefined {
  const at = canceledMove(entry)?.at;
  return at !== undefined && Math.abs(now - at) < PAUSE_MS ? at + PAUSE_MS : undefined;
}

/** Interprets the cancellation of a migration by an operator, or of a stop because a guest did not shut down. */
import type { Millis } from '#src/base/ports.ts';
import type { Cancellation, ServiceEntry } from '#src/resources/service-entry.ts';
import { withoutOwnId } from './service-record.ts';

/** A guest that must escape a fault is migrated again after this time, which lets an operator freeze it first. */
const PAUSE_MS: Millis = 60_000;
/** A guest that installs updates can take this long to finish its shutdown. */
const LATE_SHUTDOWN_MS: Millis = 60 * 60_000;

type Entry = Pick<ServiceEntry, 'canceled' | 'owner'>;

/** The cancellation that keeps the service on its node. An older coordinator keeps the field after a move. */
export function canceledMove({ canceled, owner }: Entry): Cancellation | undefined {
  return canceled?.node === owner ? canceled : undefined;
}

/** Why the last stop was canceled, if it was and the service still runs. */
export function canceledStop(entry: ServiceEntry): string | undefined {
  const canceled = entry.state === 'migrating' ? entry.migration?.canceled : canceledMove(entry);
  if (canceled?.shutdown === undefined) return undefined;
  const { service, reason } = canceled.shutdown;
  return withoutOwnId(`${service} is still running: ${reason}`, service);
}

/**
 * What follows if the guest of the service `id` still reacts to the power button of a canceled stop. This overrides
 * `on_shutdown`. A guest that was to stop only for its dependency is recovered, because that service keeps running.
 */
export function afterLateShutdown(id: string, entry: Entry, now: Millis): 'disable' | 'recover' | undefined {
  const { shutdown, at = 0 } = canceledMove(entry) ?? {};
  if (shutdown?.service !== id || Math.abs(now - at) >= LATE_SHUTDOWN_MS) return undefined;
  return shutdown.isFinal ? 'disable' : 'recover';
}

/**
 * The end of the pause in which no automatic move begins, if it is after `now` (wall-clock ms). The pause stays bounded
 * if the clock is set back.
 */
export function movesPausedUntil(entry: Entry, now: Millis): Millis | undefined {
  const at = canceledMove(entry)?.at;
  return at !== undefined && Math.abs(now - at) < PAUSE_MS ? at + PAUSE_MS : undefined;
}

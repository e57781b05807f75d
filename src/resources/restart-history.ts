/** Chooses how to recover a failed service: restart in place, relocate or disable. These are rgmanager's rules. */
import type { Millis } from '#src/base/ports.ts';
import type { ServiceConfig } from '#src/config/model.ts';
import { shouldRelocate } from './flapping.ts';
import type { Flapping } from './service-entry.ts';

/** The length of the history if max_restarts is not set. The entry's `unsteady` field holds the total. */
const KEPT_WITHOUT_LIMIT = 10;

export interface RecoveryChoice {
  readonly after: 'restart' | 'relocate' | 'disable';
  /** The updated restart history. */
  readonly restarts: readonly Millis[];
  /** With `relocate`, the service restarts in place if no other node can run it. */
  readonly mayReturn?: boolean;
  /** The action and its reason, to follow "web failed: ". */
  readonly why: string;
}

/**
 * Applies the recovery policy to a failure at `now` (wall-clock ms). max_restarts=3 allows three restarts in place
 * within restart_expire_time. The fourth failure relocates the service, or disables it under `restart-disable`, and
 * clears the history. max_restarts=0 restarts indefinitely, but moves a flapping service to another node.
 */
export function chooseRecovery(
  service: ServiceConfig,
  restarts: readonly Millis[],
  now: Millis,
  flapping?: Flapping,
): RecoveryChoice {
  switch (service.recovery) {
    case 'disable':
      return { after: 'disable', restarts: [], why: 'disabling (recovery policy)' };
    case 'relocate':
      return { after: 'relocate', restarts: [], why: 'relocating' };
    case 'restart':
    case 'restart-disable': {
      const counted = countedRestarts(service, restarts, now);
      if (service.maxRestarts === 0) {
        const kept = [...counted, now].slice(-KEPT_WITHOUT_LIMIT);
        if (flapping === undefined || service.recovery !== 'restart' || !shouldRelocate(flapping))
          return restartInPlace(kept, 'restarting in place');
        const why = `${flapping.here} failures in a row, relocating if possible`;
        return { after: 'relocate', restarts: kept, mayReturn: true, why };
      }
      if (counted.length < service.maxRestarts) {
        const message = `restarting in place (${counted.length + 1} of ${service.maxRestarts})`;
        return restartInPlace([...counted, now], message);
      }
      const threshold = `restart limit of ${service.maxRestarts} reached`;
      return service.recovery === 'restart-disable'
        ? { after: 'disable', restarts: [], why: `${threshold}, disabling` }
        : { after: 'relocate', restarts: [], why: `${threshold}, relocating` };
    }
  }
}

/** Returns the restarts that have not expired at `now`. If restart_expire_time is 0, none expires. */
export function countedRestarts(
  service: ServiceConfig,
  restarts: readonly Millis[],
  now: Millis,
): readonly Millis[] {
  if (service.restartExpireTime === 0) return restarts;
  return restarts.filter((at) => now - at < service.restartExpireTime);
}

function restartInPlace(restarts: readonly Millis[], why: string): RecoveryChoice {
  return { after: 'restart', restarts, why };
}

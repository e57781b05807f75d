/** The initial ledger entry of a service, and checks of an entry's state and consistency. */
import type { Millis } from '#src/base/ports.ts';
import type { Cause } from '#src/conditions/types.ts';
import type { ServiceConfig } from '#src/config/model.ts';
import type { ServiceEntry, ServiceState } from '#src/resources/service-entry.ts';

/** The fields of an entry without an owner or a history. */
export const UNTOUCHED: Omit<ServiceEntry, 'state' | 'since' | 'why'> = {
  owner: 0,
  lastOwner: 0,
  after: undefined,
  target: 0,
  held: false,
  frozen: false,
  restarts: [],
  failedOn: [],
};

/** Creates the entry of a service that is new to the ledger, at `now` (wall-clock ms). */
export function newEntry({ autostart }: ServiceConfig, now: Millis): ServiceEntry {
  const why = autostart ? 'not started yet' : 'autostart is off; waiting for an operator to enable it';
  const cause = { of: why, initial: true } as const;
  return { state: autostart ? 'stopped' : 'disabled', ...UNTOUCHED, cause, since: now, why };
}

/** The fields of an entry that record an operator's command as its reason. */
export function byOperator(command: string): Pick<ServiceEntry, 'why' | 'cause'> {
  const why = `operator: ${command}`;
  return { why, cause: { of: why, command } };
}

/** The reason for display. An operator's command is stored in a terse form. */
export function reasonOf({ why, cause }: Pick<ServiceEntry, 'why' | 'cause'>): string {
  return cause?.of === why && cause.command !== undefined ? `${cause.command} requested by an operator` : why;
}

/** Removes the resource from a reason if it is a standalone guest, which has the ID of its service. */
export function withoutOwnId(text: string, service: string): string {
  return text.replace(`: ${service}: `, ': ');
}

/** Why a service without a node needs one, as text and as data. */
export function causeOf(entry: Omit<ServiceEntry, 'state'>): {
  readonly cause: string;
  readonly facts: Cause;
} {
  const text = entry.stoppedFor ?? entry.why;
  const { of, ...stored } = entry.cause ?? { of: undefined };
  const { summary = text, ...facts }: Cause = of === text ? stored : {};
  return { cause: summary, facts };
}

/** A shutdown from inside is recorded like an operator's command, so that the next command replaces it. */
export function byGuest(at: Millis): Pick<ServiceEntry, 'told'> {
  return { told: { who: 'the guest', verb: POWEROFF, at } };
}

const POWEROFF = 'poweroff';

/** Whether the last request for the service was a shutdown from inside its guest. */
export function isPoweredOff({ told }: Pick<ServiceEntry, 'told'>): boolean {
  return told?.verb === POWEROFF;
}

/** Whether an operator has disabled or stopped the service, and only `enable` starts it again. */
export function needsEnable({ state, held }: Pick<ServiceEntry, 'state' | 'held'>): boolean {
  return state === 'disabled' || held;
}

/** Returns every node that may run the service, owner first. All checks against duplicate starts must use this. */
export function mayRunOn({ owner, migration }: ServiceEntry): readonly number[] {
  if (owner === 0) return NOWHERE;
  return migration === undefined ? [owner] : [owner, migration.to];
}

const NOWHERE: readonly number[] = [];

/**
 * Returns the nodes whose copy was paused during the current error. A coordinator with an older version keeps `paused`
 * after the error has ended, so the field applies only if its time matches the entry's.
 */
export function pausedOn({ paused, since }: Pick<ServiceEntry, 'paused' | 'since'>): readonly number[] {
  return paused?.since === since ? paused.nodes : NOWHERE;
}

/** The guest's pause in ms, if a migration led to the current state. An older coordinator may keep `arrival` too long. */
export function migrationPause({ arrival, since }: ServiceEntry): number | undefined {
  return arrival?.since === since ? arrival.pause : undefined;
}

/**
 * Returns the state of the service, disregarding a check that only a new view has caused. As with `paused`, an older
 * coordinator may keep `checked` too long. Undefined while an action is pending, because the state is then provisional.
 */
export function establishedState({ state, since, checked, after }: ServiceEntry): ServiceState | undefined {
  if (after !== undefined) return undefined;
  return state === 'checking' && checked?.since === since ? checked.from : state;
}

/**
 * Whether the service is not supposed to run on the node, and no start, stop or migration in progress may change that.
 */
export function isSettledWithout(entry: ServiceEntry, node: number): boolean {
  if (entry.state === 'error' || mayRunOn(entry).includes(node)) return false;
  return entry.owner === 0 || entry.state === 'started' || entry.state === 'failed';
}

/** True when the coordinator is to find a node for the service (`start` would be accepted). */
export function wantsStart(entry: ServiceEntry): boolean {
  return (
    entry.owner === 0 &&
    !entry.frozen &&
    !entry.held &&
    (entry.state === 'stopped' || entry.state === 'recovering')
  );
}

/** Describes an inconsistency in the entry, which puts the service in `error`, or returns undefined. */
export function contradiction(entry: ServiceEntry): string | undefined {
  switch (entry.state) {
    case 'uninitialized':
    case 'stopped':
    case 'disabled':
      return entry.owner === 0 ? undefined : `recorded as ${entry.state}, but still has an owner`;
    case 'starting':
    case 'started':
    case 'checking':
    case 'stopping':
    case 'failed':
      return entry.owner > 0 ? undefined : `recorded as ${entry.state}, but has no owner`;
    case 'migrating':
      if (entry.owner > 0 && entry.migration !== undefined && entry.migration.to !== entry.owner)
        return undefined;
      return 'recorded as migrating, but has no valid source and target';
    case 'recovering':
    case 'error':
      return undefined;
  }
}

export function mayBeOn(entry: ServiceEntry | undefined, node: number): boolean {
  return entry !== undefined && mayRunOn(entry).includes(node);
}

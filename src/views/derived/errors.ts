/** Defines the conditions that are errors. They make `picket doctor` fail, and never leave `picket status --check` OK. */
import type { StatusDocument } from '#src/api/types/status.ts';
import type { Millis } from '#src/base/ports.ts';
import { hasCode } from '#src/conditions/catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import { conditionsOf } from '../conditions.ts';

/** A wait that ends automatically within this time is not a problem. */
export const TRANSIENT_MS: Millis = 60_000;
/** A directive that is older than this has probably been forgotten. */
export const FORGOTTEN: Millis = 86_400_000;

export function isTransient(wait: Condition, { at, nodes, view }: StatusDocument): boolean {
  const { since = at, until = null, steps } = wait;
  const isComplete = view !== null && nodes.every(({ standing }) => standing === 'member');
  return isComplete && steps.length === 0 && (until !== null || at - since < TRANSIENT_MS);
}

/** Without the status, a condition is treated as new. */
export function isError(one: Condition, status?: StatusDocument): boolean {
  if (status === undefined) return one.severity === 'error';
  const age = status.at - (one.since ?? status.at);
  if (hasCode(one, 'node.standby')) return age >= FORGOTTEN;
  if (one.kind !== 'wait') return one.severity === 'error';
  if (isTransient(one, status)) return false;
  if (one.severity === 'warning' || isWork(one)) return age >= FORGOTTEN;
  return (
    one.severity === 'error' || age >= TRANSIENT_MS || status.view?.members.length !== status.nodes.length
  );
}

/** These waits can last long in a healthy cluster. */
function isWork(wait: Condition): boolean {
  return (
    hasCode(wait, 'command.running', 'command.queued', 'command.forwarded', 'operation.running') ||
    hasCode(
      wait,
      'migration.running',
      'leave.draining',
      'guest.booting',
      'drbd.rechecking',
      'snapshot.copying',
    )
  );
}

/** The warnings and waits that are errors. */
export function errorsOf(status: StatusDocument): readonly Condition[] {
  return conditionsOf(status).filter((one) => isError(one, status));
}

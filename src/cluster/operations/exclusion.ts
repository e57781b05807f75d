/** Decides which operations exclude each other. Failovers, fences, resets and changes without a restart never ask. */
import type { OperationKind, OperationStatus } from '#src/api/types/in-progress.ts';
import { duration } from '#src/base/elapsed-time.ts';
import type { Millis } from '#src/base/ports.ts';
import { by } from '#src/conditions/format.ts';

/** The operations during which each kind may begin. A shutdown always may, and the others then stop. */
const MAY_BEGIN_DURING: Readonly<Record<OperationKind, readonly OperationKind[] | 'all'>> = {
  shutdown: 'all',
  reboot: ['reboot'],
  'rolling-reboot': [],
  drill: [],
  'config-apply': [],
  'key-rotate': [],
  'node-change': [],
  storage: [],
};

/** Names the operation that excludes this kind, and how to end it. `now` is in wall-clock ms. */
export function exclusion(
  kind: OperationKind,
  running: readonly OperationStatus[],
  now: Millis,
): string | undefined {
  const allowed = MAY_BEGIN_DURING[kind];
  const other = running.find((one) => allowed !== 'all' && !allowed.includes(one.kind));
  if (other === undefined) return undefined;
  const started = `started${by(other.who)} ${duration(Math.max(0, now - other.since))} ago`;
  return `${other.summary} (${started}). To wait for it, run: picket status --watch. To cancel it, ${howToCancel(other)}`;
}

function howToCancel({ kind, node, pid }: OperationStatus): string {
  if (pid !== undefined) return `terminate process ${pid} on ${node}`;
  if (kind === 'shutdown') return 'run: picket shutdown --cancel';
  return kind === 'rolling-reboot' ? 'run: picket reboot --cancel' : `run: picket online ${node}`;
}

/**
 * Checks that the status is accurate. `picket status --check` is OK unless a published condition explains why not, and it
 * is never OK while a service has been active nowhere in the simulated world for a long time.
 */
import type { StatusDocument } from '#src/api/types/status.ts';
import type { Millis } from '#src/base/ports.ts';
import { hasCode } from '#src/conditions/catalog.ts';
import { isCritical } from '#src/conditions/full-catalog.ts';
import { check, checkLine } from '#src/views/status/check.ts';
import type { ReportViolation } from '#test/simulator/rules/invariants.ts';
import type { World } from '../world-type.ts';

export const STATUS_EVERY_MS: Millis = 20_000;
/** The time in which a responsive cluster detects a stopped service, even if its status check hangs. */
const DETECTED_WITHIN_MS: Millis = 120_000;

/** Returns the function that takes one sample. */
export function createStatusInvariants(world: World, report: ReportViolation): () => void {
  let hiddenSince = new Map<string, Millis>();
  return () => {
    const before = hiddenSince;
    hiddenSince = new Map();
    for (const status of world.hosts.flatMap(({ daemon, still }) =>
      still ? [] : (daemon?.status() ?? []),
    )) {
      const { node, conditions = [] } = status;
      const verdict = check(status);
      const fail = (text: string): void =>
        report('status', `${text}, but ${node} reports: ${checkLine(verdict)}`);
      const hasCritical = conditions.some(isCritical);
      if (hasCritical !== (verdict.state === 'CRITICAL'))
        fail(`${hasCritical ? 'a' : 'no'} condition is critical`);
      if (verdict.state !== 'OK' && conditions.every(({ severity }) => severity === 'info'))
        fail('no condition is a problem');
      for (const id of shownAsFine(status, verdict.state === 'OK')) {
        if (world.where(id).length > 0) continue;
        const since = before.get(`${node} ${id}`) ?? world.now;
        hiddenSince.set(`${node} ${id}`, since);
        if (world.now - since >= DETECTED_WITHIN_MS) fail(`${id} has long been active nowhere`);
      }
    }
  };
}

/** The services that should run, and that either no condition names or the verdict ignores. */
function shownAsFine({ conditions = [], services, view }: StatusDocument, isOk: boolean): readonly string[] {
  if (!isOk && conditions.some((one) => hasCode(one, 'cluster.maintenance'))) return [];
  // These conditions report that the node's services are not restarted. The sequences judge the outage itself.
  const held = conditions.flatMap((one) => (hasCode(one, 'daemon.held', 'disk.held') ? [one.node] : []));
  return services.flatMap(({ id, only, lastKnown, state, owner }) => {
    if (!isOk && held.some((node) => node === owner)) return [];
    const isExpected =
      (lastKnown?.state ?? state) !== 'disabled' && (only === undefined || view?.members.includes(only));
    return isExpected && (isOk || !conditions.some(({ service }) => service === id)) ? id : [];
  });
}

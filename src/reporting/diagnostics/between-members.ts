/** The inspections of the clocks and of the storage ports, which each need a second member. */
import type { ClockDifference, PortReport } from '#src/api/types/doctor.ts';
import type { PortTest } from '#src/api/types/shared-status.ts';
import { isBlocked } from '#src/base/ports.ts';
import { condition } from '#src/conditions/full-catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import { clocksDiffer } from '#src/preflight/host-problems.ts';
import { MAX_SKEW_MS } from '../links/clock-watch.ts';

import type { PartContext } from '../part.ts';
import type { InspectionRules } from './inspection.ts';
import { testMemberPorts } from './member-ports.ts';

/** An imprecise measurement neither raises a difference nor clears a known one. The core reports a large difference. */
export function clockProblems(
  own: string,
  node: string,
  { ahead, unsure }: ClockDifference,
  isKnown: boolean,
): readonly Condition[] {
  if (!clocksDiffer({ ahead, unsure: isKnown ? -unsure : unsure }) || Math.abs(ahead) >= MAX_SKEW_MS)
    return [];
  return [condition('clock.skew', { node, nodes: [own], own, ahead })];
}

/** The core monitors the other ports. */
function isStorage({ purpose }: Pick<PortTest, 'purpose'>): boolean {
  return purpose === 'drbd' || purpose === 'dlm';
}

export function blockedStoragePorts(report: PortReport | undefined): readonly PortTest[] {
  return (report?.tests ?? []).filter((test) => isStorage(test) && isBlocked(test.result));
}

/** Tests this host's storage ports that are not in use. `requested` returns the result of doctor's own test. */
export function portRules(
  deps: PartContext,
  requested: () => readonly PortTest[],
): InspectionRules<readonly PortTest[]> {
  const memo = deps.memo<readonly PortTest[]>('blocked-ports');
  const isOwn = ({ to }: PortTest): boolean => to === deps.nodeName(deps.self);

  async function test(): Promise<readonly PortTest[]> {
    const idle = (await deps.neededPorts?.(deps.config(), deps.core.drbdStatus))?.filter(
      (one) => isStorage(one) && one.test === 'unused',
    );
    const report = idle?.length ? await testMemberPorts(deps, idle) : undefined;
    const known = memo.get() ?? [];
    if (report?.silent !== undefined) return known;
    // Without a listener, an open port cannot be distinguished from a firewall that refuses connections.
    const untested = report?.tests.filter((one) => isOwn(one) && one.result === 'untested') ?? [];
    const refused = known.filter(
      ({ from, port, result }) =>
        result === 'refused' && untested.some((one) => one.from === from && one.port === port),
    );
    return [...blockedStoragePorts(report), ...refused];
  }

  return {
    interval: 10 * 60_000,
    async read(isRequested) {
      const blocked = (isRequested ? requested() : await test()).filter(isOwn);
      memo.set(blocked);
      return blocked;
    },
    problems: (blocked) =>
      blocked.flatMap(({ from, to, port, address, source, result, firewall, resource }) => {
        if (!isBlocked(result)) return [];
        const user = resource === undefined ? 'the lock manager' : `DRBD ${resource}`;
        const attempts = [{ address, result }];
        return condition('link.port-blocked', { node: to, from, to, port, attempts, source, firewall, user });
      }),
  };
}

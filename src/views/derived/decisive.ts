/** Selects the conditions that are problems, so that `picket status`, its `--check` and the alerts agree. */
import type { StatusDocument } from '#src/api/types/status.ts';
import { hasCode } from '#src/conditions/catalog.ts';
import { isCritical } from '#src/conditions/full-catalog.ts';
import { commandLine, type Step } from '#src/conditions/step.ts';
import type { Condition } from '#src/conditions/types.ts';
import { waitsOf, warningsOf } from '../conditions.ts';
import { errorsOf } from './errors.ts';
import { addsDetail } from './readiness.ts';
import { redundancy } from './redundancy.ts';
import { statesOf } from './states.ts';

/**
 * The conditions that determine the verdict. Of the waits, the critical ones and an operator's restrictions do. Any other
 * wait usually explains a state, so it is listed only if it is an error and nothing else is wrong.
 */
export function decisive(status: StatusDocument): readonly Condition[] {
  const warnings = newWarnings(status).filter((one) => !hasCode(one, 'service.frozen'));
  const all = [
    ...warnings.filter(isCritical),
    ...waitsOf(status).filter(
      (one) => isCritical(one) || hasCode(one, 'cluster.maintenance', 'cluster.locked'),
    ),
    ...statesOf(status).filter(addsDetail),
    ...warnings.filter((one) => !isCritical(one)),
  ];
  if (all.length === 0) return errorsOf(status);
  return all.some((one) => hasCode(one, 'view.missing')) ? all.filter(isCritical) : all;
}

/**
 * Returns the warnings that are not redundant. It omits a warning about a fence device that a wait already names as
 * its cause, and warnings whose commands already appear in the redundancy line.
 */
export function newWarnings(status: StatusDocument): readonly Condition[] {
  const listed = waitsOf(status);
  const above = new Set(redundancy(status)?.steps.map(commandLine));
  return warningsOf(status).filter((warning) => {
    const { node, device, cause, steps } = warning;
    if (isCritical(warning)) return true;
    if (listed.some((wait) => haveSameSteps(wait.steps, steps))) return false;
    if (steps.length > 0 && steps.every((step) => above.has(commandLine(step)))) return false;
    // If the device reported a live node as off, the warning is kept because it has a remedy that the wait lacks.
    if (!hasCode(warning, 'fence.device-failed') || cause === undefined || warning.distrusted) return true;
    return !listed.some((wait) => wait.area === 'fencing' && wait.node === node && wait.device === device);
  });
}

/** Two conditions that suggest exactly the same commands on the same hosts have the same cause. */
function haveSameSteps(a: readonly Step[], b: readonly Step[]): boolean {
  const lines = (steps: readonly Step[]): string =>
    steps.map((step) => `${step.on} ${commandLine(step)}`).join('\n');
  return a.length > 0 && a.every(({ on }) => on !== undefined) && lines(a) === lines(b);
}

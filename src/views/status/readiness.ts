/** Selects the parts of the failover readiness that no other problem in the status already reports. */

import type { NodeReadiness, ReadinessCause } from '#src/api/types/readiness.ts';
import type { StatusDocument } from '#src/api/types/status.ts';
import type { Advice } from '#src/conditions/advise.ts';
import { hasCode } from '#src/conditions/catalog.ts';
import { outcomeText, readinessSummary } from '#src/conditions/readiness.ts';

export interface ReadinessProblem {
  /** The node whose failure is assumed; absent if the readiness is unknown. */
  readonly node?: string;
  readonly text: string;
  /** The causes, most important first. `text` names the first one. */
  readonly causes: readonly ReadinessCause[];
}

/** The readiness as one line, if it is not a problem. */
export function readinessNote({ readiness }: StatusDocument): string | undefined {
  const isFine = readiness?.state === 'ready' || readiness?.state === 'checking';
  return isFine ? readinessSummary(readiness) : undefined;
}

export function readinessProblems(status: StatusDocument): readonly ReadinessProblem[] {
  const { readiness, view } = status;
  if (readiness === undefined || view?.quorate !== true) return [];
  if (readiness.state === 'unknown') return [{ text: readinessSummary(readiness), causes: [] }];
  return readiness.nodes.flatMap((one) => (one.state === 'not-ready' ? newProblem(one, status) : []));
}

/** The labeled lines below a problem: the fix for each cause, and the causes after the first. */
export function readinessDetails(
  causes: readonly ReadinessCause[],
): readonly (Advice & { readonly title: string })[] {
  return causes.flatMap(({ text, fix, steps = [] }, index) => [
    ...(index === 0 ? [] : [{ title: 'Also:', text, steps: [] }]),
    ...(fix === undefined || fix === causes[index - 1]?.fix ? [] : [{ title: 'Fix:', text: fix, steps }]),
  ]);
}

function newProblem(outcome: NodeReadiness, status: StatusDocument): readonly ReadinessProblem[] {
  const causes = outcome.causes.filter((cause) => !isReported(cause, status));
  const [first] = causes;
  if (first === undefined) return [];
  const down = outcome.down.filter((id) =>
    causes.some(({ services }) => services.length === 0 || services.includes(id)),
  );
  const { node } = outcome;
  return [{ node, text: outcomeText({ node, down }, first.text), causes }];
}

/** Whether `picket status`, `--check` and `picket doctor` all show the cause as a problem of its own. */
function isReported({ kind }: ReadinessCause, { view, nodes, conditions = [] }: StatusDocument): boolean {
  switch (kind) {
    case 'no-node':
    case 'lost':
    case 'lock':
    case 'maintenance':
    case 'frozen':
    case 'fencing':
      return true;
    case 'standby':
      // This is the condition for the line "no redundancy".
      return (
        nodes.filter(({ name, standby }) => view?.members.includes(name) && standby === undefined).length < 2
      );
    case 'witness':
      return conditions.some((one) => hasCode(one, 'witness.unreachable'));
    default:
      return false;
  }
}

/** The lines for the header of `picket status`, if the cluster is not ready and all causes are reported separately. */
export function readinessImpact(status: StatusDocument): readonly string[] {
  const { readiness, view } = status;
  if (readiness?.state !== 'not-ready' || view?.mayStart !== true) return [];
  const shown = new Set(readinessProblems(status).map(({ node }) => node));
  return readiness.nodes.flatMap((one) => {
    const isWorthSaying = one.causes.some(
      ({ kind }) => kind === 'fencing' || kind === 'frozen' || kind === 'witness',
    );
    return isWorthSaying && one.down.length > 0 && !shown.has(one.node) ? [outcomeText(one, undefined)] : [];
  });
}

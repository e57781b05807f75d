/** Selects the parts of the failover readiness that no other problem in the status already reports. */
import type { State } from '#src/api/state-condition.ts';
import type { ReadinessCause } from '#src/api/types/readiness.ts';
import type { StatusDocument } from '#src/api/types/status.ts';
import type { Advice } from '#src/conditions/advise.ts';
import { hasCode } from '#src/conditions/catalog.ts';
import { firstOf } from '#src/conditions/format.ts';
import { picket } from '#src/conditions/picket.ts';
import { commandLine } from '#src/conditions/step.ts';
import { since } from '#src/conditions/times.ts';
import { trialsSummary, trialText, untestedParts } from '#src/conditions/trials.ts';
import type { PowerLoss } from '#src/config/fencing/power-loss.ts';
import { addsDetail, downFor, isReported, readinessStates } from '#src/views/derived/readiness.ts';
import { outcomeText, readinessSummary } from '#src/views/readiness-text.ts';

/** The readiness as one line, if it is not a problem. */
export function readinessNote(status: StatusDocument, isLabeled = true): string | undefined {
  const { readiness } = status;
  const isFine = readiness?.state === 'ready' || readiness?.state === 'checking';
  if (!isFine) return undefined;
  const exposed = readiness.state === 'ready' ? exposedNodes(status) : [];
  const limit =
    exposed.length === 0 ? '' : `. A total power loss of ${exposed.join(' or ')} requires an operator`;
  const untested = status.nodes.find(({ name }) => isUntested(name, status));
  const drill =
    untested === undefined
      ? ''
      : `. Self-fencing requires a drill: ${commandLine(picket('drill', untested.name, '--watchdog'))}`;
  return `${readinessSummary(readiness, isLabeled)}${limit}${drill}`;
}

export function isUntested(node: string, { conditions = [] }: StatusDocument): boolean {
  return conditions.some((one) => hasCode(one, 'watchdog.untested') && one.node === node);
}

/** The members that cannot be fenced without power. The readiness assumes that a BMC responds after its host has failed. */
function exposedNodes(status: StatusDocument): readonly string[] {
  return powerLosses(status).flatMap(({ node, survives }) => (survives === 'no' ? node : []));
}

/** The outcome of a total power loss of each member that can be fenced. Empty if the daemon does not report it. */
export function powerLosses({ nodes, view }: StatusDocument): readonly PowerLoss[] {
  return nodes.flatMap(({ name, fencing }) =>
    fencing?.powerLoss !== undefined && fencing.armed !== 'no' && view?.members.includes(name) === true
      ? { node: name, ...fencing.powerLoss }
      : [],
  );
}

/** The results of the trial starts and what they omit, followed by one line for each guest and standby if `all` is set. */
export function trialLines({ services, at: now }: StatusDocument, all = false): readonly string[] {
  const trials = services.flatMap((service) => service.trials ?? []);
  const summary = trialsSummary(trials, now);
  const details = trials.map(
    (one) => `${trialText(one)}${one.at === undefined ? '' : ` at ${since(one.at, now)}`}`,
  );
  const parts = untestedParts(trials);
  const untested = parts.length === 0 ? [] : [`Not tested: ${firstOf(parts, all ? Infinity : 5)}`];
  return summary === undefined ? [] : [summary, ...untested, ...(all ? details : [])];
}

export function readinessProblems(status: StatusDocument): readonly State[] {
  return readinessStates(status).filter(addsDetail);
}

/** The labeled lines below a problem: the fix for each cause, and the causes after the first. */
export function readinessDetails(
  all: readonly ReadinessCause[],
): readonly (Advice & { readonly title: string })[] {
  // The outcomes of several nodes can have the same cause.
  const causes = [...new Map(all.map((one) => [`${one.text}\n${one.fix}`, one])).values()];
  return causes.flatMap(({ text, fix, steps = [] }, index) => [
    ...(index === 0 ? [] : [{ title: 'Also:', text, steps: [] }]),
    ...(fix === undefined || fix === causes[index - 1]?.fix ? [] : [{ title: 'Fix:', text: fix, steps }]),
  ]);
}

/** The impact of the causes that are reported separately, unless the header of `picket status` already implies it. */
export function readinessImpact(status: StatusDocument): readonly string[] {
  const { readiness, view } = status;
  if (readiness?.state !== 'not-ready' || view?.mayStart !== true) return [];
  return readiness.nodes.flatMap((outcome) => {
    const causes = outcome.causes.filter(
      (cause) => isReported(cause, status) && briefly(cause, status) !== undefined,
    );
    const [first] = causes;
    const down = downFor(outcome, causes);
    return first === undefined || down.length === 0
      ? []
      : [outcomeText({ ...outcome, down, causes }, briefly(first, status))];
  });
}

function briefly({ kind, node, text }: ReadinessCause, { conditions }: StatusDocument): string | undefined {
  if (kind === 'fencing') return `${node} cannot be fenced`;
  if (kind === 'data') return `${node} has no usable copy of the data`;
  const isDoubtful = conditions?.some((one) => hasCode(one, 'network.doubtful') && one.node === node);
  if (kind === 'network') return `a guest network ${isDoubtful ? 'may be' : 'is'} down on ${node}`;
  const isFull = conditions?.some((one) => hasCode(one, 'guest.storage-full') && one.node === node);
  if (kind === 'storage') return isFull ? 'the storage is full' : `${node} cannot read the storage`;
  if (kind === 'host') return `${node} does not meet the requirements`;
  return kind === 'frozen' || kind === 'witness' ? text : undefined;
}

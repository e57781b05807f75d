/** Derives the states of the failover readiness. */
import { type State, state } from '#src/api/state-condition.ts';
import type { NodeReadiness, ReadinessCause } from '#src/api/types/readiness.ts';
import type { StatusDocument } from '#src/api/types/status.ts';
import { type Code, hasCode } from '#src/conditions/catalog.ts';
import { outcomeText, readinessSummary } from '#src/views/readiness-text.ts';

export function readinessStates(status: StatusDocument): readonly State[] {
  const { readiness, view } = status;
  if (readiness === undefined || view?.quorate !== true) return [];
  if (readiness.state === 'unknown') {
    const causes = readiness.nodes.flatMap((one) => (one.state === 'unknown' ? one.causes : []));
    const facts = causes.some(({ unknown }) => unknown) ? { causes } : {};
    return [state('failover.unknown', readinessSummary(readiness), facts, causes[0]?.steps)];
  }
  return readiness.nodes.flatMap((outcome) => {
    if (outcome.state !== 'not-ready') return [];
    const { node } = outcome;
    const causes = outcome.causes.filter((cause) => !isReported(cause, status));
    const named = causes.length > 0 ? { node, causes, down: downFor(outcome, causes) } : outcome;
    const [first] = named.causes;
    return state('failover.not-ready', outcomeText(named, first?.text), { node, causes }, first?.steps);
  });
}

/** The views omit `failover.not-ready` if other conditions report all of its causes. */
export function addsDetail({ causes }: State): boolean {
  return causes?.length !== 0;
}

/** The warnings that state a cause in full, with its fix. */
const WARNED_AS: Readonly<Partial<Record<ReadinessCause['kind'], readonly Code[]>>> = {
  witness: ['witness.unreachable', 'witness.cannot-store'],
  data: ['drbd.copy-unusable', 'drbd.split-brain', 'drbd.disk-hung', 'drbd.disk-slow'],
  network: ['network.down', 'network.doubtful', 'guest.cut-off'],
  storage: ['storage.unavailable', 'guest.stalled', 'guest.storage-full'],
  host: ['service.requirement-missing', 'guest.host-unfit'],
};

/** Whether `picket status`, `--check` and `picket doctor` all show the cause as a problem of its own. */
export function isReported({ kind, node }: ReadinessCause, status: StatusDocument): boolean {
  const { view, nodes, conditions = [] } = status;
  if (['no-node', 'lost', 'lock', 'maintenance', 'frozen', 'fencing'].includes(kind)) return true;
  // The line "no redundancy" names the nodes in standby if fewer than two others are left.
  if (kind === 'standby')
    return nodes.filter(({ name, standby }) => view?.members.includes(name) && !standby).length < 2;
  return conditions.some((one) => hasCode(one, ...(WARNED_AS[kind] ?? [])) && (one.node ?? node) === node);
}

export function downFor({ down }: NodeReadiness, causes: readonly ReadinessCause[]): readonly string[] {
  return down.filter((id) => causes.some(({ services }) => services.length === 0 || services.includes(id)));
}

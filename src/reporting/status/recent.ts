/** The status for the checks that watch it. While the cluster is steady, it is built again only after its inputs have changed. */
import type { StatusDocument } from '#src/api/types/status.ts';
import { sameItems } from '#src/base/json.ts';
import type { Millis } from '#src/base/ports.ts';
import type { PartContext } from '../part.ts';

/** Nothing in a steady cluster becomes a problem in less than a day, but its texts include ages. */
const REUSE_MS: Millis = 60_000;
/** For a status that has no conditions, and whose inputs have already lasted for one interval. */
const IDLE_REUSE_MS: Millis = 30 * 60_000;
const STATE = [
  'quorum',
  'peers',
  'leaving',
  'holds',
  'witness',
  'unstored',
  'operations',
  'devices',
  'faults',
] as const;
/** These fields change with every heartbeat. A problem that follows from them also changes another field. */
const TICKING = new Set(
  ['silentFor', 'unheardFor', 'refusedFor', 'unreadFor', 'ago', 'fed'].concat(
    ['sequence', 'wall', 'link', 'echoes', 'claims', 'padding', 'pausedMs'],
    ['timing', 'rejectedFor', 'warnedSince'],
  ),
);

function comparable(key: string, value: unknown): unknown {
  if (TICKING.has(key)) return undefined;
  return value instanceof Map || value instanceof Set ? [...value] : value;
}

function inputsOf({ state, observe, warnings, use }: PartContext): readonly unknown[] {
  const ofCore = [...STATE.map((name) => state[name]), observe()];
  const ofParts = [
    warnings(),
    use('backups', (part) => part.shown().warnings),
    use('readiness', (part) => part.current()),
  ];
  return [state.config, state.ledger, state.view, JSON.stringify([ofCore, ofParts], comparable)];
}

/** In any other cluster, problems arise and end as time passes. */
function isSteady({ view, nodes, services, conditions = [] }: StatusDocument): boolean {
  return (
    view?.quorate === true &&
    nodes.every(({ standing, peer }) => standing === 'member' && (peer === 'up' || peer === 'self')) &&
    services.every(({ state }) => state === 'started' || state === 'disabled') &&
    conditions.every(({ kind }) => kind !== 'wait')
  );
}

export function createRecentStatus(context: PartContext, build: () => StatusDocument): () => StatusDocument {
  const { clock } = context;
  let last:
    | { readonly status: StatusDocument; readonly inputs: readonly unknown[]; readonly until: Millis }
    | undefined;
  return () => {
    const isSame = last !== undefined && sameItems(inputsOf(context), last.inputs);
    if (isSame && last !== undefined && clock.now() < last.until) return { ...last.status, at: clock.wall() };
    // The spread evaluates the getters, so that the status part is blamed for their faults.
    const status = { ...build() };
    const until = clock.now() + (isSame && status.conditions?.length === 0 ? IDLE_REUSE_MS : REUSE_MS);
    last = isSteady(status) ? { status, inputs: inputsOf(context), until } : undefined;
    return status;
  };
}

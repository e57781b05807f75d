/** The fencing sections of `picket status` and `picket fences`: which nodes can be fenced, and which were. */
import type { FenceStatus, NodeFencing } from '#src/api/types/fencing-status.ts';
import type { NodeStatus, StatusDocument } from '#src/api/types/status.ts';
import { took } from '#src/base/elapsed-time.ts';
import { hasCode } from '#src/conditions/catalog.ts';
import { by, listed } from '#src/conditions/format.ts';
import { picket } from '#src/conditions/picket.ts';
import { commandLine } from '#src/conditions/step.ts';
import { since } from '../../conditions/times.ts';
import { type Cell, type Palette, type Table, titled } from '../columns.ts';
import { conditionsOf } from '../conditions.ts';

/** Whether each node can be fenced now; empty if the daemon does not report that. */
export function fencingRows(status: StatusDocument, palette: Palette): Table {
  const rows = status.nodes.flatMap(({ name, fencing }): Table => {
    if (fencing === undefined) return [];
    const armed = { text: fencing.armed, paint: palette[ARMED_COLORS[fencing.armed]] };
    return [[{ text: name }, armed, { text: proven(fencing, status.at) }, { text: fencing.why }]];
  });
  return titled(['Node', 'Armed', 'Verified', 'Why'], rows, palette);
}

/** `all nodes can be fenced, last verified ...`; undefined unless every relevant node is known to be fenceable. */
export function healthyFencingLine(status: StatusDocument): string | undefined {
  const nodes = toBeFenced(status);
  if (nodes.length === 0 || !nodes.every(({ fencing }) => fencing?.armed === 'yes')) return undefined;
  const names = listed(nodes.map(({ name }) => name));
  const able = `${nodes.length === status.nodes.length ? 'all nodes' : names} can be fenced`;
  const never = nodes.filter(({ fencing }) => fencing?.proven === null);
  const [first] = never.filter(({ name }) => status.view?.members.includes(name));
  if (first !== undefined) {
    const unproven = listed(never.map(({ name }) => name));
    return `${able}, not yet tested for ${unproven} (run: ${commandLine(picket('fence', first.name, '--test'))})`;
  }
  const proofs = nodes.flatMap(({ fencing }) => fencing?.proven?.at ?? []);
  return proofs.length === 0 ? able : `${able}, last verified ${since(Math.min(...proofs), status.at)}`;
}

/**
 * The nodes whose fencing state is relevant now. The only remaining member is not expected to be fenceable, and reporting
 * that an offline node "can be fenced" would read like advice to fence it.
 */
export function toBeFenced({ nodes, view, node }: StatusDocument): readonly NodeStatus[] {
  const [only, ...others] = view?.members ?? [node];
  return nodes.filter(({ name, standing, fencing }) => {
    if (fencing === undefined || (others.length === 0 && name === only)) return false;
    const isOffline = view === null || standing === 'fenced' || standing === 'left' || standing === 'never';
    return !isOffline || fencing.armed === 'no';
  });
}

/** One row for each node that cannot be fenced now. The reason is omitted if a warning above already shows it. */
export function unarmed(status: StatusDocument, palette: Palette): Table {
  const warned = new Set(
    conditionsOf(status).flatMap((one) => (hasCode(one, 'fence.device-failed') ? [one.node] : [])),
  );
  return toBeFenced(status).flatMap(({ name, standing, fencing }): Table => {
    if (fencing === undefined || fencing.armed === 'yes') return [];
    // For a lost node, the wait for its fence has more detail.
    const why = warned.has(name) || standing === 'lost' ? 'see above' : fencing.why;
    const text = `${ARMED[fencing.armed]}${why === '' ? '' : `: ${why}`}`;
    return [[{ text: name }, { text, paint: palette[ARMED_COLORS[fencing.armed]] }]];
  });
}

export const ARMED = {
  yes: 'can be fenced',
  no: 'cannot be fenced',
  partly: 'can only be fenced from some nodes',
  unknown: 'fencing not checked yet',
} as const;

/** The last completed fence; undefined if there is none, or while a fence is in progress and shown as a wait. */
export function lastFence({ fences, at }: StatusDocument): string | undefined {
  const last = fences.find(({ state }) => state !== 'called-off');
  if (last === undefined || last.ended === null || last.state !== 'fenced') return undefined;
  return `${last.node} ${since(last.ended, at)}${by(last.by)}, ${methodOf(last)}; history: ${commandLine(picket('fences'))}`;
}

/** `fences` is sorted newest first. */
export function fenceRows(status: StatusDocument, fences: readonly FenceStatus[], palette: Palette): Table {
  const rows = fences.map((fence): readonly Cell[] => [
    { text: fence.node },
    { text: fence.state, paint: palette[FENCE_COLORS[fence.state]] },
    { text: since(fence.ended ?? fence.began, status.at) },
    { text: fence.by || '-' },
    { text: methodOf(fence) },
    { text: fenceWhy(fence) },
  ]);
  return titled(['Node', 'Result', 'Since', 'By', 'Method', 'Why'], rows, palette);
}

function methodOf({ method, device = '' }: FenceStatus): string {
  return [method, device].filter((part) => part !== '').join('/') || '-';
}

function proven({ proven: proof }: NodeFencing, now: number): string {
  if (proof === null) return 'never';
  const how = proof.by === 'test' ? 'tested' : 'fenced';
  return `${how} ${since(proof.at, now)}${proof.ms === null ? '' : `, took ${took(proof.ms)}`}`;
}

const ARMED_COLORS = { yes: 'good', partly: 'careful', unknown: 'careful', no: 'bad' } as const;
const FENCE_COLORS = {
  fenced: 'good',
  retrying: 'bad',
  waiting: 'careful',
  running: 'careful',
  'called-off': 'dim',
} as const;

function fenceWhy({ attempts, state, lastError, evidence }: FenceStatus): string {
  const tries = attempts > 1 ? `${attempts} attempts` : '';
  const error = state === 'fenced' || lastError === '' ? '' : lastError;
  return [tries, error, evidence].filter((part) => part !== '').join('; ');
}

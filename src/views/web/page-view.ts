/** Converts a status document to the page's view, with the same wording as `picket status`. */
import type { ReplicationResult } from '#src/api/types/doctor.ts';
import type { ClusterEvent, StatusDocument, WitnessStatus } from '#src/api/types/status.ts';
import { mapTexts, oneLine } from '#src/base/safe-text.ts';
import { hasCode } from '#src/conditions/catalog.ts';
import { missingDetails } from '#src/conditions/incomplete.ts';
import { clockTime } from '#src/conditions/times.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { check } from '#src/views/status/check.ts';
import { fenceRows, fencingRows } from '#src/views/status/fencing.ts';
import { lockspaceRows } from '#src/views/status/lockspaces.ts';
import { withoutView } from '#src/views/status/text.ts';
import { failoversOf, standingFences } from './failovers.ts';
import type { Cell, PageView, Tone, Trouble } from './model.ts';
import { nodesOf } from './nodes.ts';
import { readinessOf } from './readiness.ts';
import { servicesOf } from './services.ts';
import { replicasOf, volumesOf } from './storage.ts';
import { TONES, tableOf } from './tones.ts';
import { troublesOf } from './troubles.ts';

/** What the status document does not contain. Each part is undefined while it is unavailable. */
export interface Details {
  readonly config?: ClusterConfig | undefined;
  readonly replication?: ReplicationResult | undefined;
}

/** `events` are the events that this node has retained. */
export function pageView(
  status: StatusDocument,
  events: readonly ClusterEvent[],
  { config, replication }: Details = {},
): PageView {
  const { state, reasons } = check(status, true);
  const { witness, rollingReboot, conditions = [] } = status;
  const troubles = troublesOf(status);
  const replicas = config === undefined ? [] : replicasOf(config, replication);
  const readiness = readinessOf(status);
  const view: PageView = {
    cluster: status.cluster,
    node: status.node,
    clock: clockTime(status.at, status.at),
    tone: { OK: 'good', WARNING: 'careful', CRITICAL: 'bad', UNKNOWN: 'bad' }[state] as Tone,
    verdict: state,
    reasons: reasonsOf(reasons, troubles),
    about: about(status),
    troubles,
    nodes: nodesOf(status, config, replicas),
    services: servicesOf(status, config, replicas),
    ...(readiness && { readiness }),
    ...(witness && { witness: witnessOf(witness) }),
    failovers: failoversOf(status, events),
    fences: tableOf(fenceRows(status, standingFences(status), TONES)),
    fencing: tableOf(fencingRows(status, TONES)),
    lockspaces: tableOf(lockspaceRows(status, TONES)),
    ...(missingDetails(status) && { isIncomplete: true }),
    hasConfig: config !== undefined,
    replicas,
    volumes: config === undefined ? [] : volumesOf(config),
    ...(rollingReboot?.state === 'running' && { rollingReboot: rollingReboot.remaining }),
    shuttingDown: conditions.some((one) => hasCode(one, 'shutdown.running', 'shutdown.blocked')),
    locked: status.locked !== undefined,
    maintenance: status.maintenance !== undefined,
  };
  // Names and agent output may contain any characters, but must fit on one line.
  return mapTexts(view, oneLine);
}

/** The reasons shown next to the verdict. If the problem list covers them all, only a count is shown. */
function reasonsOf(reasons: readonly string[], troubles: readonly Trouble[]): readonly string[] {
  if (reasons.length > 0) return reasons;
  const open = troubles.filter(({ isProblem }) => isProblem).length;
  if (open === 0 && troubles.length > 0) return ['Planned work is in progress'];
  return [`${open} ${open === 1 ? 'problem needs' : 'problems need'} attention`];
}

function about(status: StatusDocument): string {
  const { view, state, configVersion, version } = status;
  const file = `cluster.xml version ${configVersion}, Picket ${version}`;
  if (view === null) return `${state === 'joining' ? withoutView(status) : state}, ${file}`;
  return `${view.quorate ? 'quorate' : 'NOT QUORATE'}, coordinator ${view.coordinator}, view ${view.epoch}, ${file}`;
}

function witnessOf({ address, reachable }: WitnessStatus): Cell {
  return reachable
    ? { text: `${address} is reachable`, tone: 'good' }
    : { text: `${address} is unreachable`, tone: 'bad' };
}

/** Renders `picket status` as text: first the problems, then what runs where. */
import type { StatusDocument } from '#src/api/types/status.ts';
import { oneLine } from '#src/base/safe-text.ts';
import { advise } from '#src/conditions/advise.ts';
import { hasCode } from '#src/conditions/catalog.ts';
import { buildText } from '#src/conditions/format.ts';
import { picket } from '#src/conditions/picket.ts';
import { aftermath, failoverLine, isAway } from '#src/views/derived/failover.ts';
import { redundancy } from '#src/views/derived/redundancy.ts';
import { clockTime } from '../../conditions/times.ts';
import { columns, type Labeled, labeled, type OutputStyle, type Table, wrap } from '../columns.ts';
import { conditionsOf } from '../conditions.ts';
import { backupRows, backupsLine } from './backups.ts';
import { fenceRows, fencingRows, healthyFencingLine, lastFence, unarmed } from './fencing.ts';
import { healthyLockspacesLine, lockspaceRows } from './lockspaces.ts';
import { healthyNodesLine, nodeRows, nodeSentences } from './nodes.ts';
import { failures, problemSections } from './problems.ts';
import {
  readinessDetails,
  readinessImpact,
  readinessNote,
  readinessProblems,
  trialLines,
} from './readiness.ts';
import { serviceCounts, serviceRows, serviceSummary } from './services.ts';
import { mixedVersions } from './versions.ts';

const FENCES_SHOWN = 5;
const OUTCOMES_SHOWN = 3;

/** A block of lines, usually with a heading. */
type Section = readonly string[];

/** Without `--all`, the text fits on a screen: healthy parts take one line each, and each cause appears once. */
export function statusText(status: StatusDocument, style: OutputStyle): string {
  return [
    header(status, style),
    style.all === true || isAway(status) ? failoverLines(status, style) : [],
    ...problemSections(status, style),
    ...(style.all === true ? wholeTables(status, style) : shortTables(status, style)),
  ]
    .filter((section) => section.length > 0)
    .map((section) => section.join('\n'))
    .join('\n\n');
}

function wholeTables(status: StatusDocument, style: OutputStyle): readonly Section[] {
  const { palette, width } = style;
  return [
    table('Nodes', nodeRows(status, palette), style),
    columns(labeled([['Versions:', mixedVersions(status)]], palette.heading), width, 0),
    table('Fencing', fencingRows(status, palette), style),
    table('Lockspaces', lockspaceRows(status, palette), style),
    table(serviceTitle(status), serviceRows(status, palette), style),
    table('Backups', backupRows(status, palette), style),
    table('Recent fences', fenceRows(status, status.fences.slice(0, FENCES_SHOWN), palette), style),
  ];
}

/** Tables for the parts that need attention, followed by one line for each healthy part. */
function shortTables(status: StatusDocument, style: OutputStyle): readonly Section[] {
  const { palette, width } = style;
  const nodes = healthyNodesLine(status);
  const fencing = healthyFencingLine(status);
  const lockspaces = healthyLockspacesLine(status);
  const after = aftermath(status);
  const balance =
    status.rebalance &&
    advise`${status.rebalance.node} runs all services. To spread the guests by live migration, run: ${picket('rebalance')}`;
  const healthy: readonly Labeled[] = [
    ['Nodes:', nodes],
    ['Versions:', mixedVersions(status)],
    ['Fencing:', fencing],
    ['Lockspaces:', lockspaces],
    ['Backups:', backupsLine(status)],
    ['Last failover:', isAway(status) ? undefined : failoverLine(status)],
    ['Recovery:', after?.text, after?.steps],
    ['Balance:', balance?.text, balance?.steps],
    ['Last fence:', lastFence(status)],
  ];
  return [
    services(status, style),
    nodes === undefined ? table('Nodes', nodeSentences(status, palette), style) : [],
    fencing === undefined ? table('Fencing', unarmed(status, palette), style) : [],
    lockspaces === undefined ? table('Lockspaces', lockspaceRows(status, palette), style) : [],
    columns(labeled(healthy, palette.heading), width, 0),
  ];
}

function services(status: StatusDocument, style: OutputStyle): Section {
  const { palette, width } = style;
  const explained = new Set([
    ...failures(status).map(({ id }) => id),
    ...status.waits.flatMap(({ service }) => service ?? []),
    ...frozenInWarnings(status),
  ]);
  const { perNode, rows, unlisted } = serviceSummary(status, explained, palette);
  if (perNode === '') return table(serviceTitle(status), rows, style);
  return [
    palette.heading(serviceTitle(status)),
    ...columns([[{ text: `${perNode} (full list: picket status --all)` }]], width, 2),
    ...columns(rows, width, 2),
    ...(unlisted === 0 ? [] : [`  and ${unlisted} more`]),
  ];
}

/** The frozen services for which a warning already shows the remedy. */
function frozenInWarnings(status: StatusDocument): readonly string[] {
  const isWarned = conditionsOf(status).some((one) => hasCode(one, 'service.frozen'));
  return status.services.flatMap(({ id, frozen }) => (isWarned && frozen ? [id] : []));
}

function header(status: StatusDocument, style: OutputStyle): readonly string[] {
  const { palette, width } = style;
  const { view, at } = status;
  const name = `Cluster ${palette.heading(status.cluster)}`;
  const digest = status.configDigest === undefined ? '' : ` (${status.configDigest.slice(0, 12)})`;
  const build = status.commit === undefined ? '' : `, Picket ${buildText(status.version, status.commit)}`;
  const source = `config version ${status.configVersion}${digest}, reported by ${status.node} at ${clockTime(at, at)}${build}`;
  if (view === null) {
    const state = status.state === 'joining' ? withoutView(status) : status.state;
    return [`${name}: ${palette.careful(state)}`, source];
  }
  const quorum = view.quorate ? palette.good('quorate') : palette.bad('NOT QUORATE');
  const leaving = status.state === 'leaving' ? `, ${palette.careful(`${status.node} is leaving`)}` : '';
  const missing = redundancy(status);
  const lines = [`${name}: ${quorum}, coordinator ${view.coordinator}, view ${view.epoch}${leaving}`, source];
  const modes = [status.maintenance && 'MAINTENANCE', status.locked && 'LOCKED'].filter(
    (mode) => mode !== undefined,
  );
  if (modes.length > 0) lines.push(palette.bad(modes.join(', ')));
  if (!view.quorate || !view.mayStart) {
    const starts = view.mayStart ? '' : 'service starts are blocked: ';
    lines.push(...wrap(oneLine(`${starts}${view.reason}`), width).map(palette.bad));
  }
  if (missing !== undefined)
    lines.push(...wrap(oneLine(missing.text), width, missing.steps).map(palette.bad));
  const trials = trialLines(status, style.all).flatMap((line) => wrap(oneLine(line), width).map(palette.dim));
  return [...lines, ...readinessLines(status, style), ...trials];
}

function readinessLines(status: StatusDocument, { palette, width, all }: OutputStyle): readonly string[] {
  const note = readinessNote(status);
  if (note !== undefined)
    return wrap(oneLine(note), width).map(status.readiness?.state === 'ready' ? palette.good : palette.dim);
  const outcomes = [
    ...readinessProblems(status),
    ...readinessImpact(status).map((text) => ({ text, causes: [] })),
  ];
  const shown = all === true ? outcomes : outcomes.slice(0, OUTCOMES_SHOWN);
  const lines = shown.flatMap(({ text, causes = [] }) => {
    const details = readinessDetails(all === true ? causes : causes.slice(0, OUTCOMES_SHOWN)).map(
      ({ title, ...cell }) => [{ text: title, paint: palette.dim }, cell],
    );
    return [...wrap(oneLine(text), width).map(palette.careful), ...columns(details, width, 2)];
  });
  const hidden = outcomes.length - shown.length;
  return hidden === 0 ? lines : [...lines, `${hidden} more not shown; run: picket status --all`];
}

export function withoutView({ viewEnded, at }: StatusDocument): string {
  return viewEnded === undefined
    ? 'joining: no view of the cluster yet'
    : `no view of the cluster since ${clockTime(viewEnded, at)}`;
}

function serviceTitle(status: StatusDocument): string {
  const known = status.services.find(({ lastKnown }) => lastKnown !== undefined)?.lastKnown;
  if (known !== undefined) {
    const when = clockTime(known.at, status.at);
    return `Services, last known state at ${when} (none are started while this node waits)`;
  }
  const parts = serviceCounts(status).map(([state, count]) => `${count} ${state}`);
  return parts.length === 0 ? 'Services' : `Services: ${parts.join(', ')}`;
}

function table(title: string, rows: Table, { palette, width }: OutputStyle): readonly string[] {
  return rows.length === 0 ? [] : [palette.heading(title), ...columns(rows, width, 2)];
}

function failoverLines(status: StatusDocument, { width }: OutputStyle): readonly string[] {
  const line = failoverLine(status);
  return line === undefined ? [] : wrap(line, width);
}

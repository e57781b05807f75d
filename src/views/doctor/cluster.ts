/** Checks the cluster using the status documents of its members: missing nodes, fencing, links and waits. */
import type { State } from '#src/api/state-condition.ts';
import type { PortReport } from '#src/api/types/doctor.ts';
import type { NodeStatus, ServiceStatus, StatusDocument } from '#src/api/types/status.ts';
import { duration } from '#src/base/elapsed-time.ts';
import { hasCode, identityOf } from '#src/conditions/catalog.ts';
import { type Finding, finding } from '#src/conditions/findings.ts';
import { listed } from '#src/conditions/format.ts';
import { concerns, condition, isClusterWide } from '#src/conditions/full-catalog.ts';
import { missingDetails } from '#src/conditions/incomplete.ts';
import { picket, startDaemon } from '#src/conditions/picket.ts';
import { endingText } from '#src/conditions/reported-remedies.ts';
import { commandLine, type Step } from '#src/conditions/step.ts';
import type { Area, Condition } from '#src/conditions/types.ts';
import { SNAPSHOT_SERVICE } from '#src/config/edit/held-guests.ts';
import { FORGOTTEN, isTransient, TRANSIENT_MS } from '#src/views/derived/errors.ts';
import { addsDetail } from '#src/views/derived/readiness.ts';
import { explains, fencingStates, statesOf } from '#src/views/derived/states.ts';
import { conditionsOf, waitsOf } from '../conditions.ts';
import { readinessNote } from '../status/readiness.ts';
import { drillFindings } from './drills.ts';
import { asStep, findingOf, type HealthyArea } from './finding.ts';
import { healthyLinks, linkFindings } from './links.ts';
import { witnessFindings } from './ports.ts';
import { survivedPowerLosses } from './power-loss.ts';

/** `status` is from the queried node. `all` is from every member that responded, including that node. */
export function clusterFindings(
  status: StatusDocument,
  all: readonly StatusDocument[],
  ports?: PortReport,
): readonly Finding[] {
  // A test that has just run is more recent than the periodic one.
  const isRetested = (one: Condition): boolean =>
    hasCode(one, 'link.tcp-blocked') &&
    ports?.tests.some(({ from, to }) => to === one.node && from === one.nodes?.[0]) === true;
  return [
    ...shownStates(status).map(stateFinding),
    ...status.nodes.flatMap(untested),
    ...drillFindings(status),
    ...status.nodes.flatMap((node) => standby(node, status)),
    ...disabledFindings(status),
    ...linkFindings(all),
    ...distinct(all).flatMap(([one, reporter]) => {
      if (hasOwnFinding(one, reporter, status, all) || isRetested(one)) return [];
      if (hasCode(one, 'witness.unreachable') && reporter.witness) return witnessFindings(reporter);
      const found = one.kind === 'wait' ? waitFindings(one, reporter) : warningFindings(one, reporter);
      return found.map((shown) => withManualRemedy(shown, one));
    }),
  ];
}

/** Returns each distinct condition, paired with the status document of the first member that reports it. */
function distinct(all: readonly StatusDocument[]): readonly (readonly [Condition, StatusDocument])[] {
  const seen = new Set<string>();
  return all.flatMap((status) => {
    const identity = (one: Condition): string => {
      const { kind, node = kind === 'warning' ? status.node : '' } = one;
      // Both members report a split brain, and it is not specific to either of them.
      return identityOf({ ...one, node: isClusterWide(one) || hasCode(one, 'drbd.split-brain') ? '' : node });
    };
    const fresh = conditionsOf(status).filter(
      (one) => !seen.has(identity(one)) && !all.some(({ node }) => node === one.reportedBy),
    );
    for (const one of fresh) seen.add(identity(one));
    return fresh.map((one) => [one, status] as const);
  });
}

/** Whether another `picket doctor` check already reports the condition, usually in more detail. */
function hasOwnFinding(
  one: Condition,
  reporter: StatusDocument,
  queried: StatusDocument,
  all: readonly StatusDocument[],
): boolean {
  if (hasCode(one, 'node.has-errors')) return all.some(({ node }) => node === one.node);
  if (hasCode(one, 'clock.skew', 'link.port-blocked')) return all.length > 1;
  // Each node reports that its peer uses a different version.
  if (hasCode(one, 'config.version-differs')) return reporter.node !== queried.node;
  if (hasCode(one, 'fence.device-failed'))
    return reporter.nodes.some((node) => node.name === one.node && fencingStates(node, reporter).length > 0);
  return one.link !== undefined || hasCode(one, 'service.frozen', 'service.flapping', 'node.standby');
}

/** Omits the states that are transient, or that a wait or another state reports in more detail. */
function shownStates(status: StatusDocument): readonly State[] {
  const waits = waitsOf(status);
  return statesOf(status).filter((one) => {
    // The summary has a wait for a lost node only after its fence has failed.
    if (hasCode(one, 'node.lost') && !missingDetails(status)) return false;
    if (hasCode(one, 'redundancy.lost', 'redundancy.reduced', 'service.unknown')) return false;
    const isRecent = hasCode(one, 'service.down') && status.at - (one.since ?? 0) < TRANSIENT_MS;
    if (isRecent || hasCode(one, 'service.in-transition') || !addsDetail(one)) return false;
    return hasCode(one, 'quorum.missing') || !waits.some((wait) => explains(wait, one));
  });
}

function stateFinding(one: State): Finding {
  const { node = '', text, since, steps, causes } = one;
  const fix = steps.length === 0 ? causes?.[0]?.fix : undefined;
  return findingOf(one, {
    // The node of `failover.not-ready` is only assumed to fail.
    ...(causes !== undefined && { nodes: [], isUnreplicated: causes.every(({ kind }) => kind === 'data') }),
    text: fix === undefined ? text : `${text} (${fix})`,
    since,
    steps: hasCode(one, 'service.failed') ? steps : oneLine(steps, picket('status')),
    ...symptomOf(one, node),
  });
}

function untested({ name, fencing }: NodeStatus): readonly Finding[] {
  if (fencing?.armed !== 'yes' || fencing.proven !== null) return [];
  return [
    finding('fence.untested', name, `fencing of ${name} has never been tested`, [
      picket('fence', name, '--test'),
    ]),
  ];
}

function isRebootPending({ reboot }: NodeStatus): boolean {
  return reboot?.failed === null;
}

/** Reports a standby node. Once it is drained, no wait mentions it, but it still cannot accept services. */
function standby(node: NodeStatus, status: StatusDocument): readonly Finding[] {
  const { name, standby: directive } = node;
  if (
    directive === undefined ||
    isRebootPending(node) ||
    status.waits.some(({ since }) => since === directive.since)
  )
    return [];
  const { who, since } = directive;
  return [findingOf(condition('node.standby', { node: name, who, since }), { since }, status)];
}

function waitFindings(wait: Condition, status: StatusDocument): readonly Finding[] {
  if (isTransient(wait, status)) return [];
  const { at, node, nodes } = status;
  const { text: what, area, since = at, ends = [], steps } = wait;
  const lines = steps.map(commandLine);
  const rebooting = nodes.find(
    (one) => isRebootPending(one) && lines.includes(commandLine(picket('online', one.name))),
  )?.name;
  // The suggested commands are not shown, because they would cancel the reboot or fence the node before it is drained.
  if (rebooting !== undefined) {
    const steps = [picket('why', rebooting)];
    return [findingOf(wait, { area: 'services', nodes: [rebooting], text: what, since, steps }, status)];
  }
  const text = steps.length === 0 ? `${what} (${endingText(ends)})` : `${what}${firstTry(wait, status)}`;
  const offline = nodes.find(({ name, peer }) => peer !== 'self' && peer !== 'up' && concerns(wait, name));
  const otherwise = offline === undefined ? fallback(area, node) : startDaemon(offline.name);
  return [findingOf(wait, { nodes: [], text, since, steps: oneLine(steps, otherwise) }, status)];
}

/** A node that is missing at startup may only need its daemon started, which is worth trying before a power-off. */
function firstTry({ steps }: Condition, { view }: StatusDocument): string {
  const off = steps.flatMap(({ condition }) => (condition?.kind === 'node-is-off' ? condition.node : []));
  if (view !== null || off.length === 0) return '';
  return `; if ${listed(off)} ${off.length === 1 ? 'is' : 'are'} powered on, run there: systemctl start picket`;
}

function warningFindings(warning: Condition, status: StatusDocument): readonly Finding[] {
  const { area, node = status.node, action } = warning;
  const steps = action ? [action] : oneLine(warning.steps, fallback(area, node));
  return [findingOf({ ...warning, node }, { steps, ...symptomOf(warning, node) })];
}

function symptomOf(warning: Condition, node: string): Pick<Finding, 'symptom' | 'isUnreplicated'> {
  if (hasCode(warning, 'fence.device-failed', 'fence.unarmed', 'fence.partly-armed')) {
    const effect = `a fence device of ${node} is unreachable, so fencing ${node} may fail`;
    return { symptom: { kind: 'fence-device', of: node, effect } };
  }
  if (hasCode(warning, 'ping.failed'))
    return { symptom: { kind: 'unreachable', from: node, effect: `${node} cannot reach a ping target` } };
  // A failed disk, which these warnings also report, has a finding of its own.
  const isDegraded = hasCode(warning, 'resource.degraded') && warning.drbd !== undefined;
  return isDegraded || hasCode(warning, 'drbd.copy-unusable') ? { isUnreplicated: true } : {};
}

/** No command restores a node's power or corrects a password file, so such a remedy becomes part of the text. */
function withManualRemedy(shown: Finding, one: Condition): Finding {
  const { kind, node, ends = [] } = one;
  const first = ends.find(({ manual }) => kind === 'warning' || manual);
  if (node === undefined || first === undefined || first.steps.length > 0) return shown;
  const text = `${shown.text} (${first.text})`;
  if (hasCode(one, 'fence.device-failed')) return { ...shown, text };
  return hasCode(one, 'fence.failed', 'power.not-restored')
    ? { ...shown, text, steps: [picket('why', node)] }
    : shown;
}

/** Reduces alternative steps to the first one that has no precondition. */
function oneLine(steps: readonly Step[], otherwise: Step): readonly Step[] {
  if (steps.length === 0) return [otherwise];
  const [first, second] = steps.map(({ command }) => command.join(' '));
  // These pairs are sequences: a copied key requires a restart, a firewalld rule must be made permanent, a new host
  // key must be accepted, and a cleaned-up service must be enabled again.
  const isSequence =
    /^(?:scp|firewall-cmd|ssh-keygen -R) /.test(first ?? '') ||
    second === first?.replace('picket disable ', 'picket enable ');
  if (isSequence) return steps.slice(0, 2);
  const best = steps.find(({ condition }) => condition === undefined) ?? steps[0];
  return best === undefined ? [] : [best];
}

function fallback(area: Area, node: string): Step {
  const commands: Partial<Record<Area, string>> = {
    disk: 'df -h /var/lib/picket',
    'cluster.xml': 'picket check',
  };
  return asStep(commands[area] ?? 'picket status', node);
}

function withReadiness(well: HealthyArea, status: StatusDocument): HealthyArea {
  const note = status.readiness?.state === 'ready' ? readinessNote(status) : undefined;
  return note === undefined ? well : { ...well, text: `${well.text}. ${note}` };
}

/** The readiness is omitted below an error, which the periodic checks may not have detected yet. */
export function healthyClusterAreas(
  status: StatusDocument,
  findings: readonly Finding[] = [],
): readonly HealthyArea[] {
  const { nodes, view, at, configVersion } = status;
  if (view === null || missingDetails(status)) return [];
  const armed = nodes.filter(({ fencing: state }) => state?.armed === 'yes');
  const tested = armed.flatMap(({ fencing: state }) => state?.proven?.at ?? []);
  const proof = tested.length === 0 ? '' : `, tested ${duration(at - Math.min(...tested))} ago`;
  const members = listed(view.members);
  const hasError = findings.some(({ severity }) => severity === 'error');
  return [
    ...(armed.length > 0
      ? [{ area: 'fencing', text: `${listed(armed.map(({ name }) => name))} can be fenced${proof}` } as const]
      : []),
    ...survivedPowerLosses(status),
    { area: 'cluster.xml', text: `version ${configVersion} is active on ${members}` },
    ...(view.quorate ? [{ area: 'quorum', text: `quorate with ${members}` } as const] : []),
    ...healthyLinks(status),
    ...healthyServices(status).map((well) => (hasError ? well : withReadiness(well, status))),
  ];
}

/** Checks for services that have been disabled for a long time. */
function disabledFindings({ services, at }: StatusDocument): readonly Finding[] {
  return services
    .filter(({ state, since }) => state === 'disabled' && at - since > FORGOTTEN)
    .map(({ id, since, why }) => {
      const [text, step] = id.startsWith(SNAPSHOT_SERVICE)
        ? [`${id} still holds the disks of a snapshot`, picket('disk', 'list')]
        : [`${id} is disabled: ${why}`, picket('enable', id)];
      return finding('service.disabled', undefined, text, [step], { since });
    });
}

function healthyServices(status: StatusDocument): readonly HealthyArea[] {
  if (status.view === null || status.services.length === 0) return [];
  const { members } = status.view;
  // The ledger keeps the last state of a lost node's services until that node is fenced.
  const stateOf = ({ state, owner }: ServiceStatus): string =>
    owner === null || members.includes(owner) ? state : `on ${owner}, which is lost`;
  const states = [...Map.groupBy(status.services, stateOf)];
  const counts = states.toSorted(([, a], [, b]) => b.length - a.length);
  return [{ area: 'services', text: counts.map(([state, all]) => `${all.length} ${state}`).join(', ') }];
}

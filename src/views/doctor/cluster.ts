/** Judges the cluster by the status documents of its members: who is missing, fencing, links, what is waited for. Pure. */

import type { NodeStatus, StatusDocument } from '#src/api/types/status.ts';
import { alternatives } from '#src/conditions/advise.ts';
import { concerns, hasCode } from '#src/conditions/catalog.ts';
import { conditionsOf, legacy, legacyIdentity } from '#src/conditions/legacy.ts';
import { picket, startDaemon } from '#src/conditions/picket.ts';
import { commandLine, type Step } from '#src/conditions/step.ts';
import type { Area, Condition } from '#src/conditions/types.ts';
import { by, listed } from '#src/conditions/words.ts';
import { duration } from '#src/config/lengths-of-time.ts';
import type { Millis } from '#src/host/ports.ts';
import { whyAway } from '../status/nodes.ts';
import { asStep, type Finding, FORGOTTEN, type Well } from './finding.ts';
import { linkFindings, linksWell } from './links.ts';
import { serviceFindings, servicesWell } from './services.ts';

/** What passes by itself within that time is no news. */
const PASSING: Millis = 60_000;

/** `status`: of the node that was asked; `all`: of every member that answered, that one included. */
export function clusterFindings(status: StatusDocument, all: readonly StatusDocument[]): readonly Finding[] {
  return [
    ...status.nodes.flatMap((node) => missing(node, status)),
    ...undecided(status),
    ...status.nodes.flatMap(fencing),
    ...status.nodes.flatMap((node) => standby(node, status)),
    ...serviceFindings(status),
    ...linkFindings(all),
    ...distinct(all).flatMap(([one, reporter]) => {
      if (hasOwnFinding(one, reporter, status, all)) return [];
      return one.kind === 'wait' ? waited(one, reporter) : warned(one, reporter);
    }),
  ];
}

/** Each condition once, with the status of the first member that reports it. */
function distinct(all: readonly StatusDocument[]): readonly (readonly [Condition, StatusDocument])[] {
  const isTyped = all.every(({ conditions }) => conditions !== undefined);
  const seen = new Set<string>();
  return all.flatMap((status) => {
    const identity = (one: Condition): string => {
      const { code, kind, node = kind === 'warning' ? status.node : '', service, resource, device } = one;
      if (!isTyped) return legacyIdentity(one);
      // Both members report a split brain, and neither is the one that it is about.
      return [code, hasCode(one, 'drbd.split-brain') ? '' : node, service, resource, device].join('\n');
    };
    const fresh = conditionsOf(status).filter(
      (one) => !seen.has(identity(one)) && !all.some(({ node }) => node === one.reportedBy),
    );
    for (const one of fresh) seen.add(identity(one));
    return fresh.map((one) => [one, status] as const);
  });
}

/** Whether another check of doctor reports the condition, usually in more detail. */
function hasOwnFinding(
  one: Condition,
  reporter: StatusDocument,
  asked: StatusDocument,
  all: readonly StatusDocument[],
): boolean {
  if (hasCode(one, 'clock.skew')) return all.length > 1;
  // Both sides report that the other one uses a different version.
  if (hasCode(one, 'config.version-differs')) return reporter.node !== asked.node;
  if (hasCode(one, 'fence.device-failed'))
    return reporter.nodes.some((node) => node.name === one.node && isUnarmed(node));
  return one.link !== undefined || hasCode(one, 'service.frozen', 'service.flapping', 'node.standby');
}

/** A lost node is waited for: that says more. */
function missing(node: NodeStatus, { view }: StatusDocument): readonly Finding[] {
  const { name, local, standing, peer, since } = node;
  if (local || view === null || view.members.includes(name) || standing === 'lost' || standing === 'held')
    return [];
  const isUp = peer === 'up' || peer === 'late';
  const cause = whyAway(node);
  const text = isUp
    ? `${name} is up, but no member yet`
    : `${name} is away${cause === '' ? '' : ` (${cause})`}: nothing can move there when another node dies`;
  // It may be booting, or have no power yet.
  const condition = { kind: 'repaired', what: `${name} has booted and does not join by itself` } as const;
  const start = { ...startDaemon(name), ...((standing === 'fenced' || isToReboot(node)) && { condition }) };
  const steps = [isUp ? asStep('picket status', name) : start];
  return [{ area: 'daemon', severity: 'error', nodes: [name], text, since, steps }];
}

/** Without a majority, or without any view though nothing is waited for. */
function undecided({ view, waits, node, nodes }: StatusDocument): readonly Finding[] {
  if (view?.quorate === true || (view === null && waits.length > 0)) return [];
  const text =
    view === null
      ? `${node} has no view of the cluster yet`
      : `no majority, so nothing is started: ${view.reason}`;
  const away = nodes.find(({ name }) => name !== node && view?.members.includes(name) !== true);
  const start = away === undefined ? asStep('picket status', node) : startDaemon(away.name);
  const since = away === undefined ? {} : { since: away.since };
  return [{ area: 'quorum', severity: 'error', nodes: [], text, ...since, steps: [start] }];
}

function fencing({ name, fencing: state }: NodeStatus): readonly Finding[] {
  // Whoever is alone misses the other node, not a fence device.
  if (state === undefined || state.armed === 'unknown' || (state.alone ?? legacy.isAlone(state.why)))
    return [];
  const about = { area: 'fencing', nodes: [name], steps: [picket('fence', name, '--test')] } as const;
  if (state.armed === 'no')
    return [{ ...about, severity: 'error', text: `${name} can't be fenced: ${state.why}` }];
  if (state.armed === 'partly')
    return [{ ...about, severity: 'error', text: `not every node can fence ${name}: ${state.why}` }];
  if (state.proven === null)
    return [{ ...about, severity: 'warning', text: `fencing ${name} has never been tested` }];
  return [];
}

function isToReboot({ reboot }: NodeStatus): boolean {
  return reboot?.failed === null;
}

/** A node that is empty waits for nothing any more, and takes nothing either. */
function standby(node: NodeStatus, { at, waits }: StatusDocument): readonly Finding[] {
  const { name, standby: said } = node;
  if (said === undefined || isToReboot(node) || waits.some(({ since }) => since === said.since)) return [];
  const severity = at - said.since < FORGOTTEN ? 'warning' : 'error';
  const text = `${name} is in standby${by(said.who)}: it takes no services, also when another node fails`;
  const steps = [picket('online', name)];
  return [{ area: 'services', severity, nodes: [name], text, since: said.since, steps }];
}

function waited(wait: Condition, status: StatusDocument): readonly Finding[] {
  const { at, node, nodes, view } = status;
  const { text: what, area, since = at, until = null, ends = [], steps } = wait;
  const isComplete = view !== null && nodes.every(({ standing }) => standing === 'member');
  if (isComplete && steps.length === 0 && (until !== null || at - since < PASSING)) return [];
  // A wait that an operator has caused is intended until it has lasted long enough to be forgotten.
  const severity = wait.severity === 'warning' && at - since < FORGOTTEN ? 'warning' : 'error';
  const typed = steps.map(commandLine);
  const rebooting = nodes.find(
    (one) => isToReboot(one) && typed.includes(commandLine(picket('online', one.name))),
  );
  // Its commands call the reboot off, or don't wait until the node is empty.
  if (rebooting !== undefined) {
    const { name } = rebooting;
    return [{ area: 'services', severity, nodes: [name], text: what, since, steps: [picket('why', name)] }];
  }
  const text =
    steps.length === 0
      ? `${what} (ends when: ${alternatives(ends).text})`
      : `${what}${firstTry(wait, status)}`;
  const away = nodes.find(({ name, peer }) => peer !== 'self' && peer !== 'up' && concerns(wait, name));
  const otherwise = away === undefined ? fallback(area, node) : startDaemon(away.name);
  return [{ area, severity, nodes: [], text, since, steps: oneLine(steps, otherwise) }];
}

/** A node that is missed at the start may only need its daemon: nobody should look for its power switch first. */
function firstTry({ steps }: Condition, { view }: StatusDocument): string {
  const off = steps.flatMap(({ condition }) => (condition?.kind === 'node-is-off' ? condition.node : []));
  if (view !== null || off.length === 0) return '';
  return `; if ${listed(off)} ${off.length === 1 ? 'has' : 'have'} power, type there: systemctl start picket`;
}

function warned(warning: Condition, status: StatusDocument): readonly Finding[] {
  const { area, node = status.node, text, summary = text, action, steps } = warning;
  const severity = warning.severity === 'error' ? 'error' : 'warning';
  return [
    {
      area,
      severity,
      nodes: [node],
      text: summary,
      steps: action ? [action] : oneLine(steps, fallback(area, node)),
    },
  ];
}

function isUnarmed({ fencing: state }: NodeStatus): boolean {
  return state?.armed === 'no' || state?.armed === 'partly';
}

/** Steps that are alternatives come down to the first, best one without a condition. */
function oneLine(steps: readonly Step[], otherwise: Step): readonly Step[] {
  if (steps.length === 0) return [otherwise];
  const [first, second] = steps.map(({ command }) => command.join(' '));
  // A copied key has to be used, and what was cleaned up is to run again.
  const isSequence =
    first?.startsWith('scp ') || second === first?.replace('picket disable ', 'picket enable ');
  if (isSequence) return steps.slice(0, 2);
  const best = steps.find(({ condition }) => condition === undefined) ?? steps[0];
  return best === undefined ? [] : [best];
}

function fallback(area: Area, node: string): Step {
  switch (area) {
    case 'disk':
      return asStep('df -h /var/lib/picket', node);
    case 'cluster.xml':
      return asStep('picket check', node);
    default:
      return asStep('picket status', node);
  }
}

export function clusterWell(status: StatusDocument): readonly Well[] {
  const { nodes, view, at, configVersion } = status;
  if (view === null) return [];
  const armed = nodes.filter(({ fencing: state }) => state?.armed === 'yes');
  const tested = armed.flatMap(({ fencing: state }) => state?.proven?.at ?? []);
  const proof = tested.length === 0 ? '' : `, tested ${duration(at - Math.min(...tested))} ago`;
  const members = listed(view.members);
  return [
    ...(armed.length > 0
      ? [{ area: 'fencing', text: `${listed(armed.map(({ name }) => name))} can be fenced${proof}` } as const]
      : []),
    { area: 'cluster.xml', text: `version ${configVersion} is in force on ${members}` },
    ...(view.quorate ? [{ area: 'quorum', text: `${members} may decide` } as const] : []),
    ...linksWell(status),
    ...servicesWell(status),
  ];
}

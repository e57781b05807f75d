/** Judges the cluster by the status documents of its members: who is missing, fencing, links, what is waited for. Pure. */

import type { NodeStatus, StatusDocument, Wait } from '#src/api/types/status.ts';
import { picket, startDaemon } from '#src/conditions/picket.ts';
import { commandLine, type Step } from '#src/conditions/step.ts';
import type { Area } from '#src/conditions/types.ts';
import { listed } from '#src/conditions/words.ts';
import { duration } from '#src/config/lengths-of-time.ts';
import type { Millis } from '#src/host/ports.ts';
import { whyAway } from '../status/nodes.ts';
import { asStep, type Finding, FORGOTTEN, type Well, withoutWayOut } from './finding.ts';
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
    ...once(all.flatMap((one) => one.waits.flatMap((wait) => waited(wait, one)))),
    ...once(
      all.flatMap((one) =>
        one.warnings
          .filter((text) => !isToldOtherwise(text, all))
          .flatMap((text) => warned(text, one, status)),
      ),
    ),
  ];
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

const ALONE = 'no other node is here to fence it';

function fencing({ name, fencing: state }: NodeStatus): readonly Finding[] {
  // Whoever is alone misses the other node, not a fence device.
  if (state === undefined || state.armed === 'unknown' || state.why === ALONE) return [];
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

/** Whether the wait is for the end of what an operator has ordered: it began with the order. */
function isMeant({ since }: Wait, { locked, maintenance, nodes, at }: StatusDocument): boolean {
  const reboots = nodes.filter(isToReboot).map(({ reboot }) => reboot);
  const orders = [locked, maintenance, ...nodes.map(({ standby }) => standby), ...reboots];
  return at - since < FORGOTTEN && orders.some((said) => said?.since === since);
}

/** A node that is empty waits for nothing any more, and takes nothing either. */
function standby(node: NodeStatus, { at, waits }: StatusDocument): readonly Finding[] {
  const { name, standby: said } = node;
  if (said === undefined || isToReboot(node) || waits.some(({ since }) => since === said.since)) return [];
  const severity = at - said.since < FORGOTTEN ? 'warning' : 'error';
  const text = `${name} is in standby${said.who === '' ? '' : ` by ${said.who}`}: it takes no services, also when another node fails`;
  const steps = [picket('online', name)];
  return [{ area: 'services', severity, nodes: [name], text, since: said.since, steps }];
}

function waited(wait: Wait, status: StatusDocument): readonly Finding[] {
  const { what, since, until, ends, steps = [] } = wait;
  const { at, node, nodes, view } = status;
  // Told with the service itself.
  if (/ does not stay up on /.test(what)) return [];
  const isComplete = view !== null && nodes.every(({ standing }) => standing === 'member');
  if (isComplete && steps.length === 0 && (until !== null || at - since < PASSING)) return [];
  const severity = isMeant(wait, status) ? 'warning' : 'error';
  const typed = steps.map(commandLine);
  const rebooting = nodes.find(
    (one) => isToReboot(one) && typed.includes(commandLine(picket('online', one.name))),
  );
  // Its commands call the reboot off, or don't wait until the node is empty.
  if (rebooting !== undefined) {
    const { name } = rebooting;
    return [{ area: 'services', severity, nodes: [name], text: what, since, steps: [picket('why', name)] }];
  }
  const text = steps.length === 0 ? `${what} (ends when: ${ends})` : `${what}${firstTry(wait, status)}`;
  const area = areaOf(what);
  const away = nodes.find(({ name, peer }) => peer !== 'self' && peer !== 'up' && names(what, name));
  const otherwise = away === undefined ? fallback(area, node) : startDaemon(away.name);
  return [{ area, severity, nodes: [], text, since, steps: oneLine(steps, otherwise) }];
}

/** A node that is missed at the start may only need its daemon: nobody should look for its power switch first. */
function firstTry({ steps = [] }: Wait, { view }: StatusDocument): string {
  const off = steps.flatMap(({ condition }) => (condition?.kind === 'node-is-off' ? condition.node : []));
  if (view !== null || off.length === 0) return '';
  return `; if ${listed(off)} ${off.length === 1 ? 'has' : 'have'} power, type there: systemctl start picket`;
}

function names(text: string, node: string): boolean {
  return text.split(/[\s,:;()]+/).includes(node);
}

/** What has a finding of its own: links, services, nodes in standby; clocks, too, where the other nodes have told theirs. */
function isToldOtherwise(text: string, all: readonly StatusDocument[]): boolean {
  if (/^link | frozen(?: by \S+)?: not monitored| in standby(?: by \S+)?: it takes no /.test(text))
    return true;
  return all.length > 1 && text.startsWith('the clock of ');
}

function warned(
  full: string,
  { advice = [], nodes, node }: StatusDocument,
  asked: StatusDocument,
): readonly Finding[] {
  // Others name the node that has told it to them.
  const teller = nodes.find(({ name }) => full.startsWith(`${name}: `))?.name;
  const text = teller === undefined ? full : full.slice(teller.length + 2);
  // Both sides find that the other one uses another version.
  if (node !== asked.node && / uses version \d+ of cluster\.xml/.test(text)) return [];
  // Told with the node that can't be fenced.
  const device = /^fence device \S+ of (\S+) does not work/.exec(text)?.[1];
  if (device !== undefined && nodes.some((one) => one.name === device && isUnarmed(one))) return [];
  const steps = advice.find(({ warning }) => warning === full)?.steps ?? [];
  const typed = /(?:run|then): ([a-z][\w-]+ [\w ./:@-]+)$/.exec(text)?.[1];
  const area = areaOf(text);
  const otherwise =
    typed !== undefined
      ? asStep(typed, node)
      : device !== undefined
        ? picket('fence', device, '--test')
        : fallback(area, /^(\S+) can't store /.exec(text)?.[1] ?? node);
  const about = nodes.find(({ name }) => text.startsWith(`${name} `))?.name ?? teller ?? node;
  const difference = diffFirst(steps);
  if (difference !== undefined)
    return [{ area, severity: 'error', nodes: [about], text, steps: [difference] }];
  // What is over needs nobody now.
  const severity = device === undefined && !/ stood still for /.test(text) ? 'error' : 'warning';
  return [
    { area, severity, nodes: [about], text: withoutWayOut(text, steps), steps: oneLine(steps, otherwise) },
  ];
}

/** Whether a changed cluster.xml is to be used or dropped depends on its changes, which somebody may have left half written. */
function diffFirst(steps: readonly Step[]): Step | undefined {
  const [push, restore] = ['push', 'restore'].map((verb) =>
    steps.find(({ command: [, area, word] }) => area === 'config' && word === verb),
  );
  if (push === undefined || restore === undefined) return undefined;
  return asStep(['picket', 'config', 'diff', ...push.command.slice(3)], push.on);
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

/** Only where a text is shown depends on this, and what is looked at when it names no command. */
const SUBJECTS: readonly (readonly [pattern: RegExp, area: Area])[] = [
  [/^service:|^vm:/, 'services'],
  [/key file/, 'key file'],
  [/^the clock of/, 'clocks'],
  [/can't store|disk under|noted on disk|ledger/, 'disk'],
  [/DRBD|lockspace|lock manager/, 'storage'],
  [/cluster\.xml|config_version/, 'cluster.xml'],
  [/fence|is recorded as off|watchdog/, 'fencing'],
  [/witness|quorum|ping/, 'quorum'],
];

function areaOf(text: string): Area {
  return SUBJECTS.find(([pattern]) => pattern.test(text))?.[1] ?? 'daemon';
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

/** The members say the same of the ledger; only times and counts in it differ. */
function once(findings: readonly Finding[]): readonly Finding[] {
  const same = Map.groupBy(findings, ({ text }) => text.replaceAll(/\b[\d.]+ (?=ms|s|min|h|d|times)\b/g, ''));
  return [...same.values()].flatMap(([first]) => first ?? []);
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

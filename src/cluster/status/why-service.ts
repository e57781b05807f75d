/** Why a service runs where it does, or doesn't run, and what to do about it. Pure. */

import type { Explanation, Why } from '#src/api/types/status.ts';
import { isCutOff } from '#src/cluster/fencing/signs-of-life.ts';
import { standbyDirective } from '#src/cluster/ledger/directive-records.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import { cleanUp, needsCleaning, whyOf } from '#src/cluster/services/clean-up.ts';
import { type Advice, advise } from '#src/conditions/advise.ts';
import { legacy } from '#src/conditions/legacy.ts';
import { picket } from '#src/conditions/picket.ts';
import { correctFile } from '#src/conditions/remedies.ts';
import { mentions } from '#src/conditions/words.ts';
import type { ServiceConfig } from '#src/config/model.ts';
import { nodeRecord } from '#src/membership/ledger.ts';
import { failureSummary } from '#src/resources/rules/failed-starts.ts';
import { causeOf, mayRunOn, newEntry } from '#src/resources/rules/service-record.ts';
import type { Choice, ServiceEntry, Unsteady } from '#src/resources/service-entry.ts';
import { unsteadyNow } from '#src/resources/unsteady.ts';
import { unsteadyWords } from './unsteady.ts';
import { fenceFacts, fenceProgress, fenceWayOut, nameOf } from './why-fence.ts';
import { blindness, type Finding, type WhyInput } from './why-node.ts';
import { summariesOf, whyNotHome } from './why-not-home.ts';
import { backFromStandby, below, operator, restrictions } from './why-restricted.ts';

type Facts = Why['known'];

/** `explained`: where it could go, from the coordinator; undefined when nobody could say. */
export function whyService(service: ServiceConfig, input: WhyInput, explained: Explanation | undefined): Why {
  const { ledger, status } = input;
  const entry = serviceEntry(ledger, service.id) ?? newEntry(service, status.at);
  const found = judge({ service, entry, input, explained });
  return { about: 'service', name: service.id, ...found, known: serviceFacts(entry, input) };
}

interface Case {
  readonly service: ServiceConfig;
  readonly entry: ServiceEntry;
  readonly input: WhyInput;
  readonly explained: Explanation | undefined;
}

function judge(given: Case): Finding {
  const { entry, input } = given;
  const { owner, state, told } = entry;
  const where = owner === 0 ? '' : ` on ${nameOf(owner, input)}`;
  const blind = blindness(input);
  if (blind !== undefined) {
    const because = [...blind.because, `last known: ${state}${where}`];
    return { is: 'is unknown', since: null, because, next: blind.next };
  }
  if (needsCleaning(entry)) return stuck(given, where);
  if (mayRunOn(entry).some((node) => nodeRecord(input.ledger, node).standing === 'lost'))
    return orphaned(given);
  if (state === 'disabled')
    return off(given, 'is disabled', told?.verb === 'disable' ? `${operator(told)} disabled it` : entry.why);
  if (entry.held) return off(given, 'is stopped', `${operator(told)} stopped it until the cluster changes`);
  const series = unsteadyNow(entry, input.status.at);
  if (series !== undefined && (owner !== 0 || state === 'recovering')) return unsteady(given, series);
  if (owner === 0) return waiting(given);
  if (state === 'started') return running(given, where);
  const waits = given.explained?.waits ?? undefined;
  const because = waits === undefined ? [entry.why] : [entry.why, waits];
  return { is: `is ${state}${where}`, since: entry.since, because, next: [] };
}

/** An operator wants it down. */
function off({ service, entry, input }: Case, is: string, why: string): Finding {
  const { id } = service;
  const restricted = restrictions(id, entry, input.ledger, true);
  const start = advise`to start it: ${picket('enable', id)}`;
  const next = [...restricted.map(({ end }) => end), ...below(service, input.ledger), start];
  return { is, since: entry.since, because: [why, ...restricted.map((one) => one.why)], next };
}

function unsteady({ service: { id }, entry, explained, input }: Case, series: Unsteady): Finding {
  const members = input.view?.members.map((member) => member.id) ?? [];
  const nodeName = (node: number): string => nameOf(node, input);
  const { where, why, everywhere } = unsteadyWords(entry, series, nodeName, members);
  const others = everywhere
    ? []
    : (explained?.nodes.filter(({ eligible, owner }) => eligible && !owner) ?? []);
  const target = others.length === 1 ? others.map(({ node }) => node) : [];
  const move = others.length > 0 ? [advise`to move it: ${picket('relocate', id, ...target)}`] : [];
  const mend = { text: 'once what makes it fail is mended, it stays up by itself', steps: [] };
  const next = [mend, ...move, advise`to stop it: ${picket('disable', id)}`];
  return {
    is: `does not stay up ${where}`,
    since: series.since,
    because: [why],
    next,
  };
}

/** A stop that failed, or two copies: a person has to look. */
function stuck({ service: { id }, entry, input }: Case, where: string): Finding {
  const { nodes } = input.config;
  // In any other state the reason comes without the way out, which stands in `next`.
  const why = whyOf(id, { ...entry, state: 'stopped' }, nodes).text;
  const byHand = cleanUp(id, entry, nodes);
  const other = nodes.find((node) => node.id !== entry.owner && isMember(node.id, input));
  const name = nameOf(entry.owner, input);
  const fence =
    entry.state === 'failed' && other !== undefined
      ? [
          advise`or fence ${name}, with all that runs there; on ${other.name}: ${{ ...picket('fence', name), on: other.name }}`,
        ]
      : [];
  const is = entry.state === 'failed' ? `has failed${where}` : 'is in error';
  return { is, since: entry.since, because: [why], next: [byHand, ...fence] };
}

/** A node that may run it is lost: nobody else starts it before that one is proven off. */
function orphaned({ service: { id }, entry, input, explained }: Case): Finding {
  const lost =
    mayRunOn(entry).find((node) => nodeRecord(input.ledger, node).standing === 'lost') ?? entry.owner;
  const name = nameOf(lost, input);
  const ran =
    entry.migration === undefined ? 'where it ran' : 'between which and another node it was migrating';
  const restricted = restrictions(id, entry, input.ledger, true);
  const taker = explained?.nodes.find(({ eligible, node }) => eligible && node !== name);
  const follows =
    restricted.length > 0
      ? restricted.map(({ why }) => why)
      : taker === undefined
        ? nobody(explained, name)
        : [`${taker.node} takes it as soon as ${name} is fenced`];
  // Behind a cut network it may run on, and this node can't know.
  const isOutOfReach = input.silent?.has(lost) === true || isCutOff(input);
  return {
    is: isOutOfReach ? 'is down or out of reach' : 'is down',
    since: nodeRecord(input.ledger, lost).since,
    because: [`${name}, ${ran}, is lost`, ...follows, ...fenceProgress(lost, input)],
    next: [...fenceWayOut(lost, input), ...restricted.map(({ end }) => end)],
  };
}

function nobody(explained: Explanation | undefined, lost: string): readonly string[] {
  const others = explained?.nodes.filter(({ node }) => node !== lost) ?? [];
  if (others.length === 0) return [];
  const same = Map.groupBy(others, (rank) => summariesOf(rank).join(', '));
  const list = [...same]
    .map(([why, nodes]) => `${nodes.map(({ node }) => node).join(' and ')}: ${why}`)
    .join('; ');
  return [`no ${lost === '' ? '' : 'other '}node can take it: ${list}`];
}

/** It wants a node, and has none. */
function waiting(given: Case): Finding {
  const { service, entry, input, explained } = given;
  const { id } = service;
  const { ledger, config } = input;
  const restricted = restrictions(id, entry, input.ledger, true);
  const rejected = explained?.nodes.every(({ eligible }) => !eligible) === true ? nobody(explained, '') : [];
  const because =
    restricted.length > 0
      ? restricted.map(({ why }) => why)
      : rejected.length > 0
        ? rejected
        : [explained?.waits ?? entry.why];
  // What failed on the nodes is told with them.
  const cause =
    entry.failedOn.length > 0 ? [] : causeText({ ...causeOf(entry), from: entry.lastOwner }, given);
  const nodes = config.nodes.flatMap(({ id: node, name }): readonly Advice[] => {
    const reasons = explained?.nodes.find((one) => one.node === name)?.reasons ?? [];
    // Where something else is against the node as well, its return would not help.
    if (reasons.length !== 1) return [];
    if (!isMember(node, input)) return [advise`about ${name}: ${picket('why', name)}`];
    const standby = standbyDirective(ledger, node);
    return standby === undefined ? [] : [backFromStandby(name, standby)];
  });
  const failed =
    entry.failedOn.length > 0
      ? [advise`once the cause is mended: ${picket('enable', id)}`, correctFile(input, 'the service')]
      : [];
  return {
    is: 'is down',
    since: entry.since,
    because: [...new Set([...cause, ...because])],
    next: [...restricted.map(({ end }) => end), ...below(service, ledger), ...failed, ...nodes],
  };
}

function running({ service, entry, input, explained }: Case, where: string): Finding {
  const { id } = service;
  const { since } = entry;
  const { partial = [], choice } = entry;
  const parts = partial.map(({ resource, state, why }) =>
    state === 'may-run' ? `${resource} may still run: ${why}` : `${resource} is down: ${why}`,
  );
  const mayRun = partial.some(({ state }) => state === 'may-run');
  const when = mayRun ? 'once it can be stopped, to start it again' : 'to start what is down';
  const repair = partial.length > 0 ? [advise`${when}: ${picket('repair', id)}`] : [];
  const chosen =
    choice?.node === entry.owner
      ? [...causeText(choice, { entry, input }), `${nameOf(choice.node, input)} was chosen: ${choice.rule}`]
      : [entry.why];
  const { unsteady: failure } = entry;
  const restarted =
    failure !== undefined && failure.node === entry.owner && failure.last > (choice?.at ?? 0)
      ? [`it was restarted there as it had failed: ${failure.why}`]
      : [];
  const home = whyNotHome(service, entry, input, explained);
  const restricted = restrictions(id, entry, input.ledger, home.next.length > 0);
  return {
    is: entry.frozen ? `counts as started${where}` : `runs${where}`,
    since,
    because: [...parts, ...restricted.map(({ why }) => why), ...restarted, ...chosen, ...home.because],
    next: [...restricted.map(({ end }) => end), ...repair, ...home.next],
  };
}

function isMember(node: number, { view }: WhyInput): boolean {
  return view?.members.some(({ id }) => id === node) === true;
}

/** Why the service needed a node; empty if it had never been started. */
function causeText(
  { cause, facts = legacy.cause(cause), from }: Pick<Choice, 'cause' | 'facts' | 'from'>,
  { entry, input }: Pick<Case, 'entry' | 'input'>,
): readonly string[] {
  const { initial, command, summary = cause } = facts;
  if (initial === true) return [];
  if (command !== undefined) return [`${operator(entry.told)}: ${command}`];
  // A proof that its former node is off does not name that node.
  const before = nameOf(from, input);
  return [from === 0 || mentions(summary, before) ? summary : `${before}, where it ran: ${summary}`];
}

/** What the ledger remembers of a service: who said what, why a node was chosen, what failed. */
function serviceFacts(entry: ServiceEntry, input: WhyInput): Facts {
  const { told, frozenBy, frozen, choice, unsteady, failedOn, notTo = [], lastOwner, owner } = entry;
  const by = (who: string): string => (who === '' ? 'an operator' : who);
  const facts: Why['known'][number][] = [];
  if (told !== undefined) facts.push({ at: told.at, text: `${by(told.who)}: ${told.verb}` });
  if (frozen && frozenBy !== undefined) facts.push({ at: frozenBy.at, text: `${by(frozenBy.who)}: freeze` });
  if (choice !== undefined && choice.node === owner) facts.push(...choiceFacts(choice, input));
  if (unsteady !== undefined) {
    const times = unsteady.total > 1 ? ` (${unsteady.total} times in all)` : '';
    const text = `failed on ${nameOf(unsteady.node, input)}${times}: ${unsteady.why}`;
    facts.push({ at: unsteady.last, text });
  }
  for (const failure of failedOn.filter(({ at }) => at !== unsteady?.last))
    facts.push({
      at: failure.at,
      text: `failed on ${nameOf(failure.node, input)}: ${failureSummary(failure)}`,
    });
  for (const { node, at, why } of notTo)
    facts.push({ at, text: `did not migrate to ${nameOf(node, input)}: ${why}` });
  // The fence that it waits for, or that brought it here.
  const gone = mayRunOn(entry).find((node) => nodeRecord(input.ledger, node).standing === 'lost');
  const left = gone ?? (lastOwner === owner ? 0 : lastOwner);
  const fence = fenceFacts(left, input).filter(
    ({ at }) => gone !== undefined || at <= (choice?.at ?? entry.since),
  );
  return [...fence, ...facts].toSorted((a, b) => a.at - b.at);
}

function choiceFacts({ node, at, rule, others, facts }: Choice, input: WhyInput): Facts {
  const rejected = others.map((other) => {
    const name = nameOf(other.node, input);
    const why = facts === undefined ? legacy.withoutCommands(other.why) : other.why;
    return {
      at,
      text: other.able ? `${name} could have taken it as well: ${why}` : `not ${name}: ${why}`,
    };
  });
  return [{ at, text: `${nameOf(node, input)} was chosen: ${rule}` }, ...rejected];
}

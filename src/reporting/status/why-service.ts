/** Explains why a service runs on its node, or why it is not running, and what to do about it. */

import type { Explanation } from '#src/api/types/shared-status.ts';
import type { Why } from '#src/api/types/status.ts';
import { standbyDirective } from '#src/cluster/ledger/directive-records.ts';
import { healthRecord } from '#src/cluster/ledger/health-records.ts';
import { cutOffFromClients } from '#src/cluster/ledger/network-records.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import { storageFaultOf } from '#src/cluster/ledger/storage-records.ts';
import { isFenceable } from '#src/cluster/ledger/votes.ts';
import { cleanUp, needsCleanup, whyOf } from '#src/cluster/services/clean-up.ts';
import { type Advice, advise } from '#src/conditions/advise.ts';
import { hasCode } from '#src/conditions/catalog.ts';
import { mentions } from '#src/conditions/format.ts';
import { picket } from '#src/conditions/picket.ts';
import { restoreStorage } from '#src/conditions/remedies.ts';
import { correctFile } from '#src/conditions/reported-remedies.ts';
import { trialText } from '#src/conditions/trials.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { ServiceConfig } from '#src/config/model.ts';
import { withInherited } from '#src/config/services/inherited.ts';
import { nodeRecord } from '#src/membership/ledger.ts';
import { canceledMove, canceledStop } from '#src/resources/rules/canceled-move.ts';
import {
  causeOf,
  isPoweredOff,
  mayRunOn,
  newEntry,
  reasonOf,
  withoutOwnId,
} from '#src/resources/rules/service-record.ts';
import type { Choice, Flapping, ServiceEntry } from '#src/resources/service-entry.ts';
import { currentFlapping, flappingMove, flappingText } from './flapping.ts';
import { frozenYielders } from './service-waits.ts';
import { interruptedRollbacks, whyBackups } from './why-backups.ts';
import { fenceFacts, fenceProgress, fenceRemedies, nameOf } from './why-fence.ts';
import { summariesOf, whyNotOnPreferredNode, whyNotReturned } from './why-no-failback.ts';
import { type Answer, type WhyInput, whyStateUnknown } from './why-node.ts';
import { backFromStandby, below, operator, restrictions } from './why-restricted.ts';

type Facts = Why['known'];

/** `explained` is the coordinator's ranking of the nodes; undefined if the coordinator did not respond. */
export function whyService(service: ServiceConfig, input: WhyInput, explained: Explanation | undefined): Why {
  const { ledger, status } = input;
  const entry = serviceEntry(ledger, service.id) ?? newEntry(service, status.at);
  const found = explainState({ service, entry, input, explained });
  const boot = nodeRecord(ledger, entry.owner).incarnation?.boot;
  const fault = storageFaultOf(healthRecord(ledger, entry.owner), boot, service.id);
  const stall = fault && {
    because: [`its storage has failed: ${fault.why}`, ...found.because],
    next: [restoreStorage(nameOf(entry.owner, input)), ...found.next],
  };
  const trials = (status.services.find(({ id }) => id === service.id)?.trials ?? []).map((one) => ({
    at: one.at ?? status.at,
    text: trialText(one),
  }));
  const backups = whyBackups(service.id, status);
  const facts = serviceFacts(entry, input).map(({ at, text }) => ({
    at,
    text: withoutOwnId(text, service.id),
  }));
  return {
    about: 'service',
    name: service.id,
    ...found,
    ...stall,
    next: [...(stall || found).next, ...backups.next],
    known: [...facts, ...trials, ...backups.known].toSorted((a, b) => a.at - b.at),
  };
}

interface Case {
  readonly service: ServiceConfig;
  readonly entry: ServiceEntry;
  readonly input: WhyInput;
  readonly explained: Explanation | undefined;
}

function explainState(given: Case): Answer {
  const { entry, input } = given;
  const { owner, state, told } = entry;
  const where = owner === 0 ? '' : ` on ${nameOf(owner, input)}`;
  const uncertain = whyStateUnknown(input);
  if (uncertain !== undefined) {
    const because = [...uncertain.because, `last known state: ${state}${where}`];
    return { is: 'is in an unknown state', since: null, because, next: uncertain.next };
  }
  if (needsCleanup(entry)) return stuck(given, where);
  const rollback = interruptedRollbacks(input.status).find(({ service }) => service === given.service.id);
  if (rollback !== undefined) {
    const because = [rollback.summary ?? rollback.text];
    return {
      is: `is ${state}${where}, without its guest`,
      since: entry.since,
      because,
      next: rollback.ends ?? [],
    };
  }
  if (mayRunOn(entry).some((node) => nodeRecord(input.ledger, node).standing === 'lost'))
    return orphaned(given);
  if (state === 'disabled' && isPoweredOff(entry))
    return off(given, 'is disabled', 'the guest was shut down from inside, and has on_shutdown="stay"');
  if (state === 'disabled')
    return off(given, 'is disabled', told?.verb === 'disable' ? `${operator(told)} disabled it` : entry.why);
  if (entry.held)
    return off(given, 'is stopped', `${operator(told)} stopped it until the next cluster change`);
  const series = currentFlapping(entry, input.status.at);
  if (series !== undefined && (owner !== 0 || state === 'recovering')) return flapping(given, series);
  if (owner === 0) return waiting(given);
  if (state === 'started') return running(given, where);
  const lock = lockWait(input.status, given.service.id);
  if (lock !== undefined) {
    const because = [lock.cause ?? lock.text];
    return { is: `is waiting for a disk lock${where}`, since: entry.since, because, next: lock.ends ?? [] };
  }
  const waits = given.explained?.waits ?? undefined;
  const because = waits === undefined ? [reasonOf(entry)] : [reasonOf(entry), waits];
  return { is: `is ${state}${where}`, since: entry.since, because, next: [] };
}

function lockWait({ conditions = [] }: WhyInput['status'], id: string): Condition | undefined {
  return conditions.find((one) => hasCode(one, 'guest.lock-held') && one.service === id);
}

/** An operator has stopped or disabled the service. */
function off({ service, entry, input }: Case, is: string, why: string): Answer {
  const { id } = service;
  const restricted = restrictions(id, entry, input.ledger, true);
  const start = advise`to start it, run: ${picket('enable', id)}`;
  const next = [...restricted.map(({ end }) => end), ...below(service, input.ledger), start];
  return { is, since: entry.since, because: [why, ...restricted.map((one) => one.why)], next };
}

function flapping({ service, entry, explained, input }: Case, series: Flapping): Answer {
  const { id } = service;
  const members = input.view?.members.map((member) => member.id) ?? [];
  const nodeName = (node: number): string => nameOf(node, input);
  const { where, why, everywhere } = flappingText(entry, series, nodeName, members);
  const others = everywhere
    ? []
    : (explained?.nodes.filter(({ eligible, owner }) => eligible && !owner) ?? []);
  const targets = input.config.nodes.filter(({ name }) => others.some(({ node }) => node === name));
  const move = flappingMove(service, targets, {
    config: input.config,
    entry: (one) => serviceEntry(input.ledger, one),
    canMigrate: input.live,
  });
  const fix = {
    text: 'correct the cause of the failures; the service then recovers automatically',
    steps: [],
  };
  const next = [fix, ...move, advise`to stop it, run: ${picket('disable', id)}`];
  return {
    is: `keeps failing ${where}`,
    since: series.since,
    because: [why],
    next,
  };
}

/** A failed stop or a duplicate copy, which requires an operator. */
function stuck({ service: { id }, entry, input }: Case, where: string): Answer {
  const { nodes } = input.config;
  // The state is passed as `stopped` so that whyOf omits the remedy, which belongs in `next`.
  const why = whyOf(id, { ...entry, state: 'stopped' }, nodes).text;
  const cleanup = cleanUp(id, entry, nodes);
  const members = nodes.flatMap((node) => (isMember(node.id, input) ? node.id : []));
  const other = nodes.find((node) => node.id !== entry.owner && members.includes(node.id));
  const name = nameOf(entry.owner, input);
  const fence =
    entry.state === 'failed' && other !== undefined && isFenceable(input.config, entry.owner, members)
      ? [
          advise`or fence ${name}, which also stops its other services. Run on ${other.name}: ${{ ...picket('fence', name), on: other.name }}`,
        ]
      : [];
  const is = entry.state === 'failed' ? `has failed${where}` : 'is in the error state';
  return { is, since: entry.since, because: [why], next: [cleanup, ...fence] };
}

/** The service may still be running on a lost node, so it cannot start elsewhere until that node is confirmed off. */
function orphaned({ service: { id }, entry, input, explained }: Case): Answer {
  const lost =
    mayRunOn(entry).find((node) => nodeRecord(input.ledger, node).standing === 'lost') ?? entry.owner;
  const name = nameOf(lost, input);
  const ran = entry.migration === undefined ? 'it' : 'it was migrating, and';
  const restricted = restrictions(id, entry, input.ledger, true);
  const successor = explained?.nodes.find(({ eligible, node }) => eligible && node !== name);
  const follows =
    restricted.length > 0
      ? restricted.map(({ why }) => why)
      : successor === undefined
        ? noEligibleNode(explained, name)
        : [`it will start on ${successor.node} as soon as ${name} is fenced`];
  return {
    is: 'is in an unknown state',
    since: nodeRecord(input.ledger, lost).since,
    because: [
      `${ran} may still be running on ${name}, which is lost and not fenced yet`,
      ...follows,
      ...fenceProgress(lost, input),
    ],
    next: [...fenceRemedies(lost, input), ...restricted.map(({ end }) => end)],
  };
}

function noEligibleNode(explained: Explanation | undefined, lost: string): readonly string[] {
  const others = explained?.nodes.filter(({ node }) => node !== lost) ?? [];
  if (others.length === 0) return [];
  const same = Map.groupBy(others, (rank) => summariesOf(rank).join(', '));
  const list = [...same]
    .map(([why, nodes]) => `${nodes.map(({ node }) => node).join(' and ')}: ${why}`)
    .join('; ');
  return [`no ${lost === '' ? '' : 'other '}node can run it: ${list}`];
}

/** The service should be running but has no node. */
function waiting(given: Case): Answer {
  const { service, entry, input, explained } = given;
  const { id } = service;
  const { ledger, config } = input;
  const restricted = restrictions(id, entry, input.ledger, true);
  const rejected =
    explained?.nodes.every(({ eligible }) => !eligible) === true ? noEligibleNode(explained, '') : [];
  const because =
    restricted.length > 0
      ? restricted.map(({ why }) => why)
      : rejected.length > 0
        ? rejected
        : [explained?.waits ?? entry.whyParts?.beforeStart ?? entry.why];
  // Failed starts are already reported for each node.
  const cause =
    entry.failedOn.length > 0 ? [] : causeText({ ...causeOf(entry), from: entry.lastOwner }, given);
  const nodes = config.nodes.flatMap(({ id: node, name }): readonly Advice[] => {
    const reasons = explained?.nodes.find((one) => one.node === name)?.reasons ?? [];
    // If the node has other objections too, bringing it back would not help.
    if (reasons.length !== 1) return [];
    if (!isMember(node, input)) return [advise`for details on ${name}, run: ${picket('why', name)}`];
    const standby = standbyDirective(ledger, node);
    return standby === undefined ? [] : [backFromStandby(name, standby)];
  });
  const failed =
    entry.failedOn.length > 0
      ? [advise`correct the cause, then run: ${picket('enable', id)}`, correctFile('the service')]
      : [];
  const members = input.view?.members.map((member) => member.id) ?? [];
  const thaw = frozenYielders(config, service, (one) => serviceEntry(ledger, one), members).map(
    (one) => advise`to let ${one} yield, run: ${picket('thaw', one)}`,
  );
  const { yieldedTo } = input.status.services.find((one) => one.id === id) ?? {};
  if (yieldedTo !== undefined)
    return {
      is: 'is stopped',
      since: entry.since,
      because: [
        `it yields to ${yieldedTo.join(', ')}, and starts automatically when a node is free`,
        ...because,
      ],
      next: [...restricted.map(({ end }) => end), ...nodes],
    };
  return {
    is: 'is down',
    since: entry.since,
    because: [...new Set([...cause, ...because])],
    next: [...restricted.map(({ end }) => end), ...below(service, ledger), ...thaw, ...failed, ...nodes],
  };
}

function running({ service, entry, input, explained }: Case, where: string): Answer {
  const { id } = service;
  const { since } = entry;
  const { partial = [], choice } = entry;
  const parts = partial.map(({ resource, state, why }) =>
    state === 'may-run' ? `${resource} may still be running: ${why}` : `${resource} is down: ${why}`,
  );
  const mayRun = partial.some(({ state }) => state === 'may-run');
  const when = mayRun
    ? 'when the resource can be stopped, restart it with'
    : 'to start the stopped resources, run';
  const repair = partial.length > 0 ? [advise`${when}: ${picket('repair', id)}`] : [];
  const chosen = choice?.node === entry.owner ? choiceText(choice, { service, entry, input }) : [entry.why];
  const { unsteady: failure } = entry;
  const restarted =
    failure !== undefined && failure.node === entry.owner && failure.last > (choice?.at ?? 0)
      ? [withoutOwnId(`it was restarted on the same node after a failure: ${failure.why}`, id)]
      : [];
  const home =
    whyNotReturned(service, entry, input, explained) ??
    whyNotOnPreferredNode(service, entry, input, explained);
  const restricted = restrictions(id, entry, input.ledger, home.next.length > 0);
  const fault = cutOffFromClients(input.ledger, entry.owner, id);
  const cutOff = fault === undefined ? [] : [`it is cut off from its clients, because ${fault}`];
  const reconnect = cutOff.map(() => advise`to see which nodes can take it, run: ${picket('explain', id)}`);
  return {
    is: entry.frozen ? `is assumed to be running${where}` : `is running${where}`,
    since,
    because: [
      ...cutOff,
      ...parts,
      ...restricted.map(({ why }) => why),
      ...restarted,
      ...chosen.filter((text) => restarted.length === 0 || text !== `started${where}`),
      ...home.because,
    ],
    next: [...restricted.map(({ end }) => end), ...reconnect, ...repair, ...home.next],
  };
}

function choiceText(choice: Choice, given: Omit<Case, 'explained'>): readonly string[] {
  const name = nameOf(choice.node, given.input);
  const { service, input } = given;
  // The reason for which a yielder left its node no longer applies when it runs there again.
  const isBack =
    choice.from === choice.node && withInherited(input.config.services, service).yieldsTo.length > 0;
  const cause = causeText(choice, given).map((text) =>
    isBack ? `it is back after an earlier stop (${text})` : text,
  );
  // The cause of a failback already names the node and explains why it is preferred.
  const isFailback = given.entry.targetBy === 'picket' && cause.some((text) => mentions(text, name));
  return isFailback ? cause : [...cause, `${name} was chosen: ${choice.rule}`];
}
function isMember(node: number, { view }: WhyInput): boolean {
  return view?.members.some(({ id }) => id === node) === true;
}

/** Why the service needed a node; empty if it had never been started. */
function causeText(
  { cause, facts = {}, from }: Pick<Choice, 'cause' | 'facts' | 'from'>,
  { entry, input }: Pick<Case, 'entry' | 'input'>,
): readonly string[] {
  const { initial, command, summary = cause } = facts;
  if (initial === true) return [];
  if (command !== undefined) return [`${operator(entry.told)} requested: ${command}`];
  // Some causes, such as a fence result or a failback, do not name the previous node.
  const before = nameOf(from, input);
  return [from === 0 || mentions(summary, before) ? summary : `it previously ran on ${before} (${summary})`];
}

/** The history of a service in the ledger: operator commands, placement decisions and failures. */
function serviceFacts(entry: ServiceEntry, input: WhyInput): Facts {
  const { told, frozenBy, frozen, choice, unsteady, failedOn, notTo = [], lastOwner, owner } = entry;
  const facts: Why['known'][number][] = [];
  if (told !== undefined) facts.push({ at: told.at, text: `${told.verb} requested by ${operator(told)}` });
  const canceled = canceledMove(entry);
  if (canceled !== undefined)
    facts.push({
      at: canceled.at,
      text: canceledStop(entry) ?? `migration canceled by ${operator(canceled)}`,
    });
  if (entry.forcedOff !== undefined) {
    const { node, at, reason } = entry.forcedOff;
    facts.push({ at, text: `forcibly powered off on ${nameOf(node, input)}: ${reason}` });
  }
  if (frozen && frozenBy !== undefined)
    facts.push({ at: frozenBy.at, text: `freeze requested by ${operator(frozenBy)}` });
  if (choice !== undefined && choice.node === owner) facts.push(...choiceFacts(choice, input));
  if (unsteady !== undefined) {
    const times = unsteady.total > 1 ? ` (${unsteady.total} times in total)` : '';
    const text = `failed on ${nameOf(unsteady.node, input)}${times}: ${unsteady.why}`;
    facts.push({ at: unsteady.last, text });
  }
  for (const failure of failedOn.filter(({ at }) => at !== unsteady?.last))
    facts.push({
      at: failure.at,
      text: `failed on ${nameOf(failure.node, input)}: ${failure.why}`,
    });
  for (const { node, at, why } of notTo)
    facts.push({ at, text: `migration to ${nameOf(node, input)} failed: ${why}` });
  for (const { node, at, why, atStart } of entry.clearedFailures ?? [])
    if (![...failedOn, ...notTo].some((one) => one.at === at))
      facts.push({
        at,
        text: `${atStart ? 'start on' : 'migration to'} ${nameOf(node, input)} failed: ${why}`,
      });
  // Include the fence that the service is waiting for, or the one that moved it to its node.
  const gone = mayRunOn(entry).find((node) => nodeRecord(input.ledger, node).standing === 'lost');
  const left = gone ?? (lastOwner === owner ? 0 : lastOwner);
  const fence = fenceFacts(left, input).filter(
    ({ at }) => gone !== undefined || at <= (choice?.at ?? entry.since),
  );
  return [...fence, ...facts].toSorted((a, b) => a.at - b.at);
}

function choiceFacts({ node, at, rule, others }: Choice, input: WhyInput): Facts {
  const rejected = others.map((other) => ({
    at,
    text: `${nameOf(other.node, input)} was ${other.able ? 'also' : 'not'} eligible: ${other.why}`,
  }));
  return [{ at, text: `${nameOf(node, input)} was chosen: ${rule}` }, ...rejected];
}

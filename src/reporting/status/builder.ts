/** Builds the status document from the ledger and this node's own observations. */

import type { WatchdogStatus } from '#src/api/types/fencing-status.ts';
import type { OperationKind } from '#src/api/types/in-progress.ts';
import type { NodeHealth, NodeStatus, ServiceStatus, StatusDocument } from '#src/api/types/status.ts';
import type { Millis } from '#src/base/ports.ts';
import { findFalseFence } from '#src/cluster/fencing/false-fence.ts';
import { signOfLife } from '#src/cluster/fencing/signs-of-life.ts';
import { fenceHistory, fenceWaits, powerOnWarnings, recentFalseProofs } from '#src/cluster/fencing/status.ts';
import { publishedByPeers } from '#src/cluster/health/published-warnings.ts';
import { unstoredWarnings } from '#src/cluster/health/unstored.ts';
import { isRebootPending, standbyDirective } from '#src/cluster/ledger/directive-records.ts';
import { whyCannotStart } from '#src/cluster/ledger/fitness-records.ts';
import { healthRecord, UNFENCE_CHECK } from '#src/cluster/ledger/health-records.ts';
import { memoryOf } from '#src/cluster/ledger/memory-records.ts';
import { powerOnOf, serviceEntry } from '#src/cluster/ledger/records.ts';
import { shutdownOf } from '#src/cluster/ledger/shutdown-record.ts';
import { currentTerms, deviceTimeoutOf, testState } from '#src/cluster/ledger/watchdog-terms.ts';
import { witnessRole } from '#src/cluster/ledger/witness-role.ts';
import { directiveReason } from '#src/cluster/reporter/directive-fields.ts';
import { withLastKnown } from '#src/cluster/reporter/last-known.ts';
import {
  clusterFields,
  heldNodes,
  nodeFields,
  type SummaryInput,
  serviceFields,
  yieldedIn,
} from '#src/cluster/reporter/summary.ts';
import { advise } from '#src/conditions/advise.ts';
import { hasCode, textFields } from '#src/conditions/catalog.ts';
import { condition } from '#src/conditions/full-catalog.ts';
import { rejoinAdvice } from '#src/conditions/reported-remedies.ts';
import type { Step } from '#src/conditions/step.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { ClusterConfig, NodeConfig, ServiceConfig } from '#src/config/model.ts';
import { nameOfNode } from '#src/config/node-names.ts';
import { startOrder } from '#src/config/resources/order.ts';
import { lostAmong, nodeRecord } from '#src/membership/ledger.ts';
import { isHeard } from '#src/membership/peer-machine.ts';
import type { NodeId } from '#src/membership/types.ts';
import { newEntry } from '#src/resources/rules/service-record.ts';
import type { ServiceEntry } from '#src/resources/service-entry.ts';
import { differenceWaits } from './differences.ts';
import { directiveWaits, restrictionWarnings } from './directives.ts';
import { type DrainEstimateInput, drainEstimate } from './drain-estimate.ts';
import { deviceWarnings, nodeFencing, type OwnDevices } from './fencing.ts';
import { restartsField } from './flapping.ts';
import { invalidRecordWarnings } from './invalid-records.ts';
import {
  drillField,
  finishingDrillField,
  rollingRebootField,
  rollingRebootWaits,
} from './planned-reboots.ts';
import { relayed } from './relayed-warning.ts';
import { displacedField, returnWaits } from './returns.ts';
import { migrationWait, type ServiceWaitsInput, serviceWaits } from './service-waits.ts';
import { serviceWhy } from './service-why.ts';
import { type StartUpInput, startUpWaits } from './start-up.ts';
import { trialsField } from './trials.ts';

export interface StatusInput
  extends StartUpInput,
    SummaryInput,
    Pick<DrainEstimateInput, 'progress' | 'canMigrate' | 'placement'>,
    Omit<ServiceWaitsInput, 'members' | 'elsewhere' | 'entry' | 'delay' | 'memoryHolders' | 'canMigrate'> {
  /** See Heartbeat.contained. */
  readonly isContained?: boolean;
  /** The time since the node was confirmed off; undefined if it was not. */
  readonly offFor: (node: NodeId) => Millis | undefined;
  /** The links that this node cannot use yet, with the reasons. */
  readonly unbound?: ReadonlyMap<number, string>;
  /** When this node's view became unconfirmed, wall-clock ms. */
  readonly doubtSince?: Millis | undefined;
  readonly leavers?: readonly Condition[];
  readonly waits?: readonly Condition[];
  /** The fence device faults that this node has detected. */
  readonly devices: OwnDevices;
  readonly configFile?: string;
  readonly watchdog?: WatchdogStatus | undefined;
  readonly warnings: readonly Condition[];
  /** The kinds of the operations in progress. */
  readonly running?: readonly OperationKind[];
  /** When the warning first appeared; undefined if that is unknown. */
  readonly sinceOf?: (warning: Condition) => Millis | undefined;
}

export function buildStatus(input: StatusInput): StatusDocument {
  const conditions = [...allWaits(input), ...allWarnings(input)];
  return {
    ...clusterFields(input),
    nodes: input.config.nodes.map((node) => showNode(node, input)),
    services: showServices(input),
    fences: fenceHistory(input),
    ...rollingRebootField(input),
    conditions,
    ...textFields(conditions),
  };
}

function allWaits(input: StatusInput): readonly Condition[] {
  const { view, doubtSince } = input;
  // Only a reboot ends the containment, so the remedies of the waits would mislead.
  if (input.isContained === true) return [];
  const waits = [
    ...startUpWaits(input),
    // Leaving comes before the directives, because systemd shows the first wait while the daemon stops.
    ...(input.leavers ?? []),
    ...directiveWaits(input),
    ...returnWaits(input),
    ...differenceWaits(input),
    ...rollingRebootWaits(input),
    ...(input.waits ?? []),
    ...holdWaits(input),
    ...(doubtSince === undefined ? [] : [condition('view.unconfirmed', { since: doubtSince })]),
    ...(view === undefined ? [] : fenceWaits(input).map((wait) => withoutEarlyConfirmation(wait, input))),
    ...migrationWaits(input),
    ...waitsOfServices(input),
  ];
  return withOneCommand(waits, input);
}

/** `picket confirm-down` alone starts nothing if every service uses DRBD, so only the command that does both is offered. */
function withOneCommand(waits: readonly Condition[], { config }: StatusInput): readonly Condition[] {
  if (!waits.some((wait) => hasCode(wait, 'drbd.undecided'))) return waits;
  const needsDrbd = (service: ServiceConfig): boolean =>
    service.depend.length > 0 || startOrder(service).some(({ type }) => type === 'drbd');
  if (!config.services.every(needsDrbd)) return waits;
  return waits.map((wait) => (hasCode(wait, 'drbd.undecided') ? wait : withoutConfirmation(wait)));
}

function withoutConfirmation(wait: Condition): Condition {
  const isConfirmation = (step: Step): boolean => step.condition?.kind === 'node-is-off';
  if (!wait.steps.some(isConfirmation)) return wait;
  const ends = (wait.ends ?? []).filter(({ steps }) => !steps.some(isConfirmation));
  return { ...wait, ends, steps: ends.flatMap(({ steps }) => steps) };
}

/**
 * A mistaken `picket confirm-down` can corrupt data, so it is not offered while fencing proceeds normally. Fencing cannot
 * proceed without quorum, or while it is held back without a deadline.
 */
function withoutEarlyConfirmation(wait: Condition, { quorum }: StatusInput): Condition {
  const isScheduled = hasCode(wait, 'fence.delayed') && typeof wait.until === 'number';
  if (!quorum.quorate || !(isScheduled || hasCode(wait, 'fence.running'))) return wait;
  return withoutConfirmation(wait);
}

function allWarnings(input: StatusInput): readonly Condition[] {
  const all = [
    ...unstoredWarnings(input),
    ...invalidRecordWarnings(input.ledger),
    ...(input.isContained === true ? [] : falseFenceWarnings(input)),
    ...(input.view === undefined ? [] : powerOnWarnings(input)),
    ...joinWarnings(input),
    ...deviceWarnings(
      input,
      input.peers.flatMap(({ id, state }) => (isHeard(state) ? id : [])),
    ),
    ...restrictionWarnings(input),
    ...input.warnings,
    ...publishedByPeers(input).map(relayed),
    ...versionWarnings(input),
  ];
  // These warnings advise finishing a change, which is wrong while its command is still running.
  const isPremature = (one: Condition): boolean =>
    input.running?.some((kind) =>
      kind === 'key-rotate'
        ? hasCode(one, 'key.rotation-unfinished')
        : ['config-apply', 'node-change'].includes(kind) &&
          hasCode(one, 'config.file-newer', 'config.restart-pending'),
    ) === true;
  return all
    .filter((one) => !isPremature(one))
    .map((warning) => {
      const since = warning.since ?? input.sinceOf?.(warning);
      return since === undefined ? warning : { ...warning, since };
    });
}

/** Warnings about nodes that are alive but cannot join. For a lost node, or one that is held because of its disk, its wait reports this instead. */
function joinWarnings(input: StatusInput): readonly Condition[] {
  const { config, view, ledger } = input;
  if (view === undefined) return [];
  return config.nodes.flatMap(({ id, name }) => {
    const { standing, unwritable, since } = nodeRecord(ledger, id);
    const hasWait = standing === 'lost' || (standing === 'held' && unwritable === true);
    const sign = hasWait ? undefined : signOfLife(id, input);
    if (sign === undefined || sign.wayOut.text === '') return [];
    const { when = sign.wayOut.text, how } = sign.parts ?? {};
    return [
      condition(sign.hasOtherKey ? 'node.other-key' : 'node.unreadable', {
        node: name,
        alive: [name],
        sign: sign.what,
        when,
        how,
        since,
      }),
    ];
  });
}

function falseFenceWarnings(input: StatusInput): readonly Condition[] {
  const { ledger, peers, config, offFor } = input;
  const falseFence = findFalseFence({
    ledger,
    peers,
    nodeName: (id) => nameOfNode(config.nodes, id),
    keepalive: config.heartbeat.keepalive,
    offFor,
  });
  const recent = recentFalseProofs(input).filter(({ node }) => node !== falseFence?.node);
  return falseFence === undefined ? recent : [falseFence, ...recent];
}

function versionWarnings({ config, peers }: StatusInput): readonly Condition[] {
  return peers.flatMap(({ id, state, heartbeat }) => {
    if (state !== 'up' || heartbeat === undefined || heartbeat.configVersion === config.version) return [];
    return [
      condition('config.version-differs', {
        node: nameOfNode(config.nodes, id),
        version: heartbeat.configVersion,
        own: config.version,
      }),
    ];
  });
}

function showNode(node: NodeConfig, input: StatusInput): NodeStatus {
  const { self, peers, ledger, config } = input;
  const peer = peers.find((one) => one.id === node.id);
  const links = node.addresses.map(({ link, ip, port }, index) => {
    const seen = peer?.links[index];
    const address = port === config.heartbeat.port ? ip : `${ip}:${port}`;
    const silentFor = seen?.silentFor === undefined ? null : Math.round(seen.silentFor);
    const dead = input.unbound?.get(index) ?? input.deaf?.get(index);
    const carrier = dead !== undefined && !input.unbound?.has(index) && { noCarrier: true as const };
    if (node.id === self)
      return { name: link, address, up: dead === undefined, silentFor: null, reason: dead ?? '', ...carrier };
    const { up = false, reason = 'no heartbeat yet', half, deaf } = seen ?? {};
    return {
      name: link,
      address,
      up,
      silentFor,
      reason,
      ...(!up && !half && !deaf && { silent: true as const }),
    };
  });
  const estimate = drainEstimate(input, node.id);
  return {
    ...nodeFields(node, input),
    ...offlineReason(node, input),
    ...(estimate && { drainEstimate: estimate }),
    ...finishingDrillField(ledger, node),
    ...drillField(ledger, node),
    ...healthField(input, node.id),
    ...memoryField(input, node.id),
    fencing: nodeFencing(node, input),
    ...watchdogField(input, node.id),
    links,
  };
}

/** The reason for a node's membership state and, if the node is offline, how it can rejoin. */
function offlineReason(
  { id, name, addresses }: NodeConfig,
  input: StatusInput,
): Pick<NodeStatus, 'why' | 'summary' | 'steps' | 'powerOn'> {
  const { standing, why } = nodeRecord(input.ledger, id);
  const isAway = standing === 'left' || standing === 'fenced' || standing === 'never';
  const isHeardHere = signOfLife(id, input) !== undefined;
  if (input.view === undefined || !isAway || isHeardHere) return { why };
  const ping = {
    command: ['ping', '-c', '3', addresses[0]?.ip ?? name],
    on: nameOfNode(input.config.nodes, input.self),
  };
  const boots = standing === 'fenced' || isRebootPending(standbyDirective(input.ledger, id));
  const powerOn = powerOnOf(input.ledger, id);
  const advice = rejoinAdvice(
    name,
    boots,
    witnessRole(input.ledger).unplugged === id ? 'unplugged' : powerOn,
  );
  const back = powerOn === undefined ? advise`${advice}. To test connectivity, run: ${ping}` : advice;
  const { text, steps } = why === '' ? back : advise`${why}; ${back}`;
  return { why: text, summary: why, steps, ...(powerOn && { powerOn }) };
}

function showServices(input: StatusInput): readonly ServiceStatus[] {
  const { config, view, ledger } = input;
  const trials = trialsField(config, ledger, view);
  const services = config.services
    .map((service) => showService(service, input))
    .map((one) => ({ ...one, ...trials(one) }));
  return withLastKnown(services, input);
}

function showService(service: ServiceConfig, input: StatusInput): ServiceStatus {
  const { config, ledger, now } = input;
  const { id } = service;
  const entry = serviceEntry(ledger, id) ?? newEntry(service, now);
  const fields = serviceFields(service, entry, input);
  const { yieldedTo = [], migration } = fields;
  const why: ReturnType<typeof serviceWhy> =
    yieldedTo.length > 0
      ? { text: `yields to ${yieldedTo.join(', ')}; starts when a node is free`, steps: [] }
      : serviceWhy(id, entry, service.depend, input);
  return {
    ...fields,
    ...(migration && { migration: { ...migration, ...input.progress?.(id, migration.since) } }),
    ...displacedField(entry, config),
    ...failuresField(entry, config),
    ...restartsField(service, entry, now, (node) => nameOfNode(config.nodes, node)),
    why: why.text,
    ...(why.summary !== undefined && { summary: why.summary }),
    ...(why.steps.length > 0 && { steps: why.steps }),
  };
}

function failuresField({ notTo = [] }: ServiceEntry, config: ClusterConfig): Pick<ServiceStatus, 'notTo'> {
  const last = new Map(notTo.map((failure) => [failure.node, failure]));
  if (last.size === 0) return {};
  return {
    notTo: [...last.values()].map(({ node, at, why }) => ({ node: nameOfNode(config.nodes, node), at, why })),
  };
}

/** Migrations are listed even while the cluster is blocked. */
function migrationWaits({ config, ledger, progress }: StatusInput): readonly Condition[] {
  return config.services.flatMap((service) => {
    const entry = serviceEntry(ledger, service.id);
    if (entry?.migration === undefined) return [];
    const current = progress?.(service.id, entry.migration.since);
    const isLost = (id: NodeId): boolean => nodeRecord(ledger, id).standing === 'lost';
    return migrationWait(service.id, entry, current, (id) => nameOfNode(config.nodes, id), isLost) ?? [];
  });
}

function holdWaits(input: StatusInput): readonly Condition[] {
  const { config, ledger, view, holds = [] } = input;
  if (view === undefined) return [];
  return heldNodes(input).map((id) => {
    const hold = holds.find(({ node }) => node === id);
    const since = hold?.since ?? nodeRecord(ledger, id).since;
    const node = nameOfNode(config.nodes, id);
    const { unwritable, idle } = nodeRecord(ledger, id);
    if (unwritable) return condition('disk.held', { node, since, idle });
    return condition('daemon.held', { node, since, until: hold?.until });
  });
}

/** The waits of individual services. A fence, lock, maintenance or shutdown that blocks all services is listed once instead. */
function waitsOfServices(input: StatusInput): readonly Condition[] {
  const { view, ledger, config } = input;
  const isLost = lostAmong(config.nodes, ledger).length > 0;
  if (view === undefined || isLost || directiveReason(ledger) !== '') return [];
  const members = view.members.map(({ id }) => id);
  const entry = (id: string): ServiceEntry | undefined => serviceEntry(ledger, id);
  const coordinator = view.epoch.proposer;
  const elsewhere = coordinator === input.self ? undefined : nameOfNode(config.nodes, coordinator);
  const waits = serviceWaits({
    hasYielded: (service) => yieldedIn(service, input).length > 0,
    ...input,
    members,
    elsewhere,
    entry,
    delay: (service) => input.placement?.delays.get(service) ?? {},
    memory: (node) => memoryOf(ledger, node),
    hostFault: (node, service) => whyCannotStart(ledger, view, node, service),
  });
  if (shutdownOf(ledger, view.members) === undefined) return waits;
  return waits.filter(({ code }) => code === 'service.stop-delayed');
}

/** The health checks of a member, including `unfence`. Absent if cluster.xml defines none. */
function healthField({ config, ledger, view }: StatusInput, node: NodeId): Pick<NodeStatus, 'health'> {
  const boot = view?.members.find(({ id }) => id === node)?.incarnation.boot;
  const names: (readonly [name: string, key: string])[] = config.health.map(({ name }) => [name, name]);
  if (config.nodes.some(({ id, unfence }) => id === node && unfence !== undefined))
    names.push(['unfence', UNFENCE_CHECK]);
  if (names.length === 0 || boot === undefined) return {};
  const record = healthRecord(ledger, node);
  const health = names.map(([name, key]): NodeHealth => {
    const state = record?.boot === boot ? record.checks[key] : undefined;
    if (state === undefined) return { name, state: 'unknown', since: null, why: 'not checked yet' };
    return { name, state: state.ok ? 'ok' : 'failing', since: state.since, why: state.why };
  });
  return { health };
}

function memoryField({ ledger }: StatusInput, node: NodeId): Pick<NodeStatus, 'memory'> {
  const memory = memoryOf(ledger, node);
  return memory === undefined || Object.keys(memory.needs).length === 0 ? {} : { memory };
}

/** The state of this node's own watchdog, or the terms that another node has published. */
function watchdogField({ self, ledger, watchdog }: StatusInput, node: NodeId): Pick<NodeStatus, 'watchdog'> {
  if (node === self) return watchdog === undefined ? {} : { watchdog };
  const terms = currentTerms(ledger, node);
  if (terms === undefined) return {};
  const { armed } = terms;
  const why = armed ? '' : 'not armed; for details, run picket status on that node';
  return {
    watchdog: {
      armed,
      timeout: armed ? deviceTimeoutOf(terms) : null,
      fed: null,
      why,
      tested: testState(terms.tested),
    },
  };
}

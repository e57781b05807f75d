/**
 * The members and services, read directly from the view and the ledger. The status part adds the details. Without it,
 * this is the whole status, so that the commands for a repair keep working.
 */

import type { Readiness } from '#src/api/types/readiness.ts';
import type { NodeStatus, ServiceStatus, StatusDocument } from '#src/api/types/status.ts';
import type { Millis } from '#src/base/ports.ts';
import { standbyDirective } from '#src/cluster/ledger/directive-records.ts';
import { heldReason } from '#src/cluster/ledger/held-nodes.ts';
import { isIdle } from '#src/cluster/ledger/idle-nodes.ts';
import { isSpared, serviceEntry } from '#src/cluster/ledger/records.ts';
import { readClusterId } from '#src/cluster/ledger/reporting-keys.ts';
import { nodesToUpgrade } from '#src/cluster/ledger/upgrade.ts';
import { whyOf } from '#src/cluster/services/clean-up.ts';
import { condition, textFields } from '#src/conditions/catalog.ts';
import { guestsOf } from '#src/config/guests.ts';
import type { NodeConfig, ServiceConfig } from '#src/config/model.ts';
import { nameOfNode } from '#src/config/node-names.ts';
import { startOrder } from '#src/config/resources/order.ts';
import { withInherited } from '#src/config/services/inherited.ts';
import { lostAmong, nodeRecord } from '#src/membership/ledger.ts';
import type { NodeId } from '#src/membership/types.ts';
import { newEntry } from '#src/resources/rules/service-record.ts';
import { stateShown } from '#src/resources/rules/stored-entry.ts';
import { yieldedTo } from '#src/resources/rules/yielding.ts';
import type { ServiceEntry } from '#src/resources/service-entry.ts';
import { BUNDLED_COMMIT } from '#src/wire/version.ts';
import { directiveFields, directiveReason, standbyField } from './directive-fields.ts';
import { failedFences } from './failed-fences.ts';
import { withLastKnown } from './last-known.ts';
import { outages } from './outages.ts';
import type { CoreState, Observations } from './view.ts';

export interface SummaryInput
  extends Pick<CoreState, 'version' | 'config' | 'view' | 'ledger' | 'peers' | 'quorum' | 'leaving'>,
    Partial<Pick<CoreState, 'configDigest' | 'holds' | 'viewEnded' | 'witness'>> {
  readonly self: NodeId;
  /** Wall clock. */
  readonly now: Millis;
}

/** The reporter omits `power`, because a fault in the observations may be the reason for the summary. */
export function summary(state: CoreState, now: Millis, power?: () => Observations['power']): StatusDocument {
  const input = { ...state, self: state.self.id, now };
  const { config, ledger, faults, operations, eventsAfter } = input;
  const services = config.services.map((service) => {
    const entry = serviceEntry(ledger, service.id) ?? newEntry(service, now);
    const { text: why, ...remedy } = whyOf(service.id, entry, config.nodes);
    return { ...serviceFields(service, entry, input), why, ...remedy };
  });
  const conditions = [
    condition('status.incomplete', { node: nameOfNode(config.nodes, input.self) }),
    ...faults,
    ...failedFences(input, power),
  ];
  const fields = {
    ...clusterFields(input),
    nodes: config.nodes.map((node) => nodeFields(node, input)),
    services: withLastKnown(services, input),
  };
  return {
    ...fields,
    fences: [],
    readiness: unknownReadiness(input),
    operations,
    eventsAfter,
    conditions: [...conditions, ...outages(fields)],
    ...textFields(conditions),
  };
}

/** The readiness while its part gives no answer. */
export function unknownReadiness({
  config,
  view,
}: Pick<CoreState, 'config' | 'view'>): Readiness | undefined {
  if (view === undefined || config.nodes.length < 2) return undefined;
  const text = 'the readiness check is unavailable';
  const causes = [{ kind: 'member', text, services: [], pending: true, unknown: true }] as const;
  const outcome = { state: 'unknown', down: [], bound: [], causes } as const;
  return {
    state: 'unknown',
    nodes: view.members.map(({ id }) => ({ node: nameOfNode(config.nodes, id), ...outcome })),
  };
}

export function clusterFields(
  input: SummaryInput,
): Omit<StatusDocument, 'nodes' | 'services' | 'fences' | 'waits' | 'warnings'> {
  const { config, view, ledger } = input;
  const lost = lostAmong(config.nodes, ledger).map(({ name }) => name);
  const awaited = config.nodes.some(({ id }) => isSpared(ledger, id)) ? 'rejoin' : 'be fenced';
  const held = heldNodes(input).filter((id) => !isIdle(ledger, id));
  const { quorate } = input.quorum;
  const blocked = quorate
    ? lost.length === 0
      ? held.length === 0
        ? directiveReason(ledger)
        : heldReason(held, ledger, (id) => nameOfNode(config.nodes, id))
      : `waiting for ${lost.join(', ')} to ${awaited}`
    : input.quorum.reason;
  const clusterId = readClusterId(ledger);
  const toUpgrade = nodesToUpgrade(input);
  return {
    version: input.version,
    ...(BUNDLED_COMMIT ? { commit: BUNDLED_COMMIT } : {}),
    cluster: config.name,
    configVersion: config.version,
    ...(input.configDigest !== undefined && { configDigest: input.configDigest }),
    node: nameOfNode(config.nodes, input.self),
    nodeId: input.self,
    at: input.now,
    state: input.leaving ? 'leaving' : view === undefined ? 'joining' : 'member',
    view:
      view === undefined
        ? null
        : {
            epoch: view.epoch.number,
            members: view.members.map(({ id }) => nameOfNode(config.nodes, id)),
            coordinator: nameOfNode(config.nodes, view.epoch.proposer),
            quorate,
            mayStart: blocked === '',
            reason: blocked === '' ? input.quorum.reason : blocked,
          },
    ...(view === undefined && input.viewEnded !== undefined && { viewEnded: input.viewEnded }),
    ...(input.witness && { witness: input.witness }),
    ...(clusterId !== undefined && { clusterId }),
    ...(toUpgrade.length > 0 && { nodesToUpgrade: toUpgrade }),
    ...directiveFields(input),
  };
}

export function heldNodes({ config, ledger, holds = [] }: SummaryInput): readonly NodeId[] {
  const ids = config.nodes.map(({ id }) => id);
  return ids.filter(
    (id) => nodeRecord(ledger, id).standing === 'held' || holds.some(({ node }) => node === id),
  );
}

export function nodeFields(
  { id, name }: NodeConfig,
  { self, version, peers, ledger, now }: SummaryInput,
): NodeStatus {
  const { standing, since, why } = nodeRecord(ledger, id);
  const peer = peers.find((one) => one.id === id);
  const build = id === self ? { version, commit: BUNDLED_COMMIT } : peer?.heartbeat;
  return {
    id,
    name,
    local: id === self,
    standing,
    peer: id === self ? 'self' : (peer?.state ?? 'unknown'),
    ...(build?.version ? { version: build.version } : {}),
    ...(build?.commit ? { commit: build.commit } : {}),
    since: since === 0 ? now : since,
    why,
    ...standbyField(ledger, id),
    links: [],
  };
}

export function serviceFields(
  service: ServiceConfig,
  entry: ServiceEntry,
  input: SummaryInput,
): ServiceStatus {
  const { config, ledger } = input;
  const { id } = service;
  const { migration } = entry;
  const yielded = yieldedIn(service, input);
  return {
    id,
    state: ledger.has(id) ? stateShown(entry) : 'uninitialized',
    owner: entry.owner === 0 ? null : nameOfNode(config.nodes, entry.owner),
    lastOwner: entry.lastOwner === 0 ? null : nameOfNode(config.nodes, entry.lastOwner),
    frozen: entry.frozen,
    ...(entry.frozen &&
      entry.frozenBy && { frozenBy: { who: entry.frozenBy.who, since: entry.frozenBy.at } }),
    ...(entry.state === 'disabled' &&
      entry.told?.verb === 'disable' && { disabledBy: { who: entry.told.who, since: entry.told.at } }),
    ...(service.only !== undefined && { only: nameOfNode(config.nodes, service.only) }),
    ...(startOrder(service).some(({ name }) => guestsOf(config).get(name)?.service === id) && {
      hasGuest: true,
    }),
    ...(entry.partial && { partial: entry.partial }),
    ...(yielded.length > 0 && { yieldedTo: yielded }),
    ...(migration && {
      migration: {
        to: nameOfNode(config.nodes, migration.to),
        by: migration.by,
        since: migration.since,
        percent: null,
        words: '',
      },
    }),
    restarts: 0,
    since: entry.since,
    why: entry.why,
  };
}

/** See `yieldedTo`. */
export function yieldedIn(service: ServiceConfig, { ledger, config, view }: SummaryInput): readonly string[] {
  if (withInherited(config.services, service).yieldsTo.length === 0) return [];
  const nodes =
    view?.members.flatMap(({ id }) => (standbyDirective(ledger, id) === undefined ? id : [])) ?? [];
  return yieldedTo(config, service, (id) => serviceEntry(ledger, id), nodes);
}

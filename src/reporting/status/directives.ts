/** The directives in the status: who issued them and when, and what they are blocking. */
import type { Millis } from '#src/base/ports.ts';
import {
  type DirectiveRecord,
  directive,
  isPostponed,
  LOCK,
  MAINTENANCE,
  rebootKey,
  standbyDirective,
} from '#src/cluster/ledger/directive-records.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import { resetAdvice } from '#src/cluster/ledger/reset-advice.ts';
import { hasMigrations } from '#src/cluster/ledger/services-on.ts';
import { issuedBy } from '#src/cluster/reporter/directive-fields.ts';
import { heldByCancellation } from '#src/cluster/services/canceled-drain.ts';
import type { Left } from '#src/cluster/services/drain.ts';
import type { Advice } from '#src/conditions/advise.ts';
import { estimateText } from '#src/conditions/estimate-text.ts';
import { condition } from '#src/conditions/full-catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import { nodeRecord } from '#src/membership/ledger.ts';
import type { NodeId, NodeStanding } from '#src/membership/types.ts';
import { createServiceIndex } from '#src/resources/rules/service-index.ts';
import { newEntry } from '#src/resources/rules/service-record.ts';
import { type DrainEstimateInput, drainEstimate } from './drain-estimate.ts';

export interface DirectiveStatusInput extends DrainEstimateInput {
  readonly self?: NodeId;
  /** The boot ID of this host. */
  readonly boot?: string;
}

export function directiveWaits(input: DirectiveStatusInput): readonly Condition[] {
  const { config, ledger } = input;
  const waits: Condition[] = [];
  const maintenance = directive(ledger, MAINTENANCE);
  if (maintenance !== undefined) waits.push(condition('cluster.maintenance', issuedBy(maintenance)));
  const lock = directive(ledger, LOCK);
  if (lock !== undefined) waits.push(condition('cluster.locked', issuedBy(lock)));
  for (const { id, name } of config.nodes) {
    const reboot = directive(ledger, rebootKey(id));
    // Until this node has joined, its ledger still lists the reboot that it has completed.
    const isOver =
      id === input.self &&
      input.boot !== undefined &&
      nodeRecord(ledger, id).incarnation?.boot !== input.boot;
    if (reboot !== undefined && !isOver)
      waits.push(
        rebootWait(
          name,
          reboot,
          nodeRecord(ledger, id).standing,
          resetOf(id, input),
          drainDeadline(id, reboot, input),
        ),
      );
    const record = standbyDirective(ledger, id);
    if (record !== undefined) waits.push(...standbyWaits(id, name, record, input));
  }
  return waits;
}

/**
 * Warns about directives that block nothing now and are easily forgotten: frozen services and drained standby nodes.
 */
export function restrictionWarnings(input: DirectiveStatusInput): readonly Condition[] {
  const { config, ledger } = input;
  const frozen = config.services.flatMap(({ id }) => {
    const entry = serviceEntry(ledger, id);
    if (entry?.frozen !== true) return [];
    const { who, at: since } = entry.frozenBy ?? { who: '', at: entry.since };
    return [{ id, who, since }];
  });
  const frozenBy = [...Map.groupBy(frozen, ({ who }) => who)].map(([who, services]) =>
    condition('service.frozen', {
      ids: services.map(({ id }) => id),
      who,
      since: Math.min(...services.map((one) => one.since)),
    }),
  );
  const standbys = config.nodes.flatMap(({ id, name }): readonly Condition[] => {
    const record = standbyDirective(ledger, id);
    if (
      record === undefined ||
      record.reboot !== undefined ||
      standbyWaits(id, name, record, input).length > 0
    )
      return [];
    return [condition('node.standby', { node: name, ...issuedBy(record) })];
  });
  return [...frozenBy, ...standbys];
}

/** Only the coordinator can determine which services can move. Other members know only of canceled migrations. */
function leftByLedger(
  node: NodeId,
  name: string,
  standby: DirectiveRecord,
  { config, ledger }: DirectiveStatusInput,
): Left {
  const remaining = config.services.filter(
    ({ id, only }) => only !== node && serviceEntry(ledger, id)?.owner === node,
  );
  if (remaining.length === 0) return { moving: [], stays: [] };
  const index = createServiceIndex(
    config.services,
    (one) => serviceEntry(ledger, one.id) ?? newEntry(one, 0),
  );
  const stays = remaining.flatMap((service) => {
    const isRunning = index.entry(service.id)?.state === 'started';
    const held = isRunning ? heldByCancellation(index, service, { id: node, name }, standby) : undefined;
    return held === undefined ? [] : { service: service.id, ...held };
  });
  const moving = remaining.flatMap(({ id }) => (stays.some(({ service }) => service === id) ? [] : id));
  return { moving, stays };
}

function standbyWaits(
  node: NodeId,
  name: string,
  standby: DirectiveRecord,
  input: DirectiveStatusInput,
): readonly Condition[] {
  const { since } = standby;
  const estimate = drainEstimate(input, node);
  const { moving = [], stays = [] } = input.placement
    ? (input.placement.left.get(node) ?? {})
    : leftByLedger(node, name, standby, input);
  return [
    ...(moving.length === 0
      ? []
      : [
          condition('standby.draining', {
            node: name,
            ids: moving,
            since,
            left: estimate && estimateText(estimate),
          }),
        ]),
    ...stays.map(({ service, why, ends }) =>
      condition('standby.blocked', { node: name, id: service, cause: why, end: ends, since }),
    ),
  ];
}

function resetOf(node: NodeId, { config, ledger }: DirectiveStatusInput): Advice {
  const members = config.nodes.flatMap(({ id }) => (nodeRecord(ledger, id).standing === 'member' ? id : []));
  return resetAdvice(config, node, members);
}

/** By default, a reboot has no deadline while guests are migrating, and its timeout restarts after each migration. */
function drainDeadline(
  node: NodeId,
  { since, reboot }: DirectiveRecord,
  { config, ledger }: DirectiveStatusInput,
): Millis | null {
  if (reboot === undefined || reboot.reset !== undefined) return null;
  if (reboot.isFixed) return since + reboot.patience;
  if (hasMigrations(config, ledger, node)) return null;
  const arrivals = config.services.flatMap(({ id }) => {
    const entry = serviceEntry(ledger, id);
    const hasMigrated =
      entry?.evacuation?.from === node && entry.state === 'started' && entry.choice === undefined;
    return hasMigrated ? entry.since : [];
  });
  return Math.max(since, ...arrivals) + reboot.patience;
}

function rebootWait(
  name: string,
  record: DirectiveRecord,
  standing: NodeStanding,
  reset: Advice,
  until: Millis | null,
): Condition {
  const { who, since, reboot } = record;
  const isReset = reboot?.reset !== undefined;
  const facts = { node: name, who, since, isReset, reset, watchdog: reboot?.watchdog };
  if (reboot?.drill)
    return reboot.failed === undefined
      ? condition('drill.running', { ...facts, isDrained: reboot.told !== undefined })
      : condition('drill.failed', { ...facts, cause: reboot.failed });
  if (reboot?.failed !== undefined)
    return condition(isPostponed(reboot) ? 'reboot.postponed' : 'reboot.failed', {
      ...facts,
      cause: reboot.failed,
    });
  if (standing !== 'member' || reboot?.told !== undefined) return condition('reboot.running', facts);
  return condition('reboot.pending', { ...facts, cause: reboot?.reset, until });
}

/** Operators' restrictions in status: who ordered them and when, and what waits for their end. Pure. */

import type { NodeStatus, Said, StatusDocument } from '#src/api/types/status.ts';
import {
  type DirectiveRecord,
  directive,
  LOCK,
  MAINTENANCE,
  rebootKey,
  standbyDirective,
} from '#src/cluster/ledger/directive-records.ts';
import { lockText, maintenanceText } from '#src/cluster/ledger/directives.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import type { Left } from '#src/cluster/services/drain.ts';
import { condition } from '#src/conditions/catalog.ts';
import { picket } from '#src/conditions/picket.ts';
import type { Step } from '#src/conditions/step.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { nodeRecord } from '#src/membership/ledger.ts';
import type { Ledger, NodeId, NodeStanding } from '#src/membership/types.ts';

export interface DirectiveStatusInput {
  readonly config: ClusterConfig;
  readonly ledger: Ledger;
  /** Services left on a node in standby, as the coordinator sees it; undefined on other members. */
  readonly left?: ((node: NodeId) => Left) | undefined;
}

/** Fields that are absent when nothing restricts. */
export function directiveFields({
  ledger,
}: Pick<DirectiveStatusInput, 'ledger'>): Pick<StatusDocument, 'locked' | 'maintenance'> {
  const lock = directive(ledger, LOCK);
  const maintenance = directive(ledger, MAINTENANCE);
  return { ...(lock && { locked: said(lock) }), ...(maintenance && { maintenance: said(maintenance) }) };
}

export function standbyField(ledger: Ledger, node: NodeId): Pick<NodeStatus, 'standby' | 'reboot'> {
  const word = standbyDirective(ledger, node);
  const reboot = directive(ledger, rebootKey(node));
  return {
    ...(word && { standby: said(word) }),
    ...(reboot && {
      reboot: {
        ...said(reboot),
        failed: reboot.reboot?.failed ?? null,
        ...(reboot.reboot?.reset !== undefined && { reset: reboot.reboot.reset }),
      },
    }),
  };
}

/** Why nothing is started; empty when no directive forbids it. */
export function directiveReason(ledger: Ledger): string {
  const maintenance = directive(ledger, MAINTENANCE);
  if (maintenance !== undefined) return maintenanceText(maintenance);
  const lock = directive(ledger, LOCK);
  return lock === undefined ? '' : lockText(lock);
}

export function directiveWaits(input: DirectiveStatusInput): readonly Condition[] {
  const { config, ledger } = input;
  const waits: Condition[] = [];
  const maintenance = directive(ledger, MAINTENANCE);
  if (maintenance !== undefined) waits.push(condition('cluster.maintenance', said(maintenance)));
  const lock = directive(ledger, LOCK);
  if (lock !== undefined) waits.push(condition('cluster.locked', said(lock)));
  for (const { id, name } of config.nodes) {
    const reboot = directive(ledger, rebootKey(id));
    if (reboot !== undefined)
      waits.push(rebootWait(name, reboot, nodeRecord(ledger, id).standing, fenceElsewhere(id, input)));
    const word = standbyDirective(ledger, id);
    if (word !== undefined) waits.push(...standbyWaits(id, name, word, input));
  }
  return waits;
}

/** Restrictions that hold nothing up now, and are easily forgotten: frozen services, and standbys with nothing left to move. */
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
    const word = standbyDirective(ledger, id);
    if (word === undefined || word.reboot !== undefined || standbyWaits(id, name, word, input).length > 0)
      return [];
    return [condition('node.standby', { node: name, ...said(word) })];
  });
  return [...frozenBy, ...standbys];
}

function standbyWaits(
  node: NodeId,
  name: string,
  { since }: DirectiveRecord,
  { config, ledger, left }: DirectiveStatusInput,
): readonly Condition[] {
  // Only the coordinator knows what can move; the others see what is still there.
  const there = config.services.filter(
    ({ id, only }) => only !== node && serviceEntry(ledger, id)?.owner === node,
  );
  const { moving, stays } = left?.(node) ?? { moving: there.map(({ id }) => id), stays: [] };
  return [
    ...(moving.length === 0 ? [] : [condition('standby.draining', { node: name, ids: moving, since })]),
    ...stays.map(({ service, why, ends }) =>
      condition('standby.blocked', { node: name, id: service, cause: why, end: ends, since }),
    ),
  ];
}

function said({ who, since }: DirectiveRecord): Said {
  return { who, since };
}

/** The fence of a node, typed at another member: no node fences itself. */
function fenceElsewhere(node: NodeId, { config, ledger }: DirectiveStatusInput): Step {
  const { nodes } = config;
  const other = nodes.find(({ id }) => id !== node && nodeRecord(ledger, id).standing === 'member');
  const name = nodes.find(({ id }) => id === node)?.name ?? String(node);
  return { ...picket('fence', name), ...(other && { on: other.name }) };
}

function rebootWait(name: string, word: DirectiveRecord, standing: NodeStanding, fence: Step): Condition {
  const { who, since, reboot } = word;
  const isReset = reboot?.reset !== undefined;
  const facts = { node: name, who, since, isReset, fence };
  if (reboot?.failed !== undefined) return condition('reboot.failed', { ...facts, cause: reboot.failed });
  if (standing !== 'member' || reboot?.told !== undefined) return condition('reboot.running', facts);
  const until = reboot === undefined || isReset ? null : since + reboot.patience;
  return condition('reboot.pending', { ...facts, cause: reboot?.reset, until });
}

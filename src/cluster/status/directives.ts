/** Operators' restrictions in status: who ordered them and when, and what waits for their end. Pure. */

import {
  endsWhen,
  type NodeStatus,
  type Said,
  type StatusDocument,
  type Wait,
  type Warning,
} from '#src/api/types/status.ts';
import {
  byWhom,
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
import { advise, joined } from '#src/conditions/advise.ts';
import { picket } from '#src/conditions/picket.ts';
import type { Step } from '#src/conditions/step.ts';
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

export function directiveWaits(input: DirectiveStatusInput): readonly Wait[] {
  const { config, ledger } = input;
  const waits: Wait[] = [];
  const maintenance = directive(ledger, MAINTENANCE);
  if (maintenance !== undefined) {
    const what = `maintenance${byWhom(maintenance)}: services are left alone, whatever becomes of them`;
    waits.push({
      what,
      since: maintenance.since,
      until: null,
      ...endsWhen(advise`run: ${picket('maintenance', 'off')}`),
    });
  }
  const lock = directive(ledger, LOCK);
  if (lock !== undefined) {
    const what = `the cluster is locked${byWhom(lock)}: nothing new is started`;
    waits.push({ what, since: lock.since, until: null, ...endsWhen(advise`run: ${picket('unlock')}`) });
  }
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
export function restrictionWarnings(input: DirectiveStatusInput): readonly Warning[] {
  const { config, ledger } = input;
  const frozen = config.services.flatMap(({ id }) => {
    const entry = serviceEntry(ledger, id);
    if (entry?.frozen !== true) return [];
    const { who, at: since } = entry.frozenBy ?? { who: '', at: entry.since };
    return [{ id, who, since }];
  });
  const frozenBy = [...Map.groupBy(frozen, ({ who }) => who)].map(([who, services]): Warning => {
    const ids = services.map(({ id }) => id);
    const are = ids.length === 1 ? 'is' : 'are';
    const what = `${ids.join(', ')} ${are} frozen${byWhom({ who })}: not monitored, so it may be down; not restarted, not moved`;
    const thaws = joined(
      ids.map((id) => advise`${picket('thaw', id)}`),
      '; ',
    );
    return {
      ...advise`${what}. To end that: ${thaws}`,
      since: Math.min(...services.map((one) => one.since)),
    };
  });
  const standbys = config.nodes.flatMap(({ id, name }): readonly Warning[] => {
    const word = standbyDirective(ledger, id);
    if (word === undefined || word.reboot !== undefined || standbyWaits(id, name, word, input).length > 0)
      return [];
    const what = `${name} is in standby${byWhom(word)}: it takes no services, also when another node fails`;
    return [{ ...advise`${what}. To end that: ${picket('online', name)}`, since: word.since }];
  });
  return [...frozenBy, ...standbys];
}

function standbyWaits(
  node: NodeId,
  name: string,
  { since }: DirectiveRecord,
  { config, ledger, left }: DirectiveStatusInput,
): readonly Wait[] {
  // Only the coordinator knows what can move; the others see what is still there.
  const there = config.services.filter(
    ({ id, only }) => only !== node && serviceEntry(ledger, id)?.owner === node,
  );
  const { moving, stays } = left?.(node) ?? { moving: there.map(({ id }) => id), stays: [] };
  const going: readonly Wait[] =
    moving.length === 0
      ? []
      : [
          {
            what: `${name} is in standby: ${moving.join(', ')} ${moving.length === 1 ? 'is' : 'are'} still to move`,
            since,
            until: null,
            ...endsWhen(advise`all of it runs elsewhere; ${picket('online', name)} ends it at once`),
          },
        ];
  const remaining = stays.map(({ service, why, ends }) => ({
    what: `${service} stays on ${name}, which is in standby: ${why}`,
    since,
    until: null,
    ...endsWhen(ends),
  }));
  return [...going, ...remaining];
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

function rebootWait(name: string, word: DirectiveRecord, standing: NodeStanding, fence: Step): Wait {
  const { who, since, reboot } = word;
  const asked = who === '' ? '' : `, as ${who} asked`;
  const isReset = reboot?.reset !== undefined;
  const elsewhere = fence.on ?? 'another node';
  const until = null;
  if (reboot?.failed !== undefined) {
    const what = `${name} was not ${isReset ? 'reset' : 'rebooted'}${asked}: ${reboot.failed}`;
    const retry = isReset ? advise`on ${elsewhere}: ${fence}` : advise`${picket('reboot', name)}`;
    const again = advise`run: ${retry}, or to forget it: ${picket('online', name)}`;
    return { what, since, until, ...endsWhen(again) };
  }
  if (standing === 'member' && reboot?.told === undefined) {
    const then = isReset
      ? advise`another node fences it (at once, with all that still runs there, on ${elsewhere}: ${fence})`
      : advise`it leaves and reboots`;
    const ends = advise`it is empty: then ${then}; to call it off: ${picket('online', name)}`;
    const late = reboot === undefined || isReset ? null : since + reboot.patience;
    const what = isReset ? `${name} is to be reset: ${reboot.reset}` : `${name} is to reboot${asked}`;
    return { what, since, until: late, ...endsWhen(ends) };
  }
  const ends = advise`it is back, with a new boot; its standby then ends by itself, or with: ${picket('online', name)}`;
  return {
    what: `${name} ${isReset ? 'is being reset' : 'reboots'}${asked}`,
    since,
    until,
    ...endsWhen(ends),
  };
}

/**
 * Applies operators' restrictions on the coordinator during one view. A new restriction takes effect immediately.
 * Lifting one takes effect when every member has stored the change.
 */

import { type Advice, advise } from '#src/conditions/advise.ts';
import { picket } from '#src/conditions/picket.ts';
import { sameEpoch, sameIncarnation } from '#src/membership/epoch.ts';
import type { Ledger, NodeId } from '#src/membership/types.ts';
import type { Restricts, Submit } from './directive-effects.ts';
import {
  byWhom,
  type DirectiveRecord,
  directive,
  eitherStandby,
  LOCK,
  MAINTENANCE,
  type Reboot,
  rebootKey,
  standbyKey,
} from './directive-records.ts';

export interface Directives {
  lock(): DirectiveRecord | undefined;
  maintenance(): DirectiveRecord | undefined;
  /** The node's standby, whether set by an operator or for a reboot. */
  standby(node: NodeId): DirectiveRecord | undefined;
  /** The last directive to reboot the node. Undefined as soon as it is being lifted. */
  reboot(node: NodeId): DirectiveRecord | undefined;
  /** The reason that placement gives for skipping the node. Undefined if it is not in standby. */
  standbyText(node: NodeId): string | undefined;
  /** The directive that blocks starts, as text, if any. `inPlace` means a restart, which a lock allows. */
  startsBlocked(inPlace?: boolean): string | undefined;
  /** Records an operator's directive. `already` is true if an equivalent directive was active. */
  issue(key: string, record: DirectiveRecord): WriteResult;
  /** Records a change by the coordinator itself, including a lifting. Writes nothing if there is no change. */
  update(key: string, record: DirectiveRecord): WriteResult;
}

interface WriteResult {
  readonly already: boolean;
  /** Resolves with whether all members have stored the directive. */
  readonly committed: Promise<boolean>;
}

export interface DirectivesDeps {
  /** The ledger at the start of the view. */
  readonly ledger: Ledger;
  readonly submit: Submit;
  /** Called when a directive has been stored, and when a new restriction is being stored. */
  readonly changed: () => void;
}

export function createDirectives({ ledger, submit, changed }: DirectivesDeps): Directives {
  const current = new Map<string, DirectiveRecord | undefined>();
  /** The last directive for each key, so that the completion of an earlier write does not undo it. */
  const last = new Map<string, DirectiveRecord>();
  const storing = new Map<string, Promise<boolean>>();

  function get(key: string): DirectiveRecord | undefined {
    return current.has(key) ? current.get(key) : directive(ledger, key);
  }

  function standby(node: NodeId): DirectiveRecord | undefined {
    return eitherStandby(get(standbyKey(node)), get(rebootKey(node)));
  }

  function wanted(key: string): DirectiveRecord | undefined {
    const latest = last.get(key);
    if (latest === undefined) return directive(ledger, key);
    return latest.on ? latest : undefined;
  }

  async function store(key: string, record: DirectiveRecord, again?: Restricts): Promise<boolean> {
    const committed = await submit(new Map([[key, record]]), again);
    if (committed && last.get(key) === record) {
      current.set(key, record.on ? record : undefined);
      changed();
    }
    return committed;
  }

  function write(key: string, record: DirectiveRecord, again?: Restricts): WriteResult {
    const before = wanted(key);
    if (isEquivalent(before, record)) {
      if (before !== undefined && again !== undefined)
        storing.set(key, submit(new Map([[key, before]]), again));
      return { already: true, committed: storing.get(key) ?? Promise.resolve(true) };
    }
    last.set(key, record);
    if (record.on) current.set(key, record);
    const stored = store(key, record, again);
    storing.set(key, stored);
    // This call comes last because it may write the next directive for the same key.
    if (record.on) changed();
    return { already: false, committed: stored };
  }

  return {
    lock: () => get(LOCK),
    maintenance: () => get(MAINTENANCE),
    standby,
    reboot: (node) => wanted(rebootKey(node)),
    standbyText(node) {
      const record = standby(node);
      if (record === undefined) return undefined;
      const until = get(standbyKey(node)) === undefined ? ' until it has rebooted' : '';
      return `in standby${until}${byWhom(record)}`;
    },
    startsBlocked(inPlace = false) {
      const maintenance = get(MAINTENANCE);
      if (maintenance !== undefined) return maintenanceText(maintenance);
      const lock = inPlace ? undefined : get(LOCK);
      return lock === undefined ? undefined : lockText(lock);
    },
    issue: (key, record) => write(key, record, 'on'),
    update: write,
  };
}

function isEquivalent(before: DirectiveRecord | undefined, record: DirectiveRecord): boolean {
  if (before === undefined || !record.on) return (before !== undefined) === record.on;
  if (record.reboot !== undefined && !sameReboot(before.reboot, record.reboot)) return false;
  return before.stop === true || record.stop !== true;
}

function sameReboot(before: Reboot | undefined, { target, told, failed, reset, stay }: Reboot): boolean {
  const same =
    sameIncarnation(before?.target, target) && before?.failed === failed && before?.reset === reset;
  return same && before?.stay === stay && (told === undefined || sameEpoch(before?.told, told));
}

export function lockText(record: DirectiveRecord): string {
  return lockAdvice(record).text;
}

export function maintenanceText(record: DirectiveRecord): string {
  return maintenanceAdvice(record).text;
}

export function lockAdvice(record: DirectiveRecord): Advice {
  return advise`the cluster is locked${byWhom(record)}: ${picket('unlock')}`;
}

export function maintenanceAdvice(record: DirectiveRecord): Advice {
  return advise`the cluster is in maintenance${byWhom(record)}: ${picket('maintenance', 'off')}`;
}

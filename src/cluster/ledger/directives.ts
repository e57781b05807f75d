/**
 * Operators' restrictions during one view, as its coordinator applies them. A directive that restricts counts at once;
 * one that lifts a restriction counts when every member has stored it.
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
  /** Standby of a node: by an operator, or until it has rebooted. */
  standby(node: NodeId): DirectiveRecord | undefined;
  /** The last directive to reboot the node; undefined as soon as it is being lifted. */
  reboot(node: NodeId): DirectiveRecord | undefined;
  /** Why the node takes no services, for placement; undefined when it is not in standby. */
  standbyText(node: NodeId): string | undefined;
  /** Why nothing is started now; undefined when no directive forbids it. `inPlace`: a restart, which a lock allows. */
  startsBlocked(inPlace?: boolean): string | undefined;
  /** Records an operator's directive. `already`: another one with this effect stood before. */
  say(key: string, word: DirectiveRecord): Said;
  /** Records what the coordinator adds to a directive, or its end; nothing when the last directive says the same. */
  update(key: string, word: DirectiveRecord): Said;
}

interface Said {
  readonly already: boolean;
  /** Resolves with whether the directive is in force. */
  readonly inForce: Promise<boolean>;
}

export interface DirectivesDeps {
  /** Ledger that the view began with. */
  readonly ledger: Ledger;
  readonly submit: Submit;
  /** A directive came in force, or one that restricts is being stored. */
  readonly changed: () => void;
}

export function createDirectives({ ledger, submit, changed }: DirectivesDeps): Directives {
  const current = new Map<string, DirectiveRecord | undefined>();
  /** The last directive for each key, so that the end of an earlier one does not undo it. */
  const last = new Map<string, DirectiveRecord>();
  const storing = new Map<string, Promise<boolean>>();

  function get(key: string): DirectiveRecord | undefined {
    return current.has(key) ? current.get(key) : directive(ledger, key);
  }

  function standby(node: NodeId): DirectiveRecord | undefined {
    return eitherStandby(get(standbyKey(node)), get(rebootKey(node)));
  }

  function wanted(key: string): DirectiveRecord | undefined {
    const said = last.get(key);
    if (said === undefined) return directive(ledger, key);
    return said.on ? said : undefined;
  }

  async function store(key: string, word: DirectiveRecord, again?: Restricts): Promise<boolean> {
    const inForce = await submit(new Map([[key, word]]), again);
    if (inForce && last.get(key) === word) {
      current.set(key, word.on ? word : undefined);
      changed();
    }
    return inForce;
  }

  function write(key: string, word: DirectiveRecord, again?: Restricts): Said {
    const before = wanted(key);
    if (saysAsMuch(before, word)) {
      if (before !== undefined && again !== undefined)
        storing.set(key, submit(new Map([[key, before]]), again));
      return { already: true, inForce: storing.get(key) ?? Promise.resolve(true) };
    }
    last.set(key, word);
    if (word.on) current.set(key, word);
    const stored = store(key, word, again);
    storing.set(key, stored);
    // Call this last: it may write the next directive on the same key.
    if (word.on) changed();
    return { already: false, inForce: stored };
  }

  return {
    lock: () => get(LOCK),
    maintenance: () => get(MAINTENANCE),
    standby,
    reboot: (node) => wanted(rebootKey(node)),
    standbyText(node) {
      const word = standby(node);
      if (word === undefined) return undefined;
      const until = get(standbyKey(node)) === undefined ? ' until it has rebooted' : '';
      return `in standby${until}${byWhom(word)}`;
    },
    startsBlocked(inPlace = false) {
      const maintenance = get(MAINTENANCE);
      if (maintenance !== undefined) return maintenanceText(maintenance);
      const lock = inPlace ? undefined : get(LOCK);
      return lock === undefined ? undefined : lockText(lock);
    },
    say: (key, word) => write(key, word, 'on'),
    update: write,
  };
}

function saysAsMuch(before: DirectiveRecord | undefined, word: DirectiveRecord): boolean {
  if (before === undefined || !word.on) return (before !== undefined) === word.on;
  if (word.reboot !== undefined && !sameReboot(before.reboot, word.reboot)) return false;
  return before.stop === true || word.stop !== true;
}

function sameReboot(before: Reboot | undefined, { target, told, failed, reset }: Reboot): boolean {
  const same =
    sameIncarnation(before?.target, target) && before?.failed === failed && before?.reset === reset;
  return same && (told === undefined || sameEpoch(before?.told, told));
}

export function lockText(word: DirectiveRecord): string {
  return lockAdvice(word).text;
}

export function maintenanceText(word: DirectiveRecord): string {
  return maintenanceAdvice(word).text;
}

export function lockAdvice(word: DirectiveRecord): Advice {
  return advise`the cluster is locked${byWhom(word)}: ${picket('unlock')}`;
}

export function maintenanceAdvice(word: DirectiveRecord): Advice {
  return advise`the cluster is in maintenance${byWhom(word)}: ${picket('maintenance', 'off')}`;
}

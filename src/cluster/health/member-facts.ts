/**
 * Stores the facts that members report to the coordinator of one view. The coordinator acts on a report before it is
 * committed, as it does on a service's entry, so that it starts nothing on a node that has just reported an obstacle.
 */
import { sameJson } from '#src/base/json.ts';
import type { Cancel, Clock, Millis } from '#src/base/ports.ts';
import type { Fact, Records } from '#src/cluster/base/fact.ts';
import type { Submit } from '#src/cluster/ledger/directive-effects.ts';
import type { NodeId, View } from '#src/membership/types.ts';

interface MemberFactsDeps {
  readonly view: View;
  readonly clock: Clock;
  readonly currentLedger: () => Records;
  readonly submit: Submit;
  /** Called when a fact has been committed, or a delay of `reevaluateAfter` has ended. */
  readonly changed: (affectsPlacement: boolean) => void;
}

export interface MemberFacts {
  readonly ledger: Records;
  bootOf(node: NodeId): string | undefined;
  store<T>(fact: Fact<T>, node: NodeId, reported: T): void;
  /** Sets the fact's only listener, which is called as soon as `ledger` has a new value. */
  onChange<T>(fact: Fact<T>, listener: (node: NodeId, before: T | undefined) => void): void;
  reevaluateAfter(ms: Millis, isNeeded?: () => boolean): void;
  stop(): void;
}

export function createMemberFacts({
  view,
  clock,
  currentLedger,
  submit,
  changed,
}: MemberFactsDeps): MemberFacts {
  const uncommitted = new Map<string, { readonly value: unknown }>();
  const listeners = new Map<string, (node: NodeId, before: never) => void>();
  const timers = new Set<Cancel>();
  const ledger: Records = { get: (key) => uncommitted.get(key) ?? currentLedger().get(key) };

  return {
    ledger,
    bootOf: (node) => view.members.find(({ id }) => id === node)?.incarnation.boot,
    store<T>(fact: Fact<T>, node: NodeId, reported: T): void {
      const key = fact.key(node);
      const record = { value: fact.normalize(reported) };
      if (sameJson(ledger.get(key)?.value, record.value)) return;
      const before = fact.read(ledger, node);
      uncommitted.set(key, record);
      listeners.get(fact.prefix)?.(node, before as never);
      void submit(new Map([[key, record.value]])).then((isCommitted) => {
        if (!isCommitted) return;
        if (uncommitted.get(key) === record) uncommitted.delete(key);
        changed(fact.affectsPlacement === true);
      });
    },
    onChange<T>(fact: Fact<T>, listener: (node: NodeId, before: T | undefined) => void): void {
      listeners.set(fact.prefix, listener);
    },
    reevaluateAfter(ms, isNeeded = (): boolean => true) {
      const timer = clock.after(ms + 1, () => {
        timers.delete(timer);
        if (isNeeded()) changed(true);
      });
      timers.add(timer);
    },
    stop() {
      for (const timer of timers) timer();
    },
  };
}

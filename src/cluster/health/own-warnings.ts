/** Publishes this node's warnings about itself to the other members, once they have persisted for two checks. */

import { sameJson } from '#src/base/json.ts';
import type { Millis } from '#src/base/ports.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { type GuardDeps, unguarded } from '#src/cluster/base/guard.ts';
import { createLoop } from '#src/cluster/base/monitor.ts';
import { OWN_WARNINGS, type StoredWarning, warningsOf } from '#src/cluster/ledger/warning-records.ts';
import { hasCode, identityOf } from '#src/conditions/catalog.ts';
import type { Condition } from '#src/conditions/types.ts';

type Warnings = readonly StoredWarning[];

const CHECK_INTERVAL_MS: Millis = 2_000;

/**
 * Whether the other members must show this warning about a local resource too. DRBD is excluded, because every node
 * reports its own side of the replication.
 */
export function isSharedResourceWarning(warning: Condition): boolean {
  if (hasCode(warning, 'resource.degraded')) return warning.drbd === undefined;
  return hasCode(warning, 'guest.unresponsive', 'guest.lock-held', 'guest.storage-full');
}

/** Each warning is confirmed separately, so that one whose text keeps changing does not delay the others. */
function confirmed(found: Warnings, seen: Warnings, published: Warnings): Warnings {
  const isIn = (all: Warnings, one: StoredWarning): boolean => all.some((other) => sameJson(one, other));
  const stable = found.filter((one) => isIn(seen, one));
  const changing = new Set([...found, ...seen].filter((one) => !isIn(stable, one)).map(identityOf));
  return [...stable, ...published.filter((one) => !isIn(stable, one) && changing.has(identityOf(one)))];
}

/** The other nodes detect the warnings of `findMore` on their own, so only their start time is tracked. */
export function createOwnWarnings(
  deps: NodeContext & GuardDeps,
  find: () => readonly Condition[],
  findMore: () => readonly Condition[],
): {
  start(): void;
  stop(): void;
  /** When each warning first appeared, by its `identityOf`, in wall-clock ms. */
  readonly since: ReadonlyMap<string, Millis>;
  /** Publishes the current warnings without the second check, and waits briefly until all members have them. */
  publish(): Promise<void>;
} {
  const { self, ledger, guard = unguarded } = deps;
  const since = new Map<string, Millis>();
  let seen: Warnings | undefined;
  let lasting: Warnings | undefined;
  // Several sources depend on time or on the reporter's state, and report no changes.
  const { start, stop } = createLoop(
    deps.clock,
    guard(check, () => CHECK_INTERVAL_MS),
  );
  const published = deps.publisher.add(OWN_WARNINGS, () => lasting && { warnings: lasting });

  function check(): Millis {
    const own = find();
    const present = new Set([...own, ...findMore()].map(identityOf));
    for (const identity of since.keys()) if (!present.has(identity)) since.delete(identity);
    for (const identity of present) since.getOrInsert(identity, deps.clock.wall());
    const { warnings: found } = OWN_WARNINGS.normalize({
      warnings: own.map((one) => ({ since: since.get(identityOf(one)), ...one })),
    });
    if (seen !== undefined) lasting = confirmed(found, seen, lasting ?? warningsOf(ledger(), self));
    seen = found;
    published.update();
    return CHECK_INTERVAL_MS;
  }

  return {
    start,
    stop,
    since,
    publish() {
      check();
      lasting = seen;
      return published.flush();
    },
  };
}

/** Publishes this node's warnings about itself to the other members, once they have persisted for two checks. */
import { sameJson } from '#src/base/json.ts';
import type { Millis } from '#src/base/ports.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { type GuardDeps, unguarded } from '#src/cluster/base/guard.ts';
import { createLoop, type Monitor } from '#src/cluster/base/monitor.ts';
import {
  OWN_WARNINGS,
  type StoredWarning,
  type WarningsRecord,
  warningsOf,
  warningsRecord,
} from '#src/cluster/ledger/warning-records.ts';
import { hasCode } from '#src/conditions/catalog.ts';
import type { Condition } from '#src/conditions/types.ts';

export interface OwnWarnings extends Monitor {
  /** When each warning first appeared, by its text, in wall-clock ms. */
  readonly since: ReadonlyMap<string, Millis>;
  /** Publishes the current warnings without the second check, and waits briefly until all members have them. */
  publish(): Promise<void>;
}

type Warnings = readonly StoredWarning[];

const CHECK_INTERVAL_MS: Millis = 2_000;

/** Matches the ID of a resource, which may follow the path of its parents. */
const DRBD = /(?:^|\/)drbd:[^/]*$/;

/**
 * Whether the other members must show this warning about a local resource too. DRBD is excluded, because every node
 * reports its own side of the replication.
 */
export function isSharedResourceWarning(warning: Condition): boolean {
  if (hasCode(warning, 'resource.degraded')) return !DRBD.test(warning.resource ?? '');
  return hasCode(warning, 'guest.unresponsive', 'guest.lock-held', 'guest.storage-full');
}

/** Each warning is confirmed separately, so that one whose text keeps changing does not delay the others. */
function confirmed(found: Warnings, seen: Warnings, published: Warnings): WarningsRecord {
  const isIn = (all: Warnings, one: StoredWarning): boolean =>
    all.some(({ text, steps, since }) => sameJson([text, steps, since], [one.text, one.steps, one.since]));
  const stable = found.filter((one) => isIn(seen, one));
  const changing = [...found, ...seen].filter((one) => !isIn(stable, one));
  const kept = published.filter(
    (one) =>
      !isIn(stable, one) &&
      changing.some(
        ({ code, service, resource }) =>
          code === one.code && service === one.service && resource === one.resource,
      ),
  );
  return warningsRecord([...stable, ...kept]);
}

/** The other nodes detect the warnings of `findMore` on their own, so only their start time is tracked. */
export function createOwnWarnings(
  deps: NodeContext & GuardDeps,
  find: () => readonly Condition[],
  findMore: () => readonly Condition[],
): OwnWarnings {
  const { self, ledger, guard = unguarded } = deps;
  const since = new Map<string, Millis>();
  let seen: WarningsRecord | undefined;
  let lasting: WarningsRecord | undefined;
  const loop = createLoop(
    deps.clock,
    guard(check, () => CHECK_INTERVAL_MS),
  );
  const published = deps.publisher.add(OWN_WARNINGS, () => lasting);

  function check(): Millis {
    const own = find();
    const texts = new Set([...own, ...findMore()].map(({ text }) => text));
    for (const text of since.keys()) if (!texts.has(text)) since.delete(text);
    for (const text of texts) if (!since.has(text)) since.set(text, deps.clock.wall());
    const found = warningsRecord(own.map((one) => ({ since: since.get(one.text) ?? 0, ...one })));
    if (seen !== undefined)
      lasting = confirmed(found.warnings, seen.warnings, lasting?.warnings ?? warningsOf(ledger(), self));
    seen = found;
    published.update();
    return CHECK_INTERVAL_MS;
  }

  return {
    start: loop.start,
    stop: loop.stop,
    since,
    publish() {
      check();
      lasting = seen;
      return published.flush();
    },
  };
}

/** Publishes this node's warnings about itself to the other members, once they have persisted for two checks. */

import { createPublisher, type PublisherDeps } from '#src/cluster/ledger/publisher.ts';
import {
  sameWarnings,
  type WarningsRecord,
  warningsKey,
  warningsOf,
  warningsRecord,
} from '#src/cluster/ledger/warning-records.ts';
import { hasCode } from '#src/conditions/catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { Cancel, Millis } from '#src/host/ports.ts';
import type { Ledger, NodeId } from '#src/membership/types.ts';

export interface OwnWarnings {
  start(): void;
  /** Must be called when the ledger or the view has changed. */
  follow(): void;
  /** When the warning with that text first appeared, in wall-clock ms; undefined if this node has not recorded it. */
  sinceOf(text: string): Millis | undefined;
  stop(): void;
}

const CHECK_INTERVAL_MS: Millis = 2_000;

/** Matches the ID of a resource, which may follow the path of its parents. */
const SHARED_TYPES = /(?:^|\/)(?:ip|fs|btrfs|ocf|systemd|samba|smb):/;

/**
 * Whether the other members must show this warning about a local resource too. DRBD is excluded, because every node
 * reports its own side of the replication.
 */
export function isSharedResourceWarning(warning: Condition): boolean {
  if (hasCode(warning, 'guest.unresponsive')) return true;
  return hasCode(warning, 'resource.degraded') && SHARED_TYPES.test(warning.resource ?? '');
}

export function createOwnWarnings({
  self,
  ledger,
  find,
  findMore,
  ...deps
}: Pick<PublisherDeps<WarningsRecord>, 'epoch' | 'sendReport' | 'clock'> & {
  readonly self: NodeId;
  readonly ledger: () => Ledger;
  readonly find: () => readonly Condition[];
  /**
   * Warnings that the other nodes detect on their own. They are not published, and only their start time is tracked.
   */
  readonly findMore: () => readonly Condition[];
}): OwnWarnings {
  const since = new Map<string, Millis>();
  let seen: WarningsRecord | undefined;
  let lasting: WarningsRecord | undefined;
  let timer: Cancel = () => {};
  const publisher = createPublisher({
    ...deps,
    key: warningsKey(self),
    fact: () => lasting,
    isStored: ({ warnings }) => sameWarnings(warnings, warningsOf(ledger(), self)),
  });

  function check(): void {
    const own = find();
    const texts = new Set([...own, ...findMore()].map(({ text }) => text));
    for (const text of since.keys()) if (!texts.has(text)) since.delete(text);
    for (const text of texts) if (!since.has(text)) since.set(text, deps.clock.wall());
    const found = warningsRecord(own.map((one) => ({ since: since.get(one.text) ?? 0, ...one })));
    if (seen !== undefined && sameWarnings(found.warnings, seen.warnings)) lasting = found;
    seen = found;
    publisher.follow();
    timer = deps.clock.after(CHECK_INTERVAL_MS, check);
  }

  return {
    start: check,
    follow: () => publisher.follow(),
    sinceOf: (text) => since.get(text),
    stop() {
      timer();
      publisher.stop();
    },
  };
}

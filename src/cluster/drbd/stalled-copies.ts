/**
 * Gives up copies whose disk cannot store DRBD's Outdated mark. This node's record in the ledger bars such a copy, and the
 * mark follows as soon as the disk responds.
 */
import { type Millis, pause } from '#src/base/ports.ts';
import type { ReplicaState } from '#src/config/agent.ts';
import type { DrbdContext } from './context.ts';
import { rivalOf } from './copy-rules.ts';
import type { CopyTracker } from './copy-tracker.ts';

interface StalledCopiesDeps extends DrbdContext {
  readonly copies: CopyTracker;
  readonly isStalled: (resource: string) => boolean;
  readonly outdate: (resources: readonly string[]) => Promise<unknown>;
}

export interface StalledCopies extends Pick<CopyTracker, 'bar' | 'follow'> {
  /** Whether the last observation shows a connection that has ended. It would lift the bar. */
  isObsolete(resource: string): boolean;
}

const RETRY_MS: Millis = 2_000;

export function createStalledCopies(deps: StalledCopiesDeps): StalledCopies {
  const { clock, copies, known, cancel } = deps;
  /** When each resource with an obsolete observation was last found disconnected. */
  const lostAt = new Map<string, Millis>();
  let isRunning = false;

  const appearsConnected = (resource: string): boolean =>
    known().some(({ name, replica }) => name === resource && replica?.connected);

  /** This is derived from the ledger, so that it survives a restart of the daemon. */
  function lacksMark(resource: string, replica: ReplicaState | undefined): boolean {
    if (!replica?.upToDate || replica.connected || replica.frozen || replica.peers > 1) return false;
    const all = copies.copiesOf(resource);
    return (
      all.own.record?.needsComparison === true && rivalOf(all) !== undefined && !copies.isAhead(resource)
    );
  }

  const unmarked = (): readonly string[] =>
    known().flatMap(({ name, replica }) => (lacksMark(name, replica) ? name : []));

  /** DRBD can reconnect before the loss is observed. */
  async function detectReconnections(): Promise<void> {
    const askedAt = clock.now();
    const found = await deps.drbd.freshStatus();
    if ('problem' in found || cancel.aborted) return;
    for (const { name, connections } of found)
      if (connections[0]?.state === 'Connected' && (lostAt.get(name) ?? 0) < askedAt) lostAt.delete(name);
    copies.follow();
  }

  async function run(): Promise<void> {
    isRunning = true;
    while (lostAt.size > 0 || unmarked().length > 0) {
      await pause(clock, RETRY_MS, cancel);
      if (cancel.aborted) return;
      const due = unmarked().filter((name) => !deps.isStalled(name));
      if (due.length > 0) await deps.outdate(due);
      if (lostAt.size > 0) await detectReconnections();
    }
    isRunning = false;
  }

  function follow(): void {
    for (const name of lostAt.keys()) if (!appearsConnected(name)) lostAt.delete(name);
    if (!isRunning) void run();
  }

  return {
    follow,
    isObsolete: (resource) => lostAt.has(resource) && appearsConnected(resource),
    bar(resource) {
      if (appearsConnected(resource)) {
        // DRBD sends no events while its worker thread waits for the disk.
        deps.drbd.refresh();
        lostAt.set(resource, clock.now());
        follow();
      }
      return copies.bar(resource);
    },
  };
}

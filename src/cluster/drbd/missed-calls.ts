/**
 * Detects that DRBD needs a fence although its fence-peer handler has not contacted the daemon, for example because
 * SELinux prevents the handler from running. Only resources in cluster.xml are watched.
 */
import type { Cancel, DrbdResource, Millis } from '#src/base/ports.ts';
import { condition } from '#src/conditions/catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { ReplicaState } from '#src/config/agent.ts';
import { nodeOfHost } from '#src/config/node-names.ts';
import { isClosing, isUp } from '#src/drbd/condition.ts';
import type { DrbdCall } from './call.ts';
import type { DrbdContext } from './context.ts';
import { isFrozen } from './decision.ts';
import type { DrbdNote } from './notes.ts';
import { connectionTo } from './peer.ts';
import { needsProof } from './resume.ts';

interface MissedCallsDeps extends DrbdContext {
  /** The calls for the resource that are not over. */
  readonly callsOf: (resource: string) => readonly DrbdCall[];
  /** Opens the call that the handler should have made. */
  readonly open: (note: DrbdNote) => void;
}

export interface MissedCalls {
  observe(resource: string, replica: ReplicaState | undefined): void;
  /** How long the resource's I/O has been observed as suspended. */
  suspendedFor(resource: string): Millis;
  /** Call this when the handler has contacted the daemon. */
  handlerRan(resource: string): void;
  /**
   * Call this if DRBD refused a promotion because a peer is not fenced. Returns the cause if the handler has not
   * contacted the daemon since `began`.
   */
  promotionRefused(resource: string, began: Millis): string | undefined;
  warnings(): readonly Condition[];
  stop(): void;
}

/** The handler's time to contact the daemon. Its answer is preferable, because `resume-io` marks no peer as Outdated. */
const HANDLER_START_MS: Millis = 5_000;

export function createMissedCalls(deps: MissedCallsDeps): MissedCalls {
  const { clock, self } = deps;
  const suspended = new Map<string, { readonly since: Millis; cancel: Cancel }>();
  const ranAt = new Map<string, Millis>();
  /** When the handler first failed for each resource, wall-clock ms. */
  const failures = new Map<string, Millis>();

  function noteFailure(resource: string): void {
    if (!failures.has(resource)) failures.set(resource, Math.round(clock.wall()));
  }

  /** Returns the calls that DRBD makes for the peers it has lost. */
  async function expectedCalls({ name: resource, connections }: DrbdResource): Promise<readonly DrbdNote[]> {
    const lost = connections.filter(needsProof);
    if (lost.length === 0) return [];
    if (connections.length > 1)
      return lost.map(({ name, peerId }) => ({
        resource,
        names: [name],
        address: '',
        ...(peerId !== undefined && { peerId }),
      }));
    // DRBD 8.4 does not name its peer.
    const hosts = await deps.drbd.hosts(resource);
    const names = hosts.filter((host) => nodeOfHost(deps.config().nodes, host)?.id !== self.id);
    return names.length === 0 ? [] : [{ resource, names, address: '' }];
  }

  async function check(resource: string, hasOnePeer: boolean, isCurrent: () => boolean): Promise<void> {
    if (hasOnePeer && deps.callsOf(resource).length > 0) return;
    const drbd = await deps.drbd.recent(resource);
    if (!isUp(drbd) || !isFrozen(drbd) || isClosing(drbd)) return;
    for (const note of await expectedCalls(drbd)) {
      const calls = deps.callsOf(resource);
      const isOpen = calls.some((call) => connectionTo(drbd, call.note) === connectionTo(drbd, note));
      if (isOpen || !isCurrent()) continue;
      // A handler that works for one peer makes no new call for a peer that was lost earlier.
      if (calls.every(({ isMissed }) => isMissed)) noteFailure(resource);
      deps.open(note);
    }
  }

  return {
    observe(resource, replica) {
      if (replica?.frozen !== true) {
        suspended.get(resource)?.cancel();
        return void suspended.delete(resource);
      }
      if (suspended.has(resource)) return;
      const watch = { since: clock.now(), cancel: (): void => {} };
      const isCurrent = (): boolean => suspended.get(resource) === watch;
      const schedule = (): void => {
        if (!isCurrent()) return;
        watch.cancel = clock.after(HANDLER_START_MS, () => {
          void check(resource, replica.connectedTo === undefined, isCurrent).then(schedule);
        });
      };
      suspended.set(resource, watch);
      schedule();
    },
    suspendedFor: (resource) => Math.max(0, clock.now() - (suspended.get(resource)?.since ?? Infinity)),
    handlerRan(resource) {
      ranAt.set(resource, clock.now());
      failures.delete(resource);
    },
    promotionRefused(resource, began) {
      if ((ranAt.get(resource) ?? -Infinity) >= began) return undefined;
      noteFailure(resource);
      return "DRBD's fence-peer handler did not contact picketd (see picket status)";
    },
    warnings: () =>
      [...failures].map(([resource, since]) =>
        condition('drbd.handler-failed', { node: self.name, resource, since }),
      ),
    stop() {
      for (const { cancel } of suspended.values()) cancel();
      suspended.clear();
    },
  };
}

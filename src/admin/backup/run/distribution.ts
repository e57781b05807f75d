/**
 * Has each guest of a scheduled run saved by the node that runs it. One command holds the list for all nodes, so a guest
 * that moves is neither skipped nor saved twice.
 */
import { fail } from '#src/admin/storage/node.ts';
import type { ServiceStatus, StatusDocument } from '#src/api/types/status.ts';
import { type Clock, errorMessage, HostError, type Millis, pause } from '#src/base/ports.ts';
import { errorCode } from '#src/host/host-error.ts';
import type { Captured } from '../capture/capture.ts';
import type { BackupReporter } from '../reporter.ts';
import { type Saving, TICK_MS } from './protocol.ts';
import type { Listener } from './worker.ts';
import type { Workers } from './workers.ts';

export interface Turn extends Disposable {
  readonly node: string;
}

/** `nodeOf` returns the node that would save the guest now. */
export type TakeTurn = (nodeOf: () => string, place: 'first' | 'last') => Promise<Turn>;

type Status = Pick<StatusDocument, 'node' | 'nodes' | 'services'>;

export interface DistributionDeps {
  readonly clock: Clock;
  readonly status: Status;
  readonly readStatus: () => Promise<Status>;
  readonly serviceOf: (guest: string) => string | undefined;
  readonly workers: Pick<Workers, 'on'>;
  readonly reporter: Pick<BackupReporter, 'guest'>;
  readonly interrupted: AbortSignal;
}

export type SaveGuest = (guest: string, line: (text: string) => void) => Promise<Captured>;

/** A guest that keeps restarting must not occupy a node all night. */
const MOST_ATTEMPTS = 5;
const LEAVING = ['migrating', 'stopping'];
/** The failures of another node are final once none of its guests has moved for this long. */
const QUIET_MS: Millis = 30_000;
/** An NFSv4 server keeps the lock of a crashed node for this long. */
const LEASE_MS: Millis = 90_000;

/** Call the result for all guests concurrently. */
export function distribute(deps: DistributionDeps): SaveGuest {
  const { clock, workers, reporter, interrupted } = deps;
  let { status } = deps;
  const self = status.node;
  /** The nodes that do not take part. This node reads their guests through SSH. */
  const passive = new Set<string>();
  const quietSince = new Map<string, Millis>();
  const takeTurn = createTurns(refresh);

  async function refresh(): Promise<void> {
    status = await deps.readStatus().catch(() => status);
  }

  function serviceOf(guest: string): Partial<ServiceStatus> {
    return status.services.find(({ id }) => id === deps.serviceOf(guest)) ?? {};
  }

  /** If this is the wrong node, its worker waits for the guest to settle, and names the right one. */
  function saverOf(guest: string, movedTo?: string): string {
    const { owner, lastOwner } = serviceOf(guest);
    const node = movedTo ?? owner ?? lastOwner ?? self;
    const isMember = status.nodes.some(({ name, standing }) => name === node && standing === 'member');
    return isMember && !passive.has(node) ? node : self;
  }

  function stateOf(guest: string): string {
    const { state, since } = serviceOf(guest);
    return [state, since, saverOf(guest)].join();
  }

  /** A node that shuts down stops sshd before it has moved its guests, and a crash takes time to detect. */
  async function awaitEvacuation(node: string, hasChanged: () => boolean): Promise<void> {
    for (; !hasChanged() && !interrupted.aborted; await pause(clock, TICK_MS, interrupted).then(refresh)) {
      const isEvacuating = status.services.some(
        ({ owner, state }) => owner === node && LEAVING.includes(state),
      );
      if (isEvacuating || !quietSince.has(node)) quietSince.set(node, clock.now());
      if (clock.now() - (quietSince.get(node) ?? 0) >= QUIET_MS) return;
    }
  }

  /** Returns undefined if the guest has moved, stopped or started, which may have aborted its backup. */
  async function attempt(
    guest: string,
    turn: Turn,
    listener: Listener,
    isFirstRetry: boolean,
  ): Promise<Saving | undefined> {
    using _ = turn;
    const { node } = turn;
    const before = stateOf(guest);
    const hasChanged = (): boolean => stateOf(guest) !== before;
    try {
      const worker = await workers.on(node);
      const from = node === self ? [self, ...passive] : [node];
      if (worker !== undefined) return await worker.call('save', { guest, from }, listener);
      passive.add(node);
      return { movedTo: node };
    } catch (error) {
      const mayBeStale = isFirstRetry && errorCode(error) === 'EBUSY';
      if (mayBeStale) await pause(clock, LEASE_MS, interrupted);
      await refresh();
      if (node !== self) await awaitEvacuation(node, hasChanged);
      interrupted.throwIfAborted();
      const cause = errorMessage(error);
      if (!hasChanged() && !mayBeStale)
        throw new HostError(
          errorCode(error),
          cause.startsWith(`on ${node},`) ? cause : `on ${node}, ${cause}`,
        );
      listener.line?.(`retrying after this error: ${cause}`);
      return undefined;
    }
  }

  return async (guest, line) => {
    let turn = await takeTurn(() => saverOf(guest), 'last');
    if (interrupted.aborted) turn[Symbol.dispose]();
    interrupted.throwIfAborted();
    return reporter.guest(guest, async (progress) => {
      for (let count = 1; ; count++) {
        const result = await attempt(guest, turn, { line, progress }, count === 2);
        if (result !== undefined && !('movedTo' in result)) return result;
        if (count === MOST_ATTEMPTS) fail(`the guest keeps moving or restarting; see picket why ${guest}`);
        turn = await takeTurn(() => saverOf(guest, result?.movedTo), 'first');
      }
    });
  };
}

/**
 * Lets each node save one guest at a time. A waiting guest is assigned to a node only when its turn comes, because it
 * may move. `refresh` updates the facts that `nodeOf` uses, and must not reject.
 */
function createTurns(refresh: () => Promise<void>): TakeTurn {
  const waiting: { readonly nodeOf: () => string; readonly grant: (turn: Turn) => void }[] = [];
  const busy = new Set<string>();
  let isAssigning = false;

  async function assign(): Promise<void> {
    if (isAssigning || waiting.length === 0) return;
    isAssigning = true;
    await refresh();
    isAssigning = false;
    for (const one of waiting.splice(0)) {
      const node = one.nodeOf();
      if (busy.has(node)) waiting.push(one);
      else one.grant(turnOn(node));
    }
  }

  function turnOn(node: string): Turn {
    busy.add(node);
    return {
      node,
      [Symbol.dispose]() {
        busy.delete(node);
        void assign();
      },
    };
  }

  return (nodeOf, place) =>
    new Promise((grant) => {
      waiting[place === 'first' ? 'unshift' : 'push']({ nodeOf, grant });
      void assign();
    });
}

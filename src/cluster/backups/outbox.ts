/**
 * Keeps this node's updates until the coordinator has stored them. That can take weeks with a coordinator of an older
 * version, so each update replaces the ones that it makes obsolete.
 */
import type { ReplyOf } from '#src/cluster/base/calls.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { sameEpoch } from '#src/membership/epoch.ts';
import type { Epoch } from '#src/membership/types.ts';
import { sameProcess, type Update } from './rules.ts';

export type Pending = Update<'claim' | 'start' | 'result'>;

export interface Outbox {
  pending(): readonly Pending[];
  add(update: Pending): void;
  /** Whether another attempt in this view could store an update. */
  isWaiting(): boolean;
  /** Resolves when the updates are stored, or an attempt has failed. */
  flush(): Promise<void>;
  /** Drops the claim of a schedule that has ended. */
  dropClaim(target: string): void;
}

/** Manual backups can have any number of targets. */
const MAX_PENDING = 1_000;

export function createOutbox(
  epoch: NodeContext['epoch'],
  submit: (updates: readonly Pending[]) => Promise<ReplyOf<'backups'>>,
): Outbox {
  let pending: readonly Pending[] = [];
  let sending: Promise<void> | undefined;
  /** The view whose coordinator does not support the updates. */
  let refusedIn: Epoch | undefined;

  const isWaiting = (): boolean =>
    pending.length > 0 && epoch() !== undefined && !sameEpoch(epoch(), refusedIn);

  async function send(): Promise<void> {
    while (isWaiting()) {
      const [sent, view] = [pending, epoch()];
      const { code } = await submit(sent);
      if (code === 'INVAL') refusedIn = view;
      if (code !== 'SUCCESS') return;
      pending = pending.filter((one) => !sent.includes(one));
    }
  }

  function flush(): Promise<void> {
    if (sending === undefined && isWaiting())
      // The write notifies this node of a ledger change, so `sending` must be set first.
      sending = Promise.resolve()
        .then(send)
        .finally(() => {
          sending = undefined;
        });
    return sending ?? Promise.resolve();
  }

  return {
    pending: () => pending,
    isWaiting,
    flush,
    add(update) {
      const rest = pending.filter((earlier) => !supersedes(update, earlier)).slice(-MAX_PENDING);
      // Results apply only to a schedule that exists, so its claim precedes them.
      pending = update.kind === 'claim' ? [update, ...rest] : [...rest, update];
      void flush();
    },
    dropClaim(target) {
      pending = pending.filter(({ kind, run }) => kind !== 'claim' || run.target !== target);
    },
  };
}

function supersedes(update: Pending, earlier: Pending): boolean {
  if (update.run.target !== earlier.run.target) return false;
  if (update.kind === 'claim' || earlier.kind === 'claim') return update.kind === earlier.kind;
  if (update.guest !== earlier.guest) return false;
  if (earlier.kind === 'start') return sameProcess(update.run, earlier.run);
  const isSameKind = (update.run.period === undefined) === (earlier.run.period === undefined);
  return (
    update.kind === 'result' && isSameKind && (update.error === undefined || earlier.error !== undefined)
  );
}

/** Requests a reset of this host when nothing else can repair it. Asks once per view, and retries until accepted. */
import type { CommandResult } from '#src/api/types/commands.ts';
import type { Millis } from '#src/base/ports.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { directive, rebootKey } from '#src/cluster/ledger/directive-records.ts';
import { sameEpoch } from '#src/membership/epoch.ts';
import type { Membership } from '#src/membership/membership.ts';
import type { Epoch, NodeId } from '#src/membership/types.ts';

export interface ResetRequestDeps extends Pick<NodeContext, 'clock' | 'log'> {
  readonly self: { readonly id: NodeId };
  readonly membership: () => Pick<Membership, 'agreement'>;
  /** Asks the coordinator to record that this host must be reset. Never rejects. */
  readonly ask: (why: string) => Promise<CommandResult>;
}

export interface ResetRequest {
  /** Reports that this host needs a reset. The first reason is kept. */
  needed(why: string): void;
  /** Must be called when the ledger or the view has changed. */
  follow(): void;
}

const RETRY_MS: Millis = 60_000;

export function createResetRequest({ self, membership, ask, clock, log }: ResetRequestDeps): ResetRequest {
  let reason: string | undefined;
  /** The view of the last request. */
  let asked: Epoch | undefined;
  let isRecorded = false;

  /** Whether an operator has canceled the reset with `picket online`. */
  function isCanceled(): boolean {
    return isRecorded && directive(membership().agreement.ledger, rebootKey(self.id)) === undefined;
  }

  async function request(why: string): Promise<void> {
    const epoch = membership().agreement.activeView?.epoch;
    if (epoch === undefined || sameEpoch(asked, epoch) || isCanceled()) return;
    asked = epoch;
    const { code, message } = await ask(why);
    if (code === 'SUCCESS') {
      isRecorded = true;
      return;
    }
    log.warn(
      { reason: why, against: message },
      'this host needs a reset, but the request has not been accepted yet',
    );
    clock.after(RETRY_MS, () => {
      if (sameEpoch(asked, epoch)) asked = undefined;
      void request(why);
    });
  }

  return {
    needed(why) {
      reason ??= why;
      void request(reason);
    },
    follow() {
      if (reason !== undefined) void request(reason);
    },
  };
}

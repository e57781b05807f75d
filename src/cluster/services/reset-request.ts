/** Asks, on the host that it is about, for the reset that alone mends it: once in each view, and until somebody can carry it out. */
import type { CommandResult } from '#src/api/types/commands.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { directive, rebootKey } from '#src/cluster/ledger/directive-records.ts';
import type { Millis } from '#src/host/ports.ts';
import { sameEpoch } from '#src/membership/epoch.ts';
import type { Membership } from '#src/membership/membership.ts';
import type { Epoch, NodeId } from '#src/membership/types.ts';

export interface ResetRequestDeps extends Pick<NodeContext, 'clock' | 'log'> {
  readonly self: { readonly id: NodeId };
  readonly membership: () => Pick<Membership, 'agreement'>;
  /** Has the coordinator record that this host is to be reset. Never rejects. */
  readonly ask: (why: string) => Promise<CommandResult>;
}

export interface ResetRequest {
  /** Only a reset mends this host. The first reason counts. */
  needed(why: string): void;
  /** Call it when the ledger or the view has changed. */
  follow(): void;
}

const AGAIN_MS: Millis = 60_000;

export function createResetRequest({ self, membership, ask, clock, log }: ResetRequestDeps): ResetRequest {
  let reason: string | undefined;
  /** View in which that was asked last. */
  let asked: Epoch | undefined;
  let isRecorded = false;

  /** An operator has called it off: `picket online`. */
  function isCalledOff(): boolean {
    return isRecorded && directive(membership().agreement.ledger, rebootKey(self.id)) === undefined;
  }

  async function request(why: string): Promise<void> {
    const epoch = membership().agreement.activeView?.epoch;
    if (epoch === undefined || sameEpoch(asked, epoch) || isCalledOff()) return;
    asked = epoch;
    const { code, message } = await ask(why);
    if (code === 'SUCCESS') {
      isRecorded = true;
      return;
    }
    log.warn({ reason: why, against: message }, 'this host needs a reset, and does not get it yet');
    clock.after(AGAIN_MS, () => {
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

/**
 * Reboots this node when the ledger instructs it to. Before leaving and rebooting the host, it verifies again that the
 * directive is meant for it and that it is drained. A directive that is read late (in another view, or after a daemon
 * restart) has no effect.
 */

import { isPowerDrill, type Reboot } from '#src/cluster/ledger/directive-records.ts';
import { rebootNow } from '#src/cluster/ledger/reboot-records.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { committedLedger } from '#src/membership/ledger.ts';
import type { Membership } from '#src/membership/membership.ts';
import type { Member } from '#src/membership/types.ts';
import { mayBeOn } from '#src/resources/rules/service-record.ts';

export interface RebootExecutorDeps {
  readonly self: Member;
  readonly config: () => ClusterConfig;
  readonly membership: () => Pick<Membership, 'agreement' | 'stallCheck'>;
  /** Whether this node is already leaving for another reason. */
  readonly leaving: () => boolean;
  /**
   * Leaves the cluster and reboots the host. A failure to leave is reported later. Absent if reboots are unsupported.
   */
  readonly reboot: ((byWatchdog: boolean) => void) | undefined;
  readonly whyNoWatchdogTest?: () => string | undefined;
  /** Records why this host is not rebooted. Resolves when that has succeeded or failed. Never rejects. */
  readonly refuse: (why: string) => Promise<void>;
}

export interface RebootExecutor {
  /** Must be called after each ledger change. */
  follow(): void;
  /** Why a node that is leaving to reboot must stay after all: its instruction came from a view that has ended. */
  recalled(): string | undefined;
  /** Must be called if the node did not leave, so that it can be instructed again. */
  stays(): void;
}

export function createRebootExecutor(deps: RebootExecutorDeps): RebootExecutor {
  const { self } = deps;
  let going = false;

  function instruction(): Reboot | undefined {
    const { agreement } = deps.membership();
    const reboot = rebootNow(committedLedger(agreement), self, agreement.activeView?.epoch);
    // A host that needs a reset cannot shut down, so another member fences it, as in a drill.
    return reboot?.reset === undefined && !isPowerDrill(reboot) ? reboot : undefined;
  }

  function objection({ watchdog }: Reboot): string | undefined {
    if (deps.reboot === undefined) return 'picketd cannot reboot that host';
    if (deps.leaving()) return 'it is already leaving the cluster';
    const { ledger } = deps.membership().agreement;
    const { services } = deps.config();
    const here = services.find(
      ({ id, only }) => only !== self.id && mayBeOn(serviceEntry(ledger, id), self.id),
    );
    if (here !== undefined) return `${here.id} may still be running on it`;
    return watchdog && deps.whyNoWatchdogTest?.();
  }

  async function go(): Promise<void> {
    // This node may have stalled, in which case the view and the instruction may have ended.
    await deps.membership().stallCheck.confirmed();
    const reboot = instruction();
    const why = reboot && objection(reboot);
    if (reboot !== undefined && why === undefined) return deps.reboot?.(reboot.watchdog === true);
    if (why !== undefined) await deps.refuse(why);
    going = false;
  }

  return {
    follow() {
      if (going || instruction() === undefined) return;
      going = true;
      void go();
    },
    recalled: () =>
      going && instruction() === undefined ? 'the view changed before it had left' : undefined,
    stays() {
      going = false;
    },
  };
}

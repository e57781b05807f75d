/**
 * Delays the result of a start until the service's guests have booted, so that its dependents do not start too early.
 * The service is already monitored during the wait.
 */
import { type Clock, type Millis, pause } from '#src/base/ports.ts';
import type { ServiceConfig } from '#src/config/model.ts';
import { startOrder } from '#src/config/resources/order.ts';
import type { Local } from './local-machine.ts';
import type { TreeResult } from './local-types.ts';
import type { ResourceRunner } from './resource-runner.ts';
import { treeFailure } from './tree-runner.ts';

export interface BootWaitDeps {
  readonly clock: Clock;
  readonly runner: ResourceRunner;
  /** The current configuration, so that correcting a wrong check ends the wait. */
  readonly configured: (id: string) => ServiceConfig | undefined;
  /** Whether the start must complete now, because the service has to leave this node or the daemon is exiting. */
  readonly mustFinish: () => boolean;
}

const POLL_MS: Millis = 1_000;

/** Never rejects. */
export async function awaitBoot(
  { clock, runner, configured, mustFinish }: BootWaitDeps,
  service: Local,
  cancel: AbortSignal,
): Promise<TreeResult> {
  for (;;) {
    if (cancel.aborted) return treeFailure('the start was interrupted by a stop');
    if (service.phase === 'broken') return treeFailure(`${service.failure} (during the boot)`);
    const config = configured(service.id);
    // The recovery of an independent resource is queued behind this start.
    if (config === undefined || mustFinish() || service.subtrees.failing.size > 0) return { ok: true };
    const booting = await Promise.all(
      startOrder(config).map((resource) => runner.isBooting(service.id, resource, cancel)),
    );
    if (!booting.includes(true) && !cancel.aborted) return { ok: true };
    await pause(clock, POLL_MS, cancel);
  }
}

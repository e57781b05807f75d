/** The agent of the type `simguest`: like `sim`, but it can migrate. */
import { type Millis, pause } from '#src/base/ports.ts';
import type { Agent, Operation } from '#src/config/agent.ts';
import { change, simAgent } from './services.ts';

const MIGRATION_MS: Millis = 30_000;
/** The time allowed for aborting a migration, which must finish before the operation's own deadline. */
const ABORT_MS: Millis = 2_000;

export const guestAgent: Agent = {
  ...simAgent,
  type: 'simguest',
  migration: {
    prepare: (operation) => change(operation, 'prepare'),
    async migrate(operation, { nodeName }, progress) {
      const timeout = operation.timeout - 2 * ABORT_MS;
      progress({ percent: 0, words: 'starting', until: Math.round(operation.ports.clock.wall() + timeout) });
      const moved = await change({ ...operation, timeout }, 'migrate-paused', nodeName);
      // The migration continues between the hosts even after its caller gives up, so it must be aborted.
      if (!moved.ok && (moved.timedOut || operation.cancel.aborted))
        await change(aborting(operation), 'abort');
      if (moved.ok && operation.resource.attributes['exit'] !== undefined) await exitSlowly(operation);
      if (moved.ok) progress({ percent: 100, words: 'done' });
      return moved;
    },
    control: async (operation, action) =>
      action === 'keep-paused' ? { ok: true } : change(operation, action),
    timeout: () => MIGRATION_MS,
  },
};

/** The attribute `exit` is the time in ms that the source needs to free the guest's memory after the handover. */
function exitSlowly({ switchover, ports, resource, cancel }: Operation): Promise<void> {
  switchover?.paused();
  switchover?.handedOver();
  return pause(ports.clock, Number(resource.attributes['exit']), cancel);
}

function aborting(operation: Operation): Operation {
  return { ...operation, timeout: ABORT_MS, cancel: new AbortController().signal };
}

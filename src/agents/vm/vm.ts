/** The `vm` type: a guest under libvirt, driven with virsh. */

import { failedByHost } from '#src/agents/outcome-messages.ts';
import type { Agent, AgentTiming, Operation } from '../agent.ts';
import { durationOf } from '../attributes.ts';
import { reviewGuest, VM_ATTRIBUTES } from './attributes.ts';
import { controlGuest } from './control.ts';
import { migrateGuest, migrationTimeout } from './migrate.ts';
import { monitorGuest } from './monitor.ts';
import { createResidents } from './moved-externally.ts';
import { prepareGuest } from './prepare.ts';
import { SHUTDOWN_TIMEOUT_MS } from './settings.ts';
import { startGuest } from './start.ts';
import { DESTROY_MS, stopGuest } from './stop.ts';
import { createGuestWatch } from './watch.ts';

/** Additional time of a stop that saves the guest's memory to a disk. */
const SAVE_MS = 600_000;

const TIMING: AgentTiming = {
  startTimeout: 300_000,
  stopTimeout: SHUTDOWN_TIMEOUT_MS + DESTROY_MS,
  monitors: [
    { depth: 0, interval: 10_000, timeout: 30_000 },
    { depth: 10, interval: 30_000, timeout: 60_000 },
  ],
};

/** An agent remembers who listens to which libvirt, and which guests run here; otherwise it has no state. */
export function createVmAgent(): Agent {
  const residents = createResidents();
  return {
    type: 'vm',
    aliases: [],
    summary: 'A guest under libvirt (QEMU/KVM or Xen), which can migrate live.',
    attributes: VM_ATTRIBUTES,
    openAttributes: false,
    review: reviewGuest,
    timing: TIMING,
    async start(operation) {
      await residents.forget(operation);
      const result = await failedByHost(() => startGuest(operation));
      if (result.ok) await residents.note(operation);
      return result;
    },
    stop: (operation) => failedByHost(async () => stopGuest(operation, await residents.has(operation))),
    monitor: async (operation, depth) => residents.judge(operation, await monitorGuest(operation, depth)),
    watch: createGuestWatch(),
    migration: {
      prepare: (operation) => failedByHost(() => prepareGuest(operation)),
      async migrate(operation, target, progress) {
        await residents.forget(operation);
        return failedByHost(() => migrateGuest(operation, target, progress));
      },
      control: (operation, action) => failedByHost(() => controlGuest(operation, action)),
      timeout: migrationTimeout,
    },
    timingOf: async (operation) => timingOf(operation),
  };
}

function timingOf({ resource: { attributes } }: Operation): AgentTiming {
  const saving = (attributes['snapshot']?.trim() ?? '') === '' ? 0 : SAVE_MS;
  const shutdown = durationOf(attributes, 'shutdown_timeout', SHUTDOWN_TIMEOUT_MS);
  return { ...TIMING, stopTimeout: shutdown + DESTROY_MS + saving };
}

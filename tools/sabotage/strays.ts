/** Sabotages of the measures against copies that were started without Picket. */
import type { Patch, Sabotage } from './sabotage.ts';

/** Turns off the probes of nodes that do not own a service, which would hide other faults. */
export const NOT_PROBED: Patch = {
        file: 'cluster/services/stray-watch.ts',
        find: 'if (resources.length === 0 || epoch === undefined) return;',
        replace: 'if (resources.length >= 0 || epoch === undefined) return;',
      };

export const STRAYS: readonly Sabotage[] = [
  {
    name: 'disk-not-claimed',
    what: 'A resource starts on a disk that another service is using.',
    rules: ['S1'],
    patches: [
      {
        file: 'cluster/disks/admission.ts',
        find: 'if (user.disks.length === 0) return { ok: true };',
        replace: 'if (user.disks.length >= 0) return { ok: true };',
      },
    ],
    seeds: 1,
    scenario: 'two-guests-on-one-disk',
  },
  {
    name: 'passive-node-not-probed',
    what: 'A node does not report a service that is active on it although another node owns the service.',
    rules: ['S1'],
    patches: [
      NOT_PROBED,
    ],
    seeds: 1,
    scenario: 'manual-start-is-a-second-copy',
  },
  {
    name: 'unstoppable-copy-hidden',
    what: 'The stop of a second copy is retried forever while the service is shown as started.',
    rules: ['S1'],
    patches: [
      {
        file: 'cluster/services/order-runner.ts',
        find: '(isRunning || isUnstoppable)',
        replace: 'isRunning',
      },
    ],
    seeds: 1,
    scenario: 'manual-start-that-cannot-be-stopped',
  },
  {
    name: 'start-despite-a-stray',
    what: 'A service is started on a node where one of its resources is already active.',
    rules: ['S6'],
    patches: [
      {
        file: 'resources/node/tree-runner.ts',
        find: 'if (exclusive.every(deps.runner.isGuest)) return { ok: true };',
        replace: 'if (exclusive.length >= 0) return { ok: true };',
      },
    ],
    seeds: 1,
    scenario: 'manual-start-just-before-a-move',
  },
];

/** Sabotages of cluster file systems: when a node may resume one, and which journals are replayed. */
import type { Sabotage } from './sabotage.ts';

export const LOCKS: readonly Sabotage[] = [
  {
    name: 'lockspace-goes-on-unfenced',
    what: 'A file system resumes while a lost node may still write to it.',
    rules: ['S2'],
    patches: [
      {
        file: 'cluster/lockspaces/plan.ts',
        find: "waitsFor.length > 0 ? 'waits' : 'round'",
        replace: "'round'",
      },
    ],
    seeds: 0,
    scenario: 'file-system-waits-for-the-fence',
  },
  {
    name: 'journal-of-the-fenced-skipped',
    what: 'The kernels are not notified that a node is dead, so they treat it as having left and do not replay its journal.',
    rules: ['S6'],
    patches: [
      {
        file: 'cluster/lockspaces/keeper.ts',
        find: 'for (const id of off) await forget(id);',
        replace: 'void off;',
      },
    ],
    seeds: 0,
    scenario: 'file-system-resumes-after-the-fence',
  },
  {
    name: 'journal-of-an-earlier-boot-skipped',
    what: 'A node that has rebooted is mistaken for its previous boot.',
    rules: ['S6'],
    patches: [
      {
        file: 'cluster/lockspaces/keeper.ts',
        find: 'if (notes.peers[id] === boot) return;',
        replace: 'if (notes.peers[id] !== undefined) return;',
      },
    ],
    seeds: 0,
    scenario: 'file-system-of-a-node-that-has-booted-since',
  },
  {
    name: 'journal-before-a-leave-skipped',
    what: 'A node that left is treated as having unmounted, although it wrote in an earlier boot than the one that left.',
    rules: ['S6'],
    patches: [
      {
        file: 'cluster/lockspaces/rounds.ts',
        find: ', ...deps.left()];',
        replace: '];',
      },
    ],
    seeds: 0,
    scenario: 'file-system-of-a-node-that-came-back-and-left',
  },
  {
    name: 'first-to-mount-asks-nobody',
    what: 'The first member to mount a file system does not wait for a lost node that may have it mounted.',
    rules: ['S2'],
    patches: [
      {
        file: 'cluster/lockspaces/plan.ts',
        find: 'mayBeAnywhere ? [...unclear] : before',
        replace: 'before',
      },
    ],
    seeds: 0,
    scenario: 'first-mount-waits-for-the-fence',
  },
  {
    name: 'leaves-with-a-mount',
    what: 'A node is recorded as left while it has a file system mounted, and the other nodes continue without it.',
    rules: ['S2'],
    patches: [
      {
        file: 'cluster/operations/departure.ts',
        find: ' || deps.lockspaces().has(node)',
        replace: '',
      },
    ],
    seeds: 0,
    scenario: 'manual-mount-prevents-leaving',
  },
  {
 name: 'withdrawal-taken-for-an-unmount',
 what: 'The flag of a withdrawal is dropped, so no node replays the dirty journal.',
 rules: ['S6'],
 patches: [{
 file: 'cluster/lockspaces/keeper.ts', find: 'if (event.withdrawn) unnoted.add(event.lockspace);', replace: '' }],
 seeds: 0,
 scenario: 'withdrawn-journal-is-replayed' },
  {
 name: 'old-kernel-continues-after-a-withdrawal',
 what: 'A kernel that cannot replay the journal of a live node does not wait for its fence.',
 rules: ['S6'],
 patches: [{
 file: 'cluster/lockspaces/plan.ts', find: ', ...needFence]', replace: ']' }],
 seeds: 0,
 scenario: 'withdrawn-journal-waits-for-the-fence' },
  {
 name: 'withdrawal-forgotten-by-a-restart',
 what: 'A new daemon does not read the withdrawals that its predecessor recorded.',
 rules: ['S6'],
 patches: [{
 file: 'cluster/lockspaces/notes.ts', find: '{ ...NO_NOTES, ...stored }', replace: '{ ...NO_NOTES, ...stored, withdrawn: [] }' }],
 seeds: 0,
 scenario: 'withdrawal-outlasts-the-daemon' },
];

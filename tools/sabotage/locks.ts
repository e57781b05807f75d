/** Sabotages of file systems that several nodes have mounted: of who may go on with one, and with what. */
import type { Sabotage } from './sabotage.ts';

export const LOCKS: readonly Sabotage[] = [
  {
    name: 'lockspace-goes-on-unfenced',
    what: 'A file system goes on while a lost node may still write it.',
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
    what: "The kernels are not told that a node is dead: it counts as one that has left, and its journal isn't replayed.",
    rules: ['S6'],
    patches: [
      {
        file: 'cluster/lockspaces/keeper.ts',
        find: 'for (const id of off) await forget(id);',
        replace: 'void off;',
      },
    ],
    seeds: 0,
    scenario: 'file-system-goes-on-after-the-fence',
  },
  {
    name: 'journal-of-an-earlier-boot-skipped',
    what: 'A node that has booted since passes for the one that it was before.',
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
    what: 'A node that left passes for one that had unmounted, though it left in a later boot than it wrote.',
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
    what: 'Who mounts a file system that no member has does not wait for a lost node, which may have it.',
    rules: ['S2'],
    patches: [
      {
        file: 'cluster/lockspaces/plan.ts',
        find: 'anybody ? [...unclear] : before',
        replace: 'before',
      },
    ],
    seeds: 0,
    scenario: 'first-mount-waits-for-the-fence',
  },
  {
    name: 'leaves-with-a-mount',
    what: 'A node counts as left with a file system that it has mounted: the others go on without it.',
    rules: ['S2'],
    patches: [
      {
        file: 'cluster/departure.ts',
        find: ' || deps.lockspaces().has(node)',
        replace: '',
      },
    ],
    seeds: 0,
    scenario: 'node-stays-with-a-mount-of-an-operator',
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
 what: 'A new daemon does not read the withdrawals that its predecessor noted.',
 rules: ['S6'],
 patches: [{
 file: 'cluster/lockspaces/notes.ts', find: '{ ...NO_NOTES, ...stored }', replace: '{ ...NO_NOTES, ...stored, withdrawn: [] }' }],
 seeds: 0,
 scenario: 'withdrawal-outlasts-the-daemon' },
];

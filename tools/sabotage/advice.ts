/**
 * Sabotages of the commands that Picket proposes, and of what it checks itself: an operator who follows the advice
 * breaks a rule then.
 */
import type { Sabotage } from './sabotage.ts';
import { NOT_PROBED } from './strays.ts';

export const ADVICE: readonly Sabotage[] = [
  {
    name: 'confirm-down-unconditionally',
    what: 'Status proposes to confirm that a node is down, and does not say that somebody has to look first.',
    rules: ['S1', 'S2'],
    patches: [
      {
        file: 'conditions/picket.ts',
        find: "return { ...picket('confirm-down', node, ...options), condition: { kind: 'node-is-off', node } };",
        replace: "return picket('confirm-down', node, ...options);",
      },
    ],
    seeds: 40,
    scenario: 'advice-where-a-node-is-cut-off',
  },
  {
    name: 'insists-unconditionally',
    what: 'The error that refuses to count a node as down proposes to insist, and does not say that somebody has to look first.',
    rules: ['S1', 'S2'],
    patches: [
      {
        file: 'cluster/commands/node-commands.ts',
        find: "const again = confirmDown(node.name, '--although-power-is-on');",
        replace: "const { command } = confirmDown(node.name, '--although-power-is-on');\n    const again = { command };",
      },
    ],
    seeds: 1,
    scenario: 'refused-word-is-not-said-again-blindly',
  },
  {
    name: 'disables-what-is-unclear',
    what: 'The error that refuses to disable what a node can not tell of proposes to insist, and nothing has to be made sure of.',
    rules: ['S7', 'S2', 'S1'],
    patches: [
      {
        file: 'cluster/services/clean-up.ts',
        find: "const again = disableCleaned(id, blind, '--although-unclear');",
        replace: "const { command } = disableCleaned(id, blind, '--although-unclear');\n  const again = { command };",
      },
    ],
    seeds: 1,
    scenario: 'refused-disable-is-not-said-again-blindly',
  },
  {
    name: 'unread-datagrams-are-nothing',
    what: 'A node can be called down while datagrams come from it that are sealed with another key.',
    rules: ['S1', 'S2'],
    patches: [
// A reply to ping would also prevent the confirmation.
{ file: 'cluster/commands/node-commands.ts', find: 'deps.hosts().answering().has(node.id) ?', replace: 'deps.hosts().answering().has(-node.id) ?' },
      {
        file: 'cluster/fencing/signs-of-life.ts',
        find: 'if ((peer?.unreadFor ?? Infinity) >= deadtime) return undefined;',
        replace: 'if ((peer?.unreadFor ?? Infinity) >= -deadtime) return undefined;',
      },
      {
        file: 'cluster/commands/node-commands.ts',
        find: 'Math.min(peer?.silentFor ?? Infinity, peer?.unreadFor ?? Infinity)',
        replace: 'peer?.silentFor ?? Infinity',
      },
    ],
    seeds: 40,
    scenario: 'vouched-for-though-its-datagrams-arrive',
  },
  {
    name: 'disabled-without-a-look',
    what: 'A service whose stop failed can be disabled while it runs, and nothing says to stop it by hand first.',
    rules: ['S7', 'S2', 'S1'],
    patches: [
NOT_PROBED,
      {
        file: 'conditions/picket.ts',
        find: "const condition: StepCondition = { kind: 'service-is-stopped', service, nodes };",
        replace:
          "const condition: StepCondition = { kind: 'repaired', what: `${service} ${nodes.join()}` };",
      },
      {
        file: 'cluster/commands/service-commands.ts',
        find: "if (verb !== 'disable' && verb !== 'enable') return undefined;",
        replace: 'if (verb.length > 0) return undefined;',
      },
    ],
    seeds: 40,
    scenario: 'advice-after-a-stop-that-failed',
  },
];

/**
 * Sabotages of the commands that Picket suggests and of its own checks. With one of them, an operator who follows the
 * advice violates a rule.
 */
import type { Sabotage } from './sabotage.ts';
import { NOT_PROBED } from './strays.ts';

export const ADVICE: readonly Sabotage[] = [
  {
    name: 'confirm-down-unconditionally',
    what: 'Status suggests confirm-down without the condition that the operator first verifies that the node is off.',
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
    what: 'A refused confirm-down suggests the override without the condition that the node is verified to be off.',
    rules: ['S1', 'S2'],
    patches: [
      {
        file: 'cluster/commands/confirm-down.ts',
        find: "const again = confirmDown(node.name, '--although-power-is-on');",
        replace: "const { command } = confirmDown(node.name, '--although-power-is-on');\n    const again = { command };",
      },
    ],
    seeds: 1,
    scenario: 'refused-confirm-down-is-not-repeated-blindly',
  },
  {
    name: 'disables-what-is-unclear',
    what: 'A refused disable of a service in an unknown state suggests the override without requiring any verification.',
    rules: ['S7', 'S2', 'S1'],
    patches: [
      {
        file: 'cluster/services/clean-up.ts',
        find: "const again = disableCleaned(id, unverified, '--although-unclear');",
        replace: "const { command } = disableCleaned(id, unverified, '--although-unclear');\n  const again = { command };",
      },
    ],
    seeds: 1,
    scenario: 'refused-disable-is-not-repeated-blindly',
  },
  {
    name: 'unread-datagrams-are-nothing',
    what: 'A node can be confirmed down while it sends datagrams that are authenticated with another key.',
    rules: ['S1', 'S2'],
    patches: [
// A reply to ping would also prevent the confirmation.
{ file: 'cluster/commands/confirm-down.ts', find: 'deps.hosts().answering().has(node.id) ?', replace: 'deps.hosts().answering().has(-node.id) ?' },
      {
        file: 'cluster/fencing/signs-of-life.ts',
        find: 'if ((peer?.unreadFor ?? Infinity) >= deadtime) return undefined;',
        replace: 'if ((peer?.unreadFor ?? Infinity) >= -deadtime) return undefined;',
      },
      {
        file: 'cluster/commands/confirm-down.ts',
        find: 'Math.min(peer?.silentFor ?? Infinity, peer?.unreadFor ?? Infinity)',
        replace: 'peer?.silentFor ?? Infinity',
      },
    ],
    seeds: 40,
    scenario: 'confirmed-down-though-its-datagrams-arrive',
  },
  {
    name: 'disabled-without-a-look',
    what: 'A service whose stop failed can be disabled while it runs, and the advice omits stopping it manually first.',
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

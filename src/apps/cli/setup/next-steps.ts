/** What comes after `picket init`: the commands that fit what was found on the hosts. Pure. */
import { listed } from '#src/conditions/words.ts';
import type { Plan } from './plan.ts';

const MOST_GUESTS = 3;

export function nextSteps(
  { config, hosts }: Pick<Plan, 'config' | 'hosts'>,
  running: readonly string[],
): readonly string[] {
  const idle = hosts.filter(({ name }) => !running.includes(name)).map(({ name }) => name);
  const { witness } = config.quorum;
  const kept = new Set(config.services.map(({ name }) => name));
  const guests = new Set(hosts.flatMap(({ look }) => look?.guests ?? []).filter((name) => !kept.has(name)));
  const [resource] = hosts.flatMap(({ look }) => look?.drbd ?? []);
  const steps: (readonly [command: string, why: string])[] = [
    ...(idle.length === 0 ? [] : [['systemctl enable --now picket', `on ${listed(idle)}`] as const]),
    ...(witness === undefined
      ? []
      : [['picket-witness', `on ${witness.host}, with the same key: docs/witness.md`] as const]),
    ['picket status', 'what is wrong, and what to type'],
    ...[...guests]
      .slice(0, MOST_GUESTS)
      .map((name) => [`picket guest add ${name}`, 'a guest that libvirt has here'] as const),
    ...(resource === undefined
      ? []
      : [
          [
            `picket guest add NAME --disk-drbd ${resource}`,
            'a guest on a disk that DRBD replicates',
          ] as const,
        ]),
    ['picket service add', 'keep an address, a file system, a web server or a database running'],
    ['picket fence NODE --reboot', 'the proof that fencing works, while that node carries nothing'],
  ];
  const wide = Math.max(...steps.map(([command]) => command.length));
  return ['Next:', ...steps.map(([command, why]) => `  ${command.padEnd(wide)}   ${why}`)];
}

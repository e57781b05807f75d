/**
 * The operator at the end of a run: he lifts all restrictions, and lets in nodes that stay out after a fence loop, so
 * that everything can run. A node that stays out although the devices were used less often than the limit of the loop
 * gets no help: L1 reports then.
 */

import type { RestrictCommand } from '#src/api/types/commands.ts';
import type { StatusDocument } from '#src/api/types/status.ts';
import { loopLimit } from '#src/cluster/fencing/fence-loop.ts';
import { hasCode } from '#src/conditions/catalog.ts';
import type { World } from './world-type.ts';

/**
 * Gives the commands once more as long as a restriction stands. A standby until a reboot has to end by itself; a reset may wait for
 * what can't go anywhere else, and is not needed any more after the repair.
 */
export function liftDirectives(world: World): void {
  const [host] = world.hosts;
  const daemon = host?.still === true ? undefined : host?.daemon;
  const status = daemon?.status();
  const commands = status === undefined || status.view === null ? [] : standing(status);
  if (commands.length > 0) world.lifting();
  for (const command of commands) void daemon?.restrict(command);
  if (status !== undefined) fenceWithdrawn(world, status);
  letIn(world);
}

/** After its reset was canceled, a withdrawn node blocks a file system on older kernels until an operator fences it. */
function fenceWithdrawn(world: World, { conditions = [], nodes }: StatusDocument): void {
  for (const wait of conditions.filter((one) => hasCode(one, 'lockspace.needs-fence'))) {
    for (const name of wait.nodes ?? []) {
      const target = nodes.find((one) => one.name === name && one.reboot === undefined);
      const other = nodes.find((one) => one.name !== name && one.standing === 'member');
      if (target === undefined || other === undefined) continue;
      world.apply({ kind: 'fence', node: other.id, target: target.id, action: 'reboot' });
    }
  }
}

function standing({ locked, maintenance, nodes }: StatusDocument): readonly RestrictCommand[] {
  const standby = nodes.filter(
    ({ standby: is, reboot }) => is !== undefined && (reboot?.failed !== null || reboot.reset !== undefined),
  );
  return [
    ...(locked === undefined ? [] : [{ verb: 'unlock' } as const]),
    ...(maintenance === undefined ? [] : [{ verb: 'maintenance-off' } as const]),
    ...standby.map(({ name }) => ({ verb: 'online', node: name }) as const),
  ];
}

/** Lets in nodes that stay out after a real fence loop; true if there was one. */
export function letIn({ hosts, power, config }: World): boolean {
  let said = false;
  for (const { still, daemon } of hosts) {
    if (still || daemon === undefined) continue;
    for (const wait of daemon.status().conditions ?? []) {
      const { node, nodes: [other] = [] } = wait;
      if (!hasCode(wait, 'fence.loop') || node === undefined) continue;
      const shots = power.shots.filter(
        (shot) => /^(off|reboot) /.test(shot) && [node, other].some((name) => shot.endsWith(` ${name}`)),
      );
      if (shots.length <= loopLimit(config)) continue;
      said = true;
      void daemon.restrict({ verb: 'online', node });
    }
  }
  return said;
}

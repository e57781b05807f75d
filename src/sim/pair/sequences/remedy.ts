/** An operator who ends an outage with the command that status prints. */
import { proposedSteps } from '#src/api/types/proposed-steps.ts';
import { commandLine, type Step } from '#src/conditions/step.ts';
import type { Device } from '#src/sim/drbd-device.ts';
import { EVENTS, type Site } from './events.ts';
import { hasFenceDevice } from './outages.ts';

/** Returns the printed command that is meant to start the guest, as opposed to one that inspects or repairs something. */
export function findRemedy(site: Site, node: number, device: Device): Step | undefined {
  const { daemon, name } = site.world.host(node);
  const steps = daemon === undefined ? [] : proposedSteps(daemon.status());
  const remedies = [
    ...(hasFenceDevice(site, 3 - node) ? [] : ['drbd use-data .*--confirm-down']),
    'drbd use-data .*--all',
    `drbd use-data ${device.name}`,
    'confirm-down',
    'fence (?!.*--test)',
    `online ${name}`,
  ];
  return remedies.flatMap((remedy) =>
    steps.filter((step) => new RegExp(`^picket ${remedy}`).test(commandLine(step))),
  )[0];
}

export function applyRemedy(site: Site, node: number, device: Device, step: Step): void {
  const { world, active } = site;
  if (step.condition?.kind === 'node-is-off' && world.host(3 - node).powered) {
    active.add(`cords:${3 - node}`);
    EVENTS.cords.begin(site, 3 - node);
  }
  if (step.command.includes(device.name)) world.apply({ kind: 'use-data', node, resource: device.name });
  else world.apply({ kind: 'follow-advice', node, command: commandLine(step) });
}

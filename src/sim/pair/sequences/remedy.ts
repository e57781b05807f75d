/** An operator who ends an outage with the command that status prints. */
import { commandLine, type Step } from '#src/conditions/step.ts';
import type { Device } from '#src/sim/drbd-device.ts';
import { isManaged } from '#src/sim/rules/pair-history.ts';
import { EVENTS, type Site } from './events.ts';
import { hasFenceDevice } from './outages.ts';

export interface Remedy {
  readonly step: Step;
  /** The node whose status prints the command, and the text of its condition. */
  readonly printedOn: number;
  readonly text: string;
}

/** Returns the printed command that is meant to start the guest on the node, and not to inspect or repair something. */
export function findRemedy(site: Site, node: number, device: Device): Remedy | undefined {
  const { hosts, host, drbd } = site.world;
  const { name } = host(node);
  const printed = hosts
    .filter(isManaged)
    .flatMap(({ id, daemon }) =>
      (daemon?.status().conditions ?? []).flatMap(({ text, steps }) =>
        steps.flatMap((step) => (id === node || step.on === name ? { step, printedOn: id, text } : [])),
      ),
    );
  const peer = host(3 - node).name;
  const choice = `drbd use-data --all ${name}`;
  const [choices, proofs] = [
    [choice, `${choice} --confirm-down`],
    [`fence ${peer}`, `confirm-down ${peer}`],
  ].map((commands) => commands.slice(hasFenceDevice(site, 3 - node) ? 0 : 1));
  const isUsable = drbd.side(device, node).disk === 'UpToDate';
  return [choices, isUsable ? proofs : [], isUsable ? `online ${name}` : [], `fence ${peer} --off`]
    .flat()
    .flatMap((command) => printed.filter(({ step }) => commandLine(step) === `picket ${command}`))[0];
}

/** Whether the text announces a loss, provided that the node's copy lacks acknowledged writes. */
export function warnsOfLoss(text: string, { sides, written }: Device, node: number): boolean {
  return sides[node - 1]?.data === written || /(?<!nothing) would be lost/.test(text);
}

export function applyRemedy(site: Site, { step, printedOn }: Remedy): void {
  const { world, active } = site;
  for (const { id, name, powered } of world.hosts) {
    if (!powered || step.condition?.kind !== 'node-is-off' || step.condition.node !== name) continue;
    active.add(`cords:${id}`);
    EVENTS.cords.begin(site, id);
  }
  world.apply({ kind: 'follow-advice', node: printedOn, command: commandLine(step) });
}

/** An operator who ends an outage with the command that status prints. */
import { hasCode } from '#src/conditions/catalog.ts';
import { commandLine, type Step } from '#src/conditions/step.ts';
import type { Device } from '#src/sim/drbd-device.ts';
import { canStore, isManaged } from '#src/sim/rules/pair-history.ts';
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
  ].map((commands) => (hasFenceDevice(site, 3 - node) ? commands : commands.toReversed()));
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
    if (
      !powered ||
      step.condition?.kind !== 'node-is-off' ||
      !step.condition.node.split(/,? /).includes(name)
    )
      continue;
    active.add(`cords:${id}`);
    EVENTS.cords.begin(site, id);
  }
  world.apply({ kind: 'follow-advice', node: printedOn, command: commandLine(step) });
}

/** Repairs a system disk or starts a daemon, as the node's status advises. Returns false if it advises neither. */
export function repairHost({ world, active }: Site, node: number): boolean {
  const self = world.host(node);
  const peer = world.host(3 - node);
  // Without a daemon that responds, `picket status` advises starting it.
  const conditions = isManaged(self) ? (self.daemon?.status().conditions ?? []) : undefined;
  const responding = conditions !== undefined && peer.answers ? [self, peer] : [self];
  const unwritable = responding.find((host) => !canStore(host));
  if (unwritable !== undefined) {
    if (conditions?.some((one) => hasCode(one, 'ledger.write-failed')) === false) return false;
    world.exempt('unwritable-disk');
    world.report(`an operator repairs the system disk of ${unwritable.name}`);
    world.apply({ kind: 'disk', node: unwritable.id, mode: 'ok' });
    return true;
  }
  const unmanaged = responding.find((host) => !isManaged(host));
  const isStart = (step: Step): boolean =>
    step.on === unmanaged?.name && /^systemctl (re)?start picket$/.test(commandLine(step));
  if (unmanaged === undefined || conditions?.some(({ steps }) => steps.some(isStart)) === false) return false;
  // The command needs the peer, because nothing proves that the peer is not running the guest.
  if (unmanaged === peer) world.exempt('no-proof');
  world.report(`an operator restarts the daemon of ${unmanaged.name}`);
  active.delete(`leave:${unmanaged.id}`);
  if (unmanaged.hasDaemon) unmanaged.killDaemon();
  unmanaged.startDaemon();
  return true;
}

/** The part of a restore that replaces an existing guest. The guest keeps running until the new disks are verified. */
import {
  definitionWithPasswords,
  type ExistingService,
  requireStillAbsent,
  requireStopped,
  savedDefinition,
} from '#src/apps/storage/copies/guest-copy.ts';
import type { GuestDisks } from '#src/apps/storage/guest-disks.ts';
import type { Inventory } from '#src/apps/storage/inventory.ts';
import { fail } from '#src/apps/storage/node.ts';
import { type Step, settled } from '#src/apps/storage/plan.ts';
import { applyEdit, checkEdit, type Edit, shutdownStep } from '#src/apps/storage/services.ts';
import { addDisk } from '#src/config/add-disk.ts';
import { diskElements } from '#src/config/add-guest.ts';
import { guestsOf } from '#src/config/guests.ts';
import { startOrder } from '#src/config/order.ts';
import { DISK_RESOURCES, type GuestService, heldService, holdGuest, releaseGuest } from './held-guest.ts';

export interface PresentGuest {
  readonly name: string;
  readonly service: GuestService;
  /** Whether an interrupted rollback has taken the guest out of cluster.xml. */
  readonly isHeld: boolean;
  /** The cluster's definition, if it has one. */
  readonly stored: string | undefined;
}

export async function findPresent(
  { client, config }: Inventory,
  name: string,
): Promise<PresentGuest | undefined> {
  const service = config.services.find(({ id }) => id === guestsOf(config).get(name)?.service);
  if (service === undefined) {
    const held = heldService((await client.config.show()).text, name);
    return held && { name, service: held, isHeld: true, stored: undefined };
  }
  const { ok, definition, obstacle } = await client.guests.definition(name);
  if (obstacle !== undefined)
    fail(
      `${name} is defined by a file, which names its present disks. Remove xmlfile and path with picket config edit, or specify --as`,
    );
  return { name, service, isHeld: false, stored: ok ? definition : undefined };
}

export function planRollback(
  inventory: Inventory,
  { name, service, isHeld, stored }: PresentGuest,
  archive: string,
  { force, remedy }: { readonly force: boolean; readonly remedy: string },
): {
  readonly steps: readonly Step[];
  readonly service: ExistingService;
  readonly warnings: readonly string[];
} {
  const { client, config, nodes, who } = inventory;
  const { id } = service;
  const resources = config.services.filter((one) => one.id === id).flatMap(startOrder);
  if (resources.filter(({ type }) => !DISK_RESOURCES.includes(type)).length > 1)
    fail(
      `${id} contains more than one guest and its disks. Take the guest out of it with picket config edit, or specify --as`,
    );
  const dependents = config.services.filter(({ depend }) => depend.includes(id)).map((one) => one.id);
  if (service.kind === 'vm' && dependents.length > 0)
    fail(
      `${dependents.join(', ')} depends on ${id}. Remove the dependency with picket config edit until the restore has finished`,
    );
  const hold: Edit = (text) => holdGuest(text, name);

  function release({ service: { drbd, volumes, depend: storage } }: GuestDisks): Edit {
    const elements = diskElements(drbd, volumes);
    if (elements.length > 0 && service.kind === 'vm')
      fail(
        `${id} is a standalone <vm>, so its disks must be on GFS2. Select that with --pool, or specify --as`,
      );
    const depend = storage.find(
      (one) => !service.depend.some((own) => own === one || own.startsWith(`${one}@`)),
    );
    return (text) => {
      const released = releaseGuest(text, name);
      return 'problem' in released ? released : addDisk(released.text, name, { elements, depend });
    };
  }

  async function check(definition: string, disks: GuestDisks): Promise<readonly string[]> {
    const edit = release(disks);
    await checkEdit(inventory, (text) => {
      const held = isHeld ? { text } : hold(text);
      return 'problem' in held ? held : edit(held.text);
    });
    if (stored === undefined) return [];
    const command = { name, who, text: definition, skipValidate: true, dryRun: true };
    const { ok, code, message, problems } = await client.guests.edit(command);
    // The newest state of the present guest is not required for replacing it.
    if (code === 'AGAIN') return [`The definition was not checked: ${message}`];
    if (ok && (force || problems.length === 0)) return problems;
    const lines = [`cannot restore ${name}:`, ...(problems.length > 0 ? problems : [message])].join('\n  ');
    return fail(`${lines}\n${remedy}${ok ? '. To restore the guest anyway, specify --force' : ''}`);
  }

  async function save(): Promise<void> {
    const holders = inventory.guests.filter((guest) => guest.name === name);
    const texts = await settled(holders.map(({ node }) => definitionWithPasswords(node, name)));
    const text = texts.find((one) => one.includes(' passwd=')) ?? stored ?? texts[0] ?? '';
    await settled(nodes.map((node) => node.write(savedDefinition(archive), text, 0o600)));
  }

  const shutdown = shutdownStep(inventory, id);
  const steps: readonly Step[] = [
    { text: `Save the present definition as ${savedDefinition(archive)}`, run: save, commits: true },
    {
      ...shutdown,
      async run(report) {
        await requireStillAbsent(inventory);
        await shutdown.run(report);
      },
    },
    {
      text: `Take ${name} and its present disks out of cluster.xml`,
      async run() {
        await requireStopped(nodes, name);
        await applyEdit(inventory, `${name} is being restored`, hold);
      },
    },
  ];
  return {
    steps: isHeld ? [] : steps,
    service: { id, check, add: (disks) => applyEdit(inventory, `${name} was restored`, release(disks)) },
    warnings:
      dependents.length === 0
        ? []
        : [`These services depend on ${id}, and may stop with it: ${dependents.join(', ')}`],
  };
}

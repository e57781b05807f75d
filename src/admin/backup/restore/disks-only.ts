/** `picket guest restore --disks-only`, for any hypervisor. It changes neither libvirt nor cluster.xml. */
import { withDisks, withoutDisks } from '#src/admin/storage/copies/definition.ts';
import type { SourceDisk } from '#src/admin/storage/copies/layout.ts';
import type { GuestSettings } from '#src/admin/storage/guest-addition.ts';
import { mediaDirectory } from '#src/admin/storage/guest-media.ts';
import type { Inventory } from '#src/admin/storage/inventory.ts';
import { namesOf } from '#src/admin/storage/node.ts';
import { applicable, onEach, type Plan } from '#src/admin/storage/plan.ts';
import { localNodesIn } from '#src/admin/storage/scope.ts';
import { oneLine } from '#src/base/safe-text.ts';
import { renderTree, textAt, type XmlNode } from '#src/base/xml/tree.ts';
import { listed } from '#src/conditions/format.ts';
import { commandLine } from '#src/conditions/step.ts';
import { guestsOf } from '#src/config/guests.ts';
import { parseDomain } from '#src/libvirt/domain-xml.ts';
import type { Backup } from '../store.ts';
import { givenPaths, type PathRequest } from './given-paths.ts';
import { hostAccessOf, withoutGeneratedPaths } from './host-access.ts';
import { withNewGeneration } from './identity.ts';
import { requireUnusedPaths } from './path-users.ts';
import { restoreRemedy } from './repetition.ts';

interface Contents {
  readonly original: XmlNode;
  readonly identity: readonly unknown[];
  readonly sources: readonly SourceDisk[];
}

export async function planDisksOnly(
  inventory: Inventory,
  backup: Backup,
  { original, identity, sources }: Contents,
  request: PathRequest & GuestSettings,
  options: readonly string[],
): Promise<Plan> {
  const { guest: name, time, consistency, files, service: saved } = backup.manifest;
  const service = inventory.config.services.find(
    ({ id }) => id === guestsOf(inventory.config).get(name)?.service,
  );
  const scope = request.domain === undefined ? (service ?? {}) : request;
  const nodes = localNodesIn(inventory, scope);
  const given = await givenPaths(inventory, name, [identity, 'disks-only'], sources, request);
  const { layout } = given;
  const paths = new Map(layout.disks.map((disk) => [disk.target, disk.name]));
  // Only an operator can have defined the guest with these paths, so the copy may be incomplete.
  if (layout.finished.length > 0) await requireUnusedPaths(inventory, [...paths.values()]);
  const disks = await given.plan(nodes);
  const domain = withDisks(
    withoutGeneratedPaths(withNewGeneration(original, [layout.base, identity])),
    paths,
  );
  const directory = `${mediaDirectory(name)}/restored-${layout.base}`;
  const definition = `${directory}/domain.xml`;
  const firmware = files.filter(({ role }) => role === 'nvram' || role === 'tpm');
  const written = new Map<string, string | Uint8Array>([[definition, renderTree(domain)]]);
  for (const file of firmware) written.set(`${directory}/${file.name}`, await backup.readFile(file));
  const settings = Object.entries({ ...saved.attributes, ...(saved.domain && { domain: saved.domain }) }).map(
    ([key, value]) => `${key}="${value}"`,
  );
  const lines = applicable([
    `The disks of ${name} were restored to ${listed([...paths.values()])}, with the state of ${time} (${consistency}). No guest uses them yet.`,
    `Review ${definition}, which lacks console passwords and any devices that were added since the backup.`,
    firmware.length > 0 &&
      `The firmware state was not installed. It is in the same directory: ${namesOf(firmware)}.`,
    service === undefined && settings.length > 0 && `Its settings in cluster.xml were: ${settings.join(' ')}`,
    ...disks.service.depend.map((id) => `Its service must depend on ${id}, which provides the new disks.`),
    ...remainingSteps(inventory, domain, definition, request),
  ]);
  return {
    steps: [
      ...disks.steps,
      ...onEach(nodes, `Write ${definition}`, async (node) => {
        for (const [path, data] of written) await node.write(path, data, 0o600);
      }),
      { text: 'Mark the restore as complete', run: () => disks.setTag(layout.startingTag, false) },
    ],
    warnings: [
      ...disks.warnings,
      ...hostAccessOf(withoutDisks(domain, [...paths.keys()])).map(
        (one) => `The definition gives ${name} access to the hosts: ${one}`,
      ),
    ],
    ...(request.overwrite === true && { destroys: name }),
    remedy: restoreRemedy(backup, options, given),
    result: () => ({
      ok: true,
      message: lines.map(oneLine).join('\n'),
      time,
      definition,
      disks: [...paths.values()],
    }),
  };
}

function remainingSteps(
  { config, guests }: Inventory,
  restored: XmlNode,
  file: string,
  { domain }: GuestSettings,
): readonly string[] {
  const [name, uuid] = [textAt(restored, 'name'), textAt(restored, 'uuid')];
  const line = (...command: readonly string[]): string => `  ${commandLine({ command })}`;
  const addition = (as: string): readonly string[] => [
    line('virsh', 'define', file),
    line('picket', 'guest', 'add', as, ...(domain === undefined ? [] : ['--domain', domain])),
  ];
  if (guests.some((one) => one.name === name && (parseDomain(one.xml)?.uuid || uuid) !== uuid))
    return [
      `The present guest ${name} has another UUID. Change <name> in that file, and run:`,
      ...addition('NAME'),
    ];
  const guest = guestsOf(config).get(name);
  if (guest === undefined) return [`Verify that ${name} runs nowhere else, and run:`, ...addition(name)];
  const { xmlfile, path } = guest.resource.attributes;
  let replacement = line('picket', 'guest', 'edit', name, '--file', file);
  if (xmlfile) replacement = `${line('cp', '--backup=numbered', file, xmlfile)}  # on each node`;
  else if (path) replacement = `  # On each node, replace the file of ${name} in ${path} with ${file}`;
  return [
    `The writes since the backup are only on the present disks. To switch ${name} to the restored ones, run:`,
    line('picket', 'disable', guest.service),
    replacement,
    ...(xmlfile || path ? [line('virsh', 'define', file)] : []),
    line('picket', 'enable', guest.service),
  ];
}

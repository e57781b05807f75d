/**
 * Turns a definition, firmware state and the contents of disks into a managed guest, for `picket guest import` and
 * `picket guest restore`.
 *
 * The definition and the firmware state change only while the guest is not in cluster.xml. Nothing can start it then, and
 * the cluster discards the state that it has stored. The disks have a tag until the guest has started, which
 * distinguishes the repetition of an interrupted command from a new one.
 */

import { errorMessage } from '#src/base/ports.ts';
import { readTree, renderTree, textAt, type XmlNode } from '#src/base/xml/tree.ts';
import { guestsOf } from '#src/config/guests.ts';
import { withPasswordsOf } from '#src/preflight/guests/console-passwords.ts';
import { withAbsentNodes } from '../absent-nodes.ts';
import { sharedResources } from '../designs/design.ts';
import { defineGuest, type GuestSettings, planAddition, undefineGuest } from '../guest-addition.ts';
import { type GuestDisks, planDisks } from '../guest-disks.ts';
import type { Inventory } from '../inventory.ts';
import { type Cluster, fail, type Node, namesOf } from '../node.ts';
import { applicable, onEach, type Plan, type Report, type Step, settled } from '../plan.ts';
import { localNodesIn, nodesIn, type Placement } from '../scope.ts';
import { runningOn } from '../tools/libvirt.ts';
import { rewritten, withDisks, withoutAttributes, withoutDiscard, withoutDisks } from './definition.ts';
import {
  type FirmwareFiles,
  firmwarePathsOf,
  installFirmware,
  moveSavedMemory,
  placedFiles,
  withOwnFirmware,
} from './firmware-files.ts';
import type { Layout } from './layout.ts';

export interface GuestCopy {
  readonly verb: 'import' | 'restore';
  /** It has its final name and UUID, and the old sources of the disks in `layout`. */
  readonly domain: XmlNode;
  readonly layout: Layout;
  /** Replaces the new disks in a pool. */
  readonly disks?: GuestDisks | undefined;
  readonly firmware: FirmwareFiles;
  readonly settings: GuestSettings & Placement;
  /** The directory, on each node, for the definition and the firmware state that are replaced. */
  readonly archive: string;
  /** Follows the error if a node could not run the guest. */
  readonly remedy: string;
  readonly beforeCopy?: readonly Step[];
  /** The guest must be stopped and out of cluster.xml after these steps. */
  readonly afterCopy?: readonly Step[];
  /** Replaces the step that starts the guest. */
  readonly start?: Step | undefined;
  readonly service?: ExistingService | undefined;
  /** The error if an interrupted command has already added the guest. Without it, that guest is started. */
  readonly unchanged?: string;
  /** A tag that remains on the disks. */
  readonly tag?: string;
  readonly warnings: readonly string[];
  /** Further lines of the result. */
  readonly notes: readonly string[];
}

/** Replaces the checks and the addition of a new guest. */
export interface ExistingService {
  readonly id: string;
  check(definition: string, disks: Pick<GuestDisks, 'service'>): Promise<readonly string[]>;
  add(disks: Pick<GuestDisks, 'service'>): Promise<void>;
}

export function savedDefinition(archive: string): string {
  return `${archive}/definition.xml`;
}

export async function planGuestCopy(inventory: Inventory, copy: GuestCopy): Promise<Plan> {
  const { verb, layout, settings, service } = copy;
  const name = textAt(copy.domain, 'name');
  const nodes = localNodesIn(inventory, settings);
  const domain = withoutConflicts(inventory, copy);
  const isDefined = layout.finished.length > 0;
  const managed = guestsOf(inventory.config).get(name)?.service;
  const disks = copy.disks ?? (await planDisks(inventory, nodes, layout.disks, settings, isDefined));
  const replicated = (plan: Plan): Plan =>
    copy.disks === undefined ? withAbsentNodes(inventory, settings, `the guest ${name}`, plan) : plan;
  const addition = planAddition(inventory, name, disks, settings, managed ?? service?.id);
  const untag = (): Promise<void> => disks.setTag(layout.startingTag, false);
  const ending: readonly Step[] = [
    copy.start ?? addition.start,
    { text: `Mark the ${verb} as complete`, run: () => addition.requireDisksInUse().then(untag) },
  ];
  if (isDefined && managed !== undefined) {
    if (copy.unchanged !== undefined) {
      const message = [copy.unchanged, ...copy.notes].join('\n');
      const steps = [{ text: `Mark the earlier ${verb} as complete, without changing ${name}`, run: untag }];
      return { steps, result: () => ({ ok: false, message }) };
    }
    const note = `This run only finished an interrupted ${verb}, and did not change the guest's disks.`;
    const plan = { steps: ending, result: () => addition.result([note, ...copy.notes]) };
    return replicated(plan);
  }

  const targets = layout.disks.map(({ target }) => target);
  // Console passwords must not pass through the daemon.
  const checked = renderTree(
    rewritten(withoutDisks(domain, targets), ['devices', 'graphics'], (graphics) =>
      withoutAttributes(graphics, (attribute) => attribute.startsWith('passwd')),
    ),
  );
  const findings = await (service?.check(checked, disks) ?? addition.check(checked, verb, copy.remedy));
  const steps: Step[] = [
    ...(copy.beforeCopy ?? []),
    ...disks.steps,
    ...(copy.afterCopy ?? []),
    ...replacementSteps(inventory, { ...copy, domain }, layout.finished, (report) => {
      const paths = new Map(disks.drives().map(({ path }, index) => [targets[index] ?? '', path]));
      return onNewDisks(inventory, domain, paths, report);
    }),
    {
      text: `Add ${name} to cluster.xml as ${addition.id}`,
      async run() {
        await requireStillAbsent(inventory);
        await disks.setTag(layout.startingTag, true);
        if (copy.tag !== undefined) await disks.setTag(copy.tag, true);
        await disks.release();
        await (service?.add(disks) ?? addition.add());
      },
    },
    ...ending,
  ];
  return replicated({
    steps,
    warnings: [...copy.warnings, ...missingState(domain, copy.firmware), ...findings],
    result: () => addition.result(copy.notes),
  });
}

/**
 * Replaces the definition and the firmware state of a guest that is not in cluster.xml. The definitions in `finished` stay
 * until then. `finalDomain` adds the paths that are known only after the earlier steps.
 */
export function replacementSteps(
  inventory: Inventory,
  copy: Pick<GuestCopy, 'domain' | 'firmware' | 'archive' | 'settings' | 'service'>,
  finished: Layout['finished'] = [],
  finalDomain: (report: Report) => XmlNode = () => copy.domain,
): readonly Step[] {
  const { domain, settings, service } = copy;
  const name = textAt(domain, 'name');
  const nodes = nodesIn(inventory, settings);
  const files = placedFiles(domain, copy.firmware);
  const hasFirmware = Object.values(firmwarePathsOf(domain)).some((path) => path !== undefined);
  return [
    {
      text: `Verify that ${name} is stopped, and remove any previous definition`,
      commits: true,
      async run() {
        await requireStillAbsent(inventory);
        const outdated = inventory.nodes.filter(({ id }) => !finished.some(({ node }) => node.id === id));
        await withdrawGuest(inventory.nodes, name, outdated);
        await moveSavedMemory(nodes, name, settings.attributes);
      },
    },
    ...onEach(hasFirmware ? inventory.nodes : [], 'Install the UEFI variables and the TPM state', (node) =>
      installFirmware(node, domain, files, copy.archive),
    ),
    {
      text: `Define the guest ${name} with the new disks`,
      async run(report) {
        const { local } = inventory;
        const saved = (await local.text(savedDefinition(copy.archive))) ?? '';
        const text = withPasswordsOf(saved, renderTree(finalDomain(report)));
        await defineGuest(local, text);
        // picketd copies a definition without its passwords. For an existing service, it uses that of the last owner.
        if (service === undefined && !text.includes(' passwd=')) return;
        const completed = await definitionWithPasswords(local, name);
        for (const node of nodes.filter(({ id }) => id !== local.id))
          await defineGuest(node, completed).catch((error: unknown) =>
            (settings.force === true ? report : fail)(errorMessage(error)),
          );
      },
    },
  ];
}

export function onNewDisks(
  cluster: Cluster,
  domain: XmlNode,
  paths: ReadonlyMap<string, string>,
  report: Report,
): XmlNode {
  const hasSharedDrbd = sharedResources(cluster).some(({ type }) => type === 'drbd');
  return withDisks(withoutDiscard(domain, paths, hasSharedDrbd, report), paths);
}

/** A guest that has been renamed keeps its UUID and its NVRAM file. */
export function withoutConflicts(
  { guests }: Inventory,
  { verb, domain: given }: Pick<GuestCopy, 'verb' | 'domain'>,
): XmlNode {
  const [name, uuid] = [textAt(given, 'name'), textAt(given, 'uuid')];
  const others = guests.flatMap((guest) => (guest.name === name ? [] : (readTree(guest.xml) ?? [])));
  const twin = others.find((other) => textAt(other, 'uuid') === uuid);
  if (twin !== undefined)
    fail(
      `the guest ${textAt(twin, 'name')} has the same UUID as ${name} (${uuid}). Remove that guest first, or ${verb === 'restore' ? 'restore a clone with --as' : 'delete <uuid> from the definition'}`,
    );
  const userOf = (path: string | undefined): XmlNode | undefined =>
    others.find((other) => path !== undefined && firmwarePathsOf(other).nvram === path);
  const domain = withOwnFirmware(given, (path) => userOf(path) === undefined);
  const { nvram } = firmwarePathsOf(domain);
  const user = userOf(nvram);
  if (user !== undefined)
    fail(
      `the guest ${textAt(user, 'name')} keeps its UEFI variables in ${nvram}, which ${name} requires. Give that guest another <nvram> file first`,
    );
  return domain;
}

function missingState(domain: XmlNode, files: FirmwareFiles): readonly string[] {
  const { nvram, tpm } = firmwarePathsOf(domain);
  return applicable([
    nvram !== undefined &&
      files.nvram === undefined &&
      'No UEFI variables were found, so the guest starts with the default boot entries.',
    tpm !== undefined &&
      files.tpm.size === 0 &&
      'No TPM state was found, so the guest gets a new TPM. An encrypted disk may require its recovery key.',
  ]);
}

/** A node that has returned since the plan was made may still have the guest's previous definition and firmware state. */
export async function requireStillAbsent({ absent = [], client }: Cluster): Promise<void> {
  if (absent.length === 0) return;
  const { nodes } = await client.status();
  const returned = absent.filter(({ name }) =>
    nodes.some((one) => one.name === name && one.standing === 'member'),
  );
  if (returned.length > 0)
    fail(`${namesOf(returned)} has rejoined, and must be included. The disks that have been copied are kept`);
}

export async function requireStopped(nodes: readonly Node[], name: string): Promise<void> {
  const [node] = await runningOn(nodes, name);
  if (node !== undefined) fail(`${name} is running on ${node.name}. Shut it down first`);
}

/** Undefines a stopped guest on `holders`. libvirt would let a guest that has just been started keep running. */
export async function withdrawGuest(nodes: readonly Node[], name: string, holders = nodes): Promise<void> {
  await requireStopped(nodes, name);
  // Saved memory would not match the new disks.
  await settled(holders.map((node) => undefineGuest(node, name, '--managed-save')));
  await requireStopped(nodes, name);
}

export function definitionWithPasswords(node: Node, name: string): Promise<string> {
  return node.run(['virsh', 'dumpxml', '--inactive', '--security-info', '--domain', name]);
}

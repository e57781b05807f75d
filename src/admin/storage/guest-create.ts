/**
 * `picket guest create`. A repeated command recognizes its own work: the disk by a tag until the guest is defined, and
 * afterward the guest by a marker in its definition.
 */
import type { GuestAddCommand } from '#src/api/types/guest-commands.ts';
import { picket } from '#src/conditions/picket.ts';
import { commandLine } from '#src/conditions/step.ts';
import { guestsOf } from '#src/config/guests.ts';
import { parseDomain } from '#src/libvirt/domain-xml.ts';
import { absentNodes, withAbsentNodes } from './absent-nodes.ts';
import { defineGuest, planAddition } from './guest-addition.ts';
import { COMMON } from './guest-cpu.ts';
import {
  bootsUnsigned,
  completeDefinition,
  type Definition,
  generateDefinition,
  type Hardware,
  isCreatedBy,
} from './guest-definition.ts';
import { type DiskRequest, digestOf, planGuestDisks } from './guest-disks.ts';
import type { Drives } from './guest-drives.ts';
import { type Installer, planInstaller } from './guest-installer.ts';
import { copiedMedium, type Medium, mediaDirectory, planMedia, sizeOfFile } from './guest-media.ts';
import { type CloudInit, planSeed } from './guest-seed.ts';
import { takeInventory } from './inventory.ts';
import { type Cluster, fail, type Node, namesOf } from './node.ts';
import type { IfNeeded, Plan, Step } from './plan.ts';
import { planRepetition } from './repeated-guest.ts';
import { localNodesIn, placed } from './scope.ts';
import { sizeText } from './values.ts';

export interface GuestRequest
  extends Hardware,
    DiskRequest,
    CloudInit,
    Installer,
    IfNeeded,
    Pick<GuestAddCommand, 'attributes' | 'force'> {
  /** Absolute paths on the local node. The guest boots from the first CD while its disk is empty. */
  readonly cdrom?: string;
  readonly moreCdroms?: readonly string[];
}

export async function planGuestCreate(cluster: Cluster, name: string, given: GuestRequest): Promise<Plan> {
  const inventory = await takeInventory(cluster);
  const { local } = inventory;
  const marker = markerOf(given);
  const defined = inventory.guests.filter((guest) => guest.name === name);
  const managed = guestsOf(cluster.config).get(name);
  const isOwn = defined.length > 0 && defined.every(({ xml }) => isCreatedBy(xml, marker));
  if (!isOwn && (managed !== undefined || defined.length > 0))
    fail(
      `guest ${name} already exists${managed === undefined ? '' : ', and was not created with these options'}. Choose another name${managed === undefined ? `, or remove it with: picket guest remove ${name}` : ''}`,
    );
  if (managed !== undefined)
    return planRepetition(
      inventory,
      name,
      managed,
      given,
      `Guest ${name} has already been created; see picket why ${managed.service}`,
    );
  const request = placed(inventory, given, typeof given.disk === 'string' ? given.disk : name);
  const nodes = localNodesIn(inventory, request);

  // virt-install and the host checks take a while, so a mistyped path is reported first.
  const { cdrom = [], moreCdroms = [] } = request;
  for (const file of isOwn ? [] : [cdrom, moreCdroms].flat()) await sizeOfFile(local, file);
  const disks = await planGuestDisks(inventory, nodes, name, request, isOwn);
  const addition = planAddition(inventory, name, disks, request);
  const steps: Step[] = [...disks.steps];
  const warnings: string[] = [];
  if (!isOwn) {
    const detected = await disks.firmware();
    const definition = await generateDefinition(local, nodes, name, request, detected);
    const media = await planGuestMedia(local, nodes, name, request, definition);
    warnings.push(...(await addition.check(definition.xml, 'create')));
    const { type, cpu, vcpus } =
      parseDomain(definition.xml) ?? fail('cannot parse the output of virt-install');
    if (type !== 'kvm') warnings.push('KVM is not available, so the guest will be emulated and slow.');
    const absent = absentNodes(cluster, request);
    if (absent.length > 0 && (request.cpu ?? COMMON) === COMMON)
      warnings.push(
        `The CPU model was selected without ${namesOf(absent)}. If the nodes have different CPUs, select a common model with --cpu.`,
      );
    const { firmware, bus } = definition;
    if (
      typeof request.disk === 'string' &&
      (detected ?? request.firmware) === undefined &&
      firmware === 'bios'
    )
      warnings.push(
        `Cannot read the partitions of ${request.disk}. If it requires UEFI, specify --firmware uefi.`,
      );
    steps.unshift(...media.steps);
    steps.push({
      text: `Define the guest ${name} (memory: ${sizeText(request.memory)}, vCPUs: ${vcpus}, CPU model: ${cpu.model || cpu.mode}, firmware: ${firmware.toUpperCase()}, disk bus: ${bus})`,
      commits: true,
      run: () =>
        defineGuest(local, completeDefinition(definition, marker, { ...media, disks: disks.drives() })),
    });
  }

  steps.push(
    {
      text: `Add ${addition.id} to cluster.xml`,
      async run() {
        await disks.release();
        await addition.add();
      },
    },
    addition.start,
  );
  const plan = withAbsentNodes(cluster, request, `the guest ${name}`, {
    steps,
    warnings,
    result: addition.result,
  });
  return { ...plan, result: () => withConsoleHint(plan.result(), name) };
}

function withConsoleHint(result: ReturnType<Plan['result']>, name: string): ReturnType<Plan['result']> {
  const command = commandLine(picket('guest', 'console', name));
  const hint = `To open its serial console, run: ${command}\nFor its screen, add --graphical`;
  return { ...result, message: `${result.message}\n${hint}` };
}

export async function planGuestMedia(
  local: Node,
  nodes: readonly Node[],
  guest: string,
  request: GuestRequest,
  definition: Definition,
): Promise<Omit<Drives, 'disks'> & Pick<Plan, 'steps'>> {
  const { location, cdrom, moreCdroms = [], imageCheck } = request;
  const directory = mediaDirectory(guest);
  const cdroms: Medium[] = [];
  const nextPath = (): string =>
    `${directory}/${cdroms.length === 0 ? 'install' : `cdrom-${cdroms.length + 1}`}.iso`;
  if (location !== undefined) {
    if (parseDomain(definition.xml)?.arch !== 'x86_64')
      fail('--location supports only x86_64. Use --cdrom or --pxe');
    if (!bootsUnsigned(definition))
      fail(
        '--location does not work with Secure Boot. Specify --firmware uefi instead of --boot uefi, or use --cdrom',
      );
    cdroms.push(await planInstaller(local, nextPath(), definition.firmware, request));
  }
  for (const source of cdrom === undefined ? moreCdroms : [cdrom, ...moreCdroms])
    cdroms.push(await copiedMedium(local, source, nextPath(), imageCheck));
  const seed = await planSeed(local, guest, `${directory}/cloud-init.iso`, request);
  return {
    steps: await planMedia(nodes, seed === undefined ? cdroms : [...cdroms, seed]),
    cdroms: cdroms.map(({ path }) => path),
    seed: seed?.path,
  };
}

function markerOf(request: GuestRequest): string {
  const media = ['disk', 'image', 'cdrom', 'userData', 'metaData', 'networkConfig'] as const;
  const hardware = ['memory', 'vcpus', 'cpu', 'network', 'osinfo', 'bus', 'extra'] as const;
  // A command without these options must still recognize a guest that an earlier release created.
  const added = (['moreDisks', 'moreCdroms', 'sshKey', 'firmware', 'pxe', 'location', 'extraArgs'] as const)
    .filter((field) => [request[field] ?? []].flat().length > 0)
    .map((field) => [field, request[field]]);
  return digestOf([...[...media, ...hardware].map((field) => request[field]), ...added]);
}

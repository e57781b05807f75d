/**
 * `picket guest create`. A repeated command recognizes its own work: the disk by a tag until the guest is defined, and
 * afterward the guest by a marker in its definition.
 */
import type { GuestAddCommand } from '#src/api/types/guest-commands.ts';
import { listed } from '#src/conditions/format.ts';
import { guestsOf } from '#src/config/guests.ts';
import { parseDomain } from '#src/libvirt/domain-xml.ts';
import { checksum } from '#src/wire/checksum.ts';
import { hasTag, isIncomplete, RESERVED, type SurveyedNode } from './designs/design.ts';
import { existingDisk, newDisk, type Placement, type PlannedDisk } from './disk-create.ts';
import { completeDefinition, generateDefinition, type Hardware, isCreatedBy } from './guest-definition.ts';
import { imageCopy, type Media, planCdroms } from './guest-media.ts';
import {
  choosePool,
  findDisk,
  type Inventory,
  nodesOfDomain,
  requireDisk,
  requireUnused,
  takeInventory,
} from './inventory.ts';
import { type Cluster, fail, namesOf } from './node.ts';
import { type Plan, type Step, success } from './plan.ts';
import { requireOk, waitUntilStarted } from './services.ts';
import { sizeText } from './values.ts';

export interface GuestRequest
  extends Hardware,
    Media,
    Placement,
    Pick<GuestAddCommand, 'attributes' | 'force'> {
  /** The size of a new disk, or the name of an existing one. */
  readonly disk: number | string;
}

const DEFINITION_FILE = '/run/picket-storage.domain';

export async function planGuestCreate(cluster: Cluster, name: string, request: GuestRequest): Promise<Plan> {
  const inventory = await takeInventory(cluster);
  const { local, client, who } = inventory;
  const { domain, force = false } = request;
  const marker = markerOf(request);
  const defined = inventory.guests.filter((guest) => guest.name === name);
  const managed = guestsOf(cluster.config).get(name);
  const isOwn = defined.length > 0 && defined.every(({ xml }) => isCreatedBy(xml, marker));
  if (!isOwn && (managed !== undefined || defined.length > 0))
    fail(
      `guest ${name} already exists. Choose another name${managed === undefined ? `, or remove it with: picket guest remove ${name}` : ''}`,
    );
  if (managed !== undefined)
    return {
      steps: [],
      result: success(`Guest ${name} has already been created; see picket why ${managed.service}`),
    };
  const nodes = nodesOfDomain(inventory, domain);
  if (!nodes.includes(local)) fail(`run this command on one of the guest's nodes: ${namesOf(nodes)}`);

  const diskName = typeof request.disk === 'string' ? request.disk : name;
  const disk = isOwn
    ? existingDisk(requireDisk(inventory, diskName))
    : await planDisk(inventory, nodes, name, request);
  const attributes = { ...request.attributes, ...disk.service.attributes };
  const depend = [disk.service.attributes?.['depend'], request.attributes?.['depend']].filter(
    (one) => one !== undefined,
  );
  if (depend.length > 1) attributes['depend'] = depend.join(' ');
  const addition = {
    name,
    who,
    force,
    drbd: [],
    ...disk.service,
    attributes,
    ...(domain !== undefined && { domain }),
  };
  const steps: Step[] = [...disk.steps];
  const warnings: string[] = [];
  if (!isOwn) {
    const cdroms = await planCdroms(local, nodes, name, request);
    const definition = await generateDefinition(local, nodes, name, request);
    const check = await client.guests.add({ ...addition, dryRun: true, definition });
    if (!check.ok) {
      const causes = check.problems.length > 0 ? check.problems : [check.message];
      fail([`cannot create ${name}:`, ...causes].join('\n  '));
    }
    const findings = [
      ...(check.report?.findings ?? []),
      ...(check.report?.nodes.flatMap((node) => node.findings) ?? []),
    ];
    warnings.push(...new Set(findings.map(({ text, fix }) => (fix === '' ? text : `${text} (${fix})`))));
    const { type, cpu, vcpus } = parseDomain(definition) ?? fail('cannot parse the output of virt-install');
    if (type !== 'kvm') warnings.push('KVM is not available, so the guest will be emulated and slow.');
    steps.unshift(...cdroms.steps);
    steps.push({
      text: `Define the guest ${name} (memory: ${sizeText(request.memory)}, vCPUs: ${vcpus}, CPU model: ${cpu.model || cpu.mode})`,
      commits: true,
      async run() {
        await local.write(
          DEFINITION_FILE,
          completeDefinition(definition, marker, disk.path, cdroms.paths, request),
          0o600,
        );
        await local.run(['virsh', 'define', '--file', DEFINITION_FILE]);
        await local.run(['rm', '-f', DEFINITION_FILE]);
      },
    });
  }

  const reservations = new Set(
    findDisk(inventory, diskName)
      ?.tags.flat()
      .filter((tag) => tag.startsWith(RESERVED)),
  );
  if (!isOwn && typeof request.disk === 'number') reservations.add(reservationOf(request));
  const id = `${addition.drbd.length > 0 || addition.volumes !== undefined ? 'service' : 'vm'}:${name}`;
  let owners: readonly string[] = [];
  steps.push(
    {
      text: `Add ${id} to cluster.xml`,
      async run() {
        for (const tag of reservations) await disk.setTag(tag, false);
        requireOk(await client.guests.add({ ...addition, dryRun: false }));
      },
    },
    {
      text: `Start ${name}`,
      async run() {
        const { code, message } = await client.service({ verb: 'enable', service: id, who });
        if (code !== 'SUCCESS' && code !== 'RUN') fail(`${message}; see picket why ${id}`);
        owners = await waitUntilStarted(cluster, id);
      },
    },
  );
  const result = () => ({
    ok: true,
    message: `Guest ${name} is running on ${listed(owners)}`,
    service: id,
    node: owners[0],
    disk: disk.path,
  });
  return { steps, warnings, result };
}

async function planDisk(
  inventory: Inventory,
  nodes: readonly SurveyedNode[],
  name: string,
  request: GuestRequest,
): Promise<PlannedDisk> {
  const { disk: size, image, imageCheck, pool, link } = request;
  const existing = typeof size === 'string' ? requireDisk(inventory, size) : findDisk(inventory, name);
  const tag = reservationOf(request);
  if (typeof size === 'number' && (existing === undefined || isIncomplete(existing))) {
    const fill = image === undefined ? undefined : await imageCopy(inventory, image, size, imageCheck);
    return newDisk(inventory, choosePool(inventory, pool), { name, size, nodes, link, fill, tags: [tag] });
  }
  if (existing === undefined || (typeof size === 'number' && !hasTag(existing, tag)))
    fail(
      `disk ${name} already exists. To keep its data, specify --use-disk ${name} instead of --disk and --image. To delete it, run: picket disk remove ${name}`,
    );
  requireUnused(inventory, existing);
  if (existing.openOn !== undefined) fail(`disk ${existing.name} is in use on ${existing.openOn}`);
  if (existing.problem !== undefined && existing.activation.length === 0 && !isIncomplete(existing))
    fail(`disk ${existing.name} is ${existing.problem}. Restore its replication first`);
  return existingDisk(existing);
}

function reservationOf(request: GuestRequest): string {
  return `${RESERVED}${digestOf(request, ['disk', 'image'])}`;
}

function markerOf(request: GuestRequest): string {
  const media = ['disk', 'image', 'cdrom', 'userData', 'metaData', 'networkConfig'] as const;
  return digestOf(request, [...media, 'memory', 'vcpus', 'cpu', 'network', 'osinfo', 'bus', 'extra']);
}

function digestOf(request: GuestRequest, fields: readonly (keyof GuestRequest)[]): string {
  return checksum(JSON.stringify(fields.map((field) => request[field]))).slice(0, 16);
}

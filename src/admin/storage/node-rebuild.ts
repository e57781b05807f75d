/** `picket node rebuild`: restores the DRBD copies of a node from its peers, one resource at a time. */
import { HostError } from '#src/base/ports.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { findNode } from '#src/config/node-names.ts';
import type { DrbdDefinition, DrbdHost } from '#src/drbd/definitions.ts';
import {
  MOVE_COPIES,
  managedCopies,
  nodesAt,
  resourcesOf,
  undefinedResources,
} from '#src/preflight/drbd/stranded-copies.ts';
import { isIncomplete, type SurveyedNode } from './designs/design.ts';
import {
  backed,
  bringUp,
  type Copy,
  minorsOf,
  type Replicated,
  replicatedResources,
  requireResource,
  servicesOf,
} from './designs/replicas.ts';
import { copyTagged, PENDING, SINGLE } from './designs/single-copy.ts';
import { surveyNodes } from './inventory.ts';
import { type Cluster, fail, type Node } from './node.ts';
import type { Plan, Step } from './plan.ts';
import { planGroup } from './prepare-hosts.ts';
import { nodesSteps } from './rebuild-nodes.ts';
import { hostSettings, missingMedia } from './rebuild-settings.ts';
import { requireCompatible } from './rebuild-single.ts';
import { isUnfinished, planVolumes, type VolumePlan } from './rebuild-volumes.ts';
import { planHandover } from './replacement.ts';
import { isOnLeaving, type Named, type Replacement, surveyReplacement } from './replacement-survey.ts';
import { followResync } from './resync.ts';
import { sectorSizeOf, sectorSizesIn } from './sector-sizes.ts';
import { planSshTrust } from './ssh-trust.ts';
import { copyProblem, hostOf, isStandAlone, isUpToDate, requireDrbd } from './tools/drbd.ts';
import { groupOn, requireSpace, tagVolume } from './tools/lvm.ts';

export interface RebuildRequest {
  /** Each device is `PATH`, or `GROUP=PATH` if several volume groups are missing. */
  readonly device?: readonly string[];
  /** Resources whose remaining copy may be used although it is not known to be current. */
  readonly acceptOutdated?: readonly string[];
  readonly sshKeys: boolean;
  /** The node whose copies move to the rebuilt one. */
  readonly replaces?: string;
  /** Only what was created while the node was absent is copied, because no operator may be watching. */
  readonly pending?: boolean;
}

interface Source extends Copy {
  /** A resync makes its source the current copy, so services would then start from outdated data (S6). */
  readonly isDoubtful: boolean;
}

interface Job extends VolumePlan {
  readonly name: string;
  readonly source: Source;
  readonly target: Copy;
}

export async function planNodeRebuild(
  cluster: Cluster,
  wanted: string,
  request: RebuildRequest,
): Promise<Plan> {
  const surveyed = await surveyNodes(cluster);
  const node =
    findNode(surveyed, wanted) ??
    fail(`there is no node ${wanted} online. To add a new host, run: picket node add ADDRESS`);
  const replacement =
    request.replaces === undefined
      ? undefined
      : await surveyReplacement(cluster, surveyed, node, replacedNode(cluster, request.replaces, node));
  const nodes = replacement?.nodes ?? surveyed;
  if (nodes.some(({ definitions }) => definitions.some((one) => hostOf(one, node)))) await requireDrbd(node);
  for (const name of request.acceptOutdated ?? []) requireResource(nodes, name);
  const resources = replicatedResources(nodes).toSorted(
    (a, b) => priorityOf(cluster, b) - priorityOf(cluster, a) || a.name.localeCompare(b.name),
  );
  const unknown = request.pending === true ? [] : undefinedResources(cluster.config, node.id, resources);
  const skipped = unknown.map(
    (name) =>
      `DRBD ${name} cannot be rebuilt: no node has its definition. Check the DRBD module and /etc/drbd.d on the peer`,
  );
  /** One part that needs an operator must not leave the other disks without a second copy. */
  function skip(what: string): (error: unknown) => readonly never[] {
    return (error) => {
      if (!(error instanceof HostError)) throw error;
      // A partial replacement could leave the disks of one guest without a common pair of nodes.
      if (replacement?.files.size) fail(`${what}: ${error.message}`);
      skipped.push(`${what}: ${error.message}`);
      return [];
    };
  }
  const jobs: Job[] = [];
  for (const resource of resources)
    jobs.push(
      ...(await planJob(cluster, resource, node, request, isOnLeaving(replacement, resource.name)).catch(
        skip(`DRBD ${resource.name} cannot be rebuilt`),
      )),
    );
  const holders = resources.map(({ name, copies }) => ({ name, nodes: copies.map((copy) => copy.name) }));
  const services = jobs.flatMap(({ name }) => servicesOf(cluster, name));
  const isCurrent = async (name: string, copy: Copy) => (await currentCopies(cluster, name))(copy);
  const { batches, warnings } =
    replacement === undefined
      ? { batches: [{ steps: nodesSteps(cluster, { services, holders, fresh: node }), jobs }], warnings: [] }
      : await planHandover(cluster, replacement, node, jobs, isCurrent);
  const settings = await hostSettings(cluster, node, jobs);
  // picketd connects as soon as it has a resource's file, and could then take the place of the old node.
  const isLate = ({ resources: names }: (typeof settings)[number]): boolean =>
    replacement !== undefined && names !== undefined;
  const order = batches.flatMap((batch) => batch.jobs);
  const steps = [
    ...(request.sshKeys && request.pending !== true ? await planSshTrust(nodes, node) : []),
    ...jobs.flatMap((job) => untag(job, SINGLE, `Allow a second copy of ${job.name}`)),
    ...settings.filter((step) => !isLate(step)),
    ...(await missingGroups(node, jobs, request.device ?? [])),
    // A guest can fail over as soon as its own disk is in sync, which may be hours before the last one.
    ...(await missingMedia(surveyed, node).catch(skip('The CD images cannot be copied'))),
    ...batches.flatMap((batch) => [
      ...batch.steps,
      ...settings.filter(
        (step) => isLate(step) && batch.jobs.some(({ name }) => name === step.resources?.[0]),
      ),
      ...batch.jobs.flatMap((job) => resync(cluster, job, order.slice(order.indexOf(job) + 1), replacement)),
    ]),
  ];
  const doubts = jobs.flatMap(({ name, source }) =>
    source.isDoubtful
      ? [
          `The copy of ${name} on ${source.name} will become the current one. It lacks any writes that reached only ${node.name}.`,
        ]
      : [],
  );
  const done = resources.some(({ copies }) => copies.some(({ id }) => id === node.id))
    ? `All ${request.pending === true ? 'new ' : ''}DRBD copies on ${node.name} are up to date`
    : `No DRBD resource has a copy on ${node.name}, so no disk was rebuilt`;
  const next =
    replacement &&
    `${replacement.old.name} has no more DRBD copies in use. Next, run: picket node remove ${replacement.old.name}`;
  const message = (skipped.length > 0 ? skipped : [done, next ?? []].flat()).join('\n');
  return {
    steps,
    warnings: steps.length > 0 ? [...warnings, ...doubts, ...skipped] : [],
    result: () => ({ ok: skipped.length === 0, message, rebuilt: jobs.map(({ name }) => name) }),
  };
}

function replacedNode({ config, absent = [] }: Cluster, name: string, fresh: Node): Named {
  const old =
    findNode(config.nodes, name) ?? fail(`there is no node ${name}. If you have removed it, ${MOVE_COPIES}`);
  if (old.id === fresh.id) fail(`a node that keeps its name requires no --replaces`);
  const other = absent.find(({ id }) => id !== old.id);
  return other === undefined
    ? old
    : fail(`${other.name} is offline, and this command requires it; see picket why ${other.name}`);
}

/** `isCompared` means that a later step verifies the source against the copy that is being replaced. */
async function planJob(
  cluster: Cluster,
  resource: Replicated,
  node: Node,
  request: RebuildRequest,
  isCompared: boolean,
): Promise<readonly Job[]> {
  const { name, copies, definition } = resource;
  const [stranded] = strandedCopies(definition, cluster.config);
  if (stranded !== undefined && copies.length < 2 && request.pending !== true)
    fail(
      `${definition.file} assigns a copy to ${stranded.names[0] ?? stranded.ips[0]}, which is not a cluster node; ${MOVE_COPIES}`,
    );
  const target = copies.find(({ id }) => id === node.id);
  // A leftover of the same name on the target must not hide a single copy.
  const origin = copyTagged(resource, SINGLE);
  const tags = (origin === undefined ? backed(copies) : [origin]).map(({ volume }) => volume.tags);
  const isManaged = servicesOf(cluster, name).length > 0;
  if (target === undefined || (isIncomplete({ tags }) && !isManaged)) return [];
  const peers = { copies: copies.filter((copy) => copy !== target) };
  const isWhole = copyProblem(target.status) === undefined && !target.parts.some(isUnfinished);
  if (copyTagged(peers, PENDING) === undefined && (isWhole || request.pending === true)) return [];
  const single = copyTagged(peers, SINGLE);
  const isCurrent = await currentCopies(cluster, name);
  if (single !== undefined && !isWhole)
    await requireCompatible(name, single, target, isManaged && isCurrent(target));
  const source = findSource(peers.copies, isCurrent);
  const volumes = await planVolumes(cluster.clock, resource, source, target, request.device ?? []);
  // DRBD itself compares two existing copies.
  const isDoubtful = source.isDoubtful && volumes.steps.length > 0 && !isCompared;
  if (isDoubtful && isManaged && request.acceptOutdated?.includes(name) !== true)
    fail(
      `the copy on ${source.name} may be outdated. If the data of ${request.replaces ?? target.name} is permanently lost, specify --accept-outdated ${name}`,
    );
  return [{ ...volumes, name, source: { ...source, isDoubtful }, target }];
}

/** Shared storage has the highest priority of the services that depend on it. Unused resources come last. */
function priorityOf(cluster: Cluster, { name }: Replicated): number {
  const own = servicesOf(cluster, name);
  const dependents = cluster.config.services.filter(({ depend }) =>
    own.some(({ id, instanceOf }) => depend.includes(instanceOf ?? id)),
  );
  return Math.max(Number.MIN_SAFE_INTEGER, ...[...own, ...dependents].map(({ priority }) => priority));
}

/** Returns a test for the copies from which picketd would start the resource's service. */
async function currentCopies(cluster: Cluster, name: string): Promise<(copy: Copy) => boolean> {
  const [service] = servicesOf(cluster, name);
  const verdicts =
    service && (await cluster.client.explain(service.instanceOf ?? service.id)).flatMap(({ nodes }) => nodes);
  return ({ status, name: holder }) =>
    isUpToDate(status) &&
    (status?.role === 'Primary' ||
      (verdicts?.some(({ node, storageReady }) => node === holder && storageReady) ?? true));
}

function findSource(peers: readonly Copy[], isCurrent: (copy: Copy) => boolean): Source {
  const current = peers.find(isCurrent);
  if (current !== undefined) return { ...current, isDoubtful: false };
  const intact = peers.find(({ status, parts }) =>
    status === undefined
      ? parts.every(({ volume }) => volume !== undefined)
      : status.disks.every((disk) => ['Outdated', 'Consistent', 'UpToDate'].includes(disk)),
  );
  return { ...(intact ?? fail('no other node has a usable copy; see picket disk list')), isDoubtful: true };
}

async function missingGroups(
  node: SurveyedNode,
  jobs: readonly Job[],
  devices: readonly string[],
): Promise<readonly Step[]> {
  const needs = Map.groupBy(
    jobs.flatMap((job) => job.needs),
    ({ group }) => group,
  );
  const missing = [...needs.keys()].filter((name) => groupOn(node, name) === undefined);
  const direct = jobs.flatMap(({ target }) => target.parts.map(({ disk }) => disk));
  const unnamed = devices.filter((device) => device.startsWith('/') && !direct.includes(device));
  const steps: Step[] = [];
  for (const [name, volumes] of needs) {
    let group = groupOn(node, name);
    let sectors = await sectorSizesIn(node, name);
    if (group === undefined) {
      const device =
        devices.find((one) => one.startsWith(`${name}=/`))?.slice(name.length + 1) ??
        (missing.length === 1 && unnamed.length === 1 ? unnamed[0] : undefined);
      if (device === undefined)
        fail(
          `${node.name} has no volume group ${name}. Specify its new, empty disk with --device ${missing.length > 1 ? `${name}=` : ''}PATH`,
        );
      const planned = await planGroup(node, name, device);
      // The group is kept after a failure, so that the rebuild can continue.
      steps.push(...planned.steps.map(({ text, run }) => ({ text, run })));
      group = planned.group;
      sectors = [await sectorSizeOf(node, device)];
    }
    for (const volume of volumes) volume.requireSectors(...sectors);
    requireSpace(node, group, ...volumes.map(({ size }) => size));
  }
  return steps;
}

/** The rebuild of an earlier release copies the tags to the target. */
function untag({ source, target }: Job, tag: string, text: string): readonly Step[] {
  const tagged = [target, source].flatMap((copy) => copyTagged({ copies: [copy] }, tag) ?? []);
  async function run(): Promise<void> {
    for (const copy of tagged) await tagVolume(copy, copy.volume.id, tag, false);
  }
  return tagged.length === 0 ? [] : [{ text, run }];
}

function resync(
  cluster: Cluster,
  job: Job,
  rest: readonly Job[],
  replacement: Replacement | undefined,
): readonly Step[] {
  const { name, source, target, steps, size } = job;
  const later = rest.reduce((sum, one) => sum + one.size, 0);

  return [
    ...steps,
    ...bringUp(replacement !== undefined || isStandAlone(source.status) ? [source, target] : [target], name),
    {
      text: `Resync ${name} from ${source.name}`,
      run: (report) => followResync(cluster, target, name, minorsOf(target), report, { total: size, later }),
    },
    ...untag(job, PENDING, `Mark the disk ${name} as replicated`),
  ];
}

/** The result is empty for a resource that has nothing to do with Picket. */
function strandedCopies(definition: DrbdDefinition, config: ClusterConfig): readonly DrbdHost[] {
  return managedCopies(definition, resourcesOf(config.services)).filter(
    (host) => nodesAt(host, config).length === 0,
  );
}

/** `picket node rebuild`: restores the DRBD copies of a node from its peers, one resource at a time. */
import type { ServiceConfig } from '#src/config/model.ts';
import { findNode } from '#src/config/node-names.ts';
import { isScanned } from '#src/preflight/drbd/lvm-settings.ts';
import { hasTag, INCOMPLETE, type SurveyedNode, servicesWith } from './designs/design.ts';
import {
  bringUp,
  type Copy,
  isDrbdResource,
  type Replicated,
  replicatedResources,
} from './designs/replicas.ts';
import { MEDIA_DIRECTORY } from './guest-media.ts';
import { surveyNodes } from './inventory.ts';
import { type Cluster, copyFile, fail, filesAt, type Node } from './node.ts';
import { onEach, type Plan, type Step } from './plan.ts';
import { disableUnits, enableLvmLocking, hideGuestDisks, lvmSettingsOf, planGroup } from './prepare-hosts.ts';
import { planVolumes, type VolumePlan } from './rebuild-volumes.ts';
import { followResync } from './resync.ts';
import { planSshTrust } from './ssh-trust.ts';
import { copyProblem, DRBD_DIRECTORY, hostOf, isUpToDate, requireDrbd } from './tools/drbd.ts';
import { groupOn, requireSpace } from './tools/lvm.ts';

export interface RebuildRequest {
  /** Each device is `PATH`, or `GROUP=PATH` if several volume groups are missing. */
  readonly device?: readonly string[];
  readonly sshKeys: boolean;
}

interface Job extends VolumePlan {
  readonly name: string;
  readonly source: Copy;
  readonly target: Copy;
}

export async function planNodeRebuild(
  cluster: Cluster,
  wanted: string,
  { device: devices = [], sshKeys }: RebuildRequest,
): Promise<Plan> {
  const nodes = await surveyNodes(cluster);
  const node = findNode(nodes, wanted) ?? fail(`there is no node ${wanted}; see picket status`);
  await requireDrbd(node);
  const jobs: Job[] = [];
  const skipped: string[] = [];
  const peers = new Map<number, SurveyedNode>();
  for (const resource of replicatedResources(nodes).toSorted(
    (a, b) => priorityOf(cluster, b) - priorityOf(cluster, a) || a.name.localeCompare(b.name),
  )) {
    const { name, copies } = resource;
    const target = copies.find(({ id }) => id === node.id);
    const tags = copies.flatMap(({ parts }) =>
      parts.flatMap(({ volume }) => (volume === undefined ? [] : [volume.tags])),
    );
    if (target === undefined || (hasTag({ tags }, INCOMPLETE) && servicesOf(cluster, name).length === 0))
      continue;
    const source = await findSource(cluster, resource, target);
    if (typeof source === 'string') {
      if (copyProblem(target.status) !== undefined) skipped.push(`DRBD ${name} is not rebuilt: ${source}`);
      continue;
    }
    peers.set(source.id, source);
    const volumes = await planVolumes(name, source, target, devices);
    if (volumes.steps.length > 0 || copyProblem(target.status) !== undefined)
      jobs.push({ ...volumes, name, source, target });
  }
  const steps = [
    ...(sshKeys ? await planSshTrust(nodes, node) : []),
    ...(await hostSettings(cluster, node, [...peers.values()])),
    ...(await missingGroups(node, jobs, devices)),
    ...jobs.flatMap((job, index) => resync(cluster, job, jobs.slice(index + 1))),
  ];
  for (const peer of peers.values()) steps.push(...(await missingFiles(peer, node, MEDIA_DIRECTORY)));
  const message = skipped.length > 0 ? skipped.join('\n') : `All DRBD copies on ${node.name} are up to date`;
  return {
    steps,
    warnings: steps.length > 0 ? skipped : [],
    result: () => ({ ok: skipped.length === 0, message, rebuilt: jobs.map(({ name }) => name) }),
  };
}

function servicesOf({ config }: Cluster, resource: string): readonly ServiceConfig[] {
  return servicesWith(config, isDrbdResource(resource));
}

/** Shared storage has the highest priority of the services that depend on it. Unused resources come last. */
function priorityOf(cluster: Cluster, { name }: Replicated): number {
  const own = servicesOf(cluster, name);
  const dependents = cluster.config.services.filter(({ depend }) =>
    own.some(({ id, instanceOf }) => depend.includes(instanceOf ?? id)),
  );
  return Math.max(Number.MIN_SAFE_INTEGER, ...[...own, ...dependents].map(({ priority }) => priority));
}

/**
 * Returns a current copy, or the reason why there is none. After a resync, DRBD and picketd treat the source as current,
 * so a doubtful source would let a service start from outdated data (S6).
 */
async function findSource(
  cluster: Cluster,
  { name, copies }: Replicated,
  target: Copy,
): Promise<Copy | string> {
  const peers = copies.filter((copy) => copy !== target);
  const current = peers.filter(({ status }) => isUpToDate(status));
  const primary = current.find(({ status }) => status?.role === 'Primary');
  if (primary !== undefined) return primary;
  const [service] = servicesOf(cluster, name);
  const isIntact = ({ status, parts }: Copy): boolean =>
    status === undefined
      ? parts.every(({ volume }) => volume !== undefined)
      : status.disks.every((disk) => ['Consistent', 'UpToDate'].includes(disk));
  const intact = current[0] ?? peers.find(isIntact);
  if (intact === undefined) return 'no other node has a current copy; see picket disk list';
  // Nothing starts from an unmanaged resource, and DRBD itself compares two existing copies.
  if (service === undefined || isUpToDate(target.status)) return intact;
  const explanations = await cluster.client.explain(service.instanceOf ?? service.id);
  const verdicts = explanations.flatMap(({ nodes }) => nodes);
  const usable = current.find((copy) =>
    verdicts.some(({ node, eligible }) => eligible && node === copy.name),
  );
  return (
    usable ??
    `the copy on ${intact.name} is not known to be current; see picket explain ${service.instanceOf ?? service.id}. If the data of ${target.name} is lost, power off ${target.name}, and run: picket drbd use-data ${name} ${intact.name}`
  );
}

async function hostSettings(
  { config }: Cluster,
  node: SurveyedNode,
  peers: readonly SurveyedNode[],
): Promise<readonly Step[]> {
  const [first] = peers;
  if (first === undefined) return [];
  const steps = [...(await disableUnits([node]))];
  if (servicesWith(config, ({ type }) => type === 'clvm').length > 0)
    steps.push(...(await enableLvmLocking([node])));
  else if (
    servicesWith(config, ({ type }) => type === 'lvm').length === 0 &&
    first.groups.length > 0 &&
    isScanned(['/dev/drbd0'], await lvmSettingsOf(first)) === false
  )
    steps.push(...(await hideGuestDisks([node])));
  // This file is installed with DRBD, and the peer's version may contain the fencing settings.
  const common = `${DRBD_DIRECTORY}/global_common.conf`;
  const [original] = await filesAt(first, common);
  if (
    original !== undefined &&
    node.definitions.length === 0 &&
    (await first.text(common)) !== (await node.text(common))
  )
    steps.push(
      ...onEach(
        [node],
        `Replace ${common} with the version of ${first.name}, keeping a backup,`,
        async () => {
          await node.write(`${common}.orig`, (await node.text(common)) ?? '', 0o600);
          await copyFile(first, common, node, original);
        },
      ),
    );
  for (const peer of peers) {
    const isMissing = peer.definitions.some(
      (one) => hostOf(one, node) !== undefined && !node.definitions.some(({ name }) => name === one.name),
    );
    if (!isMissing) continue;
    if (peer.drbdVersion !== node.drbdVersion)
      fail(
        `${peer.name} and ${node.name} have different major versions of DRBD. Write the files in ${DRBD_DIRECTORY} on ${node.name} manually`,
      );
    steps.push(...(await missingFiles(peer, node, DRBD_DIRECTORY)));
  }
  return steps;
}

async function missingFiles(from: Node, to: Node, directory: string): Promise<readonly Step[]> {
  const present = new Set((await filesAt(to, directory)).map(({ path }) => path));
  const missing = (await filesAt(from, directory)).filter(
    ({ path }) => !present.has(path) && !path.endsWith('.partial'),
  );
  // A resource file is invalid without the files that it includes.
  missing.sort((a, b) => Number(a.path.endsWith('.res')) - Number(b.path.endsWith('.res')));
  const run = async (): Promise<void> => {
    for (const file of missing) await copyFile(from, file.path, to, file);
  };
  return missing.length === 0
    ? []
    : [{ text: `Copy the missing files in ${directory} from ${from.name} to ${to.name}`, run }];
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
    }
    requireSpace(node, group, ...volumes.map(({ size }) => size));
  }
  return steps;
}

function resync(
  cluster: Cluster,
  { name, source, target, steps, size }: Job,
  rest: readonly Job[],
): readonly Step[] {
  const later = rest.reduce((sum, job) => sum + job.size, 0);
  const isListening = source.status?.connections.some(({ state }) => state !== 'StandAlone') === true;
  return [
    ...steps,
    ...bringUp(isListening ? [target] : [source, target], name),
    {
      text: `Resync ${name} from ${source.name}`,
      run: (report) => followResync(cluster, target, name, report, size, later),
    },
  ];
}

/** Creates a DRBD resource on a logical volume of each of two nodes. */
import { listed } from '#src/conditions/format.ts';
import { absentNodes } from '../absent-nodes.ts';
import { fail, namesOf } from '../node.ts';
import { onEach, type Report, type Step, settled, waitFor } from '../plan.ts';
import { followResync } from '../resync.ts';
import { commonBlockSize, requireSameSectors, sectorSizesIn } from '../sector-sizes.ts';
import {
  createMetadata,
  deviceSize,
  installResourceFile,
  isConnected,
  requireDrbd,
  statusOf,
  withMetadata,
} from '../tools/drbd.ts';
import { createVolume, type Group, groupOn, requireSpace, tagVolume } from '../tools/lvm.ts';
import { sizeText } from '../values.ts';
import { zeroVolume } from '../zeroing.ts';
import { type DiskHandle, type NewDisk, OWNED, type Pool, type Survey, type SurveyedNode } from './design.ts';
import { HEADER, planResourceFile, resourceFile } from './drbd-file.ts';
import { backed, bringUp, CONNECT_MS, demote, replicatedResources, servicesOf } from './replicas.ts';
import { firstUse, PENDING, recordOnlyCopy, SINGLE } from './single-copy.ts';

/**
 * A pool consists of local volume groups that have the same name on at least two nodes. An absent node is assumed to have
 * the groups that Picket has set up or that hold a DRBD resource.
 */
export function drbdPools(survey: Survey): readonly Pool[] {
  const local = survey.nodes.flatMap(({ groups }) => groups.filter(({ isShared }) => !isShared));
  const used = replicatedResources(survey.nodes).flatMap(({ copies }) => backed(copies));
  const isAssumed = ({ name, tags }: Group): boolean =>
    (survey.absent ?? []).length > 0 &&
    (tags.includes(OWNED) || used.some(({ volume }) => volume.group === name));
  return [...Map.groupBy(local, ({ name }) => name)]
    .filter(([, groups]) => new Set(groups.map(({ uuid }) => uuid)).size > 1 || groups.some(isAssumed))
    .map(([name, groups]) => ({
      name,
      design: 'drbd',
      free: Math.min(...groups.map(({ free }) => free)),
      isOwned: groups.some(({ tags }) => tags.includes(OWNED)),
      create: (disk) => create(survey, name, disk),
    }));
}

async function create(survey: Survey, group: string, disk: NewDisk): ReturnType<Pool['create']> {
  const { local, clock } = survey;
  const { name, size, nodes, fill, overwritten = 0 } = disk;
  const absent = absentNodes(survey, disk.scope ?? {});
  const [peer] = absent;
  const tags = peer === undefined ? disk.tags : [...disk.tags, SINGLE, PENDING];
  const id = `${group}/${name}`;
  if (nodes.length + absent.length !== 2)
    fail(
      `a DRBD disk has two copies, but this one would be required on ${namesOf([...nodes, ...absent])}. Set nodes on the service to two of them with: picket config edit`,
    );
  if (!nodes.some((node) => node.id === local.id))
    fail(`run this command on one of the disk's nodes: ${namesOf([...nodes, ...absent])}`);
  const [user] = servicesOf(survey, name);
  if (peer !== undefined && user !== undefined)
    fail(`${user.id} already uses DRBD ${name}, which may exist on ${peer.name}. Choose another name`);
  for (const node of nodes) await requireRoom(node, group, disk);
  const sectors = await settled(nodes.map((node) => sectorSizesIn(node, group)));
  requireSameSectors(sectors.flat(), await commonBlockSize(nodes));
  const { minor, port, ips, link, text } = await planResourceFile(survey, group, disk, peer);
  const path = `/dev/drbd${minor}`;

  async function connect(): Promise<void> {
    await waitFor(clock, CONNECT_MS, async () =>
      (await settled(nodes.map((node) => statusOf(node, name)))).every(isConnected)
        ? undefined
        : `DRBD ${name} did not connect. Allow TCP port ${port} between ${listed(ips)}, or select another network with --link`,
    );
  }

  async function inSync(report: Report): Promise<void> {
    for (const node of nodes) await followResync(survey, node, name, [minor], report);
  }

  async function skipSync(report: Report): Promise<void> {
    await connect();
    // Unlike drbdsetup, drbdadm allows only 5 s for writing the bitmap.
    await local.run(['drbdsetup', 'new-current-uuid', String(minor), '--clear-bitmap']);
    await inSync(report);
  }

  const steps: Step[] = [
    ...onEach(nodes, `Create the volume ${id} (${sizeText(size)} plus metadata)`, (node) =>
      createVolume(node, group, name, withMetadata(size), tags),
    ),
    ...onEach(nodes, `Write ${resourceFile(name)} and the metadata of ${path}`, async (node) => {
      // DRBD would accept the metadata of a removed volume.
      await zeroVolume(clock, node, id, { start: size });
      await installResourceFile(node, resourceFile(name), text(await requireDrbd(node)), 0o600);
      await createMetadata(node, name, minor);
    }),
    ...bringUp(nodes, name),
  ];
  // This can take hours, so it follows the steps that are likely to fail. All copies are Inconsistent until then.
  const zeroing = onEach(
    nodes,
    `Zero ${overwritten > 0 ? 'the end of ' : ''}${id}`,
    async (node, report) => {
      const end = (await deviceSize(node, minor)) || fail(`DRBD ${name} has no disk on ${node.name}`);
      await zeroVolume(clock, node, id, { start: overwritten, end, report });
    },
    { isLong: true },
  );
  const handle: DiskHandle = {
    path,
    service: { drbd: [name] },
    setTag: (tag, isSet) => settled(nodes.map((node) => tagVolume(node, id, tag, isSet))),
  };
  if (peer !== undefined) {
    steps.push(
      ...zeroing,
      ...firstUse(survey, name, fill?.(path) ?? []),
      recordOnlyCopy(survey, local, name, peer),
    );
    return { ...handle, steps };
  }
  steps.push(
    {
      text: `Connect ${listed(ips)}${link === undefined ? '' : ` (link ${link})`} on TCP port ${port}`,
      run: connect,
    },
    ...zeroing,
    { text: `Skip the initial sync of DRBD ${name}`, run: skipSync },
  );
  if (fill !== undefined)
    steps.push(
      ...onEach([local], `Promote DRBD ${name}`, () => local.run(['drbdadm', 'primary', name])),
      ...fill(path),
      ...onEach([local], `Demote DRBD ${name}`, async (_node, report) => {
        await demote(survey, local, name);
        await inSync(report);
      }),
    );
  return { ...handle, steps };
}

async function requireRoom(node: SurveyedNode, group: string, { name, size }: NewDisk): Promise<void> {
  await requireDrbd(node);
  const taken = (what: string): never => fail(`${what} already exists on ${node.name}. Choose another name`);
  // The caller has verified that any disk of this name is incomplete.
  const leftovers = node.volumes.filter((one) => one.name === name && one.tags.includes(OWNED));
  const existing = node.volumes.find(({ id }) => id === `${group}/${name}`);
  if (existing !== undefined && !leftovers.includes(existing)) taken(`the volume ${existing.id}`);
  if (leftovers.length === 0 && node.resources.some((one) => one.name === name)) taken(`DRBD ${name}`);
  if ((await node.text(resourceFile(name)))?.startsWith(HEADER) === false) taken(resourceFile(name));
  requireSpace(node, groupOn(node, group), withMetadata(size) - (existing?.size ?? 0));
}

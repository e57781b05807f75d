/**
 * The disks of `picket guest restore --disk`, which are in no pool.
 * Anything may have written to such a path after an interruption, so it is copied again unless the guest is defined with it.
 */
import { basename, dirname } from 'node:path';
import type { Layout, SourceDisk } from '#src/admin/storage/copies/layout.ts';
import { RESERVED, STARTING, sharedResources } from '#src/admin/storage/designs/design.ts';
import { digestOf, type GuestDisks } from '#src/admin/storage/guest-disks.ts';
import { type Inventory, takeInventory } from '#src/admin/storage/inventory.ts';
import { fail, fileSystemAt, type Node, namesOf, UNLIMITED } from '#src/admin/storage/node.ts';
import { applicable, type Step, settled } from '#src/admin/storage/plan.ts';
import { requireSharedDirectory } from '#src/admin/storage/shared-directory.ts';
import { type BlockDevice, lsblk, signaturesOf } from '#src/admin/storage/tools/block-devices.ts';
import { sizeText } from '#src/admin/storage/values.ts';
import { zeroVolume } from '#src/admin/storage/zeroing.ts';
import { errorMessage, HostError } from '#src/base/ports.ts';
import { listed } from '#src/conditions/format.ts';
import { errorCode } from '#src/host/host-error.ts';
import { SHARED } from '#src/libvirt/image-locks.ts';
import { markerOf, setMarker } from './path-markers.ts';
import { requireUnusedPaths } from './path-users.ts';

export interface PathRequest {
  /** The absolute path for each disk of the backup. */
  readonly disk?: readonly { readonly target: string; readonly path: string }[];
  /** Allows a device that holds data, and a file that an interrupted restore has created. */
  readonly overwrite?: boolean;
}

export interface GivenPaths {
  readonly layout: Layout;
  /** `nodes` are those that may run the guest. */
  plan(nodes: readonly Node[]): Promise<GuestDisks & Pick<Preparation, 'warnings'>>;
  /** The paths that prevent a repetition without --overwrite, because this run has written to them. */
  written(): readonly string[];
  /** The devices that this run has not reached, and that --overwrite would erase too. */
  untouched(): readonly string[];
}

interface Destination extends SourceDisk {
  readonly path: string;
  /** An interrupted run of this command has written to the path. It may have received newer data since. */
  readonly isReserved: boolean;
}

/** After these steps, the path is reserved and reads as zeros. */
interface Preparation {
  readonly steps: readonly Step[];
  readonly warnings: readonly string[];
}

export function diskOptions(disks: readonly { readonly target: string }[]): string {
  return disks.map(({ target }) => `--disk ${target}=PATH`).join(' ');
}

export async function givenPaths(
  inventory: Inventory,
  guest: string,
  identity: readonly unknown[],
  sources: readonly SourceDisk[],
  { disk: given = [], overwrite = false }: PathRequest,
): Promise<GivenPaths> {
  const paths = sources.flatMap(({ target }) => given.find((one) => one.target === target)?.path ?? []);
  if (paths.length !== sources.length || given.length !== sources.length)
    fail(`each disk of the backup requires exactly one path. Specify: ${diskOptions(sources)}`);
  const digest = digestOf([guest, identity]);
  const [tag, startingTag] = [RESERVED + digest, STARTING + digest];
  const markers = await settled(
    paths.map((path) => settled(inventory.nodes.map((node) => node.text(markerOf(path))))),
  );
  // A node that was offline may still have the marker of a restore that has finished.
  const destinations = sources.map(
    (source, index): Destination => ({
      ...source,
      path: paths[index] ?? '',
      isReserved: markers[index]?.every((text) => text === tag) === true,
    }),
  );
  const defined = inventory.guests.filter(({ name }) => name === guest);
  const switched = defined.filter(({ disks }) =>
    destinations.every(({ target, path }) =>
      disks.some((one) => one.target === target && one.paths[0] === path),
    ),
  );
  const isDefined =
    switched.length > 0 &&
    markers.flat().some((text) => text === tag || text === startingTag) &&
    defined.every((one) => !one.isRunning || switched.includes(one));
  const reserved = new Set<string>();
  let isReleased = false;
  const untouched = (): readonly string[] =>
    overwrite ? [] : paths.filter((path) => path.startsWith('/dev/') && !reserved.has(path));

  async function plan(nodes: readonly Node[]): ReturnType<GivenPaths['plan']> {
    const steps: Step[] = [];
    const warnings: string[] = [];
    if (!isDefined) await requireUnusedPaths(inventory, paths);
    for (const destination of isDefined ? [] : destinations) {
      const { path, fill } = destination;
      const reserve: Step = {
        text: `Verify that ${path} is still unused, and reserve it`,
        async run() {
          // The previous disk may have taken hours.
          await requireUnusedPaths(await takeInventory(inventory), [path]);
          await prepare();
          await setMarker(inventory.nodes, path, tag, true);
          reserved.add(path);
        },
      };
      const prepare = (): Promise<Preparation> =>
        path.startsWith('/dev/')
          ? prepareDevice(inventory, nodes, destination, reserve, overwrite)
          : prepareFile(inventory, nodes, destination, reserve, overwrite);
      const prepared = await prepare();
      steps.push(
        ...prepared.steps,
        ...(fill?.(path) ?? []).map((step) => withOverwriteAdvice(step, path, untouched)),
      );
      warnings.push(...prepared.warnings);
    }
    const mounts = sharedResources(inventory).filter(
      ({ attributes: { mountpoint } }) =>
        mountpoint !== undefined && paths.some((path) => path.startsWith(mountpoint.replace(/\/*$/, '/'))),
    );
    return {
      steps,
      warnings,
      service: { drbd: [], depend: [...new Set(mounts.map(({ depend }) => depend))] },
      drives: () => paths.map((path) => ({ path, serial: '' })),
      // The starting tag has already replaced the reservation.
      async release() {
        isReleased = true;
      },
      async setTag(wanted, isSet) {
        for (const path of paths) await setMarker(inventory.nodes, path, wanted, isSet);
      },
    };
  }

  return {
    plan,
    written: () => (overwrite || isReleased ? [] : [...reserved]),
    untouched,
    layout: {
      base: `${basename(paths[0] ?? '')}-${digestOf(paths).slice(0, 6)}`,
      disks: destinations.map(({ target, path, size }) => ({ target, name: path, size, tag })),
      startingTag,
      finished: isDefined ? switched : [],
      interrupted: [],
    },
  };
}

function withOverwriteAdvice(step: Step, path: string, untouched: GivenPaths['untouched']): Step {
  const advice = (): string =>
    `${path} may hold a partial copy.${untouched().length > 0 ? '' : ' To replace it, add --overwrite when you repeat the command.'}${path.startsWith('/dev/') ? '' : ' To restore another backup there, delete the file first.'}`;
  return {
    ...step,
    run: (report, signal) =>
      step.run(report, signal).catch((error: unknown) => {
        throw new HostError(errorCode(error), `${errorMessage(error)}\n${advice()}`);
      }),
  };
}

function dataRefusal({ path, isReserved }: Destination, signatures = ''): string {
  const origin = isReserved ? ', either from an interrupted restore or from a later use' : '';
  return `${path} holds data${signatures}${origin}. If you are sure that it is not needed, specify --overwrite`;
}

async function passes(node: Node, ...test: readonly string[]): Promise<boolean> {
  return (await node.attempt(['test', ...test])).code === 0;
}

async function prepareFile(
  inventory: Inventory,
  nodes: readonly Node[],
  destination: Destination,
  reserve: Step,
  overwrite: boolean,
): Promise<Preparation> {
  const { local, absent = [] } = inventory;
  const { path, size, isReserved } = destination;
  let exists = false;
  const directory = dirname(path);
  const remedy = 'Specify a directory on shared storage that is mounted on all nodes';
  for (const node of nodes) {
    if (!(await passes(node, '-d', directory)))
      fail(`${directory} is not a directory on ${node.name}. ${remedy}`);
    exists ||= await passes(node, '-e', path);
    if ((await passes(node, '-L', path)) || (exists && !isReserved))
      fail(`${path} already exists on ${node.name}. Specify a new file, or a device by its path in /dev`);
  }
  if (exists && !overwrite) fail(dataRefusal(destination));
  const { type, free } = await fileSystemAt(local, directory);
  if (absent.length > 0 && !SHARED.includes(type))
    fail(`${directory} is on ${type}, which ${namesOf(absent)} cannot share. ${remedy}`);
  const requireShared = (): Promise<void> => requireSharedDirectory(inventory, nodes, directory, remedy);
  async function create(): Promise<void> {
    await local.write(path, '', 0o600);
    await local.run(['truncate', '--size', String(size), path]);
  }
  return {
    steps: [
      { text: `Verify that the nodes share ${directory}`, run: requireShared },
      reserve,
      { text: `${exists ? 'Replace' : 'Create'} the sparse file ${path} (${sizeText(size)})`, run: create },
    ],
    warnings: applicable([
      exists && `All data on ${path} will be lost.`,
      size > free &&
        `${path} can grow to ${sizeText(size)}, but only ${sizeText(free)} is free. A full file system pauses its guests.`,
    ]),
  };
}

function isBusy({ mountpoint, children = [] }: BlockDevice): boolean {
  return mountpoint !== null || children.some((child) => child.type !== 'part' || isBusy(child));
}

async function prepareDevice(
  { local, clock, nodes: all, absent = [] }: Inventory,
  nodes: readonly Node[],
  destination: Destination,
  reserve: Step,
  overwrite: boolean,
): Promise<Preparation> {
  const { path, target, size } = destination;
  const sizes = new Set<number>();
  for (const node of all) {
    const [device] = await lsblk(node, ['--bytes', '-o', 'NAME,SIZE,TYPE,MOUNTPOINT'], path);
    if (device !== undefined && isBusy(device))
      fail(`${path} is in use on ${node.name}; see lsblk ${path} there`);
    if (nodes.includes(node))
      sizes.add(
        Number(device?.size ?? fail(`${path} is not a block device on ${node.name}; see lsblk there`)),
      );
  }
  const [end = 0] = sizes;
  if (sizes.size > 1)
    fail(
      `${path} has different sizes on ${namesOf(nodes)}. Specify a shared device by its name in /dev/disk/by-id`,
    );
  if (end < size)
    fail(`${path} has ${end} bytes, but disk ${target} requires ${size}. Specify a larger device`);
  const found = await signaturesOf(local, path);
  const signatures = found.length === 0 ? '' : ` (${listed(found)})`;
  const warnings =
    absent.length === 0
      ? []
      : [`Verify that nothing outside cluster.xml uses ${path} on ${namesOf(absent)}.`];
  if (overwrite) {
    const run: Step['run'] = (report) =>
      zeroVolume(clock, local, path.slice('/dev/'.length), { end, report });
    return {
      steps: [reserve, { text: `Zero ${path}`, isLong: true, run }],
      warnings: [`All data on ${path}${signatures} will be lost.`, ...warnings],
    };
  }
  const refusal = dataRefusal(destination, signatures);
  if (signatures !== '') fail(refusal);
  // A database or an encrypted disk may have no signature.
  async function requireZeros(): Promise<void> {
    const { code, stderr } = await local.attempt(['cmp', `--bytes=${end}`, '/dev/zero', path], UNLIMITED);
    if (code !== 0) fail(code === 1 ? refusal : `cannot read ${path}: ${stderr.trim()}`);
  }
  return {
    steps: [{ text: `Verify that ${path} contains only zeros`, isLong: true, run: requireZeros }, reserve],
    warnings,
  };
}

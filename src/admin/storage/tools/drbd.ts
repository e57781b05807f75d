/** Queries DRBD on a node. */

import type { DrbdResource } from '#src/base/ports.ts';
import { NOT_FOUND } from '#src/base/remote-port.ts';
import { isSameHost } from '#src/config/node-names.ts';
import { isConnected as hasAllPeers } from '#src/drbd/condition.ts';
import { type DrbdDefinition, type DrbdHost, parseDefinitions } from '#src/drbd/definitions.ts';
import { isVerifying } from '#src/drbd/proc.ts';
import { parseStatusText, STATUS_ARGS } from '#src/drbd/status-text.ts';
import { type DrbdVersion, TRAITS, type Traits } from '#src/drbd/versions.ts';
import { fail, type Node } from '../node.ts';
import { MIB } from '../values.ts';
import { volumeSize } from './lvm.ts';

export interface DrbdState {
  /** Undefined if DRBD is not installed. */
  readonly drbdVersion: DrbdVersion | undefined;
  readonly definitions: readonly DrbdDefinition[];
  readonly resources: readonly DrbdResource[];
}

export const DRBD_DIRECTORY = '/etc/drbd.d';
/** These mark the metadata of DRBD 8.4, of its attached disks, and of DRBD 9. */
const SUPERBLOCK_MAGICS = [0x8374026b, 0x8374026c, 0x8374026d];

export async function readDrbd(node: Node): Promise<DrbdState> {
  // The syntax of the configuration depends on the version of the kernel module.
  if ((await node.text('/proc/drbd')) === undefined) await node.attempt(['modprobe', 'drbd']);
  const version = /^version: (\d)/.exec((await node.text('/proc/drbd')) ?? '')?.[1];
  const { code, stdout, stderr } = await node.attempt(['drbdadm', 'dump-xml']);
  if (code === NOT_FOUND || version === undefined)
    return { drbdVersion: undefined, definitions: [], resources: [] };
  const isEmpty = stderr.includes('no resources defined');
  const definitions = isEmpty ? [] : code === 0 ? parseDefinitions(stdout) : undefined;
  if (definitions === undefined)
    fail(`the DRBD configuration on ${node.name} has errors. For details, run there: drbdadm dump`);
  return { drbdVersion: version === '8' ? 8 : 9, definitions, resources: await readResources(node) };
}

export function traitsOf({ drbdVersion }: Pick<DrbdState, 'drbdVersion'>): Traits {
  return TRAITS[drbdVersion ?? 8];
}

export async function requireDrbd(node: Node & DrbdState): Promise<DrbdVersion> {
  if (node.drbdVersion !== undefined) return node.drbdVersion;
  await node.run(['drbdadm', '--version']);
  return fail(
    `the DRBD kernel module is not available on ${node.name}. For details, run there: modprobe drbd`,
  );
}

export async function readResources(node: Node): Promise<readonly DrbdResource[]> {
  return (
    parseStatusText(await node.run(['drbdsetup', ...STATUS_ARGS])) ??
    fail(`cannot parse the output of drbdsetup status on ${node.name}`)
  );
}

/** Returns undefined if the resource is down. */
export async function statusOf(node: Node, name: string): Promise<DrbdResource | undefined> {
  return (await readResources(node)).find((resource) => resource.name === name);
}

/** The section of a definition that applies to a node. */
export function hostOf(
  { hosts }: DrbdDefinition,
  node: Pick<Node, 'name' | 'addresses'>,
): DrbdHost | undefined {
  return (
    hosts.find(({ names }) => names.some((name) => isSameHost(name, node.name))) ??
    hosts.find(({ ips }) => node.addresses.some(({ ip }) => ips.includes(ip)))
  );
}

export function isUpToDate(status: DrbdResource | undefined): boolean {
  return status !== undefined && status.disks.length > 0 && status.disks.every((disk) => disk === 'UpToDate');
}

export function isConnected(status: DrbdResource | undefined): boolean {
  return status !== undefined && hasAllPeers(status);
}

export function isStandAlone(status: DrbdResource | undefined): boolean {
  return status?.connections.every(({ state }) => state === 'StandAlone') ?? true;
}

/** Describes a copy that is not both connected and up to date. */
export function copyProblem(status: DrbdResource | undefined): string | undefined {
  if (status === undefined) return 'down';
  if (!isUpToDate(status)) return status.disks.find((disk) => disk !== 'UpToDate') ?? 'Diskless';
  return isConnected(status) ? undefined : 'disconnected';
}

/** The size of a backing volume for that much data. The bitmap has a bit for every 4 KiB and peer. */
export function withMetadata(size: number, peers = 1): number {
  return size + (Math.ceil((size * peers) / 32_000 / MIB) + 1) * MIB;
}

export async function deviceSize(node: Node, minor: number): Promise<number> {
  return Number((await node.text(`/sys/block/drbd${minor}/size`)) ?? 0) * 512;
}

/** The offset at which the internal metadata begins. Throws unless the volume ends with its superblock. */
export async function metadataStart(node: Node, id: string): Promise<number> {
  const block = Math.floor((await volumeSize(node, id)) / 4096) - 1;
  const copy = '/run/picket-drbd-superblock';
  // DRBD bypasses the page cache of its volume.
  await node.run(['blockdev', '--flushbufs', `/dev/${id}`]);
  await node.run(['dd', `if=/dev/${id}`, 'bs=4096', `skip=${block}`, 'count=1', `of=${copy}`]);
  const data = Buffer.from((await node.read(copy, 0)) ?? []);
  await node.run(['rm', '-f', copy]);
  // These are the fields `magic` and `md_size_sect` of struct meta_data_on_disk.
  if (data.length < 4096 || !SUPERBLOCK_MAGICS.includes(data.readUInt32BE(60)))
    fail(`cannot find the DRBD metadata at the end of ${id} on ${node.name}; see journalctl -k there`);
  return (block + 1) * 4096 - data.readUInt32BE(64) * 512;
}

export interface Counters {
  /** Bytes that differ from the peer's copy. */
  readonly outOfSync: number;
  /** The percentage of an online verification; undefined if none is in progress. */
  readonly verified: number | undefined;
}

export async function readCounters(
  node: Node & DrbdState,
  name: string,
  minors: readonly number[],
): Promise<Counters> {
  const text = traitsOf(node).listsDevicesInProc
    ? ((await node.text('/proc/drbd')) ?? '')
        .split(/^(?= *\d+: cs:)/m)
        .filter((block) => minors.includes(Number.parseInt(block, 10)))
        .join('')
    : await node.run(['drbdsetup', 'status', name, '--verbose', '--statistics']);
  const amounts = [...text.matchAll(/\b(?:oos|out-of-sync):(\d+)/g)];
  return {
    outOfSync: amounts.reduce((sum, [, kib]) => sum + Number(kib) * 1024, 0),
    verified: isVerifying(text) ? Number(/\b(?:verified|done): *([\d.]+)/.exec(text)?.[1] ?? 0) : undefined,
  };
}

/** The generation identifiers of each volume: the current one, followed by its ancestors. */
export async function readGenerations(node: Node, name: string): Promise<readonly (readonly bigint[])[]> {
  const lines = (await node.run(['drbdadm', 'get-gi', name])).match(/^([0-9A-F]{16}:){3}[0-9A-F]{16}/gm);
  if (lines === null) fail(`cannot parse the output of drbdadm get-gi on ${node.name}`);
  // The lowest bit is the node's role.
  return lines.map((line) => line.split(':').map((hex) => BigInt(`0x${hex}`) >> 1n));
}

/** Removes the file that would make DRBD search for the metadata of the minor's previous volume. */
export async function forgetMetadata(node: Node, minor: number): Promise<void> {
  await node.run(['rm', '-f', `/var/lib/drbd/drbd-minor-${minor}.lkbd`]);
}

/** Initializes the metadata of a new volume. `target` is a resource or `minor-N`. */
export async function createMetadata(node: Node, target: string, minor: number): Promise<void> {
  await forgetMetadata(node, minor);
  await node.run(['drbdadm', 'create-md', '--force', target]);
}

/** The file is tested first, because one invalid file makes drbdadm refuse every resource, which prevents all failovers. */
export async function installResourceFile(
  node: Node,
  path: string,
  text: string,
  mode?: number,
): Promise<void> {
  const draft = `${path}.partial`;
  try {
    await node.write(draft, text, mode);
    await node.run(['drbdadm', '--config-to-test', draft, 'sh-nop']);
    await node.run(['mv', '-T', draft, path]);
  } catch (error) {
    await node.run(['rm', '-f', draft]);
    throw error;
  }
  await node.run(['sync', '--data', DRBD_DIRECTORY]);
}

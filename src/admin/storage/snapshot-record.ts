/**
 * The record of a guest's snapshot, which every node has. Each revision is a new file, and the highest one on any node
 * applies. `picket node rebuild` copies missing files, and thereby updates a node that was offline or reinstalled.
 */
import * as v from 'valibot';
import { parseJson } from '#src/base/json.ts';
import { MEDIA_DIRECTORY } from '#src/libvirt/host-paths.ts';
import type { Disk } from './designs/design.ts';
import { mediaDirectory } from './guest-media.ts';
import { type Cluster, filesAt, type Node, readAll } from './node.ts';
import { settled } from './plan.ts';

/** Everything that a guest needs to start on one set of disks. */
export type DiskSet = v.InferOutput<typeof DiskSet>;
const DiskSet = v.object({
  definition: v.string(),
  /** The contents are in base64. */
  nvram: v.optional(v.string()),
  tpm: v.record(v.pipe(v.string(), v.regex(/^(\w[\w.-]*\/)?\w[^/]*$/)), v.string()),
  disks: v.array(
    v.object({
      target: v.string(),
      /** `POOL/NAME`, or the source of a disk that is not in `picket disk list`. */
      id: v.string(),
      /** The source of the corresponding disk in the other set. */
      counterpart: v.string(),
    }),
  ),
  /** Whether the guest has run on these disks. */
  wasUsed: v.boolean(),
});

export type SnapshotRecord = v.InferOutput<typeof SnapshotRecord>;
const SnapshotRecord = v.object({
  format: v.literal(1),
  state: v.picklist(['copying', 'ready', 'deleting']),
  /** The node on which a background copy was started, until that copy is complete. */
  copiedBy: v.optional(v.string()),
  time: v.string(),
  consistency: v.string(),
  /** If so, the guest uses the snapshot's disks, and `inactive` has those that it left. */
  isReverted: v.boolean(),
  inactive: DiskSet,
  /** The set that an unfinished switch is replacing with `inactive`. */
  leaving: v.optional(DiskSet),
});

export interface StoredSnapshot {
  readonly guest: string;
  /** The path and the node of the newest revision. */
  readonly location: string;
  /** Undefined if every copy is damaged, or is from a later version. */
  readonly record: SnapshotRecord | undefined;
  /** Whether every online node has this revision and no other. */
  readonly isEverywhere: boolean;
}

interface Revision {
  readonly node: Node;
  readonly path: string;
  readonly guest: string;
  readonly number: number;
}

export function parseRecord(text: string): SnapshotRecord | undefined {
  const { success, output } = v.safeParse(SnapshotRecord, parseJson(text));
  return success ? output : undefined;
}

/** The newest comes last. */
async function revisionsIn(nodes: readonly Node[], directory: string): Promise<readonly Revision[]> {
  const lists = await settled(
    nodes.map(async (node) =>
      (await filesAt(node, directory)).flatMap(({ path }) => {
        const [, guest, number] = /\/([^/]+)\/snapshot-(\d+)\.json$/.exec(path) ?? [];
        return guest === undefined
          ? []
          : { node, path, guest: decodeURIComponent(guest), number: Number(number) };
      }),
    ),
  );
  return lists.flat().sort((a, b) => a.number - b.number);
}

export async function readSnapshots(nodes: readonly Node[]): Promise<readonly StoredSnapshot[]> {
  const all = await revisionsIn(nodes, MEDIA_DIRECTORY);
  const newest = new Map(all.map((one) => [one.guest, one]));
  return settled(
    [...newest.values()].map(async ({ guest, node, path }) => {
      const own = all.filter((one) => one.guest === guest);
      const copies = await settled(
        own
          .filter((one) => one.path === path)
          .map(async (one) => parseRecord(String(await readAll(one.node, path)))),
      );
      return {
        guest,
        location: `${path} on ${node.name}`,
        record: copies.find(Boolean),
        isEverywhere: own.length === nodes.length && copies.filter(Boolean).length === nodes.length,
      };
    }),
  );
}

/** Removes the record if it is undefined. */
export async function storeSnapshot(
  { nodes, config }: Pick<Cluster, 'nodes' | 'config'>,
  guest: string,
  record: SnapshotRecord | undefined,
): Promise<void> {
  const directory = mediaDirectory(guest);
  const earlier = await revisionsIn(nodes, directory);
  // An offline node may have revisions that these nodes have missed. Each switch stores two, and changes cluster.xml.
  const number = Math.max((earlier.at(-1)?.number ?? 0) + 1, 2 * config.version);
  const next = `${directory}/snapshot-${number}.json`;
  if (record !== undefined)
    await settled(nodes.map((node) => node.write(next, JSON.stringify(record), 0o600)));
  for (const { node, path } of earlier) {
    await node.run(['rm', '-f', path]);
    // A power loss must not bring back the record of deleted disks.
    if (record === undefined) await node.run(['sync', '--data', directory]);
  }
}

export function diskId({ pool, name }: Pick<Disk, 'pool' | 'name'>): string {
  return `${pool}/${name}`;
}

/** The sets that only the record refers to. */
export function heldSets(record: SnapshotRecord | undefined): readonly DiskSet[] {
  return [record?.inactive, record?.leaving].filter((set) => set !== undefined);
}

export function snapshotWith(snapshots: readonly StoredSnapshot[], disk: Disk): StoredSnapshot | undefined {
  return snapshots.find(({ record }) =>
    heldSets(record).some(({ disks }) => disks.some(({ id }) => id === diskId(disk))),
  );
}

export function deletionAdvice(guest: string): string {
  return `To delete its inactive disks, run: picket guest snapshot ${guest} --delete. To keep them as ordinary disks, add --keep-disks`;
}

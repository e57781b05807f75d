/**
 * The background copy of a snapshot holds a lock on its node until its last program has exited, and continues only while a
 * permit has its ID. It reads the permit after taking the lock, so no copy can write once `stopCopy` has returned.
 */
import { digestOf } from './guest-disks.ts';
import { type Cluster, fail, type Node } from './node.ts';
import { onEach, type Step, settled } from './plan.ts';
import type { SnapshotRecord } from './snapshot-record.ts';

const STOP_SECONDS = 120;

/** Any user who can open a file can hold its lock, so only root may enter this directory. */
const DIRECTORY = '/run/picket-snapshots';

export const COPY_QUEUE: string = `${DIRECTORY}/queue`;
export const copyLock = (guest: string): string => `${DIRECTORY}/${digestOf([guest])}.lock`;
export const copyPermit = (guest: string): string => `${DIRECTORY}/${digestOf([guest])}.permit`;

function createDirectory(node: Node): Promise<unknown> {
  return node.run(['mkdir', '-p', '-m', '700', DIRECTORY]);
}

/** The copy has a helper, and therefore a lock, on every node. */
export async function permitCopy({ nodes }: Cluster, guest: string, node: string, id: string): Promise<void> {
  await settled(nodes.map(createDirectory));
  await nodes.find(({ name }) => name === node)?.write(copyPermit(guest), id);
}

function copyingNodes({ nodes }: Cluster, record: SnapshotRecord | undefined): readonly Node[] {
  return nodes.filter(({ name }) => name === record?.copiedBy);
}

async function becomesFree(node: Node, guest: string, seconds: number): Promise<boolean> {
  await createDirectory(node);
  return (await node.attempt(['flock', '--wait', String(seconds), copyLock(guest), 'true'])).code === 0;
}

export async function isBeingCopied(
  cluster: Cluster,
  guest: string,
  record: SnapshotRecord | undefined,
): Promise<boolean> {
  const [node] = copyingNodes(cluster, record);
  // A copy that has failed may still be exiting.
  return node !== undefined && !(await becomesFree(node, guest, 3));
}

export function stopCopy(
  cluster: Cluster,
  guest: string,
  record: SnapshotRecord | undefined,
): readonly Step[] {
  return onEach(copyingNodes(cluster, record), `Stop any copy of ${guest}`, async (node) => {
    await node.run(['rm', '-f', copyPermit(guest)]);
    if (!(await becomesFree(node, guest, STOP_SECONDS)))
      fail(`the copy of ${guest} has not stopped. Check the disks of ${node.name} with: journalctl -k`);
  });
}

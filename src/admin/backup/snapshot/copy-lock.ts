/**
 * The background copy of a snapshot holds a lock on its node until its last program has exited, and continues only while a
 * permit has its ID. It reads the permit after taking the lock, so no copy can write once `stopCopy` has returned.
 */
import { digestOf } from '#src/admin/storage/guest-disks.ts';
import { type Cluster, fail, type Node } from '#src/admin/storage/node.ts';
import { onEach, type Step } from '#src/admin/storage/plan.ts';
import type { SnapshotRecord } from '#src/admin/storage/snapshot-record.ts';

const STOP_SECONDS = 120;

export const copyLock = (guest: string): string => `/run/picket-snapshot-${digestOf([guest])}.lock`;
export const copyPermit = (guest: string): string => `/run/picket-snapshot-${digestOf([guest])}.permit`;

function copyingNodes({ nodes }: Cluster, record: SnapshotRecord | undefined): readonly Node[] {
  return nodes.filter(({ name }) => name === record?.copiedBy);
}

async function becomesFree(node: Node, guest: string, seconds: number): Promise<boolean> {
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

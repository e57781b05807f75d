/** Verifies the cluster's backups in turn. Each run continues where the previous one on this node has stopped. */
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import type { StatusDocument } from '#src/api/types/status.ts';
import type { Clock, Millis } from '#src/base/ports.ts';
import { timeOf } from '../catalog.ts';
import type { BackupStore, ListedBackup } from '../store.ts';
import type { Verifier } from './verifier.ts';

/** A schedule may spend this part of its period, which is one hour per day. */
export const VERIFICATION_SHARE: number = 1 / 24;

interface Rotation {
  readonly status: Pick<StatusDocument, 'cluster' | 'clusterId'>;
  readonly clock: Pick<Clock, 'now'>;
  /** No further chain is begun after this time. The current one is finished, or a large one would never be verified. */
  readonly budget: Millis;
  /** The file that stores the position. It is not in the target, which may be a repository. */
  readonly positionFile: string;
}

/** With the guest first, a chain is contiguous, and new backups cannot keep the rotation from reaching the old ones. */
const positionOf = (backup: ListedBackup): string => `${backup.guest} ${timeOf(backup)}`;

export async function verifyInTurn(
  store: BackupStore,
  verifier: Verifier,
  { status: { cluster, clusterId }, clock, budget, positionFile }: Rotation,
): Promise<void> {
  const end = clock.now() + budget;
  const last = await readFile(positionFile, 'utf8').catch(() => '');
  const list = async (): Promise<readonly ListedBackup[]> =>
    (await store.list()).filter(
      ({ origin }) => origin?.cluster === cluster && origin.clusterId === clusterId,
    );
  let usable = await list();
  const sorted = usable.toSorted((a, b) => (positionOf(a) < positionOf(b) ? -1 : 1));
  const queue = [
    ...sorted.filter((one) => positionOf(one) > last),
    ...sorted.filter((one) => positionOf(one) <= last),
  ];
  await mkdir(dirname(positionFile), { recursive: true, mode: 0o700 });
  let chains = 0;
  for (const backup of queue) {
    if (backup.parent === undefined && chains++ > 0 && clock.now() >= end) return;
    // The later backups of a damaged chain would each read the damaged image again.
    if (usable.some(({ source }) => source === backup.source) && !(await verifier.isIntact(backup)))
      usable = await list();
    await writeFile(positionFile, positionOf(backup));
  }
}

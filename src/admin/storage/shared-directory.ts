/** Verifies that several nodes see the same directory. An unmounted mount point passes most other tests. */
import { type Cluster, fail, type Node } from './node.ts';

/** `use` can perform further tests with the empty file, which is deleted afterward. */
export async function requireSharedDirectory(
  { local, random }: Pick<Cluster, 'local' | 'random'>,
  nodes: readonly Node[],
  directory: string,
  remedy: string,
  use?: (probe: string) => Promise<void>,
): Promise<void> {
  // NFS clients cache that a name does not exist, so the name is new.
  const probe = `${directory}/.picket-${Buffer.from(random.bytes(8)).toString('hex')}`;
  await local.write(probe, '', 0o600);
  try {
    for (const node of nodes)
      if ((await node.attempt(['test', '-e', probe])).code !== 0)
        fail(`${directory} is not the same directory on ${local.name} and ${node.name}. ${remedy}`);
    await use?.(probe);
  } finally {
    await local.run(['rm', '-f', probe]);
  }
}

/** Which files every host of a cluster needs: cluster.xml, the key, and what its fence devices read. Pure. */
import type { ClusterConfig } from '#src/config/model.ts';
import { FOLDER } from './look.ts';

export const CLUSTER_FILE = `${FOLDER}/cluster.xml`;
export const KEY_FILE = `${FOLDER}/authkey`;

/** Paths beside cluster.xml: the key file first, then passwords and programs that print them. */
export function filesBeside({
  heartbeat,
  nodes,
}: Pick<ClusterConfig, 'heartbeat' | 'nodes'>): readonly string[] {
  const scripts = nodes.flatMap(({ fence }) =>
    fence.flatMap(({ devices }) =>
      devices.flatMap(({ attributes }) => [attributes['password_script'], attributes['passwd_script']]),
    ),
  );
  const words = scripts.flatMap((script) => script?.split(/\s+/) ?? []);
  // A program of the system, such as /bin/cat, is on the other hosts already.
  return [...new Set([heartbeat.auth, ...words.filter((word) => word.startsWith('/etc/'))])];
}

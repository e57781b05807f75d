/** The files that every cluster host needs: cluster.xml, the key, and the files that fence devices read. */
import type { ClusterConfig } from '#src/config/model.ts';
import { CONFIG_DIRECTORY } from './inventory.ts';

export const CLUSTER_FILE = `${CONFIG_DIRECTORY}/cluster.xml`;
export const KEY_FILE = `${CONFIG_DIRECTORY}/authkey`;

/** The paths other than cluster.xml: the key file first, then password files and password scripts. */
export function supportingFiles({
  heartbeat,
  nodes,
}: Pick<ClusterConfig, 'heartbeat' | 'nodes'>): readonly string[] {
  const scripts = nodes.flatMap(({ fence }) =>
    fence.flatMap(({ devices }) =>
      devices.flatMap(({ attributes }) => [attributes['password_script'], attributes['passwd_script']]),
    ),
  );
  const args = scripts.flatMap((script) => script?.split(/\s+/) ?? []);
  // System programs such as /bin/cat already exist on the other hosts.
  return [...new Set([heartbeat.auth, ...args.filter((arg) => arg.startsWith('/etc/'))])];
}

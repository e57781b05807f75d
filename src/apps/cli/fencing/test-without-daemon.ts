/** `picket fence NODE --test` without a daemon, which tests the devices only from this host. */
import { CLUSTER_FILE } from '#src/admin/setup/cluster-files.ts';
import { agents } from '#src/agents/registry.ts';
import { ControlError } from '#src/api/client-error.ts';
import type { FenceTestResult } from '#src/api/types/commands.ts';
import { createTester } from '#src/apps/cli/setup/ports.ts';
import { loadConfig } from '#src/config/load.ts';
import { findNode, nodeOfHost } from '#src/config/node-names.ts';
import { createFiles } from '#src/host/files.ts';
import { findConfig } from '../shared/given-file.ts';
import { readHostname } from '../shared/hostname.ts';
import { CliError } from '../shared/run.ts';

/** Returns undefined unless `error` means that picketd is down, the user is root, and cluster.xml is valid. */
export async function testWithoutDaemon(
  error: unknown,
  wanted: string,
): Promise<FenceTestResult | undefined> {
  if (!(error instanceof ControlError) || error.kind !== 'no-daemon' || process.getuid?.() !== 0)
    return undefined;
  const files = createFiles();
  const file = await findConfig(files, CLUSTER_FILE);
  const config = file && loadConfig(file.text, CLUSTER_FILE, agents).config;
  if (config === undefined) return undefined;
  const node = findNode(config.nodes, wanted);
  if (node === undefined)
    throw new CliError(
      `unknown node ${wanted}. The cluster nodes are ${config.nodes.map(({ name }) => name).join(', ')}`,
    );
  return createTester()(config, node, nodeOfHost(config.nodes, await readHostname(files))?.name);
}

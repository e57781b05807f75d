/** `picket fence NODE --test` without a daemon, which tests the devices only from this host. */
import { CLUSTER_FILE } from '#src/admin/setup/cluster-files.ts';
import { testFromHere } from '#src/admin/setup/try-device.ts';
import { agents } from '#src/agents/registry.ts';
import { isControlError } from '#src/api/client-error.ts';
import type { FenceTestResult } from '#src/api/types/commands.ts';
import { createTryPorts } from '#src/apps/cli/setup/ports.ts';
import { loadConfig } from '#src/config/load.ts';
import { nodeOfHost } from '#src/config/node-names.ts';
import { createFiles } from '#src/host/files.ts';
import { findConfig } from '../shared/given-file.ts';
import { givenNode } from '../shared/given-node.ts';
import { readHostname } from '../shared/hostname.ts';

/** Returns undefined unless `error` means that picketd is down, the user is root, and cluster.xml is valid. */
export async function testWithoutDaemon(
  error: unknown,
  wanted: string,
): Promise<FenceTestResult | undefined> {
  if (!isControlError(error, 'no-daemon') || process.getuid?.() !== 0) return undefined;
  const files = createFiles();
  const file = await findConfig(files, CLUSTER_FILE);
  const config = file && loadConfig(file.text, CLUSTER_FILE, agents).config;
  if (config === undefined) return undefined;
  return testFromHere(
    createTryPorts(),
    config,
    givenNode(config, wanted),
    nodeOfHost(config.nodes, await readHostname(files))?.name,
  );
}

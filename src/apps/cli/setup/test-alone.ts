/** `picket fence NODE --test` where no daemon runs yet: this host alone tries the devices. */
import { agents } from '#src/agents/registry.ts';
import { ControlError } from '#src/api/client-error.ts';
import type { FenceTestResult } from '#src/api/types/commands.ts';
import { CLUSTER_FILE } from '#src/apps/setup/cluster-files.ts';
import { loadConfig } from '#src/config/load.ts';
import { findNode, nodeOfHost } from '#src/config/node-names.ts';
import { createFiles } from '#src/host/files.ts';
import { findConfig } from '../given-file.ts';
import { readHostname } from '../hostname.ts';
import { CliError } from '../run.ts';
import { createTester } from './ports.ts';

/** Undefined when `error` is not that no daemon runs, or this host has no good cluster.xml that only root may read. */
export async function testAlone(error: unknown, wanted: string): Promise<FenceTestResult | undefined> {
  if (!(error instanceof ControlError) || error.kind !== 'no-daemon' || process.getuid?.() !== 0)
    return undefined;
  const files = createFiles();
  const file = await findConfig(files, CLUSTER_FILE);
  const config = file && loadConfig(file.text, CLUSTER_FILE, agents).config;
  if (config === undefined) return undefined;
  const node = findNode(config.nodes, wanted);
  if (node === undefined)
    throw new CliError(
      `there is no node ${wanted}; the nodes of this cluster are ${config.nodes.map(({ name }) => name).join(', ')}`,
    );
  return createTester()(config, node, nodeOfHost(config.nodes, await readHostname(files))?.name);
}

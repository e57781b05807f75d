/** The active cluster.xml, for programs other than picketd. */
import { agents } from '#src/agents/registry.ts';
import type { ControlClient } from '#src/api/client.ts';
import { MASK } from '#src/base/secrets/secret-parts.ts';
import { loadConfig } from '#src/config/load.ts';
import type { ClusterConfig } from '#src/config/model.ts';

/** Passwords arrive masked, which is invalid in a file, so they are replaced by a placeholder. */
export async function configText(client: ControlClient): Promise<string> {
  return (await client.config.show()).text.replaceAll(MASK, 'hidden');
}

/** Undefined if this version cannot read the file. */
export async function activeConfig(client: ControlClient): Promise<ClusterConfig | undefined> {
  return loadConfig(await configText(client), 'cluster.xml', agents, false).config;
}

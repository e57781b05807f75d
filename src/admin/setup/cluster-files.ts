/** The files that every cluster host needs: cluster.xml, the key, and the files that fence devices read. */

import { agents } from '#src/agents/registry.ts';
import { CliError } from '#src/base/cli-error.ts';
import { oneLine } from '#src/base/safe-text.ts';
import { loadConfig } from '#src/config/load.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { formatProblems } from '#src/config/reading/report.ts';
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

/** Parses the text, or throws a CliError that lists all of its errors. */
export function good(text: string): ClusterConfig {
  const { config, problems } = loadConfig(text, 'cluster.xml', agents);
  if (config !== undefined) return config;
  const errors = problems.filter(({ severity }) => severity === 'error');
  throw new CliError(
    `the resulting configuration is invalid:\n${formatProblems(errors).map(oneLine).join('\n')}`,
  );
}

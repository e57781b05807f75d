/** Plans the files for each host, based on an existing configuration or on a new one. */
import { agents } from '#src/agents/registry.ts';
import { CliError } from '#src/base/cli-error.ts';
import type { Random, Shell } from '#src/base/ports.ts';
import { loadConfig } from '#src/config/load.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { generateKey } from '#src/config/new-key.ts';
import { isSameHost } from '#src/config/node-names.ts';
import { formatProblems } from '#src/config/reading/report.ts';
import { CLUSTER_FILE, KEY_FILE, supportingFiles } from './cluster-files.ts';
import { type ClusterAnswers, clusterText } from './cluster-text.ts';
import { type OpenShell, reachNode, type SetupHost, type Witness } from './hosts.ts';
import { passwordFiles } from './node-fencing.ts';
import { fetchFiles, type HostFile } from './place-files.ts';

export interface Plan {
  readonly config: ClusterConfig;
  /** The files that every host needs, with cluster.xml last. */
  readonly files: readonly HostFile[];
  /** The hosts in the order of cluster.xml. */
  readonly hosts: readonly SetupHost[];
  /** Files that cluster.xml refers to but no host has. */
  readonly missing: readonly string[];
  /** The witness of a new cluster. */
  readonly witness?: Witness | undefined;
  /** Whether an earlier run has written cluster.xml. */
  readonly isResumed?: boolean;
  /** Whether the user's confirmation of the plan included the start. */
  readonly isStartConfirmed?: boolean;
}

/** Whether the host already has the file, in which case it must not be replaced. */
export function has({ inventory }: Pick<SetupHost, 'inventory'>, path: string): boolean {
  return inventory?.files.some((name) => path.endsWith(`/${name}`)) === true;
}

/** Builds the plan from the cluster.xml on `source`. `known` lists the hosts that are already connected. */
export async function existingClusterPlan(
  source: SetupHost,
  known: readonly SetupHost[],
  open: OpenShell,
  random: Random,
): Promise<Plan> {
  const shell = must(source.shell);
  const [file] = await fetchFiles(shell, [CLUSTER_FILE]);
  const text = file?.text ?? '';
  const config = goodConfig(text, `${CLUSTER_FILE} on ${source.name}`);
  const hosts: SetupHost[] = [];
  for (const node of config.nodes)
    hosts.push(known.find((host) => isSameHost(host.name, node.name)) ?? (await reachNode(open, node)));
  if (!hosts.some(({ reach }) => reach === undefined))
    throw new CliError(
      `this host is not listed in ${CLUSTER_FILE}${source.reach === undefined ? '' : ` on ${source.name}`}`,
    );
  const wanted = supportingFiles(config);
  const files = [...(await fetchFiles(shell, wanted))];
  for (const path of wanted)
    for (const { shell: other } of hosts)
      if (other !== undefined && !files.some((one) => one.path === path))
        files.push(...(await fetchFiles(other, [path])));
  // A new key is safe only if no host has one. Otherwise it could lock out a node.
  const isKeyless = !files.some(({ path }) => path === config.heartbeat.auth);
  if (isKeyless && hosts.every((host) => host.shell !== undefined))
    files.push({ path: config.heartbeat.auth, text: generateKey(random), mode: '600' });
  const missing = wanted.filter((path) => !files.some((one) => one.path === path));
  return {
    config,
    hosts,
    missing,
    files: [...files, { path: CLUSTER_FILE, text, mode: '600' }],
  };
}

/** Builds the plan for a new cluster. If a host already has a key, that key is used. */
export async function firstPlan(
  answers: ClusterAnswers,
  hosts: readonly SetupHost[],
  random: Random,
): Promise<Plan> {
  const text = clusterText(answers);
  const config = goodConfig(text, 'cluster.xml');
  const keeper = hosts.find((host) => has(host, KEY_FILE));
  const [key] = keeper === undefined ? [] : await fetchFiles(must(keeper.shell), [KEY_FILE]);
  const files = [
    key ?? { path: KEY_FILE, text: generateKey(random), mode: '600' },
    ...passwordFiles(answers.nodes),
    { path: CLUSTER_FILE, text, mode: '600' },
  ];
  return { config, files, hosts, missing: [] };
}

function goodConfig(text: string, name: string): ClusterConfig {
  const { config, problems } = loadConfig(text, name, agents);
  if (config !== undefined) return config;
  throw new CliError(`${name} has errors, so nothing was changed:\n${formatProblems(problems).join('\n')}`);
}

function must(shell: Shell | undefined): Shell {
  if (shell === undefined) throw new CliError('the SSH login as root no longer works');
  return shell;
}

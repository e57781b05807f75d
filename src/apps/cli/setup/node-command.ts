/**
 * `picket node add|remove`. Daemons read the node list only at startup, so the new cluster.xml is first copied to every
 * host, then each daemon is restarted, and finally the file is applied.
 */

import type { ControlClient } from '#src/api/client.ts';
import type { StatusDocument } from '#src/api/types/status.ts';
import { readConfig } from '#src/apps/cli/given-file.ts';
import { readHostname } from '#src/apps/cli/hostname.ts';
import { CliError } from '#src/apps/cli/run.ts';
import { print, printError } from '#src/apps/cli/terminal.ts';
import { readHost } from '#src/apps/setup/answers.ts';
import { CLUSTER_FILE, supportingFiles } from '#src/apps/setup/cluster-files.ts';
import { addNode, removeNode } from '#src/apps/setup/edit-nodes.ts';
import { PATH_LINE, readInventory } from '#src/apps/setup/inventory.ts';
import { heartbeatNetworks } from '#src/apps/setup/networks.ts';
import { passwordFiles } from '#src/apps/setup/node-fencing.ts';
import { fetchFiles, type HostFile, placeFiles } from '#src/apps/setup/place-files.ts';
import { listed } from '#src/conditions/format.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { findNode, isSameHost } from '#src/config/node-names.ts';
import type { EditedText } from '#src/config/xml/edit.ts';
import { createFiles } from '#src/host/files.ts';
import { parseJson } from '#src/host/json.ts';
import { HostError, type Millis, type Shell } from '#src/host/ports.ts';
import { valid } from './ask.ts';
import { applyBmcWatchdogs, planBmcWatchdogs, usesBmcWatchdog } from './bmc-watchdogs.ts';
import { type ChangeOptions, currentConfig, good, isAgreed, push, type Standing } from './change.ts';
import { fencingSummary, powerLossLines, withoutSecrets } from './fencing-summary.ts';
import { awaitMembers } from './finish.ts';
import { joinHost } from './gather.ts';
import { gatherFencing } from './gather-fencing.ts';
import { reachHost, type SetupHost, withShells } from './hosts.ts';
import type { FencingOptions } from './options.ts';
import { createSetupPorts, type SetupPorts } from './ports.ts';

export type NodeOptions = FencingOptions & ChangeOptions;

const RESTART_WITHIN: Millis = 120_000;
const JOIN_TIMEOUT_MS: Millis = 90_000;

interface DaemonHost {
  readonly name: string;
  readonly shell: Shell;
}

/** Returns exit code 0 once the host is a member and the new file is active. */
export async function nodeAddCommand(
  client: ControlClient,
  host: string,
  options: NodeOptions,
): Promise<number> {
  return asRoot(options, async (ports) => {
    const standing = await trueConfig(client);
    const { config, text } = standing;
    const given = valid(readHost(host));
    const fresh = await joinHost(given, ports);
    if (findNode(config.nodes, fresh.name) !== undefined)
      throw new CliError(`${fresh.name} is already a cluster node`);
    const missing = missingOptions(options, ports);
    const fencing = await gatherFencing(options, [fresh], { existing: config }, ports, missing);
    if (missing.length > 0)
      throw new CliError(`cannot prompt without a terminal. Missing options: ${missing.join(', ')}`, 2);
    const node = { name: fresh.name, ips: addressesOf(config, fresh), ...fencing.of(fresh.name) };
    // A new node gets an ID above all existing ones, so that gaps left by removed nodes are not reused.
    const id = Math.max(...config.nodes.map((one) => one.id)) + 1;
    const edited = valid(addNode(text, node, id, config.heartbeat.links));
    const grown = good(edited.text);
    const olds = await hostsOf(
      config,
      config.nodes.map(({ name }) => name),
      ports,
    );
    if (fresh.shell === undefined)
      throw new CliError(`copying the files to ${fresh.name} requires SSH access as root`);
    if (options.json !== true) for (const line of powerLossLines(grown, [fresh.name])) printError(line);
    const needsWatchdog = options.bmcWatchdog !== false && (await feedBmcWatchdogs(config, olds));
    const watchdogs = needsWatchdog ? planBmcWatchdogs(grown, [fresh], ports.report) : [];
    const diff = edited.diff.map(withoutSecrets);
    const details = fencingSummary(grown, ports.notes);
    if (!(await isAgreed({ diff }, options, ports, details))) return 0;
    await applyBmcWatchdogs(watchdogs, ports.report);
    const secrets = passwordFiles([node]);
    await replaceEverywhere(olds, standing, edited, secrets);
    const [first] = olds;
    const supportFiles = first === undefined ? [] : await fetchFiles(first.shell, supportingFiles(config));
    await place({ name: fresh.name, shell: fresh.shell }, [...supportFiles, ...secrets, fileOf(edited.text)]);
    const output = options.json === true ? (): void => {} : print;
    if (standing.client === undefined) {
      if (options.json === true) print(JSON.stringify({ ok: true, ...details }));
      output(
        `All files were copied to ${fresh.name}. Picket is not running on this host. Run systemctl enable --now picket on every node`,
      );
      return 0;
    }
    await restartDaemons(olds, output, `run systemctl enable --now picket on ${fresh.name}, and `);
    await runOnNode(fresh.shell, fresh.name, 'systemctl enable --now picket');
    await membersAre(
      { name: fresh.name, shell: fresh.shell },
      [...olds.map(({ name }) => name), fresh.name],
      `${fresh.name} did not join the cluster`,
      `${fresh.name} joins as soon as the cause is fixed. To finish adding it, then run: picket config push ${CLUSTER_FILE}`,
    );
    output(`${fresh.name} joined the cluster`);
    return push(client, edited.text, `node ${fresh.name} was added`, {
      json: options.json === true,
      details,
    });
  });
}

/** Returns exit code 0 once the node has left and the new file is active. */
export async function nodeRemoveCommand(
  client: ControlClient,
  name: string,
  options: ChangeOptions,
): Promise<number> {
  return asRoot(options, async (ports) => {
    const standing = await trueConfig(client);
    const node = findNode(standing.config.nodes, name);
    if (node === undefined)
      throw new CliError(
        `unknown node ${name}. The cluster nodes are ${listed(standing.config.nodes.map((one) => one.name))}`,
      );
    if (isSameHost(node.name, await readHostname(createFiles())))
      throw new CliError(`${node.name} cannot remove itself. Run this command on another node`);
    const edited = valid(removeNode(standing.text, node.name));
    good(edited.text);
    const staying = standing.config.nodes.filter((one) => one !== node).map((one) => one.name);
    const stays = await hostsOf(standing.config, staying, ports);
    const leaving = await reachHost(ports.open, { reach: node.addresses[0]?.ip ?? node.name });
    const isGone = await hasLeft(client, node.name);
    if ('why' in leaving && !isGone)
      throw new CliError(
        `${node.name} must leave the cluster first, but the SSH login as root failed (${leaving.why}). On that node, run: systemctl disable --now picket`,
      );
    if (!(await isAgreed(edited, options, ports))) return 0;
    const output = options.json === true ? (): void => {} : print;
    // A clean stop moves the node's services away and avoids a fence.
    if ('shell' in leaving) await runOnNode(leaving.shell, node.name, 'systemctl disable --now picket');
    await replaceEverywhere(stays, standing, edited, []);
    if (standing.client === undefined) return 0;
    output(`${node.name} left the cluster`);
    await restartDaemons(stays, output);
    return push(client, edited.text, `node ${node.name} was removed`, { json: options.json === true });
  });
}

function asRoot(options: ChangeOptions, work: (ports: SetupPorts) => Promise<number>): Promise<number> {
  if (process.getuid?.() !== 0) throw new CliError('only root can change the nodes of a cluster');
  return withShells(createSetupPorts(options.json !== true), work);
}

/** Reads this host's file with its secrets. It must match the active version, because it is copied to all hosts. */
async function trueConfig(client: ControlClient): Promise<Standing> {
  const standing = await currentConfig(client);
  if (standing.client === undefined) return standing;
  const { file, digest } = await client.config.show();
  if (file?.digest !== digest)
    throw new CliError(
      `${CLUSTER_FILE} on this host is not the active version. Run either picket config push ${CLUSTER_FILE} or picket config restore --file`,
    );
  return { ...standing, text: await readConfig(createFiles(), file.path) };
}

async function feedBmcWatchdogs(config: ClusterConfig, hosts: readonly DaemonHost[]): Promise<boolean> {
  if (config.watchdog === undefined) return false;
  const members = hosts.map(async ({ shell }) => ({ inventory: await readInventory(shell) }));
  return usesBmcWatchdog(config, await Promise.all(members));
}

function missingOptions({ yes, dryRun }: ChangeOptions, { asker }: SetupPorts): string[] {
  return asker === undefined && yes !== true && dryRun !== true ? ['--yes'] : [];
}

function addressesOf({ nodes, heartbeat: { links } }: ClusterConfig, fresh: SetupHost): readonly string[] {
  const [model] = nodes;
  const ips = links.map((link) => model?.addresses.find((address) => address.link === link)?.ip ?? '');
  const networks = valid(heartbeatNetworks([{ name: model?.name ?? '', ips, inventory: undefined }, fresh]));
  return networks.map((network) => network.ips[1] ?? '');
}

/** Opens shells on the given nodes. If a login fails, it throws CliError before anything is changed. */
async function hostsOf(
  config: ClusterConfig,
  names: readonly string[],
  { open }: SetupPorts,
): Promise<readonly DaemonHost[]> {
  const hostname = await readHostname(createFiles());
  const hosts: DaemonHost[] = [];
  for (const { name, addresses } of config.nodes.filter((node) => names.includes(node.name))) {
    const found = isSameHost(name, hostname)
      ? { shell: open() }
      : await reachHost(open, { reach: addresses[0]?.ip ?? name });
    if ('why' in found)
      throw new CliError(
        `cannot log in to ${name} as root over SSH: ${found.why}. Nothing was changed. For the manual procedure, see docs/maintenance.md`,
      );
    hosts.push({ name, shell: found.shell });
  }
  return hosts;
}

async function hasLeft(client: ControlClient, node: string): Promise<boolean> {
  const status = await client.status().catch(() => undefined);
  const standing = status?.nodes.find(({ name }) => name === node)?.standing;
  return standing === undefined || standing === 'left' || standing === 'fenced' || standing === 'never';
}

function fileOf(text: string, instead?: string): HostFile {
  return { path: CLUSTER_FILE, text, mode: '600', ...(instead !== undefined && { instead }) };
}

async function replaceEverywhere(
  hosts: readonly DaemonHost[],
  { text: instead }: Standing,
  { text }: EditedText,
  more: readonly HostFile[],
): Promise<void> {
  for (const host of hosts) await place(host, [...more, fileOf(text, instead)]);
}

async function place({ name, shell }: DaemonHost, files: readonly HostFile[]): Promise<void> {
  const placed = await placeFiles(shell, files);
  const other = [...placed].find(([, how]) => how === 'other');
  if (other !== undefined) throw new CliError(`${name} has a different ${other[0]}, which was not changed`);
}

/**
 * Restarts the daemons one at a time, so that they read the new node list. If a daemon does not rejoin, it throws
 * CliError without restarting the remaining ones. `then` is a further step for its advice.
 */
async function restartDaemons(
  hosts: readonly DaemonHost[],
  output: (line: string) => void,
  then = '',
): Promise<void> {
  for (const [index, host] of hosts.entries()) {
    const rest = listed(hosts.slice(index + 1).map((one) => one.name));
    const restart = rest === '' ? '' : `run picket restart-daemon on ${rest}, `;
    const { name, shell } = host;
    await runOnNode(shell, name, 'systemctl restart picket');
    await membersAre(
      host,
      hosts.map((one) => one.name),
      `${name} did not rejoin the cluster, so the remaining daemons were not restarted`,
      `To finish after the cause is fixed, ${restart}${then}run: picket config push ${CLUSTER_FILE}`,
    );
    output(`${name}: picketd restarted with the new node list, and its services kept running`);
  }
}

/** Runs a command on a node, and throws CliError if it fails. */
async function runOnNode(shell: Shell, node: string, line: string): Promise<void> {
  const failed = (why: string): CliError => new CliError(`${node}: ${line} failed: ${why}`);
  try {
    const { code, stdout } = await shell.run(`${PATH_LINE}${line} 2>&1`, RESTART_WITHIN);
    if (code !== 0) throw failed(stdout.trim().split('\n').at(-1) ?? '');
  } catch (error) {
    if (!(error instanceof HostError)) throw error;
    throw failed(error.message);
  }
}

/** Waits until the host's daemon is in a view with all of the given nodes. Otherwise throws CliError with the causes. */
async function membersAre(
  { shell }: DaemonHost,
  names: readonly string[],
  failure: string,
  next: string,
): Promise<void> {
  const { causes } = await awaitMembers(names, JOIN_TIMEOUT_MS, async () => {
    const { stdout } = await shell.run(`${PATH_LINE}picket status --json 2>/dev/null`, RESTART_WITHIN);
    // Without a daemon, the command prints an error object.
    const status = parseJson<StatusDocument | null>(stdout);
    return status?.nodes === undefined ? undefined : status;
  });
  if (causes !== undefined) throw new CliError([`${failure}.`, ...causes, next].join('\n'));
}

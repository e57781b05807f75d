/** `picket node add|remove`: prepares the hosts over SSH, and then performs the steps of `picket config apply`. */

import { isProblem, readHost } from '#src/admin/setup/answers.ts';
import { CLUSTER_FILE, good, supportingFiles } from '#src/admin/setup/cluster-files.ts';
import { addNode, removeNode } from '#src/admin/setup/edit-nodes.ts';
import { fencingSummary, powerLossLines, withoutSecrets } from '#src/admin/setup/fencing-summary.ts';
import { holdersOn, reachHost, routeTo, type SetupHost, withShells } from '#src/admin/setup/hosts.ts';
import { failureOf, PATH_LINE, readInventory } from '#src/admin/setup/inventory.ts';
import { commonRouter, heartbeatNetworks } from '#src/admin/setup/networks.ts';
import { passwordFiles } from '#src/admin/setup/node-fencing.ts';
import { fetchFiles, type HostFile, placeFiles } from '#src/admin/setup/place-files.ts';
import { storeDestination } from '#src/admin/setup/ssh-destinations.ts';
import type { ControlClient } from '#src/api/client.ts';
import type { ConfigApplyResult } from '#src/api/types/config-results.ts';
import type { StatusDocument } from '#src/api/types/status.ts';
import { planLines } from '#src/apps/cli/rolling/apply-command.ts';
import { type Operation, withOperation } from '#src/apps/cli/rolling/operation.ts';
import { previewLines } from '#src/apps/cli/rolling/preview-text.ts';
import { refusalText, reportResult, runSteps } from '#src/apps/cli/rolling/steps.ts';
import { valid } from '#src/apps/cli/shared/ask.ts';
import { readConfig } from '#src/apps/cli/shared/given-file.ts';
import { readHostname } from '#src/apps/cli/shared/hostname.ts';
import { CliError } from '#src/apps/cli/shared/run.ts';
import { print, printError } from '#src/apps/cli/shared/terminal.ts';
import { user } from '#src/apps/cli/shared/user.ts';
import { parseJson } from '#src/base/json.ts';
import type { Millis, Shell } from '#src/base/ports.ts';
import { oneLine } from '#src/base/safe-text.ts';
import type { EditedText } from '#src/base/xml/edit.ts';
import { listed } from '#src/conditions/format.ts';
import { commandLine } from '#src/conditions/step.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { findNode, isSameHost } from '#src/config/node-names.ts';
import { createFiles } from '#src/host/files.ts';
import { compareTexts } from '#src/host/text-tools.ts';
import { POOL_RECORD } from '#src/libvirt/host-paths.ts';
import { droppedCopies, REPLACE_HOST, removalRefusal } from '#src/preflight/drbd/stranded-copies.ts';
import { accepted } from '../rolling/steps.ts';
import { unchanged } from '../shared/if-needed.ts';
import type { ChangeOptions } from '../shared/subcommand.ts';
import { awaitMembers } from './await-members.ts';
import { applyBmcWatchdogs, planBmcWatchdogs } from './bmc-watchdogs.ts';
import { currentConfig, isAgreed, type Standing } from './change.ts';
import { joinHost } from './gather.ts';
import { gatherFencing } from './gather-fencing.ts';
import { ignoredOptionLines } from './ignored-options.ts';
import type { FencingOptions } from './options.ts';
import { createSetupPorts, type SetupPorts } from './ports.ts';
import { drillWatchdogs } from './watchdog-drills.ts';

export type NodeOptions = FencingOptions & ChangeOptions;
export type RemoveOptions = ChangeOptions & { readonly force?: boolean };

const RESTART_WITHIN: Millis = 120_000;
const JOIN_TIMEOUT_MS: Millis = 90_000;

interface DaemonHost {
  readonly name: string;
  readonly shell: Shell;
}

interface Session extends Standing {
  readonly ports: SetupPorts;
  readonly options: ChangeOptions;
  /** This host's file, if an interrupted change has left it newer than the active version. */
  readonly unfinished?: EditedText;
  /** These three are absent if picketd is not running on this host. */
  readonly highestNodeId?: number | undefined;
  readonly operation?: Operation;
  readonly digest?: string;
  /** Sets a step that follows a successful change, and must not run during its operation. It returns the exit code. */
  afterward(step: () => Promise<number>): void;
}

interface NodeChange {
  readonly edited: EditedText;
  readonly why: string;
  /** The nodes that are in both versions. */
  readonly hosts: readonly DaemonHost[];
  /** Further fields for the JSON output. */
  readonly details?: object;
  readonly dropCopies?: boolean;
  /** Describes the DRBD copies that the change drops. It is used only if no daemon runs that could check them. */
  losses?(): Promise<readonly string[]>;
  /** Runs after the confirmation, and before any cluster.xml of the existing nodes is changed. */
  prepare(): Promise<void>;
  /** Starts the added node, once the other daemons accept it. */
  start?(): Promise<void>;
}

/** Returns exit code 0 once the host is a member and the new file is active. */
export function nodeAddCommand(client: ControlClient, host: string, options: NodeOptions): Promise<number> {
  return inSession(client, `node add ${host}`, options, async (session) => {
    const { config, text, ports, unfinished } = session;
    const fresh = await joinHost(valid(readHost(host)), ports);
    const { name, shell } = fresh;
    const isListed = findNode(config.nodes, name) !== undefined;
    if (isListed && (session.client === undefined || !(await isHalfAdded(client, fresh)))) {
      if (options.ifNeeded !== true) throw new CliError(`${name} is already a cluster node`);
      return unchanged(
        [`${name} is already a cluster node`, ...ignoredOptionLines(options, config, false)].join('\n'),
        options,
      );
    }
    const hosts = await hostsExcept(name, config, ports);
    let edited = isListed ? { text, diff: [] } : unfinished;
    let secrets: readonly HostFile[] = [];
    if (edited === undefined || findNode(good(edited.text).nodes, name) === undefined) {
      const missing =
        ports.asker === undefined && options.yes !== true && options.dryRun !== true ? ['--yes'] : [];
      const fencing = await gatherFencing(options, [fresh], { existing: config }, ports, missing);
      if (missing.length > 0)
        throw new CliError(`cannot prompt without a terminal. Missing options: ${missing.join(', ')}`, 2);
      const node = { name, ips: addressesOf(config, fresh), ...fencing.of(name) };
      const all = shell === undefined ? hosts : [...hosts, { name, shell }];
      const status = await session.client?.status();
      const isUpgraded = status?.nodesToUpgrade === undefined;
      const holders = await Promise.all(all.map((host) => holdersOn(host.shell, config)));
      edited = valid(addNode(text, config, node, holders.flat(), isUpgraded, session.highestNodeId));
      secrets = passwordFiles([node]);
    }
    const grown = good(edited.text);
    const file = fileOf(edited.text);
    if (shell === undefined) throw new CliError(`copying the files to ${name} requires SSH access as root`);
    if (options.json !== true) for (const line of powerLossLines(grown, [name])) printError(line);
    for (const line of [...wiringLines(grown, name), ...(await poolLines(hosts, name))]) ports.report(line);
    const wantsTimer = options.bmcWatchdog !== false && config.bmcTimer !== undefined;
    const watchdogs = wantsTimer ? planBmcWatchdogs(grown, [fresh], ports.report) : [];
    return applyChange(session, {
      edited,
      why: `node ${name} was added`,
      hosts,
      details: fencingSummary(grown, ports.notes),
      async prepare() {
        const ips = findNode(grown.nodes, name)?.addresses.map(({ ip }) => ip) ?? [];
        await storeDestination(ports.open(), ips, fresh.reach);
        await applyBmcWatchdogs(watchdogs, ports.report);
        if (secrets.length > 0) for (const one of hosts) await place(one, secrets);
        const [first] = hosts;
        const supportFiles = first === undefined ? [] : await fetchFiles(first.shell, supportingFiles(grown));
        await place({ name, shell }, [...supportFiles, file]);
      },
      async start() {
        await runOnNode({ name, shell }, 'systemctl enable --now picket');
        await awaitJoin({ name, shell }, grown);
        if (options.json !== true) print(`${name} joined the cluster`);
        session.afterward(async () => {
          const setup = { config: grown, hosts: [fresh], added: [name], status: () => client.status() };
          return (await drillWatchdogs(setup, options, ports)).hasFailed ? 1 : 0;
        });
      },
    });
  });
}

function wiringLines({ heartbeat, replicationLink, nodes }: ClusterConfig, name: string): readonly string[] {
  if (nodes.length !== 3 || replicationLink === undefined || heartbeat.links.length < 2) return [];
  return [
    `If link ${replicationLink} is a direct cable, it cannot reach ${name}, and status reports it as down there.`,
    `  To keep three nodes, connect that link to a second switch. Until then, a failure of the first switch isolates ${name}.`,
    `  To replace a server, keep the cable, and run next: picket node rebuild ${name} --replaces NODE`,
  ];
}

async function poolLines([member]: readonly DaemonHost[], name: string): Promise<readonly string[]> {
  const records = await member?.shell.run(`${PATH_LINE}cat ${POOL_RECORD}* 2>/dev/null`, RESTART_WITHIN);
  return (records?.stdout.match(/^\/.+/gm) ?? []).map(
    (root) =>
      `Before ${name} runs guests, mount ${root} there, and run: ${commandLine({ command: ['picket', 'disk', 'init', root] })}`,
  );
}

/** An interrupted command may have activated the new file without starting the node, or an operator has only started it. */
async function isHalfAdded(client: ControlClient, { name, shell }: SetupHost): Promise<boolean> {
  const standing = await standingOf(client, name);
  if (standing !== 'member') return standing === 'never';
  const unit = await shell?.run(`${PATH_LINE}systemctl is-enabled picket 2>/dev/null`, RESTART_WITHIN);
  return unit?.stdout.trim() === 'disabled';
}

/** Returns exit code 0 once the node has left and the new file is active. */
export function nodeRemoveCommand(
  client: ControlClient,
  name: string,
  options: RemoveOptions,
  setupPorts?: SetupPorts,
): Promise<number> {
  const remove = async (session: Session): Promise<number> => {
    const { config, text, ports } = session;
    const node = findNode(config.nodes, name);
    if (node === undefined && options.ifNeeded === true)
      return unchanged(`${name} is not a cluster node`, options);
    if (node === undefined)
      throw new CliError(
        `unknown node ${name}. The cluster nodes are ${listed(config.nodes.map((one) => one.name))}`,
      );
    if (isSameHost(node.name, await readHostname(createFiles())))
      throw new CliError(`${node.name} cannot remove itself. Run this command on another node`);
    const { witness } = config.quorum;
    const [last, second] = config.nodes.filter((one) => one !== node);
    if (witness !== undefined && second === undefined && witness.votes >= (last?.votes ?? 0))
      throw new CliError(
        `${node.name} cannot be removed, because the witness requires two nodes\n  ${REPLACE_HOST}\n  Otherwise, while ${node.name} is online, first run picket node add or picket witness remove`,
      );
    const hosts = await hostsExcept(node.name, config, ports);
    const remaining = await Promise.all(
      hosts.map(async ({ shell }) => ({ ips: [], inventory: await readInventory(shell) })),
    );
    const router = commonRouter(
      remaining,
      config.nodes.flatMap(({ addresses }) => addresses.map(({ ip }) => ip)),
    );
    const edited = removeNode(text, config, node.name, router);
    if (isProblem(edited)) throw new CliError(edited.problem);
    const leaving = await reachHost(ports.open, routeTo(node));
    if ('why' in leaving && ['member', 'held', 'lost'].includes((await standingOf(client, node.name)) ?? ''))
      throw new CliError(
        `${node.name} must leave the cluster first, but the SSH login as root failed (${leaving.why}). On that node, run: systemctl disable --now picket`,
      );
    const notes = 'why' in leaving ? unreachableLines(node.name, witness !== undefined) : [];
    for (const line of notes) printError(line);
    return applyChange(session, {
      edited,
      why: `node ${node.name} was removed`,
      ...(notes.length > 0 && { details: { notes: notes.map((line) => line.trim()) } }),
      hosts,
      dropCopies: options.force === true,
      async losses() {
        const kept = await Promise.all(hosts.map(({ shell }) => holdersOn(shell, config)));
        const own = 'shell' in leaving ? await holdersOn(leaving.shell, config) : [];
        return droppedCopies(config, node, kept.flat(), own);
      },
      async prepare() {
        if ('why' in leaving) return;
        // A clean stop moves the node's services away and avoids a fence.
        await runOnNode({ name: node.name, shell: leaving.shell }, 'systemctl disable --now picket');
        if (options.json !== true) print(`${node.name} left the cluster`);
      },
    });
  };
  return inSession(client, `node remove ${name}`, options, remove, setupPorts);
}

/** The witness does not respond to a host with the old key, even after it has lost its record of the successor. */
function unreachableLines(name: string, hasWitness: boolean): readonly string[] {
  return [
    `warning: cannot disable Picket on ${name}, because the SSH login as root failed`,
    `  With its old cluster.xml, ${name} could fence the other nodes and start their services a second time.`,
    `  Keep ${name} disconnected from all networks and shared storage until it is reinstalled, or you have run there: systemctl disable --now picket`,
    ...(hasWitness
      ? [`  To exclude ${name} from the witness, run after the removal: picket key rotate`]
      : []),
  ];
}

function inSession(
  client: ControlClient,
  command: string,
  options: ChangeOptions,
  work: (session: Session) => Promise<number>,
  setupPorts: SetupPorts = createSetupPorts(options.json !== true),
): Promise<number> {
  if (process.getuid?.() !== 0) throw new CliError('only root can change the nodes of a cluster');
  return withShells(setupPorts, async (ports) => {
    const standing = await currentConfig(client);
    let lastStep = async (): Promise<number> => 0;
    const common = {
      ...standing,
      ports,
      options,
      afterward: (step: typeof lastStep) => {
        lastStep = step;
      },
    };
    if (standing.client === undefined) return work(common);
    const code = await withOperation(client, { kind: 'node-change', command }, options, async (operation) => {
      await operation.enter(true);
      // The new node receives the text directly, so it must include the secrets.
      const { stored = CLUSTER_FILE, file, version, digest, highestNodeId } = await client.config.show();
      const text = await readConfig(createFiles(), stored);
      const session = { ...common, text, operation, digest, highestNodeId };
      if (file === null || file.version <= version) return work(session);
      const newer = await readConfig(createFiles(), file.path);
      return work({ ...session, unfinished: { text: newer, diff: await compareTexts(text, newer) } });
    });
    return code === 0 ? lastStep() : code;
  });
}

async function applyChange(session: Session, change: NodeChange): Promise<number> {
  const { client, operation, digest, options, ports } = session;
  const { edited, why, hosts, dropCopies = false } = change;
  const file = fileOf(edited.text, session.text);
  const detailsOf = ({ plan }: Partial<ConfigApplyResult> = {}): object => ({
    ...change.details,
    ...(plan && { effects: plan.effects, restarts: plan.restarts, preview: plan.preview }),
  });
  function isConfirmed(planned: Partial<ConfigApplyResult> = {}): Promise<boolean> {
    const { plan, problems = [] } = planned;
    const predicted = plan === undefined ? [] : [...planLines(plan), ...previewLines(plan.preview)];
    const effects = [...predicted, ...problems.map(oneLine)];
    return isAgreed({ diff: edited.diff.map(withoutSecrets) }, options, ports, detailsOf(planned), effects);
  }
  if (client === undefined || operation === undefined || digest === undefined) {
    const losses = (await change.losses?.()) ?? [];
    if (losses.length > 0 && !dropCopies) throw new CliError(refusalText(removalRefusal(losses)));
    for (const loss of losses) printError(`warning: ${oneLine(loss)}`);
    if (!(await isConfirmed())) return 0;
    await change.prepare();
    for (const host of hosts) await place(host, [file]);
    const message =
      'All files were copied. Picket is not running on this host. Run systemctl enable --now picket on every node';
    print(options.json === true ? JSON.stringify({ ok: true, changed: true, ...detailsOf() }) : message);
    return 0;
  }
  const { node } = await client.status();
  const command = {
    text: edited.text,
    base: digest,
    who: `${user()} on ${node}`,
    why,
    ...operation.fields,
    ...(dropCopies && { dropCopies }),
  };
  const startsFirst = edited === session.unfinished && (await needAddedNode(hosts, good(edited.text)));
  const check = async (): Promise<Partial<ConfigApplyResult>> => {
    const planned = await runSteps(client, options, () =>
      client.rolling.applyConfig({ ...command, dryRun: true }),
    );
    return accepted(planned);
  };
  const checked = startsFirst ? {} : await check();
  if (!(await isConfirmed(checked))) return 0;
  // The prompt may have been open for hours.
  if (!startsFirst) await check().then(() => operation.enter());
  await change.prepare();
  if (startsFirst) await change.start?.();
  const handled = new Set<string>();
  let isStarted = startsFirst;
  const result = await runSteps(client, options, async () => {
    const step = await client.rolling.applyConfig(command);
    const { needsDaemon: name } = step;
    if (name === undefined || handled.has(name)) return step;
    handled.add(name);
    isStarted = true;
    await change.start?.();
    return { ...step, state: 'progress' as const, message: `picketd on ${name} uses the new node list` };
  });
  if (result.state === 'done' && !isStarted) await change.start?.();
  return reportResult(result, options, {
    code: result.state === 'done' ? 'SUCCESS' : 'FAIL',
    changed: result.state === 'done',
    ...detailsOf(checked),
  });
}

/** Whether all daemons have the new node list, and cannot continue the change without the added node's vote. */
async function needAddedNode(hosts: readonly DaemonHost[], next: ClusterConfig): Promise<boolean> {
  const statuses = await Promise.all(hosts.map(({ shell }) => statusOn(shell)));
  return (
    statuses.every((status) => status?.nodes.length === next.nodes.length) &&
    statuses.some((status) => status?.view?.quorate !== true)
  );
}

async function statusOn(shell: Shell): Promise<StatusDocument | undefined> {
  const { stdout } = await shell.run(`${PATH_LINE}picket status --json 2>/dev/null`, RESTART_WITHIN);
  // Without a daemon, the command prints an error object.
  const status = parseJson<StatusDocument | null>(stdout);
  return status?.nodes === undefined ? undefined : status;
}

function addressesOf({ nodes, heartbeat: { links } }: ClusterConfig, fresh: SetupHost): readonly string[] {
  const [model] = nodes;
  const ips = links.map((link) => model?.addresses.find((address) => address.link === link)?.ip ?? '');
  const networks = heartbeatNetworks([{ name: model?.name ?? '', ips, inventory: undefined }, fresh]);
  if (isProblem(networks))
    throw new CliError(
      `${networks.problem}\n  Every node requires an address on each link: ${listed(links)}. Configure it on ${fresh.name}, even if the cable is not connected yet.\n  A direct cable connects only two nodes, so a lasting third node requires a second switch. See "Add a node" in docs/maintenance.md`,
    );
  return networks.map((network) => network.ips[1] ?? '');
}

/** Opens shells on the other nodes. If a login fails, it throws CliError before anything is changed. */
async function hostsExcept(
  except: string,
  { nodes }: ClusterConfig,
  { open }: SetupPorts,
): Promise<readonly DaemonHost[]> {
  const hostname = await readHostname(createFiles());
  const hosts: DaemonHost[] = [];
  for (const node of nodes.filter(({ name }) => name !== except)) {
    const { name } = node;
    const found = isSameHost(name, hostname) ? { shell: open() } : await reachHost(open, routeTo(node));
    if ('why' in found)
      throw new CliError(
        `cannot log in to ${name} as root over SSH: ${found.why}. Nothing was changed. For the manual procedure, see docs/maintenance.md`,
      );
    hosts.push({ name, shell: found.shell });
  }
  return hosts;
}

async function standingOf(client: ControlClient, node: string): Promise<string | undefined> {
  const status = await client.status().catch(() => undefined);
  return status?.nodes.find(({ name }) => name === node)?.standing;
}

function fileOf(text: string, instead?: string): HostFile {
  return { path: CLUSTER_FILE, text, mode: '600', ...(instead !== undefined && { instead }) };
}

async function place({ name, shell }: DaemonHost, files: readonly HostFile[]): Promise<void> {
  const placed = await placeFiles(shell, files);
  const other = [...placed].find(([, how]) => how === 'other');
  if (other !== undefined)
    throw new CliError(
      `${name} has a different ${other[0]}. The host may belong to another cluster, which needs that file. If you have verified that it does not, remove the file there and run the command again`,
    );
}

/** Runs a command on a node, and throws CliError if it fails. */
async function runOnNode({ name, shell }: DaemonHost, line: string): Promise<void> {
  const failure = await failureOf(shell, line, RESTART_WITHIN);
  if (failure !== undefined) throw new CliError(`${name}: ${line} failed: ${failure}`);
}

/** Waits until the host's daemon is in a view with all nodes. Otherwise throws CliError with the causes. */
async function awaitJoin({ name, shell }: DaemonHost, { nodes }: ClusterConfig): Promise<void> {
  const names = nodes.map((one) => one.name);
  const { causes } = await awaitMembers(names, JOIN_TIMEOUT_MS, () => statusOn(shell));
  const next = `${name} joins as soon as the cause is fixed. Then run the same command again. It finishes the change, or reports that ${name} is already a cluster node`;
  if (causes !== undefined)
    throw new CliError([`${name} did not join the cluster.`, ...causes, next].join('\n'));
}

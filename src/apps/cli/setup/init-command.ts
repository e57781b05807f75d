/** `picket init`: sets up a cluster. It never changes existing files, and a second run adds whatever is missing. */
import { stripVTControlCharacters } from 'node:util';
import { CLUSTER_FILE } from '#src/admin/setup/cluster-files.ts';
import type { ClusterAnswers } from '#src/admin/setup/cluster-text.ts';
import { hasSelfMethod } from '#src/admin/setup/edit-quorum.ts';
import { fencingSummary, powerLossLines, withoutSecrets } from '#src/admin/setup/fencing-summary.ts';
import { equip, type HostOutcome, start, testFences } from '#src/admin/setup/finish.ts';
import { type SetupHost, type Witness, withShells } from '#src/admin/setup/hosts.ts';
import { readInventory } from '#src/admin/setup/inventory.ts';
import { hasFencing } from '#src/admin/setup/node-fencing.ts';
import { existingClusterPlan, firstPlan, has, type Plan } from '#src/admin/setup/plan.ts';
import { storeDestination } from '#src/admin/setup/ssh-destinations.ts';
import { equipWitness, testOmittedWitness, witnessPlan } from '#src/admin/setup/start-witness.ts';
import { createControlClient, DEFAULT_SOCKET } from '#src/api/client.ts';
import type { StatusDocument } from '#src/api/types/status.ts';
import { pathTable } from '#src/apps/cli/fencing/fence-test-command.ts';
import { agrees } from '#src/apps/cli/shared/ask.ts';
import { CliError, explain } from '#src/apps/cli/shared/run.ts';
import { print, printError, printFile, printJson } from '#src/apps/cli/shared/terminal.ts';
import type { Millis, Shell } from '#src/base/ports.ts';
import { oneLine } from '#src/base/safe-text.ts';
import { listed } from '#src/conditions/format.ts';
import { findNode } from '#src/config/node-names.ts';
import { commandFile } from '#src/host/installation.ts';
import { isStandIn } from '#src/libvirt/stand-in-name.ts';
import { drbdResourcesOf } from '#src/views/web/storage.ts';
import { awaitMembers } from './await-members.ts';
import { applyBmcWatchdogs, type HostChange, planBmcWatchdogs } from './bmc-watchdogs.ts';
import { confirmPlan } from './confirm-plan.ts';
import { gatherAnswers, gatherHosts } from './gather.ts';
import { WITHOUT_FENCING } from './gather-bmcs.ts';
import { gatherWitness, obstacleLines, witnessToResume } from './gather-witness.ts';
import { ignoredOptionLines } from './ignored-options.ts';
import type { InitOptions } from './options.ts';
import { createSetupPorts, type SetupPorts } from './ports.ts';
import { drillWatchdogs } from './watchdog-drills.ts';

/** The time allowed for the cluster to form. The daemons diagnose a network fault within this time. */
const JOIN_TIMEOUT_MS: Millis = 40_000;

const MOST_GUESTS = 3;

/** Returns exit code 0 if every host has its files, every fence device works and the started nodes meet, and 1 otherwise. */
export async function initCommand(
  options: InitOptions,
  ports: SetupPorts = createSetupPorts(options.json !== true),
): Promise<number> {
  try {
    return await withShells(ports, (all) => setUp(options, all));
  } catch (error) {
    if (options.json === true)
      printJson({ ok: false, kind: 'error', error: explain(error), notes: ports.notes });
    throw error;
  }
}

async function setUp(options: InitOptions, ports: SetupPorts): Promise<number> {
  const shell = ports.open();
  const inventory = await readInventory(shell);
  if (!inventory.isRoot && options.dryRun !== true) throw new CliError('only root can set up a cluster');
  const own: SetupHost = { name: inventory.name, ips: [], reach: undefined, inventory, shell };
  const plan = await makePlan(options, own, ports);
  const output = options.json === true ? (): void => {} : print;
  const summary = fencingSummary(plan.config, ports.notes);
  if (options.dryRun === true) {
    const xml = withoutSecrets(plan.files.at(-1)?.text ?? '');
    if (options.json === true) printJson({ ok: true, changed: false, file: CLUSTER_FILE, xml, ...summary });
    return 0;
  }
  await storeDestinations(shell, plan);
  const picket = commandFile('picket');
  const outcomes: HostOutcome[] = [];
  for (const host of plan.hosts) {
    const outcome = await equip(host, plan, host.reach === undefined ? picket : 'picket');
    outcomes.push(outcome);
    output(hostLine(outcome));
    for (const problem of outcome.problems) output(`  ${problem.replaceAll('\n', '\n  ')}`);
  }
  for (const path of plan.missing) output(`cluster.xml refers to ${path}, but no host has that file`);
  const witness = await equipWitness(plan, outcomes);
  const fences = await testFences(plan, picket);
  if (fences.length > 0) output(pathTable(fences));
  // After a problem, the user decides again whether to start.
  const isClean =
    outcomes.every(({ problems }) => problems.length === 0) &&
    fences.every(({ ok }) => ok) &&
    witness?.failure === undefined;
  const wantsStart = options.start ?? (plan.isStartConfirmed === true && isClean ? true : undefined);
  const started = await startAll(wantsStart, plan, ports);
  const isTogether = started.nodes.length === plan.config.nodes.length;
  const { hasWaited, apart } = isTogether
    ? await waitForMembers(started.nodes)
    : { hasWaited: false, apart: [] };
  // Only a running cluster records a fence test, so the test is repeated. Otherwise `picket status` would ask for one.
  const isNew = isTogether && apart.length === 0 && (started.areNew || hasWaited);
  if (isNew && fences.every(({ ok }) => ok)) await testFences(plan, picket);
  const witnessProblem =
    witness?.failure ?? (isNew ? await (witness?.test() ?? testOmittedWitness(plan)) : undefined);
  const errors = [...apart, ...(witnessProblem === undefined ? [] : [witnessProblem])];
  const added = outcomes.flatMap(({ node, files }) => (files[CLUSTER_FILE] === 'written' ? node : []));
  const status = (): Promise<StatusDocument> => createControlClient(DEFAULT_SOCKET).status();
  const hosts = isTogether && errors.length === 0 ? plan.hosts : [];
  const drills = await drillWatchdogs({ config: plan.config, hosts, added, status }, options, ports);
  const succeeded =
    errors.length === 0 &&
    !drills.hasFailed &&
    plan.missing.length === 0 &&
    started.problems.length === 0 &&
    outcomes.every(({ files }) => Object.values(files).some((how) => how === 'written' || how === 'same')) &&
    outcomes.every(({ files }) => !Object.values(files).includes('other')) &&
    fences.every(({ ok }) => ok);
  if (options.json === true)
    printJson({
      ok: succeeded,
      changed:
        started.areNew ||
        Object.values(drills.results).includes('passed') ||
        outcomes.some(({ files }) => Object.values(files).includes('written')),
      file: CLUSTER_FILE,
      hosts: outcomes,
      fences,
      started: started.nodes,
      watchdogs: drills.results,
      ...summary,
      ...(errors.length > 0 && { error: stripVTControlCharacters(errors.join('\n')) }),
    });
  for (const problem of started.problems) output(oneLine(problem));
  if (apart.length > 0) {
    output(apart.join('\n'));
    return 1;
  }
  if (started.nodes.length > 0) output(`Picket is running on ${listed(started.nodes)}.`);
  const hasWitness = witness !== undefined && witnessProblem === undefined;
  if (witnessProblem !== undefined) output(witnessProblem);
  if (hasWitness)
    output(`The witness is running on ${witness.name}${isNew ? ', and responds to every node' : ''}.`);
  for (const line of nextSteps(plan, started.nodes, hasWitness)) output(line);
  await drills.finish();
  return succeeded ? 0 : 1;
}

/** Builds and shows the plan, and loads the IPMI drivers, on which cluster.xml depends. Throws CliError if the user declines it. */
async function makePlan(options: InitOptions, own: SetupHost, ports: SetupPorts): Promise<Plan> {
  const { asker, open, random } = ports;
  const output = options.json === true ? (): void => {} : print;
  const resume = async (from: SetupHost, known: readonly SetupHost[]): Promise<Plan> => {
    const existing = await existingClusterPlan(from, known, open, random);
    const witness = await witnessToResume(open, existing);
    const isReady = witness !== undefined && 'shell' in witness;
    for (const line of ignoredOptionLines(options, existing.config, isReady)) ports.report(line);
    if (isReady) ports.report(witnessPlan(witness));
    else if (witness !== undefined) for (const line of obstacleLines(witness)) ports.report(line);
    return withBmcWatchdogs({ ...existing, witness, isResumed: true }, options, ports);
  };
  if (has(own, CLUSTER_FILE)) {
    output(
      `${CLUSTER_FILE} already exists and will not be changed. Missing files will be copied to its nodes.`,
    );
    return resume(own, [own]);
  }
  const hosts = await gatherHosts(options, own, ports);
  const source = hosts.find((host) => has(host, CLUSTER_FILE));
  if (source !== undefined) {
    output(`${source.name} already has ${CLUSTER_FILE}, which will be copied to this host.`);
    return resume(source, hosts);
  }
  const old = hosts.find(({ inventory }) => inventory?.hasOldConfig === true);
  if (old !== undefined)
    throw new CliError(
      `${old.name} has /etc/cluster/cluster.conf, which Picket can use (see docs/migration-rgmanager.md). To start from scratch, move that file away first`,
    );
  const witness = await gatherWitness(options, hosts, ports);
  const propose = async (before?: ClusterAnswers): Promise<Proposal> =>
    showProposal(await gatherAnswers(options, hosts, ports, witness, before), hosts, witness, options, ports);
  let proposal = await propose();
  if (options.dryRun === true) return proposal.plan;
  let isStartConfirmed = false;
  if (options.yes !== true && asker !== undefined) {
    const decision = await confirmPlan(asker, proposal.answers, options.start !== false);
    if (decision === 'change') proposal = await propose(proposal.answers);
    const question = `Write this configuration to ${listed(hosts.map(({ name }) => name))}`;
    if (decision === 'no' || (decision === 'change' && !(await agrees(asker, question, true))))
      throw new CliError('canceled; nothing was changed');
    isStartConfirmed = decision === 'yes';
  }
  if (await applyBmcWatchdogs(proposal.changes, ports.report)) return { ...proposal.plan, isStartConfirmed };
  ports.report('cluster.xml is written without <bmc_timer>.');
  return { ...proposal.plain, isStartConfirmed };
}

interface Proposal {
  readonly answers: ClusterAnswers;
  readonly plan: Plan;
  /** The plan without <bmc_timer>, for the case that one of the `changes` fails. */
  readonly plain: Plan;
  readonly changes: readonly HostChange[];
}

async function showProposal(
  answers: ClusterAnswers,
  hosts: readonly SetupHost[],
  witness: Witness | undefined,
  options: InitOptions,
  { asker, random, report }: SetupPorts,
): Promise<Proposal> {
  if (witness !== undefined && 'shell' in witness) report(witnessPlan(witness));
  const plain = { ...(await firstPlan(answers, hosts, random)), witness };
  const hasBmc = hosts.some(({ inventory }) => inventory?.watchdogs.hasBmc === true);
  const wantsTimer = hasBmc && options.bmcWatchdog !== false;
  const changes = wantsTimer ? planBmcWatchdogs(plain.config, plain.hosts, report) : [];
  const plan =
    changes.length > 0
      ? { ...(await firstPlan({ ...answers, bmcWatchdog: true }, hosts, random)), witness }
      : plain;
  if (options.json !== true) printFile(withoutSecrets(plan.files.at(-1)?.text ?? ''));
  for (const node of answers.nodes)
    if (!hasFencing(node) && asker === undefined) printError(WITHOUT_FENCING(node.name));
  const fenced = answers.nodes.filter(hasFencing).map(({ name }) => name);
  if (options.json !== true) for (const line of powerLossLines(plan.config, fenced)) printError(line);
  return { answers, plan, plain, changes };
}

/** Lets later commands log in to each host in the same way. */
async function storeDestinations(shell: Shell, { config, hosts, witness }: Plan): Promise<void> {
  for (const host of hosts) {
    const ips = findNode(config.nodes, host.name)?.addresses.map(({ ip }) => ip) ?? [];
    if (host.shell !== undefined) await storeDestination(shell, ips, host.reach);
  }
  if (witness !== undefined && 'shell' in witness)
    await storeDestination(shell, [witness.address], witness.reach);
}

/** Loads the driver for the BMC timer on each host that may lack it, as after a reinstallation. */
async function withBmcWatchdogs(plan: Plan, options: InitOptions, ports: SetupPorts): Promise<Plan> {
  const hosts = plan.hosts.filter(({ inventory }) => inventory?.picket === 'installed');
  if (options.bmcWatchdog === false || plan.config.bmcTimer === undefined || hosts.length === 0) return plan;
  const changes = planBmcWatchdogs(plan.config, hosts, ports.report);
  if (options.dryRun !== true) await applyBmcWatchdogs(changes, ports.report);
  return plan;
}

function hostLine({ node, files, problems }: HostOutcome): string {
  const written = Object.keys(files).filter((path) => files[path] === 'written');
  const isThere = Object.values(files).includes('same');
  const what =
    written.length > 0
      ? `wrote ${listed(written)}`
      : isThere
        ? 'all files are already present'
        : 'nothing was written';
  return `${node}: ${what}${problems.length === 0 ? '; picket check found no problems' : ''}`;
}

async function startAll(
  wantsStart: boolean | undefined,
  { hosts }: Plan,
  { asker }: SetupPorts,
): Promise<{
  readonly nodes: readonly string[];
  readonly problems: readonly string[];
  readonly areNew: boolean;
}> {
  const running = hosts.filter(({ inventory }) => inventory?.picket === 'running').map(({ name }) => name);
  const idle = hosts.filter(
    ({ shell, inventory }) => shell !== undefined && inventory?.picket === 'installed',
  );
  const names = listed(idle.map(({ name }) => name));
  const isWanted =
    idle.length > 0 &&
    (wantsStart ??
      (asker !== undefined && (await agrees(asker, `Start Picket on ${names} now and at every boot`, true))));
  if (!isWanted) return { nodes: running, problems: [], areNew: false };
  const problems = (await Promise.all(idle.map(start))).filter((why) => why !== undefined);
  const areNew = problems.length === 0;
  return { nodes: areNew ? [...running, ...idle.map(({ name }) => name)] : running, problems, areNew };
}

/**
 * Waits until all nodes are in one view, so that the operator's next command finds a working cluster. If they do not
 * meet, `apart` holds the lines that explain why and how to continue.
 */
async function waitForMembers(
  nodes: readonly string[],
): Promise<{ readonly hasWaited: boolean; readonly apart: readonly string[] }> {
  const client = createControlClient(DEFAULT_SOCKET);
  const { hasWaited, causes } = await awaitMembers(nodes, JOIN_TIMEOUT_MS, () =>
    client.status().catch(() => undefined),
  );
  if (causes === undefined) return { hasWaited, apart: [] };
  const summary = `Picket was started on ${listed(nodes)}, but the nodes did not form a cluster.`;
  const next = 'The daemons keep running and connect as soon as the cause is fixed. Then run: picket init';
  return { hasWaited, apart: [summary, ...causes, next] };
}

/** Suggests the next commands, based on what was found on the hosts. */
export function nextSteps(
  { config, hosts }: Pick<Plan, 'config' | 'hosts'>,
  running: readonly string[],
  hasWitness: boolean,
): readonly string[] {
  const idle = hosts.filter(({ name }) => !running.includes(name)).map(({ name }) => name);
  const { witness } = config.quorum;
  const kept = new Set(config.services.map(({ name }) => name));
  const guests = new Set(
    hosts
      .flatMap(({ inventory }) => inventory?.guests ?? [])
      .filter((name) => !kept.has(name) && !isStandIn(name)),
  );
  const used = drbdResourcesOf(config);
  const resource = hosts.flatMap(({ inventory }) => inventory?.drbd ?? []).find((name) => !used.has(name));
  const steps: [command: string, why: string][] = [];
  const suggest = (command: string, why: string): void => void steps.push([command, why]);
  if (idle.length > 0) suggest('systemctl enable --now picket', `on ${listed(idle)}`);
  if (witness !== undefined && !hasWitness)
    suggest(`picket witness add ${witness.host}`, 'set up and test the witness');
  suggest('picket status', 'show problems and how to fix them');
  if (config.alerts === undefined) suggest('picket notify add', 'send alerts by mail, Slack or ntfy');
  else suggest('picket notify test', 'verify that alerts reach you');
  for (const name of [...guests].slice(0, MOST_GUESTS))
    suggest(`picket guest add ${name}`, 'add this libvirt guest to the cluster');
  if (resource === undefined) suggest('picket disk init DEVICE', 'set up replicated storage for new guests');
  else
    suggest(`picket guest add NAME --disk-drbd ${resource}`, 'add a guest whose disk is replicated by DRBD');
  suggest('picket service add', 'add an IP address, a file system, a web server or a database');
  suggest('picket drill NODE', 'verify that fencing works, with a real power-off');
  if (idle.length > 0 && config.nodes.some(hasSelfMethod))
    suggest('picket drill NODE --watchdog', 'test the watchdog of each host, which self-fencing requires');
  const wide = Math.max(...steps.map(([command]) => command.length));
  return ['Next:', ...steps.map(([command, why]) => `  ${command.padEnd(wide)}   ${why}`)];
}

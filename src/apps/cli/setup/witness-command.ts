/** `picket witness add|remove`: prepares the host of the witness over SSH, and performs the steps of `picket config apply`. */

import { readHost } from '#src/admin/setup/answers.ts';
import { CLUSTER_FILE, good } from '#src/admin/setup/cluster-files.ts';
import { hasSelfMethod } from '#src/admin/setup/edit-quorum.ts';
import { addWitness, removeSelfFencing, removeWitness } from '#src/admin/setup/edit-witness.ts';
import { reachNode, withShells } from '#src/admin/setup/hosts.ts';
import { commonRouter } from '#src/admin/setup/networks.ts';
import { fetchFiles } from '#src/admin/setup/place-files.ts';
import { deriveQuorum } from '#src/admin/setup/quorum-settings.ts';
import { chooseSelfFencing, unarmedWatchdogs } from '#src/admin/setup/self-fencing.ts';
import { storeDestination } from '#src/admin/setup/ssh-destinations.ts';
import {
  nodesWithoutWitness,
  silenceText,
  startWitness,
  witnessPlan,
} from '#src/admin/setup/start-witness.ts';
import { FORGET_CLUSTER, keysIn, uninstallWitness } from '#src/admin/setup/witness-host.ts';
import type { ControlClient } from '#src/api/client.ts';
import type { ConfigDocument } from '#src/api/types/config-results.ts';
import type { StepResult } from '#src/api/types/rolling.ts';
import {
  type ApplyOptions,
  type Change,
  planChange,
  planLines,
} from '#src/apps/cli/rolling/apply-command.ts';
import { reportResult } from '#src/apps/cli/rolling/steps.ts';
import { valid } from '#src/apps/cli/shared/ask.ts';
import { readHostname } from '#src/apps/cli/shared/hostname.ts';
import { CliError } from '#src/apps/cli/shared/run.ts';
import { print } from '#src/apps/cli/shared/terminal.ts';
import { oneLine } from '#src/base/safe-text.ts';
import type { EditedText } from '#src/base/xml/edit.ts';
import { listed } from '#src/conditions/format.ts';
import { assessPowerLoss, describePowerLoss } from '#src/config/fencing/power-loss.ts';
import { DEFAULT_DEVICE } from '#src/config/fencing/watchdog.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { findNode, isSameHost } from '#src/config/node-names.ts';
import { createFiles } from '#src/host/files.ts';
import { accepted } from '../rolling/steps.ts';
import { confirmChange } from './change.ts';
import { findConfiguredWitness, findWitness, type WitnessedCluster } from './gather-witness.ts';
import { createSetupPorts, type SetupPorts } from './ports.ts';
import { type DrillOptions, drillWatchdogs } from './watchdog-drills.ts';

export interface WitnessOptions extends ApplyOptions, DrillOptions {
  /** Undefined if it depends on the hosts' watchdogs. */
  readonly watchdogFallback?: boolean;
}

interface Session {
  readonly active: ConfigDocument;
  readonly config: ClusterConfig;
  readonly cluster: WitnessedCluster;
  readonly ports: SetupPorts;
  /** Prints the lines, unless the output is JSON. */
  readonly show: (...lines: readonly string[]) => void;
}

const DONE: StepResult = { state: 'done', message: 'cluster.xml is unchanged', problems: [] };
const UNCHANGED: Change = { result: DONE, plan: undefined, apply: async () => DONE };

const SLOW_WATCHDOG =
  'The <watchdog> has no lease, so a failover after a power loss takes longer than with the settings in docs/power-loss.md.';

/** Returns exit code 0 once the witness responds to every node, the new file is active, and the watchdogs are armed. */
export function witnessAddCommand(
  client: ControlClient,
  host: string,
  options: WitnessOptions,
): Promise<number> {
  const given = valid(readHost(host));
  return inSession(client, options, async (session) => {
    const { active, config, cluster, ports, show } = session;
    const witness = await findWitness(ports.open, given, cluster);
    const { address } = witness;
    refuseSecond(config, address);
    const notes: string[] = [];
    const isSelfFencing = await wantsSelfFencing(session, options, (text) => notes.push(text));
    const edited = valid(addWitness(active.text, config, address, isSelfFencing));
    const next = good(edited.text);
    if (isSelfFencing && next.watchdog?.lease === undefined) notes.push(SLOW_WATCHDOG);
    const plan = async (): Promise<Change> => {
      const request = { text: edited.text, name: CLUSTER_FILE, command: `witness add ${host}` };
      const message = `the witness ${address} was set up`;
      const change = await planChange(client, request, active, { ...options, message });
      // An unfinished change of the voters may be waiting for a new witness, which needs no new version.
      if (edited.diff.length === 0 && change.result.state === 'refused') return UNCHANGED;
      accepted(change.result);
      return change;
    };
    let change = await plan();
    // The witness may have been started manually.
    if ('why' in witness && (await silentNodes(session, change)).length > 0)
      throw new CliError(`${witness.why}. ${witness.remedy}`);
    for (const note of notes) ports.report(note);
    const details = {
      changed: false,
      witness: address,
      diff: edited.diff,
      powerLoss: assessPowerLoss(next),
      notes: ports.notes,
    };
    if ('shell' in witness) show(witnessPlan(witness));
    show(...changeLines([edited], change), ...powerLossLines(next));
    if (options.dryRun === true) return reportResult(change.result, options, details);
    await confirmChange(options, ports.asker);
    if ('shell' in witness) {
      await storeDestination(ports.open(), [address], witness.reach);
      const failure = await startWitness(witness, config, cluster.keys);
      if (failure !== undefined) throw unfinished(failure);
      change = await plan();
      const silent = await silentNodes(session, change);
      if (silent.length > 0) throw unfinished(await silenceText(witness, config, silent));
    }
    show(`The witness (${address}) responds to ${listed(testedNodes(session))}.`);
    const result = await change.apply();
    const problems = result.state === 'done' ? await unarmedWatchdogs(next, () => client.status()) : [];
    const hosts = result.state === 'done' && problems.length === 0 ? cluster.nodes : [];
    const setup = { config: next, hosts, added: [], status: () => client.status() };
    const drills = await drillWatchdogs(setup, options, ports);
    details.changed = change.plan !== undefined && result.state === 'done';
    const message = `${result.message}, but self-fencing does not work yet`;
    if (problems.length > 0 || drills.hasFailed)
      return reportResult({ state: 'refused', message, problems }, options, details);
    const code = reportResult(result, options, { ...details, watchdogs: drills.results });
    await drills.finish();
    return code;
  });
}

/** Returns exit code 0 once the file without the witness is active, even if the witness is unreachable. */
export function witnessRemoveCommand(client: ControlClient, options: WitnessOptions): Promise<number> {
  return inSession(client, options, async (session) => {
    const { active, config, cluster, ports, show } = session;
    const address = config.quorum.witness?.host;
    const { canSelfFence } = deriveQuorum({ nodes: config.nodes.length, hasWitness: false });
    const endsSelfFencing = !canSelfFence && address !== undefined;
    const bare = config.nodes.find((node) => hasSelfMethod(node) && node.fence.length === 1);
    if (endsSelfFencing && bare !== undefined)
      throw new CliError(
        `${bare.name} is fenced only by its watchdog, which requires the witness. To replace the witness, give the new host the same address and run: picket witness add ${address}`,
      );
    const router = commonRouter(cluster.nodes, [address]);
    // No node may rely on a timeout once a daemon uses the two-node rule, so the method goes in a change of its own.
    const first = endsSelfFencing
      ? valid(removeSelfFencing(active.text, config))
      : { text: active.text, diff: [] };
    const second = valid(removeWitness(first.text, good(first.text), router));
    const next = good(second.text);
    const plan = async ({ text }: EditedText, base: ConfigDocument): Promise<Change> => {
      const request = { text, name: CLUSTER_FILE, command: 'witness remove' };
      const change = await planChange(client, request, base, {
        ...options,
        message: 'the witness was removed',
      });
      accepted(change.result);
      return change;
    };
    let change = await plan(first.diff.length > 0 ? first : second, active);
    const details = {
      changed: false,
      witness: address ?? null,
      diff: [...first.diff, ...second.diff],
      powerLoss: assessPowerLoss(next),
      notes: ports.notes,
    };
    if (address === undefined && change.plan === undefined)
      return reportResult({ ...change.result, message: 'the cluster has no witness' }, options, details);
    await requireMembers(client, config);
    show(
      ...changeLines([first, second], first.diff.length > 0 ? undefined : change),
      ...powerLossLines(next),
    );
    if (address !== undefined)
      show(`${address}: stop picket-witness and delete its key, if the host is reachable`);
    if (options.dryRun === true) return reportResult(change.result, options, details);
    await confirmChange(options, ports.asker);
    if (first.diff.length > 0) {
      accepted(await change.apply());
      const base = await client.config.show();
      change = await plan(valid(removeWitness(base.text, good(base.text), router)), base);
    }
    const result = await change.apply();
    if (result.state === 'done' && address !== undefined) await stopWitness(session, address);
    return reportResult(result, options, { ...details, changed: result.state === 'done' });
  });
}

function inSession(
  client: ControlClient,
  { json }: WitnessOptions,
  work: (session: Session) => Promise<number>,
): Promise<number> {
  if (process.getuid?.() !== 0) throw new CliError('only root can change the witness of a cluster');
  return withShells(createSetupPorts(json !== true), async (ports) => {
    const active = await client.config.show();
    const config = good(active.text);
    const hostname = await readHostname(createFiles());
    const nodes = [];
    for (const node of config.nodes)
      nodes.push(await reachNode(ports.open, node, isSameHost(node.name, hostname)));
    const { auth } = config.heartbeat;
    const keys = keysIn((await fetchFiles(ports.open(), [auth]))[0]?.text);
    if (keys.length === 0)
      throw new CliError(`${auth} contains no valid key. For details, run: picket check`);
    const show = (...lines: readonly string[]): void => {
      if (json !== true) for (const line of lines) print(oneLine(line));
    };
    return work({ active, config, cluster: { nodes, name: config.name, keys }, ports, show });
  });
}

function refuseSecond({ nodes, quorum: { witness } }: ClusterConfig, address: string): void {
  if (witness !== undefined && witness.host !== address)
    throw new CliError(
      `the cluster already has the witness ${witness.host}. To replace it, first run: picket witness remove`,
    );
  const votes = nodes.reduce((sum, node) => sum + node.votes, 0);
  // Three nodes with self-fencing need a witness before they can become a pair.
  const preparesPair = nodes.length === 3 && nodes.some(hasSelfMethod);
  if (witness === undefined && votes % 2 === 1 && !preparesPair)
    throw new CliError(
      `a witness would not help, because the nodes have an odd number of votes (${votes}) and cannot tie`,
    );
}

async function wantsSelfFencing(
  { config, cluster }: Session,
  { watchdogFallback }: WitnessOptions,
  report: (text: string) => void,
): Promise<boolean> {
  const lacking = config.nodes.filter((node) => !hasSelfMethod(node)).map(({ name }) => name);
  if (watchdogFallback === false || lacking.length === 0) return false;
  return chooseSelfFencing(
    cluster.nodes.filter(({ name }) => lacking.includes(name)),
    {
      device: config.watchdog?.device ?? DEFAULT_DEVICE,
      isRequested: watchdogFallback === true,
      links: config.heartbeat.links.length,
      isFenced: (name) => (findNode(config.nodes, name)?.fence.length ?? 0) > 0,
    },
    report,
  );
}

function unfinished(cause: string): CliError {
  return new CliError(`${cause}\ncluster.xml was not changed. Fix the cause, and run the same command again`);
}

/** The prediction is omitted, because it would describe a witness that has not been started yet. */
function changeLines(edits: readonly EditedText[], change: Change | undefined): readonly string[] {
  const diffs = edits.flatMap(({ diff }) => (diff.length === 0 ? [] : ['cluster.xml:', ...diff]));
  return [...diffs, ...(change?.plan === undefined ? [] : planLines(change.plan))];
}

function powerLossLines(config: ClusterConfig): readonly string[] {
  return describePowerLoss(assessPowerLoss(config)).map(({ text }) => `${text}.`);
}

/** The daemons test a new witness in the preview of the change, and report a configured one in their status. */
async function silentNodes({ config, cluster }: Session, { plan }: Change): Promise<readonly string[]> {
  if (config.quorum.witness !== undefined) return nodesWithoutWitness(cluster.nodes);
  const tests = plan?.preview?.witness ?? [];
  const untested = config.nodes
    .map(({ name }) => name)
    .filter((name) => !tests.some(({ from }) => from === name));
  if (untested.length > 0) throw new CliError(`picketd on ${listed(untested)} did not test the witness`);
  return tests.filter(({ ok }) => !ok).map(({ from }) => from);
}

function testedNodes({ config, cluster }: Session): readonly string[] {
  const isNew = config.quorum.witness === undefined;
  return cluster.nodes.filter(({ shell }) => isNew || shell !== undefined).map(({ name }) => name);
}

/** The first of two changes would succeed without a node, but the second would not. */
async function requireMembers(client: ControlClient, { nodes }: ClusterConfig): Promise<void> {
  const { view } = await client.status();
  const absent = nodes.map(({ name }) => name).filter((name) => view?.members.includes(name) !== true);
  if (absent.length > 0)
    throw new CliError(
      `this change restarts picketd on every node, so ${listed(absent)} must first join the cluster`,
    );
}

/** Another cluster may have taken over the host, so only this cluster's files are deleted. */
async function stopWitness({ cluster, ports, show }: Session, address: string): Promise<void> {
  const witness = await findConfiguredWitness(ports.open, address, cluster);
  const why = 'shell' in witness ? await uninstallWitness(witness.shell) : witness.why;
  if (why === undefined) return show(`${address}: stopped picket-witness and deleted its key`);
  ports.report(`The witness (${address}) was not stopped: ${oneLine(why)}.`);
  ports.report(`  If it still has the key of this cluster, run there: ${FORGET_CLUSTER}`);
  ports.report('  If the host is lost, replace the key with: picket key rotate');
}

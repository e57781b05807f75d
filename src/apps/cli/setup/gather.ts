/** Collects the settings for the first cluster.xml from the options, the hosts and interactive prompts. */
import {
  type GivenHost,
  isProblem,
  type Problem,
  readHost,
  readIp,
  readName,
} from '#src/admin/setup/answers.ts';
import type { ClusterAnswers, NodeAnswers } from '#src/admin/setup/cluster-text.ts';
import { type OpenShell, reachHost, type SetupHost, type Witness } from '#src/admin/setup/hosts.ts';
import {
  commonRouter,
  heartbeatNetworks,
  replicationNetwork,
  type SharedNetwork,
} from '#src/admin/setup/networks.ts';
import { deriveQuorum } from '#src/admin/setup/quorum-settings.ts';
import { type Asker, askFor, valid } from '#src/apps/cli/shared/ask.ts';
import { listed } from '#src/conditions/format.ts';
import { readAddresses } from '#src/config/alerts.ts';
import { CliError } from '../shared/run.ts';
import type { FencingDeps } from './fencing-deps.ts';
import { gatherFencing } from './gather-fencing.ts';
import type { InitOptions } from './options.ts';

export interface GatherDeps extends FencingDeps {
  readonly open: OpenShell;
}

const DEFAULT_NAME = 'ha-cluster';

/** Determines the hosts from the options, or prompts for them. */
export async function gatherHosts(
  options: InitOptions,
  own: SetupHost,
  { asker, open }: Pick<GatherDeps, 'asker' | 'open'>,
): Promise<readonly SetupHost[]> {
  const given = (options.node ?? []).map((text) => valid(readHost(text), '--node'));
  const isOwn = ({ name }: GivenHost): boolean => name === own.name;
  const hosts: SetupHost[] = [{ ...own, ips: given.find(isOwn)?.ips ?? [] }];
  for (const one of given) if (!isOwn(one)) hosts.push(await joinHost(one, { asker, open }));
  if (asker === undefined || hosts.length > 1) return hosts;
  asker.print(`This host is ${own.name}.`);
  for (;;) {
    const question = 'Name or address of the second host (or several, separated by spaces)';
    const peers = await askFor(asker, question, undefined, (text) => readPeers(text, own.name));
    try {
      const joined: SetupHost[] = [];
      for (const peer of peers) joined.push(await joinHost(peer, { asker, open }));
      return [...hosts, ...joined];
    } catch (error) {
      if (!(error instanceof UnknownHost)) throw error;
      asker.print(`  ${error.message}`);
    }
  }
}

function readPeers(answer: string, own: string): readonly GivenHost[] | Problem {
  const peers: GivenHost[] = [];
  // Commas and spaces also separate the addresses in NAME=ADDRESS,ADDRESS.
  for (const text of answer.split(answer.includes('=') ? /\s+(?=[^\s,=]+=)/ : /[\s,]+/)) {
    const peer = readHost(text);
    if (isProblem(peer)) return peer;
    if (peer.name === own) return { problem: `${own} is this host` };
    if (peers.some(({ reach }) => reach === peer.reach)) return { problem: `${text} is listed twice` };
    peers.push(peer);
  }
  return peers;
}

/** The host name does not resolve. It is misspelled, or the host must be specified by address. */
class UnknownHost extends CliError {}

const UNKNOWN = /resolve hostname|name resolution|not known/i;

/** Inspects the host, and prompts for its name and address if it is unreachable. */
export async function joinHost(
  given: GivenHost,
  { asker, open }: Pick<GatherDeps, 'asker' | 'open'>,
): Promise<SetupHost> {
  const { reach, ips } = given;
  const found = await reachHost(open, given);
  if ('inventory' in found) {
    const { name } = found.inventory;
    if (given.name !== undefined && ips.length > 0 && given.name !== name)
      throw new CliError(
        `the host at ${reach} is named ${name}, not ${given.name}. A node name must match its host name`,
      );
    asker?.print(`  Connected to ${name}.`);
    // An address given without a name is only used to reach the host. It does not select a heartbeat network.
    return { name, reach, ips: given.name === undefined ? [] : ips, ...found };
  }
  if (ips.length === 0 && UNKNOWN.test(found.why))
    throw new UnknownHost(`unknown host ${reach} (${found.why}). Specify its address instead`, 2);
  const why = `cannot log in to ${reach} as root over SSH: ${found.why}`;
  const unreachable = { inventory: undefined, shell: undefined };
  asker?.print(`  ${why}. You can continue and copy the files there later.`);
  if (given.name !== undefined && ips.length > 0)
    return { name: given.name, reach: ips[0], ips, ...unreachable };
  if (asker === undefined)
    throw new CliError(
      `${why}. Verify that ssh root@${reach} works. To continue without SSH and copy the files there later, use --node NAME=ADDRESS`,
    );
  const name =
    given.name ??
    (await askFor(asker, 'Host name (the output of uname -n on that host)', undefined, readName));
  const known = ips.length > 0 ? ips : [await askFor(asker, `Address of ${name}`, undefined, readIp)];
  return { name, reach: known[0], ips: known, ...unreachable };
}

/**
 * Collects all settings, and prompts only for those without a default. If the user wants to change the result, it is passed
 * as `before`, and the other settings are prompted for. Without a terminal, it throws a CliError that lists all missing options.
 */
export async function gatherAnswers(
  options: InitOptions,
  hosts: readonly SetupHost[],
  deps: GatherDeps,
  witness?: Witness,
  before?: ClusterAnswers,
): Promise<ClusterAnswers> {
  // With --yes or --dry-run, there is no confirmation at which the user could change the defaults.
  const isFinal = before !== undefined || options.yes === true || options.dryRun === true;
  const asker = isFinal ? deps.asker : undefined;
  const missing =
    deps.asker === undefined && options.yes !== true && options.dryRun !== true ? ['--yes'] : [];
  if (hosts.length < 2) missing.push('--node ADDRESS of the second host');
  const networks = hosts.length < 2 ? [] : valid(heartbeatNetworks(hosts));
  const links =
    asker === undefined || options.node !== undefined
      ? networks
      : await chooseNetworks(asker, hosts, networks);
  const names = links.map((link) => link.name);
  if (options.replicationLink !== undefined && names.length > 0 && !names.includes(options.replicationLink))
    throw new CliError(
      `--replication-link: unknown network ${options.replicationLink}. Choose from: ${names.join(' ')}`,
      2,
    );
  const surroundings = { witness, links: links.length, before: before?.nodes };
  const fencing = await gatherFencing(options, hosts, surroundings, deps, missing);
  if (missing.length > 0) {
    const sorted = missing.toSorted((a, b) => Number(a === '--yes') - Number(b === '--yes'));
    throw new CliError(`cannot prompt without a terminal. Missing options: ${sorted.join(', ')}`, 2);
  }
  const nodes = hosts.map(({ name }, index): NodeAnswers => {
    const ips = links.map((link) => link.ips[index] ?? '');
    return { name, ips, ...fencing.of(name) };
  });
  const replicationLink = chooseReplicationLink(options, hosts, links, nodes, deps);
  const { needsPingTarget } = deriveQuorum({ nodes: hosts.length, hasWitness: witness !== undefined });
  const ping = needsPingTarget ? await gatherPing(options, hosts, nodes, asker) : undefined;
  const name =
    options.name !== undefined || asker === undefined
      ? valid(readName(options.name ?? DEFAULT_NAME), '--name')
      : await askFor(asker, 'Cluster name', DEFAULT_NAME, readName);
  return {
    name,
    links: names,
    replicationLink,
    nodes,
    ping,
    witness: witness?.address,
    watchdog: fencing.watchdog,
    alertMail: await gatherAlertMail(options, before && asker),
  };
}

/** A single link needs no role. */
function chooseReplicationLink(
  { replicationLink }: InitOptions,
  hosts: readonly SetupHost[],
  links: readonly SharedNetwork[],
  nodes: readonly NodeAnswers[],
  { report }: GatherDeps,
): string | undefined {
  if (replicationLink !== undefined || links.length < 2) return replicationLink;
  const name = replicationNetwork(
    links,
    hosts.map(({ inventory }) => inventory),
    nodes.flatMap(({ bmc }) => bmc?.ip ?? []),
  );
  const ips = links.find((link) => link.name === name)?.ips;
  report(
    ips === undefined
      ? 'No private network was detected, because every network is on a bridge. To select one for replication and migration, use --replication-link.'
      : `Replication and migration will use ${name} (${listed(ips)}). To select another network, use --replication-link.`,
  );
  return name;
}

async function chooseNetworks(
  asker: Asker,
  hosts: readonly SetupHost[],
  networks: readonly SharedNetwork[],
): Promise<readonly SharedNetwork[]> {
  for (const { name, ips } of networks)
    asker.print(`  ${name}: ${hosts.map((host, index) => `${host.name} ${ips[index]}`).join(', ')}`);
  if (networks.length < 2) return networks;
  const all = networks.map(({ name }) => name).join(' ');
  return askFor<readonly SharedNetwork[]>(
    asker,
    'Heartbeat networks (preferably on separate switches)',
    all,
    (answer) => {
      const names = answer.split(/[\s,]+/);
      const unknown = names.find((name) => !networks.some((network) => network.name === name));
      return unknown === undefined
        ? networks.filter(({ name }) => names.includes(name))
        : { problem: `unknown network ${unknown}. Choose from: ${all}` };
    },
  );
}

/** Finds a router that both nodes can ping. A node that cannot reach the router lets its peer fence first. */
async function gatherPing(
  { ping }: InitOptions,
  hosts: readonly SetupHost[],
  nodes: readonly NodeAnswers[],
  asker: Asker | undefined,
): Promise<string | undefined> {
  if (ping === false) return undefined;
  if (typeof ping === 'string') return valid(readIp(ping), '--ping');
  const router = commonRouter(
    hosts,
    nodes.flatMap(({ ips, bmc }) => [...ips, bmc?.ip]),
  );
  if (asker === undefined) return router;
  const question =
    'Router that both nodes can ping to detect isolation (see docs/other-setups.md; - for none)';
  const answer = await askFor(asker, question, router ?? '-', (text) => (text === '-' ? text : readIp(text)));
  return answer === '-' ? undefined : answer;
}

/** Determines the recipients of a new cluster's alerts. */
export async function gatherAlertMail(
  { alertMail }: InitOptions,
  asker: Asker | undefined,
): Promise<string | undefined> {
  if (alertMail !== undefined) return valid<string>(readAddresses(alertMail.join(' ')), '--alert-mail');
  if (asker === undefined) return undefined;
  const question =
    'Email address for alerts (needs sendmail; press Enter for none, or to add Slack or ntfy later)';
  const answer = await askFor<string>(asker, question, undefined, (text) =>
    text === '' ? '' : readAddresses(text),
  );
  return answer === '' ? undefined : answer;
}

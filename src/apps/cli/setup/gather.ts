/** Finds out what the first cluster.xml needs: from options, from the hosts themselves, and for the rest from a person. */
import {
  type GivenHost,
  isProblem,
  type Problem,
  readHost,
  readIp,
  readName,
} from '#src/apps/setup/answers.ts';
import type { ClusterAnswers, NodeAnswers } from '#src/apps/setup/cluster-text.ts';
import { heartbeatNetworks, type SharedNetwork } from '#src/apps/setup/networks.ts';
import { CliError } from '../run.ts';
import { type Asker, askFor } from './ask.ts';
import { type BmcDeps, gatherBmcs } from './gather-bmcs.ts';
import { type OpenShell, reachHost, type SetupHost } from './hosts.ts';
import type { InitOptions } from './options.ts';

export interface GatherDeps extends BmcDeps {
  readonly open: OpenShell;
}

const DEFAULT_NAME = 'ha-cluster';

/** The other hosts: as given, else as answered. */
export async function gatherHosts(
  options: InitOptions,
  own: SetupHost,
  { asker, open }: Pick<GatherDeps, 'asker' | 'open'>,
): Promise<readonly SetupHost[]> {
  const given = (options.node ?? []).map((text) => must(readHost(text), '--node'));
  const isOwn = ({ name }: GivenHost): boolean => name === own.name;
  const hosts: SetupHost[] = [{ ...own, ips: given.find(isOwn)?.ips ?? [] }];
  for (const one of given) if (!isOwn(one)) hosts.push(await joinHost(one, { asker, open }));
  if (asker === undefined || hosts.length > 1) return hosts;
  asker.say(`This host is ${own.name}.`);
  for (;;) {
    const isFirst = hosts.length === 1;
    const question = isFirst ? 'Name or address of the other host' : 'Another host (Enter: no more)';
    const answer = await askFor(asker, question, undefined, (text) => {
      if (text === '' && !isFirst) return 'no more';
      const host = readHost(text);
      const isKnown = hosts.some(({ name, reach }) => text === name || text === reach);
      return isKnown ? { problem: `${text} is here already` } : host;
    });
    if (typeof answer === 'string') return hosts;
    try {
      hosts.push(await joinHost(answer, { asker, open }));
    } catch (error) {
      if (!(error instanceof UnknownHost)) throw error;
      asker.say(`  ${error.message}`);
    }
  }
}

/** Nobody knows a host of that name: a typing error, or one that has to be given by its address. */
class UnknownHost extends CliError {}

const UNKNOWN = /resolve hostname|name resolution|not known/i;

/** Asks the host itself; a person for what it does not tell. */
export async function joinHost(
  given: GivenHost,
  { asker, open }: Pick<GatherDeps, 'asker' | 'open'>,
): Promise<SetupHost> {
  const { reach, ips } = given;
  const found = await reachHost(open, given);
  if ('look' in found) {
    const { name } = found.look;
    if (given.name !== undefined && ips.length > 0 && given.name !== name)
      throw new CliError(
        `the host at ${reach} is called ${name}, not ${given.name}; nodes have the names of their hosts`,
      );
    asker?.say(`  ${name} answers.`);
    // An address alone only said where the host is.
    return { name, reach, ips: given.name === undefined ? [] : ips, ...found };
  }
  if (ips.length === 0 && UNKNOWN.test(found.why))
    throw new UnknownHost(`there is no host ${reach} (${found.why}): give its address`, 2);
  const why = `root can't log in to ${reach} by ssh: ${found.why}`;
  if (asker === undefined && (given.name === undefined || ips.length === 0))
    throw new CliError(`${why}. Write --node NAME=ADDRESS, and the files can be copied there later`);
  asker?.say(`  ${why}. Go on without; the files can be copied there later.`);
  const name =
    given.name ?? (await askFor(must(asker), 'Its name, as uname -n says there', undefined, readName));
  const known = ips.length > 0 ? ips : [await askFor(must(asker), `Address of ${name}`, undefined, readIp)];
  return { name, reach: known[0], ips: known, look: undefined, shell: undefined };
}

/** All answers. Throws CliError with every option that is missing where nobody can be asked. */
export async function gatherAnswers(
  options: InitOptions,
  hosts: readonly SetupHost[],
  deps: GatherDeps,
): Promise<ClusterAnswers> {
  const { asker } = deps;
  const missing: string[] = [];
  if (hosts.length < 2) missing.push('--node ADDRESS of the other host');
  const networks = hosts.length < 2 ? [] : must(heartbeatNetworks(hosts));
  const links =
    asker === undefined || options.node !== undefined
      ? networks
      : await chooseNetworks(asker, hosts, networks);
  const witness = options.witness === undefined ? undefined : must(readIp(options.witness), '--witness');
  const bmcs = await gatherBmcs(options, hosts, witness !== undefined, deps, missing);
  if (asker === undefined && options.yes !== true && options.dryRun !== true) missing.push('--yes');
  if (missing.length > 0)
    throw new CliError(`there is no terminal to ask at; missing: ${missing.join(', ')}`, 2);
  const nodes = hosts.map(({ name }, index): NodeAnswers => {
    const ips = links.map((link) => link.ips[index] ?? '');
    return { name, ips, bmc: bmcs.of.get(name) };
  });
  const ping =
    witness === undefined && hosts.length === 2 ? await gatherPing(options, hosts, nodes, asker) : undefined;
  const name =
    options.name !== undefined || asker === undefined
      ? must(readName(options.name ?? DEFAULT_NAME), '--name')
      : await askFor(asker, 'Name of the cluster', DEFAULT_NAME, readName);
  return { name, links: links.map((link) => link.name), nodes, ping, witness, watchdog: bmcs.watchdog };
}

async function chooseNetworks(
  asker: Asker,
  hosts: readonly SetupHost[],
  networks: readonly SharedNetwork[],
): Promise<readonly SharedNetwork[]> {
  for (const { name, ips } of networks)
    asker.say(`  ${name}: ${hosts.map((host, index) => `${host.name} ${ips[index]}`).join(', ')}`);
  if (networks.length < 2) return networks;
  const all = networks.map(({ name }) => name).join(' ');
  return askFor<readonly SharedNetwork[]>(
    asker,
    'Networks for heartbeats, at best over separate switches',
    all,
    (answer) => {
      const names = answer.split(/[\s,]+/);
      const unknown = names.find((name) => !networks.some((network) => network.name === name));
      return unknown === undefined
        ? networks.filter(({ name }) => names.includes(name))
        : { problem: `there is no ${unknown}; choose from ${all}` };
    },
  );
}

/** A router that both of two nodes have: one that finds itself cut off lets the other one go first. */
async function gatherPing(
  { ping }: InitOptions,
  hosts: readonly SetupHost[],
  nodes: readonly NodeAnswers[],
  asker: Asker | undefined,
): Promise<string | undefined> {
  if (ping === false) return undefined;
  if (typeof ping === 'string') return must(readIp(ping), '--ping');
  const taken = new Set(nodes.flatMap(({ ips, bmc }) => [...ips, bmc?.ip]));
  const [first, ...others] = hosts.flatMap(({ look }) => (look === undefined ? [] : [look.gateways]));
  const router = first?.find((ip) => !taken.has(ip) && others.every((list) => list.includes(ip)));
  if (asker === undefined) return router;
  const question = 'A router that both reach, to tell who is cut off (docs/witness.md; - for none)';
  const answer = await askFor(asker, question, router ?? '-', (text) => (text === '-' ? text : readIp(text)));
  return answer === '-' ? undefined : answer;
}

/** The value; a problem with it becomes the error of the command. */
function must<T>(found: T | Problem | undefined, option = ''): T {
  if (found === undefined) throw new CliError('there is no terminal to ask at', 2);
  if (isProblem(found)) throw new CliError(`${option === '' ? '' : `${option}: `}${found.problem}`, 2);
  return found;
}

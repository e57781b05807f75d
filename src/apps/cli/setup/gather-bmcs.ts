/** Finds out how each node can be switched off: its management controller, tried as soon as it is known. */
import { type Problem, perNode, readAgent, readIp } from '#src/apps/setup/answers.ts';
import type { BmcAnswers } from '#src/apps/setup/cluster-text.ts';
import type { TriedBmc } from '#src/apps/setup/try-device.ts';
import { CliError } from '../run.ts';
import { type Asker, agrees, askFor } from './ask.ts';
import type { SetupHost } from './hosts.ts';
import type { BmcOptions } from './options.ts';

export type TryBmc = (node: string, bmc: BmcAnswers) => Promise<TriedBmc>;

export interface BmcDeps {
  /** Undefined if the command is not interactive. */
  readonly asker: Asker | undefined;
  readonly tryBmc: TryBmc;
  /** Reads a password from a file; `-` is standard input. */
  readonly readSecret: (path: string) => Promise<string>;
}

interface Bmcs {
  /** By the node's name; none for a node that nothing can switch off. */
  readonly of: ReadonlyMap<string, BmcAnswers>;
  /** Nodes without one are reset by their own watchdogs. */
  readonly watchdog: boolean;
}

const AGENT = 'fence_ipmi';

/** Adds the options that are missing to `missing` where nobody can be asked. */
export async function gatherBmcs(
  options: BmcOptions,
  hosts: readonly SetupHost[],
  hasWitness: boolean,
  deps: BmcDeps,
  missing: string[],
): Promise<Bmcs> {
  const of = new Map<string, BmcAnswers>();
  const given = await givenBmcs(options, hosts, deps);
  const watchdog = options.watchdog === true;
  if (watchdog && hosts.length === 2 && !hasWitness)
    throw new CliError(
      '--watchdog counts on a majority: of two nodes, that takes a --witness on a third host (docs/witness.md)',
      2,
    );
  const unwatched = watchdog ? hosts.find(({ look }) => look?.hasWatchdog === false) : undefined;
  if (unwatched !== undefined)
    throw new CliError(`--watchdog: ${unwatched.name} has no /dev/watchdog (docs/fencing.md)`);
  /** The node that has this controller: a second one with it would be switched off in its place. */
  const ownerOf = (ip: string | undefined): string | undefined =>
    [...of].find(([, bmc]) => bmc.ip === ip)?.[0];
  let before: BmcAnswers | undefined;
  for (const { name, reach } of hosts) {
    const known = given.get(name) ?? {};
    const owner = ownerOf(known.ip);
    if (owner !== undefined) throw new CliError(`${known.ip} is the BMC of ${owner}, not of ${name}`, 2);
    // A controller that the host has told of is of no use without a login.
    const isUsable = known.ip !== undefined && (known.user ?? known.password) !== undefined;
    if (!isUsable && (options.fencing === false || watchdog)) continue;
    if (deps.asker === undefined) {
      const lacking = lackingOptions(name, known);
      missing.push(...lacking.filter((option) => !missing.includes(option)));
      if (lacking.length === 0) of.set(name, known as BmcAnswers);
      continue;
    }
    const bmc = await askForBmc(
      { ...deps, asker: deps.asker },
      { name, isHere: reach === undefined, ownerOf },
      known,
      before,
    );
    if (bmc !== undefined) of.set(name, bmc);
    else if (!(await goesWithout(deps.asker, name))) throw new CliError('nothing was changed');
    before = bmc ?? before;
  }
  return { of, watchdog };
}

async function givenBmcs(
  options: BmcOptions,
  hosts: readonly SetupHost[],
  deps: BmcDeps,
): Promise<ReadonlyMap<string, Partial<BmcAnswers>>> {
  const { bmc = [], bmcAgent = [], bmcUser = [], bmcPasswordFile = [] } = options;
  const names = hosts.map(({ name }) => name);
  const [only] = names;
  // Where only one node is meant, it needs no name.
  if (names.length === 1 && bmc.length === 1 && !bmc[0]?.includes('='))
    return givenBmcs({ ...options, bmc: [`${only}=${bmc[0]}`] }, hosts, deps);
  const stray = bmc.find((value) => !names.some((name) => value.startsWith(`${name}=`)));
  if (stray !== undefined)
    throw new CliError(`--bmc takes NODE=ADDRESS with one of ${names.join(', ')}, not ${stray}`, 2);
  const [addresses, agents, users, files] = [bmc, bmcAgent, bmcUser, bmcPasswordFile].map((each) =>
    perNode(each, names),
  );
  const found = new Map<string, Partial<BmcAnswers>>();
  for (const { name, look } of hosts) {
    const address = addresses?.of(name);
    const ip = address === undefined ? look?.bmc : readIp(address);
    if (typeof ip === 'object') throw new CliError(`--bmc: ${ip.problem}`, 2);
    const agent = readAgent(agents?.of(name) ?? AGENT);
    if (typeof agent === 'object') throw new CliError(`--bmc-agent: ${agent.problem}`, 2);
    const user = users?.of(name);
    const file = files?.of(name);
    const password = file === undefined ? undefined : await deps.readSecret(file);
    found.set(name, {
      agent,
      ...(ip !== undefined && { ip }),
      ...(user !== undefined && { user }),
      ...(password !== undefined && { password }),
    });
  }
  return found;
}

function lackingOptions(node: string, { ip, user, password }: Partial<BmcAnswers>): readonly string[] {
  return [
    ...(ip === undefined ? [`--bmc ${node}=ADDRESS (or --no-fencing)`] : []),
    ...(user === undefined ? ['--bmc-user USER'] : []),
    ...(password === undefined ? ['--bmc-password-file FILE'] : []),
  ];
}

interface Asked {
  readonly name: string;
  readonly isHere: boolean;
  readonly ownerOf: (ip: string) => string | undefined;
}

/** Asks for what is not known, and again when the device refuses it. Undefined: the node has none. */
async function askForBmc(
  { asker, tryBmc }: BmcDeps & { readonly asker: Asker },
  { name: node, isHere, ownerOf }: Asked,
  known: Partial<BmcAnswers>,
  before: BmcAnswers | undefined,
): Promise<BmcAnswers | undefined> {
  const readController = (text: string): string | Problem => {
    const ip = readIp(text);
    const owner = typeof ip === 'string' ? ownerOf(ip) : undefined;
    return owner === undefined ? ip : { problem: `${text} is the BMC of ${owner}` };
  };
  let proposal: Partial<BmcAnswers> = known;
  for (let isFirst = true; ; isFirst = false) {
    const isAsked = (value: string | undefined): boolean => value === undefined || !isFirst;
    const address =
      isAsked(known.ip) || known.user === undefined
        ? await askFor(asker, `Address of ${node}'s BMC (- if it has none)`, proposal.ip, (text) =>
            text === '-' ? text : readController(text),
          )
        : (known.ip ?? '');
    if (address === '-') return undefined;
    const user = isAsked(known.user)
      ? await askFor(asker, '  user', proposal.user ?? before?.user ?? 'admin', (text) => text)
      : (known.user ?? '');
    const password = isAsked(known.password)
      ? await askForPassword(asker, node, before)
      : (known.password ?? '');
    const bmc = { agent: known.agent ?? AGENT, ip: address, user, password };
    const { ok, why, power, right, privilege } = await tryBmc(node, bmc);
    if (ok && right !== 'no') {
      asker.say(`  It answers: the power of ${node} is ${power ?? 'not told'}.`);
      return bmc;
    }
    asker.say(ok ? `  ${user} has the privilege ${privilege}, and switching takes OPERATOR.` : `  ${why}`);
    if (!ok && isHere)
      asker.say('  Some do not answer the host that they are in; the other one tries it later.');
    if (await agrees(asker, '  Keep it all the same', false)) return bmc;
    proposal = bmc;
  }
}

async function askForPassword(asker: Asker, node: string, before: BmcAnswers | undefined): Promise<string> {
  for (;;) {
    const same = before === undefined ? '' : ', Enter for the same as before';
    const password = await asker.secret(`  password (not shown${same})`);
    if (password !== '') return password;
    if (before !== undefined) return before.password;
    asker.say(`  ${node}'s BMC needs a password`);
  }
}

/** Says what it means that nothing can switch a node off: no cluster can make that good. */
async function goesWithout(asker: Asker, node: string): Promise<boolean> {
  asker.say(WITHOUT_FENCING(node));
  return agrees(asker, `Go on, with ${node} confirmed by hand`, false);
}

export const WITHOUT_FENCING = (node: string): string =>
  `When ${node} falls silent, nobody can prove that it is off, and what ran there starts nowhere else. The choices (docs/fencing.md):
  a power switch   another fence agent, such as fence_apc_snmp: add it to cluster.xml afterwards
  watchdogs        each host resets itself when it has lost the others: --watchdog, with three nodes, or two and a --witness
  by hand          its services wait until you have made sure that it is off, and type: picket confirm-down ${node}`;

/** Determines how each node can be fenced, and tests each BMC as soon as its settings are known. */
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
  /** BMC settings by node name. Nodes without a BMC have no entry. */
  readonly of: ReadonlyMap<string, BmcAnswers>;
  /** Whether nodes without a BMC use watchdog self-fencing. */
  readonly watchdog: boolean;
}

const AGENT = 'fence_ipmi';

/** In non-interactive mode, required options that were not given are added to `missing`. */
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
      '--watchdog requires a majority, so a two-node cluster also needs a --witness on a third host (see docs/witness.md)',
      2,
    );
  const unwatched = watchdog ? hosts.find(({ inventory }) => inventory?.hasWatchdog === false) : undefined;
  if (unwatched !== undefined)
    throw new CliError(`--watchdog: ${unwatched.name} has no /dev/watchdog (see docs/watchdog.md)`);
  /** The node that already uses this BMC. If two nodes shared it, fencing would power off the wrong one. */
  const ownerOf = (ip: string | undefined): string | undefined =>
    [...of].find(([, bmc]) => bmc.ip === ip)?.[0];
  let before: BmcAnswers | undefined;
  for (const { name, reach } of hosts) {
    const known = given.get(name) ?? {};
    const owner = ownerOf(known.ip);
    if (owner !== undefined) throw new CliError(`${known.ip} is the BMC of ${owner}, not of ${name}`, 2);
    // A detected BMC is unusable without credentials.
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
    else if (!(await confirmNoFencing(deps.asker, name))) throw new CliError('canceled; nothing was changed');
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
  // The node name is optional if there is only one node.
  if (names.length === 1 && bmc.length === 1 && !bmc[0]?.includes('='))
    return givenBmcs({ ...options, bmc: [`${only}=${bmc[0]}`] }, hosts, deps);
  const stray = bmc.find((value) => !names.some((name) => value.startsWith(`${name}=`)));
  if (stray !== undefined)
    throw new CliError(
      `--bmc requires NODE=ADDRESS, where NODE is one of ${names.join(', ')}, not ${stray}`,
      2,
    );
  const [addresses, agents, users, files] = [bmc, bmcAgent, bmcUser, bmcPasswordFile].map((each) =>
    perNode(each, names),
  );
  const found = new Map<string, Partial<BmcAnswers>>();
  for (const { name, inventory } of hosts) {
    const address = addresses?.of(name);
    const ip = address === undefined ? inventory?.bmc : readIp(address);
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

/** Prompts for missing settings, and again if the BMC rejects them. Returns undefined if the node has no BMC. */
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
      asker.print(`  The BMC responds. The power state of ${node} is ${power ?? 'unknown'}.`);
      return bmc;
    }
    asker.print(
      ok ? `  ${user} has the ${privilege} privilege, but power control requires OPERATOR.` : `  ${why}`,
    );
    if (!ok && isHere)
      asker.print('  Some BMCs are unreachable from their own host. The peer will test this BMC later.');
    if (await agrees(asker, '  Keep these settings anyway', false)) return bmc;
    proposal = bmc;
  }
}

async function askForPassword(asker: Asker, node: string, before: BmcAnswers | undefined): Promise<string> {
  for (;;) {
    const same = before === undefined ? '' : '; press Enter to reuse the previous one';
    const password = await asker.secret(`  password (not shown${same})`);
    if (password !== '') return password;
    if (before !== undefined) return before.password;
    asker.print(`  ${node}'s BMC requires a password`);
  }
}

/** Explains the consequences of running a node without fencing, and asks for confirmation. */
async function confirmNoFencing(asker: Asker, node: string): Promise<boolean> {
  asker.print(WITHOUT_FENCING(node));
  return agrees(asker, `Continue with manual fencing for ${node}`, false);
}

export const WITHOUT_FENCING = (node: string): string =>
  `If ${node} stops responding, Picket cannot confirm that it is off, so its services will not start on another node. The options are (see docs/fencing.md):
  power switch   add another fence agent, such as fence_apc_snmp, to cluster.xml later
  watchdog       each host resets itself when it loses contact: use --watchdog, with three nodes, or two and a --witness
  manual         the services wait until you verify that the node is off and run: picket confirm-down ${node}`;

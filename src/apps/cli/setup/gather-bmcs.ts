/** Determines the BMC of each node, and tests it as soon as its settings are known. */
import { type Problem, readIp } from '#src/admin/setup/answers.ts';
import type { GivenBmc } from '#src/admin/setup/detect-bmc.ts';
import { type Detection, detectBmc } from '#src/admin/setup/detect-bmc.ts';
import type { SetupHost } from '#src/admin/setup/hosts.ts';
import { type BmcAnswers, passwordFile } from '#src/admin/setup/node-fencing.ts';
import { protocolOf } from '#src/admin/setup/protocols.ts';
import { type Asker, agrees, askFor } from '#src/apps/cli/shared/ask.ts';
import { CliError } from '../shared/run.ts';
import { askForAllBmcs, type KnownBmc } from './ask-all-bmcs.ts';
import type { FencingDeps } from './fencing-deps.ts';
import { givenBmcs } from './given-bmcs.ts';
import type { FencingOptions } from './options.ts';
import { trusted, workingMethods } from './test-bmc.ts';

interface BmcDeps extends FencingDeps {
  /** The hosts join a cluster that exists. If one of them failed and could not be fenced, no service would start. */
  readonly isAdding?: boolean;
}

interface Context extends BmcDeps {
  readonly options: FencingOptions;
  readonly hosts: readonly SetupHost[];
}

/**
 * Returns the BMCs by node name. `withPdu` lists the nodes that can be fenced without one. In non-interactive mode,
 * required options that were not given are added to `missing`, and no BMC is contacted unless that list is empty.
 */
export async function gatherBmcs(
  options: FencingOptions,
  hosts: readonly SetupHost[],
  withPdu: readonly string[],
  deps: BmcDeps,
  missing: string[],
): Promise<ReadonlyMap<string, BmcAnswers>> {
  const context = { ...deps, options, hosts };
  const { asker } = deps;
  const wanted = (await givenBmcs(options, hosts, deps)).filter(({ host, ip, user, password }) => {
    const hasLogin = (user ?? password) !== undefined;
    // A detected BMC is unusable without credentials.
    if (options.fencing === false || options.watchdog === true) return hasLogin && ip !== undefined;
    return hasLogin || asker !== undefined || options.bmc !== undefined || !withPdu.includes(host.name);
  });
  // If two nodes shared a BMC, fencing would power off the wrong one.
  for (const { host, ip } of wanted) {
    const owner = wanted.find((other) => other.ip === ip)?.host;
    if (ip !== undefined && owner !== host)
      throw new CliError(`${ip} is the BMC of ${owner?.name}, not of ${host.name}`, 2);
  }
  if (asker === undefined) {
    missing.push(...new Set(wanted.flatMap(lackingOptions)));
    return missing.length > 0 ? new Map() : verifyAll(wanted, context);
  }
  const found = new Map<string, BmcAnswers>();
  const all = wanted.length > 1 ? await askForAllBmcs(wanted, hosts, { ...deps, asker }) : wanted;
  for (const given of all) {
    const { name } = given.host;
    const bmc = await askForBmc(withoutCorrectedLogin(given, all, found), found, { ...context, asker });
    if (bmc !== undefined) found.set(name, bmc);
    else if (!withPdu.includes(name) && options.watchdogFallback !== true)
      await confirmNoFencing(asker, name);
  }
  return found;
}

/** A login that had to be corrected for another BMC is probably a typo, and failed logins may lock the account. */
function withoutCorrectedLogin(
  given: KnownBmc,
  all: readonly KnownBmc[],
  found: ReadonlyMap<string, BmcAnswers>,
): KnownBmc {
  const isCorrected = all.some(({ host, user, password }) => {
    const used = found.get(host.name);
    if (used === undefined || password === undefined) return false;
    const isShared = user === given.user && password === given.password;
    return isShared && (used.password !== password || used.user !== (user ?? used.user));
  });
  return isCorrected ? { ...given, user: undefined, password: undefined } : given;
}

function lackingOptions({ host, ip, user, password }: GivenBmc): readonly string[] {
  return [
    ...(ip === undefined ? [`--bmc ${host.name}=ADDRESS (or --no-fencing)`] : []),
    ...(user === undefined ? ['--bmc-user USER'] : []),
    ...(password === undefined ? ['--bmc-password-file FILE'] : []),
  ];
}

/** Detects concurrently, but logs in to one BMC at a time, so that the findings are reported in order. */
async function verifyAll(
  wanted: readonly GivenBmc[],
  context: Context,
): Promise<ReadonlyMap<string, BmcAnswers>> {
  const detected = await Promise.all(
    wanted.map(async (given) => ({
      given,
      detection: await detectBmc(given, given.ip ?? '', context.hosts, context.probe),
    })),
  );
  const found = new Map<string, BmcAnswers>();
  for (const { given, detection } of detected)
    found.set(given.host.name, await verify(given, detection, context));
  return found;
}

async function verify(
  { host: { name: node }, ip = '', user = '', password = '' }: GivenBmc,
  { probe, candidates, untested, responds, lines }: Detection,
  { report, isAdding }: Context,
): Promise<BmcAnswers> {
  for (const line of lines) report(line);
  // An agent with an unknown protocol, or a BMC that ignores the detection, may still pass the test.
  const all =
    isAdding && untested && candidates.length === 0 ? [{ ...untested, unconfirmed: undefined }] : candidates;
  const bmc = { ip, user, password, methods: await trusted(all, undefined, report) };
  const methods = await workingMethods(node, bmc, probe, report);
  if (methods.length > 0) return { ...bmc, methods };
  const failure = `cannot fence ${node} through its BMC (${ip}) with these settings`;
  const method = bmc.methods[0] ?? untested;
  if (method === undefined || isAdding) throw new CliError(`${failure}; nothing was changed`);
  // This is not an error, because a script may create the account or enable the protocol afterward.
  if (responds)
    report(
      `Warning: ${failure}. ${method.agent} is configured anyway.\n  Correct the BMC's settings, or the password in ${passwordFile(`bmc-${node}`)} on every node. Then run: picket fence ${node} --test`,
    );
  else if (protocolOf(method.agent) !== undefined) report(`  ${method.agent} is configured without a test.`);
  return { ...bmc, methods: [method] };
}

/** Prompts for missing settings, and again if the BMC rejects them. Returns undefined if the node has no BMC. */
async function askForBmc(
  known: KnownBmc,
  others: ReadonlyMap<string, BmcAnswers>,
  { asker, report, options, hosts, probe: local }: Context & { readonly asker: Asker },
): Promise<BmcAnswers | undefined> {
  const { name: node, reach } = known.host;
  const before = [...others.values()].at(-1);
  const confirmer = options.yes === true ? undefined : asker;
  const readAddress = (text: string): string | Problem => {
    const ip = text === '-' ? text : readIp(text);
    const owner = [...others].find(([, bmc]) => bmc.ip === ip)?.[0];
    return owner === undefined ? ip : { problem: `${text} is the BMC of ${owner}` };
  };
  const accepted = new Set(known.confirmed);
  let { ip, user, agent } = known;
  if (ip === '-') return undefined;
  const isUnverified = user === undefined && (known.detection?.candidates.length ?? 0) === 0;
  for (let isFirst = true; ; isFirst = false) {
    if (!isFirst || ip === undefined || isUnverified || readAddress(ip) !== ip)
      ip = await askFor(asker, `Address of ${node}'s BMC (- if it has none)`, ip, readAddress);
    if (ip === '-') return undefined;
    const earlier = isFirst && ip === known.ip ? known.detection : undefined;
    let detection = earlier ?? (await detectBmc({ ...known, agent }, ip, hosts, local));
    if (earlier === undefined) for (const line of detection.lines) report(`  ${line}`);
    const { instead } = detection;
    if (instead !== undefined && confirmer && (await agrees(asker, `  Use ${instead} instead`, true))) {
      agent = instead;
      detection = await detectBmc({ ...known, agent }, ip, hosts, local);
    }
    const { probe, candidates, untested, responds } = detection;
    // An agent with an unknown protocol, or a BMC that ignores the detection, may still pass the test.
    const methods =
      candidates.length > 0
        ? await trusted(candidates, confirmer, report, accepted)
        : untested
          ? [untested]
          : [];
    if (methods.length === 0) continue;
    if (!isFirst || user === undefined)
      user = await askFor(asker, `  user of ${node}'s BMC`, user ?? before?.user ?? 'admin', (text) => text);
    const password = (isFirst ? known.password : undefined) ?? (await askForPassword(asker, node, before));
    const bmc = { ip, user, password, methods };
    const working = await workingMethods(node, bmc, probe, report);
    if (working.length > 0) return { ...bmc, methods: working };
    if (!responds && reach === undefined)
      report('  Some BMCs are unreachable from their own host. The peer will test this BMC later.');
    if (await agrees(asker, '  Keep these settings anyway', false))
      return { ...bmc, methods: methods.slice(0, 1) };
  }
}

async function askForPassword(asker: Asker, node: string, before: BmcAnswers | undefined): Promise<string> {
  for (;;) {
    const same = before === undefined ? '' : '; press Enter to reuse the previous one';
    const password = await asker.secret(`  password of ${node}'s BMC (not shown${same})`);
    if (password !== '') return password;
    if (before !== undefined) return before.password;
    asker.print(`  ${node}'s BMC requires a password`);
  }
}

/** Explains the consequences of running a node without fencing. Throws CliError unless the user accepts them. */
async function confirmNoFencing(asker: Asker, node: string): Promise<void> {
  asker.print(WITHOUT_FENCING(node));
  if (!(await agrees(asker, `Continue with manual fencing for ${node}`, false)))
    throw new CliError('canceled; nothing was changed');
}

export const WITHOUT_FENCING = (node: string): string =>
  `If ${node} stops responding, Picket cannot confirm that it is off, so its services will not start on another node. The options are (see docs/fencing.md):
  power switch   a switched PDU cuts the host's power: use --pdu
  watchdog       each host resets itself when it loses contact: use --watchdog, with three nodes, or two and a --witness
  manual         the services wait until you verify that the node is off and run: picket confirm-down ${node}`;

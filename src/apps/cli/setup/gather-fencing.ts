/** Determines all fence methods of each node: its BMC, and a PDU or watchdog for the case that the BMC loses power. */
import type { Problem } from '#src/admin/setup/answers.ts';
import type { NodeAnswers } from '#src/admin/setup/cluster-text.ts';
import { hasSelfMethod } from '#src/admin/setup/edit-quorum.ts';
import type { SetupHost, Witness } from '#src/admin/setup/hosts.ts';
import type { NodeFencing } from '#src/admin/setup/node-fencing.ts';
import { deriveQuorum } from '#src/admin/setup/quorum-settings.ts';
import { chooseSelfFencing } from '#src/admin/setup/self-fencing.ts';
import { checkSelfWatchdog } from '#src/admin/setup/self-watchdog.ts';
import { type Asker, askFor } from '#src/apps/cli/shared/ask.ts';
import { DEFAULT_DEVICE } from '#src/config/fencing/watchdog.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { CliError } from '../shared/run.ts';
import type { FencingDeps } from './fencing-deps.ts';
import { gatherBmcs } from './gather-bmcs.ts';
import { askForPdus, gatherPdus, givenWiring, hasNewPdu, type Outlets } from './gather-pdus.ts';
import type { FencingOptions } from './options.ts';

interface Surroundings {
  /** The witness of a new cluster. */
  readonly witness?: Witness | undefined;
  /** The number of its heartbeat links. */
  readonly links?: number;
  /** Earlier answers that the user wants to change. Their devices are kept. */
  readonly before?: readonly NodeAnswers[] | undefined;
  /** The cluster to which the hosts are added. */
  readonly existing?: ClusterConfig;
}

interface Fencing {
  readonly of: (node: string) => NodeFencing;
  readonly watchdog: boolean;
}

const NEEDS_WITNESS = 'two nodes need a witness for this. Enter none, and later run picket witness add HOST';

/** In non-interactive mode, required options that were not given are added to `missing`. */
export async function gatherFencing(
  options: FencingOptions,
  hosts: readonly SetupHost[],
  { witness, links = 0, before, existing }: Surroundings,
  deps: FencingDeps,
  missing: string[],
): Promise<Fencing> {
  const { asker } = deps;
  const names = hosts.map(({ name }) => name);
  const context = { ...deps, options, existing };
  const hasWitness = (witness ?? existing?.quorum.witness) !== undefined;
  const needsWitness = !deriveQuorum({ nodes: hosts.length + (existing?.nodes.length ?? 0), hasWitness })
    .canSelfFence;
  const device = existing?.watchdog?.device ?? DEFAULT_DEVICE;
  const obstacle = watchdogObstacle(hosts, existing);
  const unsuitable = (some: readonly SetupHost[]): Promise<string | undefined> =>
    unsuitableWatchdog(some, device, deps.report);
  let isFallback = options.watchdogFallback === true;
  if (isFallback || options.watchdog === true) {
    const flag = isFallback ? '--watchdog-fallback' : '--watchdog';
    if (needsWitness)
      throw new CliError(
        `${flag} requires a majority, so a two-node cluster also needs a --witness on a third host (see docs/witness.md)`,
        2,
      );
    const why = obstacle ?? (isFallback ? await unsuitable(hosts) : undefined);
    if (why !== undefined) throw new CliError(`${flag}: ${why}`);
  }
  const wiring = givenWiring(names, context);
  if (asker === undefined && options.pduPasswordFile === undefined && hasNewPdu(wiring, existing))
    missing.push('--pdu-password-file FILE');
  const bmcs =
    before === undefined
      ? await gatherBmcs(
          options,
          hosts,
          [...wiring.keys()],
          { ...deps, isAdding: existing !== undefined },
          missing,
        )
      : new Map(before.flatMap(({ name, bmc }) => (bmc === undefined ? [] : [[name, bmc] as const])));
  if (options.watchdog === true && missing.length === 0) {
    const why = await unsuitable(hosts.filter(({ name }) => !bmcs.has(name)));
    if (why !== undefined) throw new CliError(`--watchdog: ${why}`);
  }
  let outlets: Outlets = new Map(
    before?.filter((node) => node.outlets.length > 0).map((node) => [node.name, node.outlets]),
  );
  if (before === undefined && missing.length === 0) outlets = await gatherPdus(wiring, context);
  // Without a running witness, self-fencing would stop the services of the last node.
  const isRecommended = witness !== undefined && 'shell' in witness && options.watchdog !== true;
  const isInherited = existing?.nodes.some(hasSelfMethod) === true && !needsWitness;
  if ((isRecommended || isInherited) && options.watchdogFallback === undefined && missing.length === 0) {
    const isFenced = (node: string): boolean => bmcs.has(node) || outlets.has(node);
    isFallback = await chooseSelfFencing(
      hosts,
      // An existing cluster with self-fencing has already accepted the risk of a single link, so `links` is 0.
      { device, isRequested: false, isFenced, links, hasWitness },
      deps.report,
    );
  }
  // The summary of a new cluster names these remedies, so the first round does not prompt for them.
  const offersRemedy = options.yes !== true && (before ?? existing) !== undefined;
  if (asker !== undefined && offersRemedy && bmcs.size > 0 && wiring.size === 0 && !isFallback) {
    const remedy = await askForRemedy(
      asker,
      needsWitness ? NEEDS_WITNESS : (obstacle ?? (await unsuitable(hosts))),
    );
    if (remedy === 'pdu') outlets = await askForPdus(names, { ...context, asker });
    isFallback = remedy === 'watchdog';
  }
  const of = (node: string): NodeFencing => ({
    bmc: bmcs.get(node),
    outlets: outlets.get(node) ?? [],
    self: isFallback || (options.watchdog === true && !bmcs.has(node)),
  });
  return { of, watchdog: isFallback || options.watchdog === true };
}

function watchdogObstacle(
  hosts: readonly SetupHost[],
  existing: ClusterConfig | undefined,
): string | undefined {
  if (existing !== undefined && existing.watchdog === undefined)
    return 'cluster.xml has no <watchdog>. Add it for all nodes first (see docs/watchdog.md)';
  const host = hosts.find(({ inventory }) => inventory?.hasWatchdog === false);
  return host && `${host.name} has no /dev/watchdog (see docs/watchdog.md)`;
}

/** Returns why self-fencing is impossible, and reports the risks that an operator may accept. */
async function unsuitableWatchdog(
  hosts: readonly SetupHost[],
  device: string,
  report: (text: string) => void,
): Promise<string | undefined> {
  for (const { name, shell } of hosts) {
    const found = await checkSelfWatchdog(shell, device);
    if (found?.mayOverride === false) return `${name}: ${found.why}`;
    if (found !== undefined) report(`Self-fencing is a risk on ${name}: ${found.why}`);
  }
  return undefined;
}

function askForRemedy(asker: Asker, obstacle: string | undefined): Promise<string> {
  asker.print(
    'A BMC loses power together with its host. After a pulled power cord, a failover requires a switched PDU, or a watchdog and a witness or third node.',
  );
  return askFor(
    asker,
    'Fence method for a power loss (none, pdu or watchdog)',
    'none',
    (text): string | Problem => {
      const answer = text.toLowerCase();
      if (answer === 'watchdog' && obstacle !== undefined) return { problem: obstacle };
      return /^(none|pdu|watchdog)$/.test(answer)
        ? answer
        : { problem: `enter none, pdu or watchdog, not "${text}"` };
    },
  );
}

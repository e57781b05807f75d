/** Finds the host of the witness for `picket init` and `picket witness add`, and checks that it may be one. */
import { type GivenHost, readHost } from '#src/admin/setup/answers.ts';
import { CLUSTER_FILE, KEY_FILE } from '#src/admin/setup/cluster-files.ts';
import { readFacts } from '#src/admin/setup/facts.ts';
import {
  type OpenShell,
  type ReadyWitness,
  reachHost,
  type SetupHost,
  type Witness,
  type WitnessObstacle,
} from '#src/admin/setup/hosts.ts';
import { fetchFiles } from '#src/admin/setup/place-files.ts';
import { has, type Plan } from '#src/admin/setup/plan.ts';
import {
  FORGET_CLUSTER,
  guestWith,
  keysIn,
  readWitnessFacts,
  type WitnessFacts,
} from '#src/admin/setup/witness-host.ts';
import { askFor, valid } from '#src/apps/cli/shared/ask.ts';
import { HostError } from '#src/base/ports.ts';
import type { Key } from '#src/config/key-file.ts';
import { isSameHost } from '#src/config/node-names.ts';
import { fitsKeys } from '#src/wire/witness-key-file.ts';
import { CliError } from '../shared/run.ts';
import type { FencingDeps } from './fencing-deps.ts';
import type { InitOptions } from './options.ts';

export interface WitnessedCluster {
  readonly nodes: readonly SetupHost[];
  /** Undefined if it has not been chosen yet. */
  readonly name: string | undefined;
  readonly keys: readonly Key[];
}

const INDEPENDENT =
  'Use a host that does not depend on the nodes or their power, such as a NAS or a small computer';

/** Changes nothing. Throws CliError if the host must not be the witness, or if its address is unknown. */
export async function findWitness(
  open: OpenShell,
  { reach, ips }: GivenHost,
  cluster: WitnessedCluster,
): Promise<Witness> {
  const [given] = ips;
  const refuseNode = (node: SetupHost | undefined): void => {
    if (node !== undefined)
      throw new CliError(
        `${reach} is the cluster node ${node.name}, so the witness would fail with it. ${INDEPENDENT}`,
      );
  };
  refuseNode(cluster.nodes.find((node) => isSameHost(node.name, reach) || addressesOf(node).includes(reach)));
  const found = await reachHost(open, { reach });
  if ('why' in found) {
    const why = `cannot log in to ${reach} as root over SSH: ${found.why}`;
    const remedy = 'Allow the login, or start the witness manually (see docs/witness.md)';
    if (given === undefined) throw new CliError(`${why}. ${remedy} and specify its IP address`);
    return { address: given, why, remedy };
  }
  const { shell, inventory } = found;
  const { name } = inventory;
  refuseNode(cluster.nodes.find((node) => isSameHost(node.name, name)));
  const facts = await readWitnessFacts(shell);
  for (const node of cluster.nodes) {
    const guest = node.shell && (await guestWith(node.shell, facts.macs));
    if (guest !== undefined)
      throw new CliError(
        `${reach} is the guest ${guest} on ${node.name}, so the witness would fail with that node. ${INDEPENDENT}`,
      );
  }
  const address = given ?? facts.address;
  if (address === undefined)
    throw new CliError(`cannot determine the address of ${reach}. Specify its IP address`, 2);
  const obstacle = has({ inventory }, CLUSTER_FILE)
    ? {
        why: `${name} has ${CLUSTER_FILE}, so it may be a node of another cluster`,
        remedy: 'Use another host. If it is no longer a node, remove /etc/picket there',
      }
    : obstacleOf(name, facts, cluster);
  return obstacle === undefined ? { address, name, reach, shell, facts } : { address, ...obstacle };
}

/** Finds the witness in cluster.xml. A host that has become unsuitable or unreachable is not an error. */
export function findConfiguredWitness(
  open: OpenShell,
  address: string,
  cluster: WitnessedCluster,
): Promise<ReadyWitness | { readonly why: string }> {
  return findWitness(open, { name: undefined, reach: address, ips: [address] }, cluster).catch(
    (error: unknown) => {
      if (error instanceof CliError || error instanceof HostError) return { why: error.message };
      throw error;
    },
  );
}

/**
 * An interrupted `picket init` may have omitted the witness, which it sets up before it starts the nodes. Once a node has
 * run or the witness has its files, an operator may have stopped or reinstalled the witness on purpose.
 */
export async function witnessToResume(
  open: OpenShell,
  { config, hosts, files }: Plan,
): Promise<Witness | undefined> {
  const address = config.quorum.witness?.host;
  if (address === undefined || (await Promise.all(hosts.map(mayHaveRun))).includes(true)) return undefined;
  const keys = keysIn(files.find(({ path }) => path === KEY_FILE)?.text);
  const found = await findConfiguredWitness(open, address, { nodes: hosts, name: config.name, keys });
  if ('why' in found) return { address, remedy: 'See docs/witness.md', ...found };
  if (found.facts.key === undefined || found.facts.cluster === undefined) return found;
  const { unit } = await readFacts(found.shell, {
    unit: 'systemctl is-enabled picket-witness; systemctl is-active picket-witness',
  });
  if (unit === 'enabled active') return found;
  return {
    address,
    why: `picket-witness is stopped or disabled on ${found.name}`,
    remedy: 'Unless that is intended, run there: systemctl enable --now picket-witness',
  };
}

async function mayHaveRun({ shell, inventory }: SetupHost): Promise<boolean> {
  if (shell === undefined || inventory?.picket === 'running') return true;
  return (await readFacts(shell, { starts: 'ls /var/lib/picket/starts' })).starts !== '';
}

export function obstacleLines({ why, remedy }: WitnessObstacle): readonly string[] {
  return [
    'Warning: the witness cannot be set up now. No service fails over until it is running.',
    `  ${why}. ${remedy}`,
  ];
}

function addressesOf({ ips, inventory }: SetupHost): readonly string[] {
  return [...ips, ...(inventory?.interfaces ?? []).flatMap(({ addresses }) => addresses.map(({ ip }) => ip))];
}

export function obstacleOf(
  host: string,
  facts: WitnessFacts,
  { name, keys }: WitnessedCluster,
): WitnessObstacle | undefined {
  const { unusable, key, cluster } = facts;
  if (unusable !== undefined) return { why: `${unusable.why} on ${host}`, remedy: unusable.remedy };
  if (key === undefined && cluster === undefined) return undefined;
  if (fitsKeys(key ?? '', keys) && (cluster === undefined || name === undefined || cluster === name))
    return undefined;
  if (cluster !== undefined && cluster === name)
    return {
      why: `${host} is a witness for ${name}, but its key differs from this cluster's key. It has missed a key rotation, or serves another cluster with the same name`,
      remedy: `If no other cluster uses this witness, run there: ${FORGET_CLUSTER}`,
    };
  const what = cluster
    ? `is already the witness of another cluster (${cluster})`
    : 'has the files of another cluster';
  return {
    why: `${host} ${what}`,
    remedy: `Use another host. If no cluster uses this witness anymore, run there: ${FORGET_CLUSTER}`,
  };
}

/** Returns the witness of a new cluster. Two nodes are offered one in a dialog. */
export async function gatherWitness(
  { witness, yes }: InitOptions,
  nodes: readonly SetupHost[],
  { asker, open, report }: Pick<FencingDeps, 'asker' | 'report'> & { readonly open: OpenShell },
): Promise<Witness | undefined> {
  const find = async (host: GivenHost): Promise<Witness> => {
    const keeper = nodes.find((node) => has(node, KEY_FILE))?.shell;
    const [key] = keeper === undefined ? [] : await fetchFiles(keeper, [KEY_FILE]);
    return findWitness(open, host, { nodes, name: undefined, keys: keysIn(key?.text) });
  };
  if (witness !== undefined) {
    const found = await find(valid(readHost(witness), '--witness'));
    if ('why' in found) for (const line of obstacleLines(found)) report(line);
    return found;
  }
  if (asker === undefined || yes === true || nodes.length !== 2) return undefined;
  asker.print(
    'A witness on a third host is recommended. With it, services also fail over after a pulled power cord, and the last node can reboot alone.\n' +
      'Any small Linux host with Picket installed and its own power will do. You can also add one later with picket witness add.',
  );
  for (;;) {
    const host = await askFor(asker, 'Name or address of the witness (- for none)', '-', (text) =>
      text === '-' ? text : readHost(text),
    );
    if (typeof host === 'string') return undefined;
    try {
      const found = await find(host);
      if ('shell' in found) return found;
      asker.print(`  ${found.why}. ${found.remedy}`);
    } catch (error) {
      if (!(error instanceof CliError)) throw error;
      asker.print(`  ${error.message}`);
    }
  }
}

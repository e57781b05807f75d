/** Starts the witness on its host, and verifies that it responds to every node. */

import type { StatusDocument } from '#src/api/types/status.ts';
import { parseJson } from '#src/base/json.ts';
import { type Millis, pause } from '#src/base/ports.ts';
import { allowPort } from '#src/conditions/blocked-ports.ts';
import { listed } from '#src/conditions/format.ts';
import type { Key } from '#src/config/key-file.ts';
import { WITNESS_PORT } from '#src/config/membership/witness.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { createClock } from '#src/host/clock.ts';
import { firewallOf } from '#src/preflight/firewall.ts';
import { KEY_FILE } from './cluster-files.ts';
import type { HostOutcome } from './finish.ts';
import type { ReadyWitness, SetupHost } from './hosts.ts';
import { PATH_LINE } from './inventory.ts';
import type { Plan } from './plan.ts';
import { installWitness, keysIn, SETTINGS_FILE } from './witness-host.ts';

const WITHIN: Millis = 60_000;
const RESPONSE_MS: Millis = 10_000;

/** Describes what `startWitness` will do. */
export function witnessPlan({ name, facts }: ReadyWitness): string {
  const files = [
    ...(facts.key === undefined ? [KEY_FILE] : []),
    ...(facts.cluster === undefined ? [SETTINGS_FILE] : []),
  ];
  return `${name}: ${files.length === 0 ? '' : `write ${listed(files)}, and `}run picket-witness now and at every boot`;
}

/** Resolves with a message if that fails. */
export async function startWitness(
  { name, shell, facts, address }: ReadyWitness,
  config: ClusterConfig,
  keys: readonly Key[],
): Promise<string | undefined> {
  if (facts.cluster !== undefined && facts.cluster !== config.name)
    return `${SETTINGS_FILE} on ${name} is not for the cluster ${config.name}. Correct its --cluster option`;
  const why = await installWitness(shell, facts, {
    cluster: config.name,
    keys,
    address,
    port: portOf(config),
  });
  return why && `cannot start the witness on ${name}: ${why}`;
}

interface InitWitness {
  readonly name: string;
  readonly failure: string | undefined;
  /** Requires running nodes. Resolves with a message if the witness does not respond to all of them. */
  test(): Promise<string | undefined>;
}

/** Starts the witness for `picket init`, but only with a key that a node has stored. */
export async function equipWitness(
  { witness, config, files, hosts }: Plan,
  outcomes: readonly HostOutcome[],
): Promise<InitWitness | undefined> {
  const isStored = outcomes.some((outcome) => ['written', 'same'].includes(outcome.files[KEY_FILE] ?? ''));
  if (witness === undefined || 'why' in witness || !isStored) return undefined;
  const keys = keysIn(files.find(({ path }) => path === KEY_FILE)?.text);
  return {
    name: witness.name,
    failure: await startWitness(witness, config, keys),
    async test() {
      const silent = await nodesWithoutWitness(hosts);
      return silent.length === 0 ? undefined : silenceText(witness, config, silent);
    },
  };
}

/**
 * Resolves with a message if a repeated `picket init` has left the running nodes without their witness. An obstacle alone
 * does not prove that, because an operator may have started the witness manually with the key of the first run.
 */
export async function testOmittedWitness({ witness, hosts, isResumed }: Plan): Promise<string | undefined> {
  if (isResumed !== true || witness === undefined || 'shell' in witness) return undefined;
  const silent = await nodesWithoutWitness(hosts);
  return silent.length === 0
    ? undefined
    : `the witness does not respond to ${listed(silent)}\n  Cause: ${witness.why}\n  Fix: ${witness.remedy}`;
}

/** Returns the nodes that get no response from their configured witness. A node without a shell is not tested. */
export async function nodesWithoutWitness(nodes: readonly SetupHost[]): Promise<readonly string[]> {
  const clock = createClock();
  const until = clock.now() + RESPONSE_MS;
  const tests = nodes.map(async ({ name, shell }) => {
    while (shell !== undefined) {
      const { stdout } = await shell.run(`${PATH_LINE}picket status --json 2>/dev/null`, WITHIN);
      if (parseJson<Partial<StatusDocument> | null>(stdout)?.witness?.reachable === true) break;
      if (clock.now() > until) return [name];
      await pause(clock, 500);
    }
    return [];
  });
  return (await Promise.all(tests)).flat();
}

/** Explains why a running witness does not respond to these nodes, with the command for its firewall. */
export async function silenceText(
  { name, shell, address }: ReadyWitness,
  config: ClusterConfig,
  nodes: readonly string[],
): Promise<string> {
  const port = portOf(config);
  const { stdout } = await shell.run(`${PATH_LINE}nft --terse list ruleset 2>/dev/null`, WITHIN);
  const remedy = allowPort({
    node: name,
    port,
    protocol: 'udp',
    source: 'any',
    firewall: firewallOf(stdout),
  });
  return `the witness is running on ${name}, but does not respond to ${listed(nodes)} on ${address} port ${port}/udp\n  Fix: ${remedy.text}`;
}

function portOf({ quorum }: ClusterConfig): number {
  return quorum.witness?.port ?? WITNESS_PORT;
}

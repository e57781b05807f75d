/**
 * Detects whether this node is the isolated one. In a two-node cluster, a node must not fence its peer if it can reach
 * neither a ping target nor one of the peer's fence devices. The result can only forbid a fence, never authorize one.
 */
import type { Commands, Millis } from '#src/base/ports.ts';
import type { FenceMethod } from '#src/config/model.ts';
import { checkDevice } from '#src/fencing/agents/calls.ts';
import { AGENT_PATH, type AgentPorts } from '#src/fencing/drivers/driver.ts';

/** `unknown` means that this host cannot run ping. */
export type PingAnswer = 'answers' | 'silent' | 'unknown';

/** A switch port spends 15 s each in the listening and learning states of IEEE 802.1D before it forwards. */
export const SPANNING_TREE_MS: Millis = 30_000;

/** ping itself waits 1 s for the reply. */
const PING_LIMIT: Millis = 3_000;
const PING_SECONDS = 1;

/** Never rejects; settles within PING_LIMIT. */
export function pingOnce(commands: Commands, address: string, cancel?: AbortSignal): Promise<PingAnswer> {
  return ping(commands, ['-W', String(PING_SECONDS), address], cancel);
}

async function ping(commands: Commands, more: readonly string[], cancel?: AbortSignal): Promise<PingAnswer> {
  const args = ['-n', '-c', '1', ...more];
  const env = { PATH: AGENT_PATH, LC_ALL: 'C' };
  const outcome = await commands.run(
    { file: 'ping', args, env, timeout: PING_LIMIT, childless: true },
    cancel,
  );
  switch (outcome.kind) {
    case 'exited':
      if (outcome.code === 0) return 'answers';
      // Exit code 1 means no reply, and 2 any other error, such as an unreachable network. A ping that was not
      // permitted proves nothing.
      return /not permitted|denied|privilege|usage|invalid|unrecognized/i.test(outcome.stderr)
        ? 'unknown'
        : 'silent';
    case 'timed-out':
      return 'silent';
    case 'signalled':
    case 'cancelled':
    case 'not-started':
      return 'unknown';
  }
}

export interface IsolationInput {
  readonly ports: AgentPorts;
  readonly targets: readonly string[];
  /** The node that would be fenced. */
  readonly node: string;
  readonly methods: readonly FenceMethod[];
}

/** Returns why this node appears to be isolated, or undefined if it may fence. Never rejects. */
export async function findIsolation(
  { ports, targets, node, methods }: IsolationInput,
  cancel: AbortSignal,
): Promise<string | undefined> {
  if (targets.length === 0 || (await anyReached(ports.commands, targets, cancel))) return undefined;
  const devices = new Map(methods.flatMap((method) => method.devices).map((device) => [device.name, device]));
  const checks = await Promise.all(
    [...devices.values()].map((device) => checkDevice(ports, device, node, cancel)),
  );
  if (checks.some(({ ok }) => ok)) return undefined;
  const none = devices.size === 0 ? `${node} has no fence device` : `no fence device of ${node} responds`;
  return `this node appears to be isolated: it cannot reach ${targets.join(', ')}, and ${none}`;
}

/** Returns how long `findIsolation` takes if no ping target replies and the devices take `deviceMs`. */
export function isolationMs(deviceMs: Millis): Millis {
  return PING_SECONDS * 1_000 + deviceMs;
}

/** Resolves with true at the first reply. Being unable to run ping must not forbid a fence, so it also yields true. */
export async function anyReached(
  commands: Commands,
  targets: readonly string[],
  cancel?: AbortSignal,
): Promise<boolean> {
  const first = await firstOf(
    targets,
    async (target) => (await pingOnce(commands, target, cancel)) !== 'silent',
  );
  return first !== undefined;
}

/** `at` is the first target to reply. `silent` means that all targets were pinged and none replied. */
export async function firstReached(
  commands: Commands,
  targets: readonly string[],
): Promise<{ readonly at: string | undefined; readonly silent: boolean }> {
  let silent = targets.length > 0;
  const at = await firstOf(targets, async (target) => {
    // With a deadline, ping repeats the request until the first reply, so one lost packet does not hide a host.
    const answer = await ping(commands, ['-i', '0.2', '-w', String(PING_SECONDS), target]);
    if (answer !== 'silent') silent = false;
    return answer === 'answers';
  });
  return { at, silent };
}

/** Resolves with the first target that passes the test, or with undefined once all have failed it. */
function firstOf(
  targets: readonly string[],
  fits: (target: string) => Promise<boolean>,
): Promise<string | undefined> {
  const { promise, resolve } = Promise.withResolvers<string | undefined>();
  const all = targets.map(async (target) => {
    if (await fits(target)) resolve(target);
  });
  void Promise.all(all).then(() => resolve(undefined));
  return promise;
}

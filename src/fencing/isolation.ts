/**
 * Finds out whether this node is the one that is cut off. One of two nodes asks that before its first shot: if it
 * reaches none of its ping targets, and no fence device of its peer either, it must not shoot. The answer can only
 * forbid a shot, never grant one.
 */
import type { FenceMethod } from '#src/config/model.ts';
import { checkDevice } from '#src/fencing/agents/calls.ts';
import { AGENT_PATH, type AgentPorts } from '#src/fencing/drivers/driver.ts';
import type { Commands, Millis } from '#src/host/ports.ts';

/** `unknown`: this host can't ping. */
export type PingAnswer = 'answers' | 'silent' | 'unknown';

/** ping itself waits 1 s for the answer. */
const PING_LIMIT: Millis = 3_000;
const PING_SECONDS = 1;

/** Never rejects; settles within PING_LIMIT. */
export function pingOnce(commands: Commands, address: string, cancel?: AbortSignal): Promise<PingAnswer> {
  return ping(commands, ['-W', String(PING_SECONDS), address], cancel);
}

async function ping(commands: Commands, more: readonly string[], cancel?: AbortSignal): Promise<PingAnswer> {
  const args = ['-n', '-c', '1', ...more];
  const env = { PATH: AGENT_PATH, LC_ALL: 'C' };
  const outcome = await commands.run({ file: 'ping', args, env, timeout: PING_LIMIT }, cancel);
  switch (outcome.kind) {
    case 'exited':
      if (outcome.code === 0) return 'answers';
      // Exit code 1: no reply. 2: anything else, such as an unreachable network; but a ping that is not permitted
      // proves nothing.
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
  /** The node that would be shot. */
  readonly node: string;
  readonly methods: readonly FenceMethod[];
}

/** Why this node seems to be the isolated one; undefined when it may shoot. Never rejects. */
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
  const none =
    devices.size === 0 ? `${node} has no fence device` : `nor does a fence device of ${node} answer`;
  return `this node seems to be the isolated one: ${targets.join(', ')} can't be reached, ${none}`;
}

/** How long `findIsolation` takes when nothing answers to ping and its devices take `deviceMs`. */
export function isolationMs(deviceMs: Millis): Millis {
  return PING_SECONDS * 1_000 + deviceMs;
}

/** Whether any target answers; settles with the first. A host that can't ping forbids nothing: that counts as yes. */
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

/** `at`: the target that answers first. `silent`: all were asked, and none answers. */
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

/** Settles with the first target that is found to fit, or when all are known not to. */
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

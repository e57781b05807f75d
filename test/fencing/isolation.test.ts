/** In a two-node cluster, a node that can reach nothing does not fence. Uses real agents; ping.programs.test.ts covers the real ping. */
import { afterEach, beforeEach, expect, test } from 'vitest';
import type { CommandOutcome, Commands } from '#src/base/ports.ts';
import { findIsolation, pingOnce } from '#src/fencing/isolation.ts';
import { createCommands } from '#src/host/commands.ts';
import { type AgentDirectory, agentDirectory } from './support/agents.ts';
import { device, method, realPorts, request, watchFence } from './support/world.ts';

const HERE = '127.0.0.1';
const UNREACHABLE = '127.0.0.2';
const never = new AbortController().signal;

let agents: AgentDirectory;
let agent: string;
beforeEach(async () => {
  agents = await agentDirectory();
  agent = await agents.outlets('outlets');
});
afterEach(() => agents.remove());

const outcome = (fields: object): CommandOutcome => ({ stdout: '', stderr: '', ...fields }) as CommandOutcome;

function isolation(targets: readonly string[], program: string): Promise<string | undefined> {
  const methods = [method('power', device({ name: 'outlet1', agent: program, attributes: { port: '1' } }))];
  const real = realPorts();
  const run: Commands['run'] = async (command, cancel) =>
    command.file === 'ping'
      ? outcome({ kind: 'exited', code: command.args.includes(HERE) ? 0 : 1 })
      : real.commands.run(command, cancel);
  const ports = { ...real, commands: { ...real.commands, run } };
  return findIsolation({ ports, targets, node: 'node2', methods }, never);
}

test('one responding ping target is enough, and no device is queried', async () => {
  expect(await isolation([UNREACHABLE, HERE], agent)).toBeUndefined();
  expect(await agents.journal()).toEqual([]);
});

test('without a ping reply, a responding device is enough', async () => {
  expect(await isolation([UNREACHABLE], agent)).toBeUndefined();
  expect(await agents.journal()).toEqual(['status 1']);
});

test('without either, this node is isolated', async () => {
  const dead = await agents.script('dead', 'echo "Connection timed out" >&2; exit 1');
  expect(await isolation([UNREACHABLE], dead)).toBe(
    `this node appears to be isolated: it cannot reach ${UNREACHABLE}, and no fence device of node2 responds`,
  );
});

test('a missing agent is not a response, and nothing is checked without ping targets', async () => {
  expect(await isolation([UNREACHABLE], '/nowhere/agent')).toContain('appears to be isolated');
  expect(await isolation([], '/nowhere/agent')).toBeUndefined();
});

test.each([
  ['a host without ping', outcome({ kind: 'not-started', reason: 'no such file' }), 'unknown'],
  [
    'ping without the right to',
    outcome({ kind: 'exited', code: 2, stderr: 'socket: Operation not permitted' }),
    'unknown',
  ],
  [
    'ping of inetutils without it',
    outcome({ kind: 'exited', code: 1, stderr: 'Lacking privilege for icmp socket.' }),
    'unknown',
  ],
  [
    'a network that is unreachable',
    outcome({ kind: 'exited', code: 2, stderr: 'connect: Network is unreachable' }),
    'silent',
  ],
  ['no answer', outcome({ kind: 'exited', code: 1 }), 'silent'],
  ['ping that hangs', outcome({ kind: 'timed-out' }), 'silent'],
] as const)('%s', async (_, answer, meaning) => {
  const commands: Commands = { ...createCommands(), run: async () => answer };
  expect(await pingOnce(commands, HERE)).toBe(meaning);
});

test('a held fence waits, reports the reason, and proceeds when it is released', async () => {
  let asked = 0;
  const released = Promise.withResolvers<undefined>();
  const permit = async (): Promise<string | undefined> => (++asked < 2 ? 'alone' : released.promise);
  const methods = [method('power', device({ name: 'outlet1', agent, attributes: { port: '1' } }))];
  const { job, seen, first } = watchFence(request({ methods, permit }), realPorts());
  expect(await first('held-back')).toEqual({ type: 'held-back', why: 'alone' });
  expect(job.state.what).toBe('waiting');
  expect(await agents.journal()).toEqual([]);
  released.resolve(undefined);
  await first('confirmed');
  expect(seen.map(({ type }) => type)).toEqual(['held-back', 'shot', 'confirmed']);
  expect(asked).toBe(2);
});

test('a held fence can be canceled', async () => {
  const methods = [method('power', device({ name: 'outlet1', agent, attributes: { port: '1' } }))];
  const { job, seen, first } = watchFence(request({ methods, permit: async () => 'alone' }), realPorts());
  await first('held-back');
  await job.cancel();
  expect(seen.at(-1)).toEqual({ type: 'cancelled' });
  expect(await agents.journal()).toEqual([]);
});

/** `picket reboot`: the request, the wait, and the output for each outcome. */
import { expect, test } from 'vitest';
import type { CommandResult } from '#src/api/types/commands.ts';
import type { NodeStatus } from '#src/api/types/status.ts';
import { healthy, NOW, node } from '#test/api/sample-status.ts';
import { type Served, serve } from '#test/api/serve.ts';
import { runCli } from './run-cli.ts';

const ENV = { SUDO_USER: 'erika' };
const TAKEN: CommandResult = {
  code: 'SUCCESS',
  message: 'node2 is in standby: moving service:web; it will reboot once it has no services',
  owner: null,
};
const WORD = { who: 'erika', since: NOW };

/** The daemon accepts the command, and then reports node 2 with the given changes. */
async function servedWith(after: Partial<NodeStatus>): Promise<Served> {
  const served = await serve();
  served.cluster.outcome = () => {
    served.cluster.document = healthy({ nodes: [node(1), node(2, after)] });
    return TAKEN;
  };
  return served;
}

test('waits until the node has rejoined, and shows where its services are', async () => {
  const { socketPath, cluster } = await servedWith({ since: NOW + 60_000 });
  const services = healthy().services.map((one) => ({ ...one, owner: 'node2' }));
  cluster.document = healthy({ services });
  const had = services.map(({ id }) => id);
  const args = ['reboot', 'node2', '--stop', '--timeout', '15m'];
  const ran = await runCli('picket', args, { socket: socketPath, env: ENV });
  const reports = { verb: 'reboot', node: 'node2', who: 'erika', wait: false, stop: true, timeout: 900_000 };
  expect(cluster.received).toEqual([{ kind: 'restrict', ...reports }]);
  expect(ran).toMatchObject({ code: 0, stderr: `${TAKEN.message}\n` });
  const [first, ...lines] = ran.stdout.trimEnd().split('\n');
  expect(first).toBe('node2 has rejoined and can run services again');
  for (const id of had) expect(lines.some((line) => line.startsWith(`  ${id} `))).toBe(true);
  expect(lines.at(-1)).toContain('picket move SERVICE node2');
});

test('does not treat the node as rejoined before it has rebooted', async () => {
  const { socketPath } = await servedWith({ reboot: { ...WORD, failed: null }, standby: WORD });
  const args = ['reboot', 'node2', '--timeout', '2s', '--json'];
  const ran = await runCli('picket', args, { socket: socketPath });
  expect(ran.code).toBe(1);
  expect(JSON.parse(ran.stdout)).toMatchObject({
    code: 'FAIL',
    message: expect.stringMatching(/^node2 did not rejoin before the timeout \(member: .*: picket status$/),
  });
});

test('a canceled reboot exits with 1', async () => {
  const { socketPath } = await servedWith({});
  const ran = await runCli('picket', ['reboot', 'node2', '-q'], { socket: socketPath });
  expect(ran).toEqual({
    code: 1,
    stdout: '',
    stderr: 'picket: node2 did not reboot because the reboot was canceled\n',
  });
});

test('an earlier standby remains and is reported', async () => {
  const { socketPath } = await servedWith({ since: NOW + 60_000, standby: { ...WORD, who: 'kurt' } });
  const ran = await runCli('picket', ['reboot', 'node2', '-q'], { socket: socketPath });
  expect(ran).toMatchObject({ code: 0, stderr: '' });
  expect(ran.stdout).toContain(
    'node2 has rejoined and is still in standby (requested by kurt). To end standby, run: picket online node2',
  );
});

test('a failed reboot exits with 1 and shows the cause and the remedy', async () => {
  const failed = '"systemctl reboot" failed: Access denied';
  const { socketPath } = await servedWith({ reboot: { ...WORD, failed }, standby: WORD });
  const ran = await runCli('picket', ['reboot', 'node2', '-q'], { socket: socketPath });
  expect(ran).toEqual({
    code: 1,
    stdout: '',
    stderr: `picket: node2 could not be rebooted: ${failed}. To retry, run: picket reboot node2\n`,
  });
});

test('on the rebooting node, the command exits when the daemon does', async () => {
  const served = await serve();
  served.cluster.outcome = () => {
    const going = node(1, { reboot: { ...WORD, failed: null }, standby: WORD });
    served.cluster.document = healthy({ nodes: [going, node(2)] });
    setImmediate(() => void served.server.close());
    return TAKEN;
  };
  const ran = await runCli('picket', ['reboot', 'node1'], { socket: served.socketPath });
  expect(ran.code).toBe(0);
  expect(ran.stdout).toBe('node1 is rebooting and will rejoin automatically. Check with: picket status\n');
});

test('--no-wait returns once the command is accepted', async () => {
  const { socketPath, cluster } = await serve();
  const message = 'node2 is in standby: moving service:web; it will reboot once it has no services';
  cluster.outcome = () => ({ code: 'SUCCESS', message, owner: null });
  const ran = await runCli('picket', ['reboot', 'node2', '--no-wait'], { socket: socketPath });
  expect(ran).toEqual({ code: 0, stdout: `${message}\n`, stderr: '' });
  expect(cluster.received).toMatchObject([{ verb: 'reboot', wait: false, stop: false }]);
});

test.each([[[]], [['node2', '--timeout', 'soon']], [['node2', '--timeout', '0']]])(
  'picket reboot %j is a usage error',
  async (args) => {
    const { socketPath } = await serve();
    expect((await runCli('picket', ['reboot', ...args], { socket: socketPath })).code).toBe(2);
  },
);

test('status distinguishes a reboot in progress from a failed one', async () => {
  const { socketPath, cluster } = await serve();
  const why = async (more: Partial<NodeStatus>): Promise<string> => {
    cluster.document = healthy({ nodes: [node(1), node(2, { standby: WORD, ...more })] });
    return (await runCli('picket', ['status'], { socket: socketPath })).stdout;
  };
  expect(await why({ reboot: { ...WORD, failed: null } })).toMatch(/node2 .*reboot requested by erika/);
  expect(await why({ standing: 'left', peer: 'left', reboot: { ...WORD, failed: null } })).toMatch(
    /node2 +left since .*being rebooted by erika/,
  );
  expect(await why({ reboot: { ...WORD, failed: 'so' } })).toMatch(
    /put in standby by erika \(to end it: picket online node2\)/,
  );
});

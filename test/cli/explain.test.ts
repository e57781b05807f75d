/** `picket explain` shows where a service can run. */
import { expect, test } from 'vitest';
import { serve } from '#test/api/serve.ts';
import { runCli } from './run-cli.ts';

test('picket explain shows the rules, and each node with its reasons', async () => {
  const { socketPath } = await serve();
  const ran = await runCli('picket', ['explain', 'service:web'], { socket: socketPath });
  expect(ran).toEqual({
    code: 0,
    stderr: '',
    stdout: [
      'service:web is started on node1',
      '  failover domain prefer_n01: node1 (1), node2 (2)',
      '  depends on service:storage, on the same node',
      '',
      '  Node           Eligible  Reason',
      '  node1 (owner)  yes       priority 1 in failover domain prefer_n01, owns it',
      '  node2          no        depends on service:storage, which is on node1',
      '',
    ].join('\n'),
  });
});

test('picket explain --json prints the document', async () => {
  const { socketPath } = await serve();
  const ran = await runCli('picket', ['explain', 'service:web', '--json'], { socket: socketPath });
  expect(ran.code).toBe(0);
  const document = JSON.parse(ran.stdout) as { explanations: readonly { nodes: readonly object[] }[] };
  expect(document.explanations[0]?.nodes[1]).toEqual({
    node: 'node2',
    eligible: false,
    owner: false,
    reasons: ['depends on service:storage, which is on node1'],
  });
});

test('picket explain reports an unknown service', async () => {
  const { socketPath } = await serve();
  const ran = await runCli('picket', ['explain', 'service:nil'], { socket: socketPath });
  expect(ran).toEqual({ code: 1, stdout: '', stderr: 'picket: unknown service service:nil\n' });
});

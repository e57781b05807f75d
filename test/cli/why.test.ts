/** The text and JSON output of `picket why`. */
import { expect, test } from 'vitest';
import type { Why } from '#src/api/types/status.ts';
import { serve } from '#test/api/serve.ts';
import { runCli } from './run-cli.ts';

test('picket why shows the state, its cause, and the next command on one line', async () => {
  const { socketPath } = await serve();
  const ran = await runCli('picket', ['why', 'service:web'], { socket: socketPath, env: { COLUMNS: '60' } });
  expect([ran.code, ran.stderr]).toEqual([0, '']);
  const lines = ran.stdout.split('\n');
  expect(lines[0]).toMatch(/^service:web is down since /);
  expect(ran.stdout.replaceAll('\n', ' ')).toContain('it will start on node1 as soon as node2 is fenced');
  expect(lines.some((line) => line.includes('picket confirm-down node2'))).toBe(true);
  expect(lines.every((line) => line.length <= 60)).toBe(true);
});

test('picket why --json prints the document', async () => {
  const { socketPath } = await serve();
  const ran = await runCli('picket', ['why', 'service:web', '--json'], { socket: socketPath });
  const { answers } = JSON.parse(ran.stdout) as { answers: readonly Why[] };
  expect(answers[0]).toMatchObject({ about: 'service', name: 'service:web', is: 'is down' });
  expect(answers[0]?.next[0]?.steps[0]?.command).toEqual(['picket', 'confirm-down', 'node2']);
});

test('picket why reports an unknown name', async () => {
  const { socketPath } = await serve();
  const ran = await runCli('picket', ['why', 'nil'], { socket: socketPath });
  expect(ran).toEqual({ code: 1, stdout: '', stderr: 'picket: unknown node or service nil\n' });
});

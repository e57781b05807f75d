/** `picket metrics`: the file for node_exporter is complete, also when the daemon is gone. */
import { expect, test } from 'vitest';
import { serve, tempFolder } from '#test/api/serve.ts';
import { runCli } from './run-cli.ts';

test('it prints what the daemon tells', async () => {
  const { socketPath } = await serve();
  const { stdout, stderr, code } = await runCli('picket', ['metrics'], { socket: socketPath });
  expect({ code, stderr }).toEqual({ code: 0, stderr: '' });
  expect(stdout).toMatch(/^# HELP picket_up The daemon answers\.\n# TYPE picket_up gauge\npicket_up 1\n/);
  expect(stdout).toMatch(/[^\n]\n$/);
});

test('without a daemon it says that nobody answers', async () => {
  const socket = `${await tempFolder()}/control.sock`;
  const { stdout, code } = await runCli('picket', ['metrics'], { socket });
  expect(code).toBe(0);
  expect(stdout.split('\n').slice(2)).toEqual(['picket_up 0', '']);
});

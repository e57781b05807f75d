/** `picket metrics` prints a complete file for node_exporter, even if the daemon is not running. */
import { expect, test } from 'vitest';
import { serve, tempDirectory } from '#test/api/serve.ts';
import { runCli } from './run-cli.ts';

test('prints the metrics of the daemon', async () => {
  const { socketPath } = await serve();
  const { stdout, stderr, code } = await runCli('picket', ['metrics'], { socket: socketPath });
  expect({ code, stderr }).toEqual({ code: 0, stderr: '' });
  expect(stdout).toMatch(
    /^# HELP picket_up Whether the daemon responds\.\n# TYPE picket_up gauge\npicket_up 1\n/,
  );
  expect(stdout).toMatch(/[^\n]\n$/);
});

test('without a daemon, picket_up is 0', async () => {
  const socket = `${await tempDirectory()}/control.sock`;
  const { stdout, code } = await runCli('picket', ['metrics'], { socket });
  expect(code).toBe(0);
  expect(stdout.split('\n').slice(2)).toEqual(['picket_up 0', '']);
});

/** Real daemons respond to every operation with exactly the documented fields. */
import { readFile } from 'node:fs/promises';
import { request } from 'node:http';
import { json } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import { OPERATIONS } from '#src/api/operations.ts';
import { Problem } from '#src/api/problem.ts';
import { match } from '#src/api/request.ts';
import { responseSchema } from '#src/api/types/responses.ts';
import { readProcess } from '#src/host/process-table.ts';
import { schemaErrors } from '#test/api/schema-errors.ts';
import { createCluster } from './harness.ts';

function send(socketPath: string, method: string, path: string, body?: object) {
  return new Promise<{ status: number | undefined; body: unknown }>((resolve, reject) => {
    request({ socketPath, method, path, agent: false }, (response) => {
      json(response).then((body) => resolve({ status: response.statusCode, body }), reject);
    })
      .on('error', reject)
      .end(JSON.stringify(body));
  });
}

test('every response matches its schema', async () => {
  const cluster = await createCluster();
  const [n1] = await cluster.startPair();
  const text = await readFile(cluster.config, 'utf8');
  const next = text
    .replace('config_version="1"', 'config_version="2"')
    .replace('</cluster>', '<!-- new --></cluster>');
  const who = 'root';
  // The metrics are not JSON; monitoring.test.ts covers them.
  const untested = new Set(OPERATIONS.flatMap(({ name, route }) => (name === 'metrics' ? [] : route)));

  /** A request with a body is a POST. n2 is not the coordinator, so it forwards commands. */
  async function check(status: number, path: string, body?: object, node = 'n2'): Promise<void> {
    const method = body === undefined ? 'GET' : 'POST';
    const found = match(method, path);
    if (found.kind !== 'route') throw new Error(`${path} is not a route`);
    untested.delete(found.route.route);
    const response = await send(cluster.socket(node), method, path, body);
    expect.soft(response, path).toEqual({ status, body: response.body });
    expect
      .soft(
        schemaErrors(response.status === 200 ? responseSchema(found.route.reply) : Problem, response.body),
        path,
      )
      .toEqual([]);
  }

  await check(200, '/v1/services/a/freeze', { who });
  await check(409, '/v1/services/a/restart', { who });
  await check(409, '/v1/services/a/migration/cancel', { who });
  await check(200, '/v1/services/a/explain');
  await check(200, '/v1/why/a');
  await check(200, '/v1/lock', { who });
  await check(200, '/v1/maintenance', { who, on: true });
  await check(200, '/v1/status');
  await check(200, '/v1/maintenance', { who, on: false });
  await check(200, '/v1/unlock', { who });
  await check(200, '/v1/services/a/thaw', { who });
  await check(200, '/v1/nodes/n2/standby', { who, wait: true });
  await check(200, '/v1/why/n2');
  await check(200, '/v1/nodes/n2/online', { who });
  await check(404, '/v1/nodes/n9/reboot', { who });
  await check(200, '/v1/nodes/n2/reboot-plan', {});
  await check(200, '/v1/plans/move', { services: ['a'] });
  await check(400, '/v1/plans/move', { services: [] });
  await check(200, '/v1/plans/standby', { node: 'n1' });
  await check(200, '/v1/plans/rebalance', {});
  await check(200, '/v1/rebalance', { who, moves: [] });
  await check(404, '/v1/rebalance', { who, moves: [{ service: 'a', to: 'n9' }] });
  await check(200, '/v1/rebalance/cancel', { who });
  await check(200, '/v1/rolling-reboot', { who, dryRun: true });
  await check(200, '/v1/rolling-reboot/cancel', {});
  await check(200, '/v1/nodes/n2/drill', { who, dryRun: true });
  await check(200, '/v1/shutdown/plan');
  await check(200, '/v1/shutdown/cancel', { who });
  await check(200, '/v1/config/apply', { text: next, who, dryRun: true });
  await check(200, '/v1/key/rotate', { dryRun: true });
  const client = { kind: 'storage', command: 'picket disk grow', who, pid: process.pid, startTicks: 0 };
  await check(200, '/v1/operation', { ...client, dryRun: true });
  await check(200, '/v1/operation/end', { pid: process.pid });
  const backup = {
    target: '/backup',
    since: 1,
    pid: process.pid,
    startTicks: readProcess(process.pid)?.startTicks,
  };
  await check(400, '/v1/backups/claim', { ...backup, start: 2, next: 1, guests: [] });
  await check(200, '/v1/backups/claim', { ...backup, start: 1, next: 2, guests: ['g1'] });
  await check(400, '/v1/backups/report', { ...backup, state: 'running' });
  await check(200, '/v1/backups/report', { ...backup, state: 'failed', error: 'no space' });
  await check(200, '/v1/status');
  await check(200, '/v1/guests/g1/accept-devices', { node: 'n1', who });
  await check(200, '/v1/backups/misconfigured', { error: 'no target' });
  await check(200, '/v1/backups/end-schedule', { target: backup.target });
  const link = { id: '0123abcd', who, right: 'look', by: who, expires: Date.now() + 3_600_000 };
  await check(400, '/v1/web-links/issue', { ...link, tokenHash: 'secret' });
  await check(200, '/v1/web-links/issue', { ...link, tokenHash: 'a'.repeat(64) });
  await check(200, '/v1/web-links');
  await check(200, '/v1/web-links/record', { ...link, kind: 'command', detail: 'picket lock' });
  await check(200, '/v1/web-links/revoke', { match: link.id, by: who });
  await check(200, '/v1/nodes/n1/fence-test', { who });
  await check(409, '/v1/nodes/n1/confirm-down', { who });
  await check(200, '/v1/config/diff', { text: text.replace('<service name="a"', '<service name="z"') });
  await check(200, '/v1/config/check', { text: next });
  await check(200, '/v1/config/recheck', {});
  await check(422, '/v1/config/push', { text: 'broken', who });
  await check(200, '/v1/config/push', { text: next, who });
  await check(422, '/v1/config/restore', { version: 7, who });
  await check(200, '/v1/config');
  await check(200, '/v1/config/history');
  // The daemons replace the file after the push has returned.
  await expect.poll(() => readFile(cluster.config, 'utf8')).toBe(next);
  await check(200, '/v1/reload', {});
  await check(200, '/v1/guests/look', {});
  await check(200, '/v1/guests/g1/devices', {});
  await check(200, '/v1/replication', {});
  await check(200, '/v1/guests/g1/start');
  await check(200, '/v1/guests/g1/claim', { disks: [{ source: 'rbd:pool/g1', access: 'exclusive' }] });
  await check(200, '/v1/guests/g1/add', { who, dryRun: true });
  await check(200, '/v1/guests/add', { who, names: ['g1'], dryRun: true });
  await check(200, '/v1/guests/g1/definition');
  await check(200, '/v1/guests/g1/stored-state');
  await check(200, '/v1/guests/g1/edit', { who, text: '<domain/>' });
  await check(200, '/v1/nodes/n1/report', { part: 1, piece: 0 });
  await check(200, '/v1/drbd/r0/fence-peer', { patience: 0 });
  await check(200, '/v1/drbd/r0/synced', {});
  await check(200, '/v1/drbd/r0/use-data', { node: 'n1', dryRun: true });
  await check(200, '/v1/drbd/use-data', { node: 'n2', dryRun: true });
  await check(200, '/v1/doctor', {});
  await check(200, '/v1/notify/test', {});
  await check(404, '/v1/nodes/n9/fence', {});
  await check(200, '/v1/nodes/n2/fence', { action: 'off' }, 'n1');
  await n1.event('node.fenced', { node: 'n2' });
  await check(200, '/v1/status', undefined, 'n1');
  await check(200, '/v1/events', undefined, 'n1');
  await check(200, '/v1/restart', {}, 'n1');
  n1.signal('SIGKILL');
  await n1.ended;
  await (await cluster.start('n1')).statusWhere('the API', () => true);
  await check(200, '/v1/shutdown', { who }, 'n1');
  expect([...untested]).toEqual([]);
});

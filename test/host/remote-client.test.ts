/** The client of the storage commands, connected to a real `picket storage-helper`. */
import { randomBytes } from 'node:crypto';
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { copyFile, createNode, type Node, UNLIMITED, USUAL } from '#src/admin/storage/node.ts';
import { CHUNK_BYTES } from '#src/base/remote-port.ts';
import type { NodeConfig } from '#src/config/model.ts';
import { openRemoteHost, type RemoteConnection } from '#src/host/remote/client.ts';

const open = (script: string): Promise<RemoteConnection> =>
  openRemoteHost({ file: 'sh', args: ['-c', script], env: { PATH: process.env['PATH'] ?? '' } });
const HELPER = 'exec bin/picket storage-helper';
const directory = mkdtempSync(`${tmpdir()}/picket-remote-`);
let host: RemoteConnection;
let node: Node;

beforeAll(async () => {
  host = await open(`printf 'A login banner without a newline'; ${HELPER}`);
  node = createNode({ name: 'node2' } as NodeConfig, host);
  return () => host.close();
});
afterAll(() => rmSync(directory, { recursive: true }));

test('shell metacharacters remain text', async () => {
  const args = ['$(echo a)', '`echo b`', 'c; echo d', '*', '$HOME', '\'"\\', 'two\nlines', '', 'ü | &'];
  expect(await node.run(['printf', '%s\\0', ...args])).toBe(`${args.join('\0')}\0`);
});

test('a program receives its input, and returns its output and exit code', async () => {
  expect(await host.run(['sh', '-c', 'cat; echo failed >&2; exit 3'], { input: 'text\n' })).toEqual({
    code: 3,
    stdout: 'text\n',
    stderr: 'failed\n',
  });
});

test('a line of progress arrives while the program is still running', async () => {
  const [lines, seen] = [[] as string[], `${directory}/seen`];
  const script = 'printf "first\\r"; until [ -e "$0" ]; do sleep 0.01; done; echo second';
  function onProgress(line: string): void {
    lines.push(line);
    writeFileSync(seen, '');
  }
  expect(await node.run(['sh', '-c', script, seen], { onProgress })).toBe('first\rsecond\n');
  expect(lines).toEqual(['first', 'second']);
});

test.each([0, CHUNK_BYTES, CHUNK_BYTES + 17])('a file of %i bytes is copied intact', async (size) => {
  const data = randomBytes(size);
  const path = `${directory}/${size}/a $copy`;
  writeFileSync(`${directory}/source`, data);
  await copyFile(node, `${directory}/source`, node, { path, mode: 0o600 });
  expect(readFileSync(path).equals(data)).toBe(true);
  expect(statSync(path).mode & 0o777).toBe(0o600);
  expect(readdirSync(`${directory}/${size}`)).toEqual(['a $copy']);
});

test('a missing program is reported with the name of its node', async () => {
  await expect(node.run(['picket-missing'])).rejects.toThrow('picket-missing is not installed on node2');
  expect(await node.runIfInstalled(['picket-missing'])).toBeUndefined();
});

test('an unreadable file is an error, but a missing file is not', async () => {
  await expect(node.text(directory)).rejects.toThrow(`cannot read ${directory} on node2`);
  expect(await node.text(`${directory}/missing`)).toBeUndefined();
});

test('a helper that cannot start is reported with its exit code', async () => {
  await expect(open('echo locked >&2; exit 75')).rejects.toMatchObject({ code: '75', message: 'locked' });
});

test('when the client closes, the helper terminates a program without a timeout and exits', async () => {
  const connection = await open(HELPER);
  onTestFinished(() => connection.close());
  const helper = Number((await connection.run(['sh', '-c', 'echo $PPID'], USUAL)).stdout);
  const file = `${directory}/pid`;
  const pending = connection.run(['sh', '-c', 'echo $$ > "$0"; exec sleep 120', file], UNLIMITED);
  await expect.poll(() => readFileSync(file, 'utf8')).toMatch(/\d\n/);
  const alive = () =>
    [helper, Number(readFileSync(file, 'utf8'))].filter((pid) => existsSync(`/proc/${pid}`));
  expect(alive()).toHaveLength(2);
  connection.close();
  await expect(pending).rejects.toThrow('the connection is closed');
  await expect(connection.run(['true'], USUAL)).rejects.toThrow('the connection is closed');
  await expect.poll(alive).toEqual([]);
});

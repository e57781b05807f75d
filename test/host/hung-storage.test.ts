/** Storage that hangs, for real: a file system whose server never answers. Needs root. */
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { createCommands } from '#src/host/commands.ts';
import { createFiles } from '#src/host/files.ts';
import { errorCode } from '#src/host/host-error.ts';
import { probedFiles } from '#src/host/probed-files.ts';

/** When the server ends, all access fails: a test that was held up goes on, and fails. */
const SERVER = `exec 3<>/dev/fuse
mount -i -t fuse -o fd=3,rootmode=40000,user_id=0,group_id=0 none "$0" && echo mounted && exec sleep 20`;
const ENV = { PATH: '/usr/bin:/bin' };

let folder = '';
let server: ChildProcess;
beforeEach(async () => {
  folder = mkdtempSync('/mnt/picket-hung-');
  server = spawn('sh', ['-c', SERVER, folder], { stdio: ['ignore', 'pipe', 'inherit'] });
  if (server.stdout !== null) await once(server.stdout, 'data');
});
afterEach(async () => {
  server.kill('SIGKILL');
  await once(server, 'exit');
  execFileSync('umount', ['--lazy', folder]);
  rmSync(folder, { recursive: true });
  rmSync(`${folder}.log`, { force: true });
});

/** The daemon's other work goes on: this would come after the end of the server. */
async function nobodyIsHeldUp(): Promise<void> {
  await new Promise((resolve) => setTimeout(resolve, 1));
  expect(server.exitCode).toBeNull();
}

it('a program on it holds nobody up, and is given up at its deadline', async () => {
  const outcome = createCommands().run({
    file: join(folder, 'app'),
    args: ['status'],
    env: ENV,
    timeout: 300,
  });
  await nobodyIsHeldUp();
  expect(await outcome).toMatchObject({ kind: 'timed-out' });
});

it('a program that is to work there holds nobody up', async () => {
  const commands = createCommands();
  const process = await commands.launch({
    file: 'true',
    args: [],
    env: ENV,
    cwd: folder,
    log: `${folder}.log`,
  });
  await nobodyIsHeldUp();
  expect(commands.alive(process)).toBe(true);
  commands.signalGroup(process, 'SIGKILL');
});

it('a pipe that is named by mistake is refused at once, and nobody opens it', async () => {
  const pipe = `${folder}.pipe`;
  execFileSync('mkfifo', [pipe]);
  const reading = probedFiles(createFiles(), createCommands()).read(pipe);
  await expect(reading)
    .rejects.toThrow('it is a named pipe, no file')
    .finally(() => rmSync(pipe));
});

it('a file on it is not touched by the daemon itself', async () => {
  const files = probedFiles(createFiles(), createCommands(), 300);
  const looks = Array.from({ length: 8 }, () => files.stat(join(folder, 'app')).catch(errorCode));
  expect(await Promise.all([...looks, files.read(join(folder, 'app')).catch(errorCode)])).toEqual(
    Array.from({ length: 9 }, () => 'ETIMEDOUT'),
  );
  await nobodyIsHeldUp();
});

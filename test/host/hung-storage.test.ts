/** Real hung storage: a file system whose server never responds. Requires root. */
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { createSpawner } from '#src/apps/daemon/spawner.ts';
import { createCommands } from '#src/host/commands.ts';
import { createFiles } from '#src/host/files.ts';
import { errorCode } from '#src/host/host-error.ts';
import { probedFiles } from '#src/host/probed-files.ts';
import { until } from '#test/lab/until.ts';

/** When the server exits, all access fails, so a blocked test resumes and fails. */
const SERVER = `exec 3<>/dev/fuse
mount -i -t fuse -o fd=3,rootmode=40000,user_id=0,group_id=0 none "$0" && echo mounted && exec sleep 60`;
const ENV = { PATH: '/usr/bin:/bin' };

let directory = '';
let server: ChildProcess;
beforeEach(async () => {
  directory = mkdtempSync('/mnt/picket-hung-');
  server = spawn('sh', ['-c', SERVER, directory], { stdio: ['ignore', 'pipe', 'inherit'] });
  if (server.stdout !== null) await once(server.stdout, 'data');
});
afterEach(async () => {
  server.kill('SIGKILL');
  await once(server, 'exit');
  execFileSync('umount', ['--lazy', directory]);
  rmSync(directory, { recursive: true });
  for (const suffix of ['log', 'pipe']) rmSync(`${directory}.${suffix}`, { force: true });
});

/** Verifies that other work proceeds. If it were blocked, it would complete only after the server exits. */
async function expectNotBlocked(): Promise<void> {
  await new Promise((resolve) => setTimeout(resolve, 1));
  expect(server.exitCode).toBeNull();
}

it('a program on hung storage blocks nothing, and is abandoned at its deadline', async () => {
  const outcome = createCommands().run({
    file: join(directory, 'app'),
    args: ['status'],
    env: ENV,
    timeout: 300,
  });
  await expectNotBlocked();
  expect(await outcome).toMatchObject({ kind: 'timed-out' });
});

it('a program with its working directory on hung storage blocks nothing', async () => {
  const commands = createCommands();
  const process = await commands.launch({
    file: 'true',
    args: [],
    env: ENV,
    cwd: directory,
    log: `${directory}.log`,
  });
  await expectNotBlocked();
  expect(commands.alive(process)).toBe(true);
  commands.signalGroup(process, 'SIGKILL');
});

function children(): readonly string[] {
  return readdirSync('/proc/self/task').flatMap(
    (task) => readFileSync(`/proc/self/task/${task}/children`, 'utf8').match(/\d+/g) ?? [],
  );
}

it("a fork that hangs before exec does not block the daemon's main thread", async () => {
  const before = children();
  const spec = { file: join(directory, 'app'), args: [], env: ENV, stdout: 2, stderr: 2 };
  const spawning = createSpawner()(spec);
  const pid = await until('the fork', () => children().find((child) => !before.includes(child)), 50_000);
  await expectNotBlocked();
  process.kill(Number(pid), 'SIGKILL');
  expect(await (await spawning).exit).toEqual({ kind: 'signalled', signal: 'SIGKILL' });
});

it('a named pipe is rejected immediately, without being opened', async () => {
  const pipe = `${directory}.pipe`;
  execFileSync('mkfifo', [pipe]);
  const reading = probedFiles(createFiles(), createCommands()).read(pipe);
  await expect(reading)
    .rejects.toThrow('it is a named pipe, not a regular file')
    .finally(() => rmSync(pipe));
});

it('the daemon does not access a file on hung storage directly', async () => {
  const files = probedFiles(createFiles(), createCommands(), 300);
  const probes = Array.from({ length: 8 }, () => files.stat(join(directory, 'app')).catch(errorCode));
  expect(await Promise.all([...probes, files.read(join(directory, 'app')).catch(errorCode)])).toEqual(
    Array.from({ length: 9 }, () => 'ETIMEDOUT'),
  );
  await expectNotBlocked();
});

/** Prints whether a group without its leader is alive, and then waits until the output files have been scanned. */
const SCAN = `
import { spawnSync } from 'node:child_process';
import { openSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { createOutputKeeper } from '#src/host/output-keeper.ts';
import { groupAlive } from '#src/host/process-table.ts';
const { pid } = spawnSync('sh', ['-c', 'sleep 120 &'], { detached: true, stdio: 'ignore' });
console.log(groupAlive({ pid, startTicks: 0 }));
const keeper = createOutputKeeper(0);
const file = { fd: openSync('/dev/null'), name: 'output' };
keeper.add(file);
keeper.release(file);
while (keeper.holds(file.name)) await sleep(10);
console.log('scanned');`;

it('an unrelated process whose /proc/PID/stat blocks does not block the scans of all processes', () => {
  // That file blocks while its process hangs in exec, for example when it closes a file on hung storage.
  const script = `mkfifo ${directory}.pipe; mount --bind ${directory}.pipe /proc/1/stat
    timeout 60 "$0" --input-type=module -e "$1"`;
  const inNamespace = ['--pid', '--fork', '--mount-proc', 'sh', '-ec', script, process.execPath, SCAN];
  expect(execFileSync('unshare', inNamespace, { encoding: 'utf8' })).toBe('true\nscanned\n');
});

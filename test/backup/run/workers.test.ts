/** Workers that hang or exit, simulated by shell scripts. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { setImmediate } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { runAfterCommand } from '#src/admin/backup/after-command.ts';
import { createActivityCheck } from '#src/admin/backup/run/activity.ts';
import { pruneOn, whenTargetHangs } from '#src/admin/backup/run/conclusion.ts';
import { TICK_MS } from '#src/admin/backup/run/protocol.ts';
import { startWorker } from '#src/admin/backup/run/worker.ts';
import { createWorkers } from '#src/admin/backup/run/workers.ts';
import { manualClock } from '#test/host/manual-clock.ts';

const clock = manualClock();
const HUNG = 'while read line; do :; done';
const WORKING = `while read line; do [ -z "$line" ] || echo '{"type":"result","value":"saved"}'; done`;
const STALL = 'no progress for 5 min. Verify that /mnt/backup responds on n2';
const ignore = () => {};

function start(script: string) {
  const worker = startWorker({ file: '/bin/sh', args: ['-c', script], env: {} }, 'n2', '/mnt/backup', clock);
  onTestFinished(() => worker.close());
  return worker;
}

async function ticking<T>(work: Promise<T>): Promise<T> {
  const settled = Promise.allSettled([work]);
  while ((await Promise.race([settled, setImmediate()])) === undefined) clock.advance(TICK_MS);
  return work;
}

function pool(...scripts: string[]) {
  const workers = createWorkers(async () => start(scripts.shift() ?? WORKING), new AbortController().signal);
  return async () => (await workers.on('n2'))?.call('save', { guest: 'web' });
}

test('after one guest has stalled, the next is saved if the target responds', async () => {
  const save = pool(HUNG);
  await expect(ticking(save())).rejects.toThrow(STALL);
  expect(await save()).toBe('saved');
});

test('if the target still hangs, the remaining guests of the node fail without another process', async () => {
  const save = pool(HUNG, HUNG);
  await expect(ticking(save())).rejects.toThrow(STALL);
  await expect(ticking(save())).rejects.toThrow('no progress');
  await expect(save()).rejects.toThrow('no progress');
});

test('a killed worker costs one backup', async () => {
  const save = pool(`echo '{"type":"active"}'; kill -KILL $$`);
  await expect(save()).rejects.toThrow('the backup process on n2 was lost: SIGKILL');
  expect(await save()).toBe('saved');
});

test('a worker that makes progress can take an hour', async () => {
  const directory = mkdtempSync(`${tmpdir()}/picket-worker-`);
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const script = `cd ${directory}; mkfifo ticks; exec 3<>ticks; i=0
    while [ $i -lt 720 ]; do i=$((i + 1)); echo '{"type":"progress"}'; read line <&3; done
    echo '{"type":"result","value":"saved"}'; ${HUNG}`;
  function progress() {
    clock.advance(TICK_MS);
    appendFileSync(`${directory}/ticks`, '\n');
  }
  expect(await start(script).call('save', { guest: 'web' }, { progress })).toBe('saved');
});

test("the writes of a worker's programs are activity, and waiting is not", async () => {
  const child = spawn('/bin/sh', ['-c', '(read line; printf %5000000s >/dev/null; echo; read line); :']);
  onTestFinished(() => void child.stdin.end());
  const isActive = createActivityCheck(child.pid ?? 0);
  expect(isActive()).toBe(false);
  child.stdin.write('\n');
  await once(child.stdout, 'data');
  expect([isActive(), isActive()]).toEqual([true, false]);
});

test('old backups are removed if any node can do that', async () => {
  const [broken, working] = [start('echo no route >&2'), start(WORKING.replace('"saved"', '["old"]'))];
  const removed: string[] = [];
  await pruneOn([broken, working], [], ignore, (source) => removed.push(source));
  expect(removed).toEqual(['old']);
  await expect(pruneOn([broken], [], ignore, ignore)).rejects.toThrow('no route');
});

test('a failed removal is reported, although the next node finds nothing to remove', async () => {
  const failing = start(
    WORKING.replace('"result","value":"saved"', '"failed","code":"1","text":"cannot repack"'),
  );
  const idle = start(WORKING.replace('"saved"', '[]'));
  await expect(pruneOn([failing, idle], [], ignore, ignore)).rejects.toThrow('cannot repack');
});

test('the --after command is abandoned if the target hangs', async () => {
  const after = runAfterCommand('exec sleep infinity', [], whenTargetHangs(start(HUNG)));
  await expect(ticking(after)).rejects.toThrow(STALL);
});

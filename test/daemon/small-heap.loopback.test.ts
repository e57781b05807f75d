/** A thread returns its unused heap to the kernel, and the timer for that does not keep the thread running. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';

/** Twice fills the old generation, drops the data, and waits until the heap has shrunk. V8 does not shrink it here. */
const PROGRAM = `
import { setTimeout as sleep } from 'node:timers/promises';
import { keepHeapSmall } from '#src/apps/daemon/small-heap.ts';
keepHeapSmall(10);
const size = () => process.memoryUsage().heapTotal;
for (const round of ['first', 'second']) {
  const before = size();
  globalThis.data = Array.from({ length: 500_000 }, (_, index) => ({ index }));
  const half = (before + size()) / 2;
  globalThis.data = undefined;
  while (size() > half) await sleep(10);
  console.log(round);
}`;

test('compacts the heap each time it has grown', async () => {
  const flags = ['--expose-gc', '--no-memory-reducer', '--max-semi-space-size=2', '--input-type=module'];
  const { stdout } = await promisify(execFile)(process.execPath, [...flags, '--eval', PROGRAM], {
    timeout: 60_000,
  });
  expect(stdout).toBe('first\nsecond\n');
}, 70_000);

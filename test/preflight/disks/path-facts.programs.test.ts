/** Block devices are examined without a process, with the same result. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { afterAll, expect, test, vi } from 'vitest';
import { createCommands } from '#src/host/commands.ts';
import { createFiles } from '#src/host/files.ts';
import { examinePaths, type PathFacts } from '#src/preflight/disks/path-facts.ts';

const [own, other] = [mkdtempSync('/dev/shm/picket-paths-'), mkdtempSync('/tmp/picket-paths-')];
afterAll(() => {
  for (const directory of [own, other]) rmSync(directory, { recursive: true });
});
mkdirSync(`${own}/by-res/web`, { recursive: true });
execFileSync('mknod', [`${own}/drbd300`, 'b', '147', '300']);
writeFileSync(`${own}/image`, '');
for (const [link, target] of [
  [`${own}/by-res/web/0`, '../../drbd300'],
  [`${own}/web`, 'by-res/web'],
  [`${own}/loop`, 'loop'],
  [`${own}/detour`, `${other}/disk`],
  [`${other}/disk`, `${own}/drbd300`],
] as const)
  symlinkSync(target, link);

async function examine(name: string, files = createFiles()) {
  const run = vi.fn(createCommands().run);
  const path = `${own}/${name}`;
  const all = await examinePaths({ commands: { run }, files }, [path], 30_000);
  const { resolved, kind, device } = (all as Map<string, PathFacts>).get(path) ?? {};
  return {
    facts: { resolved, isBlock: kind?.startsWith('block'), device },
    processes: run.mock.calls.length,
  };
}

test.each([
  ['drbd300', 0],
  ['by-res/web/0', 0],
  ['web/0', 0],
  ['detour', 1],
  ['image', 1],
  ['missing', 1],
  ['loop', 1],
])('%s needs %i processes', async (name, processes) => {
  const { facts } = await examine(name, {} as never);
  expect(await examine(name)).toEqual({ facts, processes });
  if (processes === 0)
    expect(facts).toEqual({ resolved: `${own}/drbd300`, isBlock: true, device: '147:300' });
});

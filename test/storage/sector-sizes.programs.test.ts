/** The storage commands and `picket doctor` compare the sector sizes of real loop devices. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { hostname, tmpdir } from 'node:os';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { requireSameSectors, sectorSizeOf } from '#src/admin/storage/sector-sizes.ts';
import type { Commands } from '#src/base/ports.ts';
import { createCommands } from '#src/host/commands.ts';
import { createFiles } from '#src/host/files.ts';
import { inspectHost } from '#src/preflight/inspect-host.ts';
import { nodeFindings } from '#src/views/doctor/nodes.ts';
import { healthy, NOW } from '#test/api/sample-status.ts';
import { must } from '#test/lab/run.ts';
import { configOf } from './model/daemon.ts';
import { realNode } from './real-node.ts';
import { populatedWorld } from './worlds.ts';

const directory = mkdtempSync(`${tmpdir()}/picket-sectors-`);
const devices = new Map<number, string>();
const deviceWith = (size: number): string => devices.get(size) ?? `${directory}/missing`;

beforeAll(async () => {
  for (const size of [512, 4096]) {
    const file = `${directory}/${size}`;
    writeFileSync(file, Buffer.alloc(1 << 20));
    devices.set(size, (await must(['losetup', '--find', '--show', `--sector-size=${size}`, file])).trim());
  }
});
afterAll(async () => {
  for (const device of devices.values()) await must(['losetup', '--detach', device]);
  rmSync(directory, { recursive: true });
});

async function plan(sizes: readonly number[], blockSize = 0): Promise<void> {
  const disks = sizes.map((size, index) => sectorSizeOf(realNode(`n${index + 1}`), deviceWith(size)));
  requireSameSectors(await Promise.all(disks), blockSize);
}

async function doctor(sizes: readonly number[], blockSize = 0): Promise<readonly string[]> {
  const { services } = configOf((await populatedWorld()).clusterXml);
  const nodes = sizes.map(async (size, index) => {
    const resource = (name: string, disk: string): string => `<resource name="${name}">
      <host name="${hostname()}"><volume vnr="0"><device minor="0"/><disk>${disk}</disk></volume></host>
      ${blockSize === 0 ? '' : `<section name="disk"><option name="block-size" value="${blockSize}"/></section>`}
    </resource>`;
    const xml = `<config>${resource('db', deviceWith(0))}${resource('web', deviceWith(size))}</config>`;
    const run: Commands['run'] = async (command) => {
      if (command.args?.includes('dump-xml'))
        return createCommands().run({ ...command, file: 'echo', args: [xml] });
      if (['uname', 'blockdev'].includes(command.file)) return createCommands().run(command);
      return { kind: 'not-started', reason: 'no such program' };
    };
    const ports = { clock: { wall: () => NOW }, commands: { run }, files: createFiles() };
    const host = await inspectHost(ports, directory, services);
    const key = { path: '/etc/picket/authkey', problem: '', foreign: [] };
    const look = { came: NOW, left: NOW, started: NOW, status: healthy(), host, key, problems: [] };
    return { node: `n${index + 1}`, problem: '', look, clock: null };
  });
  return nodeFindings({ nodes: await Promise.all(nodes), guests: 0 }, NOW).map(
    ({ severity, text }) => `${severity}: ${text}`,
  );
}

test('different sector sizes are refused and reported', async () => {
  await expect(plan([512, 4096])).rejects.toThrow(
    `512 bytes for ${deviceWith(512)} on n1 and 4096 bytes for ${deviceWith(4096)} on n2`,
  );
  expect(await doctor([512, 4096])).toEqual([
    expect.stringContaining('error: DRBD web: the logical sector size is 4096 bytes on n2 but 512 on n1'),
  ]);
});

test.for([
  [512, 512, 0],
  [4096, 4096, 0],
  [512, 4096, 4096],
] as const)(
  'sectors of %i and %i bytes are accepted with block-size %i',
  async ([first, second, blockSize]) => {
    await plan([first, second], blockSize);
    expect(await doctor([first, second], blockSize)).toEqual([]);
  },
);

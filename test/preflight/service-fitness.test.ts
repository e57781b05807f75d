/** The periodic check of a service's requirements, with a real shell. */
import { symlink, writeFile } from 'node:fs/promises';
import { expect, test } from 'vitest';
import type { ClusterConfig } from '#src/config/model.ts';
import { createCommands } from '#src/host/commands.ts';
import { checkRequirements, requirementsOf } from '#src/preflight/service-fitness.ts';
import { tempDirectory } from '#test/api/serve.ts';
import { pretend } from './pretended-host.ts';

function resource(type: string, attributes: object, ...children: readonly object[]): object {
  return { id: `${type}:x`, type, name: 'x', attributes, children };
}

function configOf(...trees: readonly object[]): ClusterConfig {
  const services = trees.map((tree, index) => ({ id: `service:${index}`, depend: [], resources: [tree] }));
  return { services, domains: [] } as never;
}

async function causes(...trees: readonly object[]): Promise<readonly string[]> {
  const paths = requirementsOf(configOf(...trees), 1).filter(({ thing }) => 'path' in thing);
  const { unmet } = await checkRequirements({ commands: createCommands() }, paths);
  return unmet.map(({ service, cause }) => `${service} ${cause}`);
}

test('a missing program is reported for each service that needs it', async () => {
  const directory = await tempDirectory();
  const script = (name: string): object => resource('script', { file: `${directory}/${name}` });
  await writeFile(`${directory}/good`, '', { mode: 0o755 });
  await writeFile(`${directory}/plain`, '');
  await symlink(`${directory}/gone`, `${directory}/link`);
  expect(await causes(...['good', 'plain', 'gone', 'gone', 'link'].map(script))).toEqual([
    `service:1 ${directory}/plain is not executable`,
    `service:2 program ${directory}/gone does not exist`,
    `service:3 program ${directory}/gone does not exist`,
    `service:4 program ${directory}/link does not exist`,
  ]);
});

test('paths that exist only where the service runs are not reported', async () => {
  const directory = await tempDirectory();
  const script = (name: string): object => resource('script', { file: `${directory}/${name}` });
  await symlink(`${directory}/mnt/etc`, `${directory}/etc`);
  const mount = { device: '/dev/null', mountpoint: `${directory}/mnt`, fstype: 'ext4' };
  expect(
    await causes(
      resource('fs', mount, script('mnt/run'), script('etc/run')),
      resource('systemd', { unit: 'data.mount' }, script('data/run')),
    ),
  ).toEqual([]);
});

test('one shell and one systemctl check all services, and a timeout is not a finding', async () => {
  const trees = Array.from({ length: 30 }, (_, index) =>
    resource('systemd', { unit: `u${index}` }, resource('script', { file: `/usr/bin/s${index}` })),
  );
  const host = pretend({ paths: {}, hangs: ['sh', 'systemctl'] });
  const result = await checkRequirements(host, requirementsOf(configOf(...trees), 1));
  expect(result).toEqual({ unmet: [], timedOut: true });
  expect(host.ran.map(({ file }) => file)).toEqual(['sh', 'systemctl']);
});

test('a missing volume group is reported, unless a service may attach its disks', async () => {
  const volume = (name: string): object => resource('lvm', { vg_name: name });
  const config = configOf(volume('here'), volume('gone'), resource('script', {}, volume('attached')));
  const groups = requirementsOf(config, 1).filter(({ thing }) => thing.kind === 'group');
  const { unmet } = await checkRequirements(pretend({ paths: {}, groups: ['here'] }), groups);
  expect(unmet).toMatchObject([{ service: 'service:1', cause: 'volume group gone does not exist' }]);
  expect((await checkRequirements(pretend({ paths: {}, hangs: ['vgs'] }), groups)).unmet).toEqual([]);
});

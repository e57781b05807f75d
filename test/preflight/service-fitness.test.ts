/** The periodic check of a service's requirements, with a real shell. */
import { symlink, writeFile } from 'node:fs/promises';
import { expect, test } from 'vitest';
import { agents } from '#src/agents/registry.ts';
import type { Commands } from '#src/base/ports.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { createCommands } from '#src/host/commands.ts';
import { serviceRequirements } from '#src/preflight/collect-requirements.ts';
import { checkRequirements } from '#src/preflight/service-fitness.ts';
import { tempDirectory } from '#test/api/serve.ts';
import { type PretendedHost, pretend } from './pretended-host.ts';

const requirementsOf = (config: ClusterConfig, node: number) =>
  config.services.flatMap(serviceRequirements(config, agents, node));

function resource(type: string, attributes: object, ...children: readonly object[]): object {
  return { id: `${type}:x`, type, name: 'x', attributes, children };
}

function configOf(...trees: readonly object[]): ClusterConfig {
  const services = trees.map((tree, index) => ({ id: `service:${index}`, depend: [], resources: [tree] }));
  return { services, domains: [] } as never;
}

async function causes(...trees: readonly object[]): Promise<readonly string[]> {
  const paths = requirementsOf(configOf(...trees), 1).filter((one) => 'path' in one);
  const { unmet } = await checkRequirements({ commands: createCommands() }, paths);
  return unmet.map(({ service, text }) => `${service} ${text}`);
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
  expect(result).toEqual({ unmet: [], unfinished: expect.arrayContaining(['unit']) });
  expect(host.ran.map(({ file }) => file)).toEqual(['systemctl', 'sh']);
});

/** `prints` has the output of systemctl and ip, by their last argument. */
async function causesOn(
  paths: PretendedHost['paths'],
  prints: Readonly<Record<string, string>>,
  ...trees: readonly object[]
): Promise<readonly string[]> {
  const run: Commands['run'] = async (command) => {
    const stdout = prints[command.args.at(-1) ?? ''];
    if (command.file === 'sh' || stdout === undefined) return pretend({ paths }).commands.run(command);
    return { kind: 'exited', code: 0, stdout, stderr: '' };
  };
  const wanted = requirementsOf(configOf(...trees), 1).filter(({ kind }) => kind !== 'agent');
  return (await checkRequirements({ commands: { run } }, wanted)).unmet.map(({ text }) => text);
}

const exec = (path: string, ignore = 'no'): string =>
  `{ path=${path} ; argv[]=${path} -f ; ignore_errors=${ignore} ; start_time=[n/a] ; pid=0 ; status=0/0 }`;
const unit = (...lines: readonly string[]) => ({ 'x.service': ['LoadState=loaded', ...lines].join('\n') });
const UNIT = resource('systemd', {});

test('the programs, environment files and required units of a unit are checked', async () => {
  const prints = {
    ...unit(
      `ExecStart=${exec('/opt/app/run')}`,
      `ExecStart=${exec('/opt/app/plain')}`,
      `ExecStart=${exec('/opt/app/optional', 'yes')}`,
      'EnvironmentFiles=/etc/app.env (ignore_errors=no)',
      'EnvironmentFiles=/etc/default/app (ignore_errors=yes)',
      'Requires=system.slice -.mount cache.service sysinit.target',
    ),
    'cache.service': 'LoadState=masked',
  };
  expect(await causesOn({ '/opt/app/plain': 'file' }, prints, UNIT)).toEqual([
    'program /opt/app/run does not exist (required by x.service)',
    '/opt/app/plain is not executable (required by x.service)',
    'file /etc/app.env does not exist (required by x.service)',
    'unit cache.service is masked (required by x.service)',
  ]);
});

test.each([
  ['a mount of the service', [], resource('fs', { device: 'nas:/a', mountpoint: '/opt/app' }, UNIT)],
  ['an earlier resource', [], resource('script', { file: '/usr/bin/s' }, UNIT)],
  ['a mount unit', ['Requires=opt-app.mount'], UNIT],
  ['an earlier command', [`ExecStartPre=${exec('/usr/bin/s')}`], UNIT],
  ['a root directory', ['RootDirectory=/srv/jail'], UNIT],
])('a program of a unit is not reported if %s may provide it', async (_, lines, tree) => {
  const prints = unit(`ExecStart=${exec('/opt/app/run')}`, ...lines);
  expect(await causesOn({ '/usr/bin/s': 'program' }, prints, tree)).toEqual([]);
});

const ROUTES = {
  inet: JSON.stringify([
    { dst: 'default', gateway: '10.0.0.254', dev: 'eth0', flags: [] },
    { dst: '10.0.0.0/24', dev: 'eth0', scope: 'link', flags: [] },
    { dst: '10.1.0.0/24', dev: 'eth1', scope: 'link', flags: ['linkdown'] },
    { dst: '10.2.0.0/24', gateway: '10.0.0.254', dev: 'eth0', flags: [] },
  ]),
  inet6: JSON.stringify([{ dst: 'fd00::/64', dev: 'eth0', flags: [] }]),
};

test.each([
  [{ address: '10.0.0.80/24' }, []],
  [{ address: '10.0.0.80' }, []],
  [{ address: 'fd00::80/64' }, []],
  [{ address: '10.2.0.80/24' }, ['no interface is up in the network of 10.2.0.80/24']],
  [{ address: '10.0.0.80/16' }, ['no interface is up in the network of 10.0.0.80/16']],
  [{ address: 'fd01::80/64' }, ['no interface is up in the network of fd01::80/64']],
  [{ address: '10.2.0.80/24', prefer_interface: 'eth0' }, []],
  [{ address: '10.1.0.80/24' }, ['interface eth1 has no link']],
  [{ address: '10.1.0.80/24', monitor_link: 'no' }, []],
])('the network of <ip> %j is checked as IPaddr2 would find it', async (attributes, expected) => {
  const run: Commands['run'] = async ({ args }) => {
    const stdout = args.includes('inet6') ? ROUTES.inet6 : ROUTES.inet;
    return { kind: 'exited', code: 0, stdout, stderr: '' };
  };
  const { unmet } = await checkRequirements(
    { commands: { run } },
    requirementsOf(configOf(resource('ip', attributes)), 1),
  );
  expect(unmet.map(({ text }) => text)).toEqual(expected);
});

test('the network of an address is not reported if the routes are unknown', async () => {
  expect(await causesOn({}, { route: 'error' }, resource('ip', { address: '10.2.0.80/24' }))).toEqual([]);
});

test('a missing volume group is reported, unless a service may attach its disks', async () => {
  const volume = (name: string): object => resource('lvm', { vg_name: name });
  const config = configOf(volume('here'), volume('gone'), resource('script', {}, volume('attached')));
  const groups = requirementsOf(config, 1).filter(({ kind }) => kind === 'group');
  const { unmet } = await checkRequirements(pretend({ paths: {}, groups: ['here'] }), groups);
  expect(unmet).toMatchObject([{ service: 'service:1', code: 'volume-group', stops: 'start' }]);
  expect((await checkRequirements(pretend({ paths: {}, hangs: ['vgs'] }), groups)).unmet).toEqual([]);
});

const NO_DIRECTORY = 'directory /srv/app does not exist (required by x.service)';

test.each([
  [['WorkingDirectory=/srv/app'], UNIT, [NO_DIRECTORY]],
  [['WorkingDirectory=/srv/app', 'StateDirectory=app'], UNIT, [NO_DIRECTORY]],
  // systemctl shows the prefix "-" as "!".
  [['WorkingDirectory=!/srv/app'], UNIT, []],
  [['WorkingDirectory=~'], UNIT, []],
  [['WorkingDirectory=/run/app'], UNIT, []],
  [['WorkingDirectory=/var/lib/app', 'StateDirectory=other app/data'], UNIT, []],
  [['WorkingDirectory=/srv/app', 'RootDirectory=/srv/jail'], UNIT, []],
  [['WorkingDirectory=/srv/app'], resource('fs', { device: 'nas:/a', mountpoint: '/srv' }, UNIT), []],
])('the working directory of a unit with %j', async (lines, tree, expected) => {
  expect(await causesOn({}, unit(...lines), tree)).toEqual(expected);
});

test.each([
  ['User=app Group=staff', 2, '', ['user app', 'group staff']],
  ['User=app', 0, 'APP@example:x:7:7::/:', []],
  ['User=app', 1, '', []],
  ['User=1234 Group=1234', 2, '', []],
  ['User=app Group=staff DynamicUser=yes', 2, '', []],
])('a unit with %s, if getent exits with %i', async (settings, code, stdout, missing) => {
  const host = pretend({ paths: {}, units: { 'x.service': `loaded disabled inactive ${settings}` } });
  const run: Commands['run'] = async (command) =>
    command.file === 'getent' ? { kind: 'exited', code, stdout, stderr: '' } : host.commands.run(command);
  const { unmet } = await checkRequirements({ commands: { run } }, requirementsOf(configOf(UNIT), 1));
  expect(unmet.map(({ text }) => text)).toEqual(
    missing.map((account) => `${account} does not exist (required by x.service)`),
  );
});

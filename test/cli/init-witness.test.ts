/** Which hosts `picket init` accepts as the witness, and when it adds self-fencing. The hosts are fake shells. */
import { expect, test, vi } from 'vitest';
import { good } from '#src/admin/setup/cluster-files.ts';
import { hasSelfMethod } from '#src/admin/setup/edit-quorum.ts';
import { keysIn } from '#src/admin/setup/witness-host.ts';
import { obstacleOf } from '#src/apps/cli/setup/gather-witness.ts';
import { initCommand } from '#src/apps/cli/setup/init-command.ts';
import type { InitOptions } from '#src/apps/cli/setup/options.ts';
import type { Asker } from '#src/apps/cli/shared/ask.ts';
import { HostError, type Shell } from '#src/base/ports.ts';
import { generateKey } from '#src/config/new-key.ts';
import { createRandom } from '#src/host/random.ts';
import { fitsKeys } from '#src/wire/witness-key-file.ts';
import { dialog } from './dialog.ts';
import { fakeDevices } from './fake-devices.ts';

const OPTIONS: InitOptions = {
  node: ['10.0.0.2'],
  bmc: ['n1=10.9.0.1', 'n2=10.9.0.2'],
  bmcAgent: ['fence_ipmi'],
  bmcUser: ['admin'],
  bmcPasswordFile: ['/root/good'],
  bmcWatchdog: false,
  name: 'shop',
  yes: true,
  start: false,
};
const [KEY, SETTINGS] = ['/etc/picket/authkey', '/etc/default/picket-witness'];
const NODE = {
  exists: '/dev/watchdog',
  identity: 'iTCO_wdt',
  state: 'inactive',
  nowayout: '0',
  hypervisor: 'none',
};
const WITNESS = {
  connection: '10.0.0.1 40000 10.0.0.9 22',
  macs: '00:00:00:00:00:00 52:54:00:12:34:56',
  program: '/usr/bin/picket-witness',
  machine: 'aarch64',
  installer: '/usr/bin/dpkg',
};

type Texts = Readonly<Record<string, string>>;

interface Setting {
  /** The facts of n2 and of the witness that differ from those of suitable hosts. */
  readonly n2?: Texts;
  readonly witness?: Texts;
  readonly witnessFiles?: Texts;
  readonly ownFiles?: Texts;
  readonly asker?: Asker;
}

function fakeHost(name: string, id: number, facts: Texts, given: Texts = {}) {
  const files = new Map(Object.entries(given));
  const scripts: string[] = [];
  function answer(script: string): readonly string[] {
    const address = JSON.stringify(
      (facts['cable'] === 'no' ? [0] : [0, 1]).map((link) => ({
        ifname: `eth${link}`,
        flags: [],
        addr_info: [{ local: `10.${link}.0.${id}`, prefixlen: 24 }],
      })),
    );
    const names = [...files.keys()].map((path) => path.split('/').at(-1));
    if (script.includes('part name'))
      return [
        '== name',
        name,
        '== user',
        '0',
        '== interfaces',
        address,
        '== watchdog',
        'yes',
        '== files',
        ...names.map(String),
      ];
    if (script.includes("stat -c 'file"))
      return [...files].flatMap(([path, text]) =>
        script.includes(path) ? [`file 600 ${path}`, Buffer.from(text).toString('base64')] : [],
      );
    const written = [...script.matchAll(/base64 -d >(\S+)\.new <<\S+\n([^-]*)\nEND-/g)];
    for (const [, path = '', text = ''] of written) files.set(path, Buffer.from(text, 'base64').toString());
    return [
      ...written.map(([, path]) => `written ${path}`),
      ...Object.entries(facts).map((fact) => fact.join('=')),
    ];
  }
  const shell: Shell = {
    close() {},
    async run(script) {
      scripts.push(script);
      return { code: 0, stdout: `${answer(script).join('\n')}\n` };
    },
  };
  return { files, scripts, shell };
}

async function init(options: InitOptions, setting: Setting = {}) {
  const n1 = fakeHost('n1', 1, NODE, setting.ownFiles);
  const n2 = fakeHost('n2', 2, { ...NODE, ...setting.n2 });
  const witness = fakeHost('pi', 9, { ...WITNESS, ...setting.witness }, setting.witnessFiles);
  const hosts: Readonly<Record<string, Shell>> = {
    '10.0.0.2': n2.shell,
    alias: n2.shell,
    '10.0.0.9': witness.shell,
    pi: witness.shell,
  };
  const denied: Shell = {
    close() {},
    run: () => Promise.reject(new HostError('EPIPE', 'Permission denied')),
  };
  const open = (reach?: string): Shell => (reach === undefined ? n1.shell : (hosts[reach] ?? denied));
  const devices = fakeDevices({}, setting.asker);
  const printed: string[] = [];
  const spies = [process.stdout, process.stderr].map((stream) =>
    vi.spyOn(stream, 'write').mockImplementation((text) => printed.push(String(text)) > 0),
  );
  const given = setting.asker === undefined && { witness: '10.0.0.9' };
  await initCommand(
    { ...OPTIONS, ...given, ...options },
    { ...devices, open, random: createRandom() },
  ).finally(() => {
    for (const spy of spies) spy.mockRestore();
  });
  const xml = n1.files.get('/etc/picket/cluster.xml');
  const config = xml === undefined ? undefined : good(xml);
  const output = [...devices.notes, ...printed].join('\n');
  return { n1, witness, config, output, fencesItself: config?.nodes.map(hasSelfMethod) };
}

test.each(['10.0.0.9', 'pi'])('--witness %s sets up the witness and self-fencing', async (host) => {
  const { n1, witness, config, output, fencesItself } = await init({ witness: host });
  expect(config).toMatchObject({
    quorum: { witness: { host: '10.0.0.9' }, noQuorumPolicy: 'stop' },
    watchdog: { device: '/dev/watchdog' },
  });
  expect(fencesItself).toEqual([true, true]);
  const [secret = 'no key'] = /\w{64}/.exec(n1.files.get(KEY) ?? '') ?? [];
  expect(fitsKeys(witness.files.get(KEY) ?? '', keysIn(n1.files.get(KEY)))).toBe(true);
  expect(witness.files.get(KEY)).not.toContain(secret);
  expect(output).not.toContain(secret);
  expect(witness.files.get(SETTINGS)).toContain('--cluster shop');
  expect(witness.scripts.at(-1)).toContain('systemctl enable picket-witness');
  expect(output).not.toContain('picket witness add');
});

test('a dry run leaves the witness alone', async () => {
  const { witness, output } = await init({ dryRun: true });
  expect([...witness.files]).toEqual([]);
  expect(output).toContain(`pi: write ${KEY} and ${SETTINGS}`);
});

test.each<[Texts, string]>([
  [{ exists: '' }, 'it has no /dev/watchdog'],
  [{ isBmc: 'yes' }, 'Replace ipmi_watchdog'],
  [{ state: 'active' }, 'RuntimeWatchdogSec=off'],
  [{ options: '0x8080' }, 'MAGICCLOSE'],
  [{ identity: 'Software Watchdog' }, 'softdog'],
  [{ hypervisor: 'kvm' }, 'add --watchdog-fallback'],
  [{ identity: '' }, 'does not report the driver'],
  [{ nowayout: '1' }, 'nowayout'],
])('with %j on one host, the cluster gets only the witness', async (n2, reason) => {
  const { witness, config, output, fencesItself } = await init({}, { n2 });
  expect([fencesItself, config?.watchdog, witness.files.size]).toEqual([[false, false], undefined, 2]);
  expect(output).toMatch(/n2: .*stay down until an operator/s);
  expect(output).toContain(reason);
});

test('with one link, self-fencing is not the default, because a switch outage would reset both hosts', async () => {
  const { output, fencesItself } = await init({}, { n2: { cable: 'no' } });
  expect(fencesItself).toEqual([false, false]);
  expect(output).toMatch(/n1, n2: with only one heartbeat link.*add --watchdog-fallback/s);
});

test('the options override the choice of self-fencing', async () => {
  expect((await init({ watchdogFallback: false })).fencesItself).toEqual([false, false]);
  expect((await init({ watchdogFallback: true }, { n2: { hypervisor: 'kvm' } })).fencesItself).toEqual([
    true,
    true,
  ]);
});

test('--watchdog-fallback does not skip the check of the watchdogs', async () => {
  const forced = (n2: Texts) => init({ watchdogFallback: true }, { n2 });
  await expect(forced({ options: '0x8080' })).rejects.toThrow(/n2: .*MAGICCLOSE/);
  expect((await forced({ identity: 'Software Watchdog' })).output).toMatch(/risk on n2: .*softdog/);
});

const otherKey = generateKey(createRandom());

test.each<[string, InitOptions, Setting]>([
  ['Permission denied', { witness: '10.0.0.8' }, {}],
  ['apt install ./picket_*_arm64.deb', {}, { witness: { program: '' } }],
  ['Picket must be upgraded on pi', {}, { witness: { outdated: 'yes' } }],
  ['no package for its architecture (armv7l)', {}, { witness: { program: '', machine: 'armv7l' } }],
  [
    'witness of another cluster (shop)',
    {},
    { witnessFiles: { [KEY]: otherKey, [SETTINGS]: 'OPTIONS="--cluster shop"' } },
  ],
  ['node of another cluster', {}, { witnessFiles: { '/etc/picket/cluster.xml': '' } }],
])('a witness that cannot be set up is only configured: %s', async (reason, options, setting) => {
  const { witness, config, output, fencesItself } = await init(options, setting);
  expect(Object.fromEntries(witness.files)).toEqual(setting.witnessFiles ?? {});
  expect(fencesItself).toEqual([false, false]);
  expect(output).toContain(reason);
  expect(output).toContain(`picket witness add ${config?.quorum.witness?.host} `);
});

test('a second run sets up the witness after an interruption, unless another cluster uses it', async () => {
  const ownFiles = Object.fromEntries((await init({})).n1.files);
  const { witness, output } = await init({}, { ownFiles });
  expect(fitsKeys(witness.files.get(KEY) ?? '', keysIn(ownFiles[KEY]))).toBe(true);
  expect(witness.scripts.at(-1)).toContain('systemctl enable picket-witness');
  expect(output).not.toContain('picket witness add');

  const witnessFiles = { [KEY]: otherKey };
  const taken = await init({}, { ownFiles, witnessFiles });
  expect(Object.fromEntries(taken.witness.files)).toEqual(witnessFiles);
  expect(taken.output).toMatch(/pi has the files of another cluster.*picket witness add 10.0.0.9/s);
});

test.each([
  { state: 'stopped', hasFiles: true, starts: '/var/lib/picket/starts' },
  { state: 'reinstalled', hasFiles: false, starts: '/var/lib/picket/starts' },
  { state: 'stopped before the first start', hasFiles: true, starts: '' },
])('a second run does not start a witness that was $state', async ({ hasFiles, starts }) => {
  const first = await init({});
  const ownFiles = Object.fromEntries(first.n1.files);
  const witnessFiles = hasFiles ? Object.fromEntries(first.witness.files) : {};
  const { witness, output } = await init(
    {},
    { ownFiles, witnessFiles, n2: { starts }, witness: { unit: 'disabled inactive' } },
  );
  expect(Object.fromEntries(witness.files)).toEqual(witnessFiles);
  expect(witness.scripts.join()).not.toMatch(/systemctl (enable|start|restart)/);
  expect(output).toContain('picket witness add 10.0.0.9');
});

test('a witness with the name of this cluster is refused because of its key', () => {
  const facts = { address: undefined, macs: [], unusable: undefined, cluster: 'shop', key: otherKey };
  expect(obstacleOf('pi', facts, { nodes: [], name: 'shop', keys: [] })?.why).toContain('its key differs');
});

test.each<[string, Setting, string]>([
  ['10.0.0.1', {}, 'is the cluster node n1'],
  ['alias', {}, 'is the cluster node n2'],
  ['pi', { n2: { guest: 'nas' } }, 'is the guest nas on n2'],
  ['unknown', {}, 'specify its IP address'],
  ['-oProxyCommand', {}, '--witness: '],
])('%s is refused', async (witness, setting, reason) => {
  await expect(init({ witness }, setting)).rejects.toThrow(reason);
});

test('the dialog recommends a witness, and asks again for an unsuitable host', async () => {
  const asked = { yes: false };
  const question = 'Name or address of the witness';
  const asker = dialog([question, 'n1'], [question, '10.0.0.8'], [question, 'pi'], ['Write', '']);
  expect((await init(asked, { asker })).fencesItself).toEqual([true, true]);
  expect(asker.output.join('\n')).toMatch(/pulled power cord.*cluster node n1.*Permission denied/s);
  const declined = dialog([question, ''], ['Write', '']);
  const { config, output } = await init(asked, { asker: declined });
  expect(config?.quorum.twoNode).toBe(true);
  expect(output).toMatch(/loses all power.*picket witness add HOST/s);
});

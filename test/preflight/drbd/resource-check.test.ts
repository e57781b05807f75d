/** The DRBD checks of `picket check` on a host, and its messages when a program fails. */
import { describe, expect, test } from 'vitest';
import { agents } from '#src/agents/registry.ts';
import { loadConfig } from '#src/config/load.ts';
import { questionsOf } from '#src/preflight/questions.ts';
import { checkHostRequirements } from '#test/preflight/pretended-host.ts';
import { type PretendedHost, pretend } from '../pretended-host.ts';
import { GOOD_9, GOOD_84 } from './samples.ts';

/** `multipath -t` of multipath-tools 0.9.4, shortened. */
const MULTIPATH = `defaults {
	verbosity 2
}
blacklist {
	devnode "!^(sd[a-z]|dasd[a-z]|nvme[0-9])"
	device {
		vendor "SGI"
		product "Universal Xport"
	}
}
blacklist_exceptions {
	property "(SCSI_IDENT_|ID_WWN)"
}
`;
const LVM = 'global_filter="r|^/dev/drbd|"\nfilter=["a|.*|"]\nuse_devicesfile=0\nscan_lvs=0\n';

const HOST: PretendedHost = {
  paths: { '/usr/bin/picket-drbd-fence-peer': 'program', '/usr/bin/picket-drbd-unfence-peer': 'program' },
  units: {},
  replicas: ['web0', 'web1'],
  prints: {
    'drbdadm dump-xml': GOOD_84,
    lvmconfig: LVM,
    readlink: '/dev/dm-3\n/dev/dm-4\n',
    'multipath -t': MULTIPATH,
  },
};

const GUESTS = ['web0', 'web1'];

function file(guests: readonly string[], layers: (drbd: string) => string): string {
  const services = guests.map(
    (name) =>
      `<service name="${name}">${layers(`<drbd name="${name}" resource="${name}"/>`)}<vm name="${name}"/></service>`,
  );
  return `<cluster name="c" config_version="1"><fence_daemon allow_none="1"/><clusternodes>
<clusternode name="node1" nodeid="1"><address link="a" ip="10.0.0.1"/></clusternode>
<clusternode name="node2" nodeid="2"><address link="a" ip="10.0.0.2"/></clusternode>
</clusternodes><heartbeat><link name="a"/></heartbeat><rm>${services.join('\n')}</rm></cluster>`;
}

async function check(host: PretendedHost, guests = GUESTS, layers = (drbd: string) => drbd) {
  const text = file(guests, layers);
  const { config, fencePlaces } = loadConfig(text, 'f', agents);
  if (config === undefined || fencePlaces === undefined) throw new Error('refused');
  const { wanted } = questionsOf({ text, file: 'f', config, fencePlaces }, agents, 'node1');
  const ports = pretend(host);
  const found = await checkHostRequirements(
    ports,
    wanted.filter(({ kind }) => kind === 'drbd'),
  );
  const lines = found.map(
    ({ severity, wanted: { by }, text: message, fix: hint }) => `${severity}: ${by}: ${message} (${hint})`,
  );
  return { lines, ran: ports.ran.map((command) => command.file) };
}

test('a host that is set up according to docs/drbd.md', async () => {
  expect((await check(HOST)).lines).toEqual([]);
});

const unit = (name: string, state: string): PretendedHost => ({ ...HOST, units: { [name]: state } });
const dump = (text: string): PretendedHost => ({
  ...HOST,
  prints: { ...HOST.prints, 'drbdadm dump-xml': text },
});
const fails = (code: number, stderr: string): PretendedHost => ({
  ...HOST,
  fails: { 'drbdadm dump-xml': [code, stderr] },
});

test.each<[string, PretendedHost, string]>([
  [
    'an undefined resource',
    dump(GOOD_84.replace('"web1"', '"wbe1"')),
    'error: drbd "web1": DRBD resource "web1" is not defined on this host (did you mean "wbe1"?)',
  ],
  [
    'an undefined resource without a similar name',
    dump(GOOD_84.replace('"web1"', '"mail"')),
    'error: drbd "web1": DRBD resource "web1" is not defined on this host (copy /etc/drbd.d/web1.res from the node that has it, or use picket node rebuild for a replaced host)',
  ],
  [
    'a configuration that drbdadm refuses',
    fails(10, "drbd.d/web0.res:4: Parse error: 'foo' expected,\n\tbut got 'hunter22'\n"),
    'error: drbd "web0": drbdadm rejects the configuration on this host at drbd.d/web0.res:4, so no resource can be brought up (run drbdadm dump for details)',
  ],
  [
    'no drbdadm',
    fails(127, 'sh: 1: exec: drbdadm: not found\n'),
    'error: drbd "web0": drbdadm is not installed on this host (apt-get install drbd-utils)',
  ],
  [
    'a truncated dump',
    dump(GOOD_84.slice(0, 1_000)),
    'error: drbd "web0": DRBD was not checked because the output of drbdadm dump-xml on this host cannot be parsed (see drbdadm dump)',
  ],
  [
    'a missing handler',
    { ...HOST, paths: { '/usr/bin/picket-drbd-unfence-peer': 'program' } },
    'warning: drbd "web0": the DRBD handler /usr/bin/picket-drbd-fence-peer does not exist on this host (ln -s /usr/lib/picket/bin/picket-drbd-fence-peer /usr/bin/picket-drbd-fence-peer)',
  ],
  [
    'a handler that is not executable',
    { ...HOST, paths: { ...HOST.paths, '/usr/bin/picket-drbd-fence-peer': 'file' } },
    'warning: drbd "web0": the DRBD handler /usr/bin/picket-drbd-fence-peer is not executable (chmod +x /usr/bin/picket-drbd-fence-peer)',
  ],
  [
    'drbd.service',
    unit('drbd.service', 'loaded enabled active'),
    'warning: drbd "web0": drbd.service is enabled on this host. It waits for the peer during boot, and reloading it disrupts migrations. Picket brings up the resources in cluster.xml itself (systemctl disable drbd)',
  ],
  [
    'another cluster manager',
    unit('pacemaker.service', 'loaded enabled active'),
    'warning: drbd "web0": pacemaker.service is running on this host: Pacemaker promotes DRBD, starts guests and fences nodes independently of Picket (systemctl disable --now pacemaker, which also stops everything it manages)',
  ],
  [
    'one that starts at the next boot',
    unit('heartbeat.service', 'loaded enabled inactive'),
    'warning: drbd "web0": heartbeat.service is enabled on this host: Heartbeat promotes DRBD and starts services independently of Picket (systemctl disable heartbeat)',
  ],
  [
    'a target for one resource',
    unit('drbd@web1.target', 'loaded enabled inactive'),
    `warning: drbd "web0": drbd@web1.target is enabled on this host, so a shutdown takes the disk down before Picket has moved the service (systemctl disable 'drbd@web1.target')`,
  ],
  [
    'a unit that promotes',
    unit('drbd-promote@web0.service', 'loaded static active'),
    'warning: drbd "web0": drbd-promote@web0.service is running on this host: it promotes this node regardless of where the service runs (systemctl disable --now drbd-promote@web0, which also stops everything it manages)',
  ],
  [
    'libvirt-guests',
    unit('libvirt-guests.service', 'loaded enabled inactive'),
    'warning: drbd "web0": libvirt-guests is enabled: it starts and stops guests at boot and shutdown, which conflicts with Picket (systemctl disable libvirt-guests, but without --now, which would stop the guests)',
  ],
])('%s', async (_, host, line) => expect((await check(host)).lines).toEqual([line]));

test.each<[string, string, string]>([
  ['ignores DRBD by default', MULTIPATH, ''],
  [
    'is too old to ignore DRBD',
    MULTIPATH.replace(/"!.*"/, '"^(ram|raw|loop|fd|md|dm-|sr|scd|st)[0-9]*"'),
    'add blacklist { devnode "^drbd" }',
  ],
  [
    'is configured to scan DRBD',
    MULTIPATH.replace('property "', 'devnode "^drbd|'),
    'remove the DRBD devices from blacklist_exceptions',
  ],
  ['prints something else', 'error receiving packet\n', ''],
])('a multipathd that %s', async (_, settings, hint) => {
  const running = unit('multipathd.service', 'loaded enabled active');
  const { lines } = await check({ ...running, prints: { ...HOST.prints, 'multipath -t': settings } });
  expect(lines).toEqual(hint === '' ? [] : [expect.stringContaining(hint)]);
});

test.each<[mode: string, types: readonly string[], warns: boolean]>([
  ['Enforcing', ['bin_t', 'bin_t'], true],
  ['Enforcing', ['unlabeled_t', 'unlabeled_t'], true],
  ['Enforcing', ['picket_drbd_exec_t', 'bin_t'], true],
  ['Enforcing', ['picket_drbd_exec_t', 'picket_drbd_exec_t'], false],
  ['Permissive', ['bin_t', 'bin_t'], false],
  ['Disabled', ['bin_t', 'bin_t'], false],
])('SELinux is %s, and the handlers have the types %j', async (mode, types, warns) => {
  const stat = types.map((type) => `system_u:object_r:${type}:s0\n`).join('');
  const { lines } = await check({ ...HOST, prints: { ...HOST.prints, getenforce: `${mode}\n`, stat } });
  expect(lines).toEqual(
    warns ? [expect.stringMatching(/^warning: .*SELinux.*\(semodule .*picket\.cil/)] : [],
  );
});

test.each([
  ['9', undefined, 0],
  ['10', undefined, 1],
  ['10', '9.4.0', 1],
  ['10', '9.34.0', 0],
])('RHEL %s with drbd-selinux %s has %i findings', async (release, version, count) => {
  const stat = 'system_u:object_r:picket_drbd_exec_t:s0\n';
  const rpm = {
    'rpm --eval %rhel': `${release}\n`,
    ...(version && { 'rpm -q --queryformat %{VERSION} drbd-selinux': version }),
  };
  const { lines } = await check({
    ...HOST,
    prints: { ...HOST.prints, getenforce: 'Enforcing\n', stat, ...rpm },
  });
  expect(lines).toEqual(Array(count).fill(expect.stringContaining('install drbd-selinux 9.34')));
});

test('drbd.service stays where DRBD has resources that are not in cluster.xml', async () => {
  expect((await check(unit('drbd.service', 'loaded enabled active'), ['web0'])).lines).toEqual([]);
});

test.each(['drbdadm', 'systemctl', 'lvmconfig', 'readlink', 'sh'])(
  'if %s hangs, the check is reported as incomplete',
  async (program) => {
    expect((await check({ ...HOST, hangs: [program] })).lines).toEqual([
      expect.stringContaining('the check is incomplete'),
    ]);
  },
);

test('thirty guests require no more program runs than two', async () => {
  const many = Array.from({ length: 30 }, (_, index) => `web${index}`);
  const whole = GOOD_84.slice(GOOD_84.indexOf('<resource'), GOOD_84.indexOf('</resource>') + 11);
  const all = many.map((name) => whole.replaceAll('web0', name)).join('');
  const host = { ...dump(GOOD_84.replace(/<resource.*<\/resource>/s, all)), replicas: many };
  expect((await check(host, many)).ran).toEqual((await check(HOST)).ran);
});

describe('a volume group on DRBD', () => {
  const GROUP = '<lvm name="vg1" vg_name="vg1"/>';
  const entry = (device: string): string => `IDTYPE=devname IDNAME=${device} DEVNAME=${device} PVID=abc\n`;
  /** `listed` is the content of the devices file, if it exists. */
  function host(filter: string, search: string, listed?: string, kernelName = '/dev/sdb'): PretendedHost {
    const lvmconfig = `global_filter=[${filter}]\nfilter=["a|.*|"]\nuse_devicesfile=1\ndevicesfile="system.devices"\nsearch_for_devnames="${search}"\nscan_lvs=0\n`;
    const { prints } = dump(GOOD_84.replaceAll('/dev/vg0/web0', '/dev/sdb'));
    const file = listed === undefined ? {} : { 'cat -- /etc/lvm/devices/system.devices': listed };
    return { ...HOST, prints: { ...prints, lvmconfig, readlink: `${kernelName}\n`, ...file } };
  }
  const HIDDEN = '"r|^/dev/sdb$|"';
  const ADD = 'run lvmdevices --adddev /dev/drbd0 while DRBD is Primary on this host';
  const SEARCH = 'set devices/search_for_devnames = "none" in /etc/lvm/lvmlocal.conf';

  test.each<[string, PretendedHost, readonly string[]]>([
    ['a filter without a devices file', host(HIDDEN, 'all'), []],
    ['no filter', host('"a|.*|"', 'all'), ['set devices/global_filter = [ "r|^(/dev/sdb)$|" ]']],
    ['a filter that hides DRBD', host('"r|.*|"', 'all'), ['add "a|^/dev/drbd0$|" at the start of']],
    ['a correct devices file', host('"r|.*|"', 'none', entry('/dev/drbd0')), []],
    ['a devices file without DRBD', host(HIDDEN, 'none', entry('/dev/drbd01')), [ADD]],
    ['a search that can find the backing disk', host(HIDDEN, 'auto', entry('/dev/drbd0')), [SEARCH]],
    [
      'a search that skips the logical volume below',
      host(HIDDEN, 'all', entry('/dev/drbd0'), '/dev/dm-3'),
      [],
    ],
    [
      'a search that has replaced DRBD with its backing disk',
      host(HIDDEN, 'all', entry('/dev/sdb')),
      [SEARCH, 'run lvmdevices --deldev /dev/sdb', ADD],
    ],
  ])('%s', async (_, one, hints) => {
    const { lines } = await check(one, ['web0'], (drbd) => drbd + GROUP);
    expect(lines).toEqual(hints.map((hint) => expect.stringContaining(hint)));
  });

  test('a volume group that starts before DRBD is not on it', async () => {
    const around = (drbd: string): string => GROUP.replace('/>', `>${drbd}</lvm>`);
    expect((await check(host(HIDDEN, 'all', entry('/dev/sda2')), ['web0'], around)).lines).toEqual([]);
  });
});

test('a resource with template-file takes its defaults from the template instead of "common"', async () => {
  // drbdadm does not close this element.
  const host = dump(GOOD_9.replace('web1.res:1">', '$&\n        <template file="/etc/drbd.d/a&amp;b.conf">'));
  const command = 'drbdadm -c /etc/drbd.d/a&b.conf dump-xml';
  const template = `${GOOD_9.slice(0, GOOD_9.indexOf('<resource'))}</config>`;
  const linesWith = async (text: string): Promise<readonly string[]> =>
    (await check({ ...host, prints: { ...host.prints, [command]: text } })).lines;
  expect(await linesWith(template)).toEqual([]);
  expect(await linesWith(template.replace(/<option name="auto-promote".*/, ''))).toEqual([
    expect.stringMatching(
      /^error: drbd "web1": auto-promote is enabled.*\(in the "common" section of \/etc\/drbd.d\/a&b.conf, set/,
    ),
  ]);
  expect(await linesWith(template.slice(0, -20))).toEqual([expect.stringContaining('cannot be parsed')]);
});

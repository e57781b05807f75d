/** The DRBD checks of `picket check` on a host, and its messages when a program fails. */
import { expect, test } from 'vitest';
import { agents } from '#src/agents/registry.ts';
import { loadConfig } from '#src/config/load.ts';
import { questionsOf } from '#src/preflight/questions.ts';
import { checkHostRequirements } from '#src/preflight/requirements-check.ts';
import { type PretendedHost, pretend } from '../pretended-host.ts';
import { GOOD_84 } from './samples.ts';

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

function file(guests: readonly string[]): string {
  const services = guests.map(
    (name) =>
      `<service name="${name}"><drbd name="${name}" resource="${name}"/><vm name="${name}"/></service>`,
  );
  return `<cluster name="c" config_version="1"><fence_daemon allow_none="1"/><clusternodes>
<clusternode name="node1" nodeid="1"><address link="a" ip="10.0.0.1"/></clusternode>
<clusternode name="node2" nodeid="2"><address link="a" ip="10.0.0.2"/></clusternode>
</clusternodes><heartbeat><link name="a"/></heartbeat><rm>${services.join('\n')}</rm></cluster>`;
}

async function check(host: PretendedHost, guests = GUESTS) {
  const text = file(guests);
  const { config, fencePlaces } = loadConfig(text, 'f', agents);
  if (config === undefined || fencePlaces === undefined) throw new Error('refused');
  const { wanted } = questionsOf({ text, file: 'f', config, fencePlaces }, agents, 'node1');
  const ports = pretend(host);
  const found = await checkHostRequirements(
    ports,
    wanted.filter(({ kind }) => kind === 'drbd'),
  );
  const lines = found.map(
    ({ severity = 'warning', wanted: { by }, message, hint }) => `${severity}: ${by}: ${message} (${hint})`,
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
    'error: drbd "web1": DRBD resource "web1" is not defined on this host (copy /etc/drbd.d/web1.res from the node that has it)',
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

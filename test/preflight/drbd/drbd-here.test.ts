/** What `picket check` finds out about DRBD on a host, and what it says where a program does not tell. */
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

async function look(host: PretendedHost, guests = GUESTS) {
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

test('a host that is set up as docs/drbd.md has it', async () => {
  expect((await look(HOST)).lines).toEqual([]);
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
    'a resource that DRBD does not know',
    dump(GOOD_84.replace('"web1"', '"wbe1"')),
    'error: drbd "web1": this host sees no DRBD resource "web1" (did you mean "wbe1"?)',
  ],
  [
    'a resource like no other',
    dump(GOOD_84.replace('"web1"', '"mail"')),
    'error: drbd "web1": this host sees no DRBD resource "web1" (copy /etc/drbd.d/web1.res from the node that has it)',
  ],
  [
    'a configuration that drbdadm refuses',
    fails(10, "drbd.d/web0.res:4: Parse error: 'foo' expected,\n\tbut got 'hunter22'\n"),
    'error: drbd "web0": drbdadm refuses the configuration of this host at drbd.d/web0.res:4, and brings no resource up (drbdadm dump tells why)',
  ],
  [
    'no drbdadm',
    fails(127, 'sh: 1: exec: drbdadm: not found\n'),
    'error: drbd "web0": this host has no drbdadm (apt-get install drbd-utils)',
  ],
  [
    'a dump that was cut',
    dump(GOOD_84.slice(0, 1_000)),
    'error: drbd "web0": what drbdadm dump-xml prints on this host is not understood: DRBD is not checked (see drbdadm dump)',
  ],
  [
    'a handler that is not there',
    { ...HOST, paths: { '/usr/bin/picket-drbd-unfence-peer': 'program' } },
    'warning: drbd "web0": this host has no /usr/bin/picket-drbd-fence-peer, which DRBD calls (ln -s /usr/lib/picket/bin/picket-drbd-fence-peer /usr/bin/picket-drbd-fence-peer)',
  ],
  [
    'a handler that may not be executed',
    { ...HOST, paths: { ...HOST.paths, '/usr/bin/picket-drbd-fence-peer': 'file' } },
    'warning: drbd "web0": /usr/bin/picket-drbd-fence-peer, which DRBD calls, may not be executed (chmod +x /usr/bin/picket-drbd-fence-peer)',
  ],
  [
    'drbd.service',
    unit('drbd.service', 'loaded enabled active'),
    'warning: drbd "web0": drbd.service is enabled on this host: the boot waits there for the peer, and its reload disturbs migrations; Picket brings up what cluster.xml names (systemctl disable drbd)',
  ],
  [
    'another cluster manager',
    unit('pacemaker.service', 'loaded enabled active'),
    'warning: drbd "web0": pacemaker.service runs on this host: it promotes DRBD, starts guests and fences nodes itself (systemctl disable --now pacemaker, which also stops what it runs)',
  ],
  [
    'one that starts at the next boot',
    unit('heartbeat.service', 'loaded enabled inactive'),
    'warning: drbd "web0": heartbeat.service is enabled on this host: it promotes DRBD and starts services itself (systemctl disable heartbeat)',
  ],
  [
    'a target for one resource',
    unit('drbd@web1.target', 'loaded enabled inactive'),
    `warning: drbd "web0": drbd@web1.target is enabled on this host: a shutdown takes the disk down before Picket has moved the service (systemctl disable 'drbd@web1.target')`,
  ],
  [
    'a unit that promotes',
    unit('drbd-promote@web0.service', 'loaded static active'),
    'warning: drbd "web0": drbd-promote@web0.service runs on this host: it makes this node Primary, wherever the service runs (systemctl disable --now drbd-promote@web0, which also stops what it runs)',
  ],
  [
    'libvirt-guests',
    unit('libvirt-guests.service', 'loaded enabled inactive'),
    'warning: drbd "web0": libvirt-guests is enabled: it starts and stops guests at boot and shutdown, which is for Picket to do (systemctl disable libvirt-guests, without --now: that would stop the guests)',
  ],
])('%s', async (_, host, line) => expect((await look(host)).lines).toEqual([line]));

test.each<[string, string, string]>([
  ['leaves DRBD alone by itself', MULTIPATH, ''],
  [
    'of old did not',
    MULTIPATH.replace(/"!.*"/, '"^(ram|raw|loop|fd|md|dm-|sr|scd|st)[0-9]*"'),
    'write blacklist { devnode "^drbd" }',
  ],
  [
    'is told to look at it',
    MULTIPATH.replace('property "', 'devnode "^drbd|'),
    'take them out of blacklist_exceptions',
  ],
  ['prints something else', 'error receiving packet\n', ''],
])('a multipathd that %s', async (_, settings, hint) => {
  const running = unit('multipathd.service', 'loaded enabled active');
  const { lines } = await look({ ...running, prints: { ...HOST.prints, 'multipath -t': settings } });
  expect(lines).toEqual(hint === '' ? [] : [expect.stringContaining(hint)]);
});

test('drbd.service stays where DRBD has resources that are not in cluster.xml', async () => {
  expect((await look(unit('drbd.service', 'loaded enabled active'), ['web0'])).lines).toEqual([]);
});

test.each(['drbdadm', 'systemctl', 'lvmconfig', 'readlink', 'sh'])(
  '%s that hangs: it is said that not all was checked',
  async (program) => {
    expect((await look({ ...HOST, hangs: [program] })).lines).toEqual([
      expect.stringContaining('not checked in full'),
    ]);
  },
);

test('thirty guests cost no more programs than two', async () => {
  const many = Array.from({ length: 30 }, (_, index) => `web${index}`);
  const whole = GOOD_84.slice(GOOD_84.indexOf('<resource'), GOOD_84.indexOf('</resource>') + 11);
  const all = many.map((name) => whole.replaceAll('web0', name)).join('');
  const host = { ...dump(GOOD_84.replace(/<resource.*<\/resource>/s, all)), replicas: many };
  expect((await look(host, many)).ran).toEqual((await look(HOST)).ran);
});

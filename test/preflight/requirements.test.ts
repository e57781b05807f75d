/** What `picket check` reports when this host lacks something that cluster.xml refers to. */
import { expect, test } from 'vitest';
import { agents } from '#src/agents/registry.ts';
import type { Commands } from '#src/base/ports.ts';
import { loadConfig } from '#src/config/load.ts';
import { createClock } from '#src/host/clock.ts';
import { createFiles } from '#src/host/files.ts';
import { checkHost } from '#src/preflight/check-host.ts';
import { questionsOf } from '#src/preflight/questions.ts';
import { checkHostRequirements } from '#test/preflight/pretended-host.ts';
import { type PretendedHost, pretend } from './pretended-host.ts';

const HOST: PretendedHost = {
  paths: {
    '/sys/class/net/eth0': 'directory',
    '/sys/class/net/lo': 'directory',
    '/usr/sbin/nginx': 'program',
    '/usr/bin/sleep': 'program',
    '/usr/local/bin/page-me': 'program',
    '/etc/picket/pw': 'program',
    '/etc/picket/notes.txt': 'file',
    '/home/secret/run': 'unclear',
    '/dev/sdb1': 'other',
    '/dev/disk/by-uuid/1234-5678': 'other',
    '/etc/libvirt/qemu/web0.xml': 'file',
    '/usr/lib/ocf/resource.d/heartbeat/Filesystem': 'program',
    '/usr/lib/ocf/resource.d/heartbeat/IPaddr2': 'program',
    '/usr/lib/ocf/resource.d/heartbeat/LVM-activate': 'program',
    '/usr/lib/ocf/resource.d/heartbeat/apache': 'program',
    '/usr/lib/ocf/resource.d/linbit/drbd': 'program',
  },
  units: {
    'nginx.service': 'loaded disabled',
    'smbd.service': 'masked masked',
    'mariadb.service': 'loaded enabled',
    'shop.service': 'loaded disabled inactive Type=oneshot RemainAfterExit=yes Wants=nginx.service',
  },
  groups: ['vg_data', 'vg_root'],
  replicas: ['r0'],
};

/** Line 2 holds the content of `<rm>` under test, and line 4 holds the nodes. */
function file(rm: string, more = ''): string {
  return `<cluster name="c" config_version="1"><fence_daemon allow_none="1"/><rm>
${rm}
</rm>
<clusternodes><clusternode name="n1" nodeid="1"><address link="a" ip="10.0.0.1"/></clusternode><clusternode name="n2" nodeid="2"><address link="a" ip="10.0.0.2"/></clusternode></clusternodes>
<heartbeat><link name="a"/></heartbeat>${more}</cluster>`;
}

/** Each message includes, in brackets, the text at the problem's position up to the next quote. */
async function messagesFor(text: string, node = 'n1', host = HOST): Promise<readonly string[]> {
  const { config, fencePlaces, problems } = loadConfig(text, 'f', agents);
  if (config === undefined || fencePlaces === undefined) throw new Error(JSON.stringify(problems));
  const { wanted } = questionsOf({ text, file: 'f', config, fencePlaces }, agents, node);
  const found = await checkHostRequirements(pretend(host), wanted);
  return found.map(({ wanted: { by, place }, text: message, fix: hint }) => {
    const marked = text
      .split('\n')
      [place.at.line - 1]?.slice(place.at.column - 1)
      .split('"')[0];
    return `[${marked}] ${by}: ${message}${hint === undefined ? '' : ` (${hint})`}`;
  });
}

const service = (inside: string): string => file(`<service name="web">${inside}</service>`);

test.each([
  [
    '<script name="s" file="/usr/local/bin/page-m"/>',
    '[/usr/local/bin/page-m] script "s": program /usr/local/bin/page-m does not exist (did you mean "/usr/local/bin/page-me"?)',
  ],
  [
    '<script name="s" file="/opt/nginx"/>',
    '[/opt/nginx] script "s": program /opt/nginx does not exist (did you mean "/usr/sbin/nginx"?)',
  ],
  [
    '<script name="s" file="/etc/init.d/httpd"/>',
    '[/etc/init.d/httpd] script "s": program /etc/init.d/httpd does not exist (most programs now run under systemd; use <systemd name="httpd"/> instead of this script and of any <script ref="httpd"/>)',
  ],
  [
    '<script name="s" file="/etc/picket/notes.txt"/>',
    '[/etc/picket/notes.txt] script "s": /etc/picket/notes.txt is not executable (chmod +x /etc/picket/notes.txt)',
  ],
  [
    '<script name="s" file="/etc/picket"/>',
    '[/etc/picket] script "s": /etc/picket is a directory, not a program',
  ],
  [
    '<process name="p" command="/opt/shop/run --port 80"/>',
    '[/opt/shop/run --port 80] process "p": program /opt/shop/run does not exist (install it on this host, or keep service:web off the host with a restricted failoverdomain)',
  ],
  [
    '<process name="p" command="A=1 exec slep 1000"/>',
    '[A=1 exec slep 1000] process "p": program slep does not exist (did you mean "sleep"?)',
  ],
  [
    '<process name="p" command="sleep 9" check="/opt/up"/>',
    '[/opt/up] process "p": program /opt/up does not exist (install it',
  ],
  [
    '<process name="p" command="sleep 9" cwd="/opt/x"/>',
    '[/opt/x] process "p": directory /opt/x does not exist (create it',
  ],
  [
    '<systemd name="ngnix"/>',
    '[ngnix] systemd "ngnix": unit ngnix.service does not exist (did you mean "nginx.service"?)',
  ],
  [
    '<systemd name="db" unit="mariadb"/>',
    '[mariadb] systemd "db": mariadb.service is enabled: systemd starts it whenever this host boots, regardless of where the service runs (systemctl disable mariadb.service)',
  ],
  [
    '<samba name="s"/>',
    '[<samba name=] samba "s": unit smbd.service is masked (systemctl unmask smbd.service)',
  ],
  [
    '<ocf name="o" agent="IPadr2" ip="10.0.0.9"/>',
    '[IPadr2] ocf "o": OCF agent heartbeat:IPadr2 is not installed (did you mean "IPaddr2"?)',
  ],
  [
    '<ocf name="o" agent="acme:rocket"/>',
    '[acme:rocket] ocf "o": OCF agent acme:rocket is not installed (on this host, install it in /usr/lib/ocf/resource.d/acme)',
  ],
  [
    '<postgres-8 name="p" config_file="/etc/p.conf" postmaster_user="postgres"/>',
    '[<postgres-8 name=] postgres-8 "p": OCF agent heartbeat:pgsql is not installed (on this host, apt-get install resource-agents)',
  ],
  [
    '<fs name="d" device="/dev/sdzz" mountpoint="/srv/web"/>',
    '[/dev/sdzz] fs "d": device /dev/sdzz does not exist (attach the device to this host; to list its disks, run there: lsblk)',
  ],
  [
    '<fs name="d" device="UUID=1234-5679" mountpoint="/srv/web"/>',
    '[UUID=1234-5679] fs "d": device /dev/disk/by-uuid/1234-5679 does not exist (did you mean "/dev/disk/by-uuid/1234-5678"?)',
  ],
  [
    '<fs name="d" device="/dev/sdb1" mountpoint="/etc/picket/notes.txt"/>',
    '[/etc/picket/notes.txt] fs "d": /etc/picket/notes.txt is not a directory',
  ],
  [
    '<ocf name="d" agent="Filesystem" param_device="/dev/sdz9" directory="/m"/>',
    '[/dev/sdz9] ocf "d": device /dev/sdz9 does not exist',
  ],
  [
    '<lvm name="v" vg_name="vg_dta"/>',
    '[vg_dta] lvm "v": volume group vg_dta does not exist (did you mean "vg_data"?)',
  ],
  [
    '<ocf name="r" agent="linbit:drbd" drbd_resource="r1"/>',
    '[r1] ocf "r": DRBD resource "r1" is not defined on this host (did you mean "r0"?)',
  ],
  [
    '<ip address="10.0.0.9/24" prefer_interface="eth1"/>',
    '[eth1] ip "10.0.0.9/24": network interface eth1 does not exist (did you mean "eth0"?)',
  ],
])('a service with %s', async (inside, line) => {
  expect(await messagesFor(service(inside))).toEqual([expect.stringContaining(line)]);
});

test.each([
  [
    '<health name="lan" carrier="enp9s0"/>',
    '',
    '[enp9s0] health "lan": network interface enp9s0 does not exist (this host has eth0)',
  ],
  [
    '<health name="up" script="/opt/up"/>',
    '',
    '[/opt/up] health "up": program /opt/up does not exist (install it on this host, or correct the path)',
  ],
  ['<vm name="wbe0"/>', '', '[wbe0] vm "wbe0": this host has no libvirt guest "wbe0" (did you mean "web0"?)'],
  ['<vm name="g" xmlfile="/etc/g.xml"/>', '', '[/etc/g.xml] vm "g": file /etc/g.xml does not exist'],
  [
    '<vm name="web0" status_program="/opt/ask web0"/>',
    '',
    '[/opt/ask web0] vm "web0": program /opt/ask does not exist',
  ],
  [
    '',
    '<notify program="/opt/page" events="*"/>',
    '[/opt/page] <notify>: program /opt/page does not exist (install it on every node',
  ],
  [
    '',
    '<watchdog device="/dev/watchdog7"/>',
    '[/dev/watchdog7] <watchdog>: device /dev/watchdog7 does not exist',
  ],
])('%s%s', async (rm, more, line) => {
  expect(await messagesFor(file(rm, more))).toEqual([expect.stringContaining(line)]);
});

test('a missing password script is reported once, as is the address of another host', async () => {
  const text = file('')
    .replace('10.0.0.1', '10.0.7.1')
    .replace(
      '<heartbeat>',
      '<fencedevices><fencedevice name="b" agent="fence_x" password_script="/opt/pw b"/><fencedevice name="c" agent="fence_x" passwd_script="/opt/pw c"/></fencedevices>$&',
    )
    .replace(
      /(nodeid="(\d)">)/g,
      (_, start, id) =>
        `${start}<fence><method name="m"><device name="${id === '1' ? 'b' : 'c'}"/></method></fence>`,
    );
  expect(await messagesFor(text)).toEqual([
    '[/opt/pw b] fencedevice "b": program /opt/pw does not exist (install it on this host, or correct the path)',
    '[10.0.7.1] node "n1": this host does not have the address 10.0.7.1 (it has 10.0.0.1)',
  ]);
});

test.each([
  [
    'everything exists',
    '<fs name="d" device="/dev/sdb1" mountpoint="/srv/new"/><ip address="10.0.0.9" prefer_interface="eth0"/><systemd name="nginx"/><lvm name="v" vg_name="vg_data"/>',
  ],
  [
    'paths that the service mounts',
    '<fs name="d" device="/dev/sdb1" mountpoint="/srv/web"><process name="p" command="./run" check="/srv/web/up" cwd="/srv/web"/></fs>',
  ],
  [
    'devices that a volume manager activates',
    '<lvm name="v" vg_name="vg_data"><fs name="d" device="/dev/vg_data/web" mountpoint="/srv/web"/></lvm>',
  ],
  [
    'devices that DRBD creates',
    '<systemd name="nginx"/><ocf name="r" agent="linbit:drbd" drbd_resource="r0"/><fs name="d" device="/dev/drbd0" mountpoint="/srv/web"/>',
  ],
  ['a volume group on DRBD', '<drbd name="r0" resource="r0"/><lvm name="v" vg_name="on_drbd"/>'],
  ['file systems of servers', '<netfs name="n" host="nas" export="/e" mountpoint="/srv/web"/>'],
  [
    'commands that only the shell can resolve',
    '<process name="p" command="$HOME/run"/><process name="q" command="PATH=/opt shop"/><process name="r" command="(a; b)"/>',
  ],
  ['paths that this user cannot access', '<script name="s" file="/home/secret/run"/>'],
])('%s: nothing is reported', async (_, inside) => {
  expect(await messagesFor(service(inside))).toEqual([]);
});

test('an umbrella unit is reported unless its members are managed too', async () => {
  expect(await messagesFor(service('<systemd name="shop"/>'))).toEqual([
    '[shop] systemd "shop": shop.service is an umbrella unit that runs no program, so Picket cannot detect a failure of nginx.service (in cluster.xml, replace it with <systemd name="nginx"/>)',
  ]);
  expect(await messagesFor(service('<systemd name="shop"/><systemd name="nginx"/>'))).toEqual([]);
});

test('only services that can run on this host are checked', async () => {
  const domain =
    '<failoverdomains><failoverdomain name="d" restricted="1"><failoverdomainnode name="n2"/></failoverdomain></failoverdomains>';
  const text = file(`${domain}<service name="web" domain="d"><script name="s" file="/opt/x"/></service>`);
  expect(await messagesFor(text, 'n1')).toEqual([]);
  expect(await messagesFor(text, 'n2')).toEqual([
    expect.stringContaining('script "s": program /opt/x does not exist'),
    expect.stringContaining('node "n2": this host does not have the address 10.0.0.2'),
  ]);
  expect(await messagesFor(text, 'n3')).toEqual([]);
});

test.each(['sh', 'systemctl', 'vgs', 'drbdadm', 'ip'])(
  'if %s hangs, it yields no findings and does not delay other checks',
  async (program) => {
    const inside =
      '<script name="s" file="/opt/x"/><systemd name="x"/><lvm name="v" vg_name="x"/><ocf name="r" agent="linbit:drbd" drbd_resource="x"/>';
    const text = service(inside).replace('10.0.0.1', '10.0.7.1');
    expect(await messagesFor(text)).toHaveLength(5);
    const lines = await messagesFor(text, 'n1', { ...HOST, hangs: [program] });
    expect(lines.filter((line) => !line.includes('the check is incomplete'))).toHaveLength(4);
  },
);

test('settings that have no effect on guests of this Xen host', async () => {
  const text = file(
    '<vm name="web0" migrate_bandwidth="400" postcopy="no"/><vm name="mail" hypervisor="qemu" postcopy="yes"/>',
  );
  const xen = { ...HOST, prints: { 'cat /proc/xen/capabilities': 'control_d\n' } };
  expect(await messagesFor(text, 'n1', xen)).toEqual([
    '[400] vm "web0": migrate_bandwidth has no effect on this Xen host: Xen has no bandwidth limit (remove the attribute)',
  ]);
  expect(await messagesFor(text)).toEqual([]);
});

test.each([
  ['<systemd name="ngin"/>', ['systemd:ngin']],
  ['<script name="s" file="/opt/nginx"/>', ['script:s']],
  ['<ocf name="o" agent="heartbeat:apach"/>', ['ocf:o']],
  ['<systemd name="mariadb"/>', []],
  ['<systemd name="shop"/>', []],
  ['<fs name="f" device="/dev/sdb1" mountpoint="/srv"><script name="s" file="/srv/run"/></fs>', []],
])('marks the resources that cannot run in %s', async (inside, expected) => {
  const text = service(inside);
  const { config, fencePlaces, problems } = loadConfig(text, 'f', agents);
  if (config === undefined || fencePlaces === undefined) throw new Error(JSON.stringify(problems));
  const questions = { ...questionsOf({ text, file: 'f', config, fencePlaces }, agents, 'n1'), services: [] };
  const ports = { clock: createClock(), files: createFiles(), commands: pretend(HOST).commands as Commands };
  const found = await checkHost(questions, { ports, agents, runDirectory: '/run/picket' }, 60_000);
  expect(found.flatMap(({ prevents }) => prevents ?? [])).toEqual(expected);
});

test('another managed guest is not suggested for a guest that is not defined on this host yet', async () => {
  expect(await messagesFor(file('<vm name="web0"/><vm name="web1"/>'))).toEqual([]);
});

test.each([
  ['ID=debian\nVERSION_ID="13"', 'apt-get install resource-agents'],
  [
    'ID=ubuntu\nID_LIKE=debian\nVERSION_ID="24.04"',
    'apt-get install resource-agents-base resource-agents-extra',
  ],
  ['ID="almalinux"\nID_LIKE="rhel centos fedora"', 'dnf install resource-agents'],
  ['ID="opensuse-leap"\nID_LIKE="suse opensuse"', 'zypper install resource-agents'],
])('a hint names the package manager and the packages of %j', async (release, hint) => {
  const text = file('<service name="s"><ocf name="o" agent="pgsql"/></service>');
  const { config, fencePlaces, problems } = loadConfig(text, 'f', agents);
  if (config === undefined || fencePlaces === undefined) throw new Error(JSON.stringify(problems));
  const { wanted } = questionsOf({ text, file: 'f', config, fencePlaces }, agents, 'n1');
  const host = pretend({ ...HOST, prints: { 'cat /etc/os-release': release } });
  expect(await checkHostRequirements(host, wanted)).toMatchObject([
    { code: 'path', fix: `on this host, ${hint}` },
  ]);
});

test.each([
  ['', '/etc/xen/web0.cfg', 'disk = [\r\n "drbd:r0,xvda,w" ]', true],
  [' path="/a:/b"', '/b/web0', "disk = [ 'file:/#1,xvdb,w', 'drbd:r0,xvda,w' ]", true],
  ['', '/etc/xen/web0', '# disk = [ "drbd:r0,xvda,w" ]\ndisk = [ "phy:/dev/drbd0,xvda,w" ]', false],
])('a drbd: disk of a Xen guest%s in %s', async (attributes, path, content, isReported) => {
  const prints = { 'cat /proc/xen/capabilities': 'control_d\n', [`cat -- ${path}`]: content };
  expect(await messagesFor(file(`<vm name="web0"${attributes}/>`), 'n1', { ...HOST, prints })).toEqual(
    isReported ? [expect.stringContaining(`${path} uses the disk drbd:r0. Replace it with phy:`)] : [],
  );
});

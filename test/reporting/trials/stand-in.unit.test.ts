/** What a stand-in keeps of its guest, and what the direct checks cover instead. */
import { expect, test } from 'vitest';
import type { Command } from '#src/base/ports.ts';
import { readTree } from '#src/base/xml/tree.ts';
import { parseDomain } from '#src/libvirt/domain-xml.ts';
import { sweepStandIn } from '#src/preflight/guests/stand-in-removal.ts';
import { explainRefusal } from '#src/preflight/guests/trial-errors.ts';
import { standInFor } from '#src/reporting/trials/stand-in.ts';
import { trialStart } from '#src/reporting/trials/trial-start.ts';
import { busyGuest, plainGuest } from '#test/preflight/guests/trial-guests.ts';

function derive(xml: string) {
  const standIn = standInFor(readTree(xml) as never, (_kind, name) => name !== 'pool', {
    volumes: [],
    directories: ['/mnt'],
  });
  if ('why' in standIn) throw new Error(standIn.why);
  return standIn;
}

const inDomain = (text: string): string => plainGuest().replace('<devices>', `${text}$&`);
const inOs = (text: string): string => plainGuest().replace('</os>', `${text}$&`);
const disk = (type: string, text: string): string =>
  plainGuest(`<disk type='${type}'>${text}<target dev='vda'/></disk>`);
const bridged = (text: string): string =>
  plainGuest(`<interface type='bridge'><source bridge='br0'/>${text}</interface>`);

test("a stand-in has the guest's hardware, but not its identity, files, addresses or memory", () => {
  const { xml } = derive(busyGuest('/data'));
  expect(xml).not.toMatch(/busy|1111|\/data|52:54|5900|hidden|GiB|guest_agent|<boot|<numa/);
  for (const kept of [
    "machine='q35'",
    'qemu64',
    "bus='scsi'",
    "bridge='br0'",
    'i6300esb',
    "<link state='down'>",
  ])
    expect(xml).toContain(kept);
  expect(derive(busyGuest('/other').replaceAll('busy', 'twin')).xml).toBe(xml);
});

/** Each definition has the word `held` in something that the stand-in must not take. */
test.each<[string, readonly string[], readonly string[]]>([
  [inOs('<kernel>/held</kernel><initrd>/held</initrd><nvram>/held</nvram>'), [], []],
  [inOs('<acpi><table type="slic">/held</table></acpi>'), [], ['/held']],
  [inOs('<shim>/held</shim>'), ['<shim> in <os>'], []],
  [inDomain('<future>held</future><constructor/>'), ['<future>', '<constructor>'], []],
  [
    inDomain('<features><acpi file="/held"/><kvm><key>/held</key></kvm></features>'),
    ['file of <acpi>', '<key>'],
    [],
  ],
  [inDomain('<memoryBacking><locked/><allocation mode="held"/></memoryBacking>'), [], []],
  [inDomain('<cputune><cachetune vcpus="held"/></cputune>'), ['<cachetune> in <cputune>'], []],
  [inDomain('<launchSecurity type="held"/>'), ['<launchSecurity>'], []],
  [inDomain('<seclabel type="static"><label>held</label></seclabel>'), ['a static <seclabel>'], []],
  [
    plainGuest(`<disk type="network"><source protocol="rbd" name="held"/><auth username="held"/>
      <encryption format="held"/><backingStore type="file"><source file="/held"/></backingStore><target dev="vda"/></disk>`),
    ['writing to network disks', 'the passphrase of disk vda', 'any backing files of disk vda'],
    [],
  ],
  [disk('network', '<source protocol="iscsi" name="held"/>'), ['the source of disk vda'], []],
  [
    disk('network', '<source protocol="nbd"><host socket="/mnt/held"/></source>'),
    ['the source of disk vda'],
    [],
  ],
  [disk('volume', '<source pool="held" volume="a" mode="direct"/>'), ['the source of disk vda'], []],
  [disk('volume', '<source pool="held" volume="a"/>'), [], []],
  [
    disk('block', '<source dev="/held"><encryption/><reservations/></source>'),
    ['the passphrase of disk vda', '<reservations> in <source>'],
    [],
  ],
  [disk('block', '<driver type="qcow2"/><source dev="/held"/>'), ['any backing files of disk vda'], []],
  [disk('file', '<source file="/held" future="/held/too"/>'), ['future of <source>'], []],
  [inOs('<nvram type="network"><source name="held"/></nvram>'), ['<source> in <nvram>'], []],
  [inDomain('<numatune><memnode nodeset="held"/></numatune>'), ['<memnode> in <numatune>'], []],
  [
    plainGuest('<tpm><backend type="emulator"><encryption secret="held"/></backend></tpm>'),
    ['the passphrase of the TPM'],
    [],
  ],
  [
    plainGuest('<graphics type="spice" tlsPort="5901" socket="/held"/>'),
    ['TLS for SPICE', 'socket of <graphics>'],
    [],
  ],
  [bridged('<virtualport type="openvswitch"><parameters interfaceid="held"/></virtualport>'), [], []],
  [
    bridged('<mtu size="held"/><bandwidth><inbound floor="held"/></bandwidth><rom file="/held"/>'),
    ['the MTU of an interface', 'the bandwidth limits of an interface'],
    ['/held'],
  ],
  [bridged('<virtualport type="802.1Qbg"/><model type="held"/>'), ['the interface on bridge br0'], []],
  [
    plainGuest('<interface type="network"><source network="pool"/><model type="held"/></interface>'),
    ['the interface on network pool'],
    [],
  ],
  [
    plainGuest('<interface type="direct"><source dev="held" mode="passthrough"/></interface>'),
    ['<interface> of type direct'],
    [],
  ],
  [
    plainGuest('<interface type="vhostuser"><source path="/held" mode="client"/></interface>'),
    ['<interface> of type vhostuser'],
    ['/held'],
  ],
  [plainGuest('<serial type="tcp"><source service="held"/></serial>'), ['<serial> of type tcp'], []],
  [plainGuest('<serial type="pty"><log file="/held/log"/></serial>'), [], ['/held']],
  [plainGuest('<channel type="unix"><source mode="bind" path="/run/libvirt/held/a"/></channel>'), [], []],
  [plainGuest('<vsock><cid address="held"/></vsock>'), [], []],
  [plainGuest('<tpm><backend type="passthrough"><device path="/held"/></backend></tpm>'), [], ['/held']],
  [plainGuest('<input type="evdev"><source dev="/held"/></input>'), [], ['/held']],
  [plainGuest('<rng><backend model="random">/held</backend></rng>'), [], ['/held']],
  [plainGuest('<lease><key>held</key><target path="/held"/></lease>'), ['<lease>'], ['/held']],
  [
    plainGuest('<filesystem type="mount"><source dir="/held"/></filesystem>'),
    ['shared directory /held'],
    ['/held'],
  ],
  [plainGuest('<shmem name="held"/>'), ['<shmem>'], []],
  [plainGuest('<hostdev type="scsi"><source name="held"/></hostdev>'), ['<hostdev> of type scsi'], []],
  [
    plainGuest('<hostdev type="mdev"><source><address uuid="held"/></source></hostdev>'),
    ['<hostdev> of type mdev'],
    ['/sys/bus/mdev/devices/held'],
  ],
  [
    plainGuest('<hostdev type="usb"><source><address bus="1" device="12"/></source></hostdev>'),
    [],
    ['/dev/bus/usb/001/012'],
  ],
])('definition %# is omitted, and is either named or checked', (definition, omitted, paths) => {
  const standIn = derive(definition);
  expect(standIn.xml).not.toMatch(/held|hostdev|locked/);
  expect(standIn.omitted.toSorted()).toEqual(omitted.toSorted());
  expect(parseDomain(definition)?.hostPaths.map(({ path }) => path)).toEqual(paths);
});

test('an ordinary guest has no untested part, and an unknown child of any device is one', () => {
  const ordinary = busyGuest('/data').replace(/<qemu:commandline>.*/, '');
  expect(derive(ordinary).omitted).toEqual([]);
  for (const name of 'os disk interface serial channel graphics video memballoon rng backend emulator'.split(
    ' ',
  )) {
    const at = ordinary.lastIndexOf(`</${name}>`);
    expect(derive(`${ordinary.slice(0, at)}<future/>${ordinary.slice(at)}`).omitted).toEqual([
      `<future> in <${name}>`,
    ]);
  }
});

test('names stay text', () => {
  const { xml } = derive(bridged('').replace('br0', 'a&apos;&gt;&lt;&amp;'));
  expect(parseDomain(xml)?.networks).toEqual([{ kind: 'bridge', source: "a'><&" }]);
});

test('a guest with writable firmware has no stand-in', () => {
  const domain = readTree(inOs('<loader type="pflash">/fw</loader>'));
  expect(standInFor(domain as never, () => true, 'anything')).toEqual({
    why: expect.stringContaining('writable'),
  });
});

test.each([
  ['xen', 'xen:///', 'unproven'],
  ['xen', 'qemu:///system', 'failed'],
  ['kvm', 'xen:///', 'failed'],
  ['kvm', 'qemu+ssh://other/system', 'unproven'],
])('a %s guest with %s is %s without a call to libvirt', async (type, uri, kind) => {
  const definition = plainGuest().replace("'qemu'", `'${type}'`);
  expect(await trialStart({} as never, uri, definition, 'anything')).toMatchObject({ kind });
});

test.each([
  ["error: Failed to open file '/usr/share/VARS.fd': No such file or directory", 'unproven'],
  ["error: Could not open '/run/libvirt/picket-stand-in/disk': Permission denied", 'unproven'],
  ["error: operation failed: domain 'picket-stand-in' is already being removed", 'inconclusive'],
  ['error: Hook script execution failed: (/etc/libvirt/hooks/qemu picket-stand-in prepare)', 'inconclusive'],
  [`error: Child process (PATH=${'/bin:'.repeat(90)} /etc/libvirt/hooks/qemu) failed`, 'inconclusive'],
  ['error: Nicht unterstützte Konfiguration', 'failed'],
])('%s is %s', (stderr, kind) => {
  expect(explainRefusal({ stderr }, '/usr/share/VARS.fd').kind).toBe(kind);
});

/** A host whose virsh gives this answer for each stand-in with a network disk. */
function cephHost(answer: object, log = '', startMs = 0, hooks: readonly string[] = []) {
  let now = 0;
  const opened: string[] = [];
  const commands = {
    dial(_path: string, _receive: unknown, ended: (how: string) => void) {
      queueMicrotask(() => ended('no socket'));
      return { send() {}, end() {} };
    },
    async run({ args, input = '', timeout }: Command) {
      const done = { kind: 'exited', code: 0, stdout: '', stderr: '' };
      if (args.includes('dumpxml'))
        return { ...done, code: 1, stderr: "error: failed to get domain 'picket-stand-in'" };
      if (args.includes('create')) now += startMs;
      if (args.includes('create') && timeout < startMs) return { kind: 'timed-out' };
      if (!String(input).includes('rbd')) return done;
      opened.push(String(input));
      return { ...done, ...answer };
    },
  };
  const ports = {
    commands,
    clock: { now: () => now, after: () => () => {} },
    files: {
      read: async () => Buffer.from(log),
      stat: async () => hooks[0],
      list: async () => ['picket', ...hooks],
    },
  };
  const guest = (name: string) =>
    disk('network', `<auth username='me'/><source protocol='rbd' name='${name}'/>`);
  const attempt = (name: string) =>
    trialStart(ports as never, 'qemu:///system', guest(name), { volumes: [], directories: [] });
  return { opened, attempt };
}

test('an RBD image is opened only as a snapshot, which takes no lock', async () => {
  const exited = { code: 1, stderr: 'error: internal error: process exited while connecting to monitor' };
  const { opened, attempt } = cephHost(exited, 'OpenRequest: failed to find snapshot picket-stand-in');
  expect(await attempt('vms/a')).toMatchObject({ kind: 'proven' });
  expect(opened).toEqual([
    expect.stringMatching(/<snapshot name='picket-stand-in'.*username='me'.*<readonly>/),
  ]);
  expect(await cephHost(exited).attempt('vms/a')).toMatchObject({ kind: 'failed' });
});

test('the remedy for a missing image does not replace the data with an empty image', async () => {
  const stderr = 'error: qemu: -blockdev {}: error reading header from a: No such file or directory';
  expect(await cephHost({ code: 1, stderr }).attempt('vms/a')).toMatchObject({
    findings: [{ fix: expect.stringMatching(/^verify .* same server .* only for a new guest$/) }],
  });
});

test("an operator's hooks are not tested, because they skip the stand-in", async () => {
  const disks = 'writing to network disks';
  expect(await cephHost({}).attempt('a')).toMatchObject({ omitted: [disks] });
  expect(await cephHost({}, '', 0, ['firewall']).attempt('a')).toMatchObject({
    omitted: [disks, 'the hook /etc/libvirt/hooks/qemu', 'the hook /etc/libvirt/hooks/qemu.d/firewall'],
  });
});

test('a busy host is not mistaken for a silent server', async () => {
  expect(await cephHost({}, '', 20_000).attempt('a')).toMatchObject({ kind: 'proven' });
  expect(await cephHost({ kind: 'timed-out' }, '', 20_000).attempt('a')).toMatchObject({ kind: 'failed' });
});

test('the guests of a silent server do not each wait for it', async () => {
  const { opened, attempt } = cephHost({ kind: 'timed-out' });
  for (const name of ['a', 'b', 'c', 'd'])
    expect(await attempt(name)).toMatchObject({
      findings: [{ text: expect.stringContaining('did not respond') }],
    });
  expect(opened).toHaveLength(2);
});

test('a guest with the reserved name is not destroyed, and keeps its log and NVRAM', async () => {
  const ran: string[] = [];
  const commands = {
    dial(_path: string, _receive: unknown, ended: (how: string) => void) {
      queueMicrotask(() => ended('no socket'));
      return { send() {}, end() {} };
    },
    async run({ args }: Command) {
      ran.push(args.join(' '));
      return { kind: 'exited', code: 0, stdout: busyGuest('/data'), stderr: '' };
    },
  };
  const ports = {
    commands,
    clock: { now: () => 0, after: () => () => {} },
    files: { stat: async () => ({}) },
  } as never;
  expect(await trialStart(ports, 'qemu:///system', plainGuest(), 'anything')).toMatchObject({
    kind: 'unproven',
  });
  await sweepStandIn(ports);
  expect(ran.at(-1)).toContain('rm -rf');
  expect(ran.join()).not.toMatch(/destroy|create|nvram|log/);
});

test.each([
  ['Maximum CPUs greater than specified machine type limit 255', /limit 255 reduce the guest's CPU count/],
  ['cannot set CPU affinity on process 337: Invalid argument', /affinity: Invalid argument pin the guest/],
  ['qemu: error while loading shared libraries: libslirp.so.0', /libslirp.so.0 reinstall the package/],
  ['unsupported configuration: unable to open vhost-vsock device', /modprobe vhost_vsock/],
])('%s has a stable text and its own remedy', (stderr, expected) => {
  const verdict = explainRefusal({ stderr }, undefined);
  const [finding] = verdict.kind === 'failed' ? verdict.findings : [];
  expect(`${finding?.text} ${finding?.fix}`).toMatch(expected);
});

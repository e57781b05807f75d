/** What a stand-in keeps of its guest, and what the direct checks cover instead. */
import { expect, test } from 'vitest';
import { readTree } from '#src/config/xml/tree.ts';
import type { Command } from '#src/host/ports.ts';
import { parseDomain } from '#src/libvirt/domain-xml.ts';
import { sweepStandIn } from '#src/preflight/guests/stand-in-removal.ts';
import { explainRefusal } from '#src/preflight/guests/trial-errors.ts';
import { standInFor } from '#src/reporting/trials/stand-in.ts';
import { trialStart } from '#src/reporting/trials/trial-start.ts';
import { busyGuest, plainGuest } from '#test/preflight/guests/trial-guests.ts';

function derive(xml: string) {
  const standIn = standInFor(readTree(xml) as never, (_kind, name) => name !== 'pool');
  if ('why' in standIn) throw new Error(standIn.why);
  return standIn;
}

const inDomain = (text: string): string => plainGuest().replace('<devices>', `${text}$&`);
const inOs = (text: string): string => plainGuest().replace('</os>', `${text}$&`);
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
      <encryption format="held"/><backingStore><source file="/held"/></backingStore><target dev="vda"/></disk>`),
    ['the source of disk vda'],
    [],
  ],
  [bridged('<virtualport type="openvswitch"><parameters interfaceid="held"/></virtualport>'), [], []],
  [
    bridged('<mtu size="held"/><bandwidth><inbound floor="held"/></bandwidth><rom file="/held"/>'),
    [],
    ['/held'],
  ],
  [bridged('<virtualport type="802.1Qbg"/><model type="held"/>'), ['the interface on bridge br0'], []],
  [
    plainGuest('<interface type="network"><source network="pool"/><model type="held"/></interface>'),
    ['the interface on network pool'],
    [],
  ],
  [plainGuest('<interface type="direct"><source dev="held" mode="passthrough"/></interface>'), [], []],
  [plainGuest('<interface type="vhostuser"><source path="/held" mode="client"/></interface>'), [], ['/held']],
  [plainGuest('<serial type="tcp"><source service="held"/></serial>'), ['<serial> of type tcp'], []],
  [plainGuest('<serial type="pty"><log file="/held/log"/></serial>'), [], ['/held']],
  [plainGuest('<channel type="unix"><source mode="bind" path="/run/libvirt/held/a"/></channel>'), [], []],
  [plainGuest('<vsock><cid address="held"/></vsock>'), [], []],
  [plainGuest('<tpm><backend type="passthrough"><device path="/held"/></backend></tpm>'), [], ['/held']],
  [plainGuest('<input type="evdev"><source dev="/held"/></input>'), [], ['/held']],
  [plainGuest('<rng><backend model="random">/held</backend></rng>'), [], ['/held']],
  [plainGuest('<lease><key>held</key><target path="/held"/></lease>'), [], ['/held']],
  [plainGuest('<filesystem type="mount"><source dir="/held"/></filesystem>'), [], ['/held']],
  [plainGuest('<shmem name="held"/>'), ['<shmem>'], []],
  [plainGuest('<hostdev type="scsi"><source name="held"/></hostdev>'), ['<hostdev> of type scsi'], []],
  [
    plainGuest('<hostdev type="mdev"><source><address uuid="held"/></source></hostdev>'),
    [],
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
  expect(standIn.omitted).toEqual(omitted);
  expect(parseDomain(definition)?.hostPaths.map(({ path }) => path)).toEqual(paths);
});

test('names stay text', () => {
  const { xml } = derive(bridged('').replace('br0', 'a&apos;&gt;&lt;&amp;'));
  expect(parseDomain(xml)?.networks).toEqual([{ kind: 'bridge', source: "a'><&" }]);
});

test('a guest with writable firmware has no stand-in', () => {
  const domain = readTree(inOs('<loader type="pflash">/fw</loader>'));
  expect(standInFor(domain as never, () => true)).toEqual({ why: expect.stringContaining('writable') });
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
  ['unsupported configuration: unable to open vhost-vsock device', /modprobe vhost_vsock/],
])('%s has a stable text and its own remedy', (stderr, expected) => {
  const verdict = explainRefusal({ stderr }, undefined);
  const [finding] = verdict.kind === 'failed' ? verdict.findings : [];
  expect(`${finding?.text} ${finding?.fix}`).toMatch(expected);
});

/** Trial starts against a real libvirt that, as on a host, runs QEMU as its own user and changes the owner of its files. */
import { writeFile } from 'node:fs/promises';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { readTree } from '#src/base/xml/tree.ts';
import { QEMU_URI } from '#src/libvirt/host-uri.ts';
import { reuseConnections } from '#src/libvirt/idle-connections.ts';
import { SCRATCH, STAND_IN } from '#src/libvirt/stand-in-name.ts';
import { virshAt } from '#src/libvirt/virsh.ts';
import { standbyFit } from '#src/preflight/guests/fit-check.ts';
import { guestsHere } from '#src/preflight/guests/inventory.ts';
import type { TrialPorts } from '#src/preflight/guests/stand-in-removal.ts';
import { fitsHere } from '#src/reporting/trials/fits-here.ts';
import { standInFor } from '#src/reporting/trials/stand-in.ts';
import { trialStart } from '#src/reporting/trials/trial-start.ts';
import { libvirtMissing } from '#test/lab/libvirt.ts';
import { until } from '#test/lab/until.ts';
import { busyGuest, plainGuest } from '#test/preflight/guests/trial-guests.ts';
import { type GuestFixture, makeGuestFixture } from '../support/guest-agent-fixture.ts';

const missing = await libvirtMissing();
const NOTHING = { volumes: [], directories: [] };
const DATA = '/var/lib/libvirt/data';
const EXITED = 'while pidof libvirtd; do sleep 0.05; done';
const OVMF = '/usr/share/OVMF/OVMF';
const PLAIN_LOG = '/var/log/libvirt/qemu/plain.log';
const HOOK = '/etc/libvirt/hooks/qemu.d/test';
const UNTESTED_HOOK = `the hook ${HOOK}`;

let fixture: GuestFixture;
let ports: TrialPorts;

async function sh(script: string): Promise<string> {
  const { code, stdout, stderr } = await fixture.lab.exec('n2', ['sh', '-ec', script], { timeout: 60_000 });
  if (code !== 0) throw new Error(`${script}\n${stdout}${stderr}`);
  return stdout.trim();
}

const attempt = (xml: string, cancel?: AbortSignal) => trialStart(ports, QEMU_URI, xml, NOTHING, cancel);

async function check(definition: string) {
  const { guests } = await fitsHere(
    ports,
    { guests: [{ definition, runningCpu: '', drbd: [], peers: [] }] },
    'n2',
  );
  const errors = guests[0]?.findings.filter(({ severity }) => severity === 'error') ?? [];
  return {
    errors: errors.map(({ text, fix }) => `${text} (${fix})`),
    trial: guests[0]?.trial,
    omitted: guests[0]?.omitted,
  };
}

function leftovers(): Promise<string> {
  return sh(`virsh -q list --all --name | grep picket || true
    find /run/libvirt /var/lib/libvirt /var/log/libvirt /etc/libvirt /sys/class/net/ -name '*picket*' 2>/dev/null || true
    pgrep -af '^/usr/bin/qemu.*guest=picket' || true`);
}

/** Makes libvirt wait in its hook once the stand-in's QEMU runs, and returns a function that lets it continue. */
async function held<T>(begin: () => T): Promise<{ begun: T; release: () => Promise<unknown> }> {
  await sh('touch /run/hold');
  const begun = begin();
  await expect.poll(() => sh('ls /run/held 2>/dev/null || true')).toBe('/run/held');
  return { begun, release: () => sh('rm /run/hold /run/held') };
}

describe.skipIf(missing)('a trial start', () => {
  beforeAll(async () => {
    fixture = await makeGuestFixture();
    ({ ports } = await fixture.operation('n2', ''));
    reuseConnections(ports.commands.dial);
    await sh(`mkdir -p ${DATA} /etc/libvirt/hooks/qemu.d
      cat >${HOOK} <<'END'
#!/bin/sh
[ "$2" != prepare ] || [ ! -e /run/refuse ] || exit 1
[ "$2" != started ] || [ ! -e /run/hold ] || touch /run/held
while [ "$2" = started ] && [ -e /run/hold ]; do sleep 0.05; done
END
      chmod +x ${HOOK}; chown libvirt-qemu ${DATA}
      ip link add br0 type bridge; ip link set br0 up`);
    await fixture.hosts.signalLibvirtd('n2', 'KILL');
    await sh(EXITED);
    await fixture.hosts.startLibvirtd('n2');
  });
  afterEach(() =>
    until('removal of the stand-in', async () => (await leftovers()) === '' || undefined, 30_000, leftovers),
  );
  afterAll(() => fixture.destroy());

  test('passes while the guest holds its files, sockets and ports, and changes none of them', async () => {
    await sh(`cd ${DATA}; qemu-img create -qf qcow2 base.qcow2 1M; qemu-img create -qf qcow2 -F qcow2 -b base.qcow2 root.qcow2
      truncate -s 1M data.raw tools.iso`);
    await writeFile(`${fixture.lab.shared}/busy.xml`, busyGuest(DATA));
    await sh(`virsh -q create --paused ${fixture.lab.shared}/busy.xml; echo boot >>${DATA}/serial.log`);
    const state = () =>
      sh(
        `stat -c '%n %i %U %a %s %y %z' ${DATA}/*; grep . /sys/class/net/*/address /sys/class/net/*/mtu; virsh domstate busy; virsh dumpxml busy`,
      );
    const before = await state();
    // The live definition also has aliases, labels and PCI addresses.
    for (const xml of [busyGuest(DATA), await sh('virsh dumpxml busy')])
      expect(await attempt(xml)).toEqual({ kind: 'proven', omitted: ['<qemu:commandline>', UNTESTED_HOOK] });
    expect(await state()).toBe(before);
    expect((await check(busyGuest(DATA))).trial).toBeUndefined();
    await sh('virsh destroy busy');
  });

  const bridged = (name: string, more = '') =>
    plainGuest(`<interface type='bridge'><source bridge='${name}'/>${more}</interface>`);
  const withTop = (text: string) => plainGuest().replace('<devices>', `${text}$&`);

  test.each([
    ['a bridge', bridged('br9'), /br9.*create the bridge/],
    ['a filter', bridged('br0', "<filterref filter='absent'/>"), /filter/],
    ['a machine type', plainGuest().replace("'pc'", "'pc-q35-99.0'"), /pc-q35-99\.0.*same version of QEMU/],
    ['an emulator', plainGuest().replace('x86_64<', 'new<'), /qemu-system-new.*same virtualization packages/],
    ['KVM', plainGuest().replace("type='qemu'", "type='kvm'"), /kvm.*enable virtualization/],
    [
      'a CPU model',
      withTop("<cpu mode='custom'><model fallback='forbid'>Future</model></cpu>"),
      /Future.*cpu-baseline/,
    ],
    ['enough CPUs', plainGuest().replace('<vcpu>1', '<vcpu>9999'), /CPU count/],
    ['a pinned CPU', withTop("<cputune><vcpupin vcpu='0' cpuset='999'/></cputune>"), /pin the guest only/],
    [
      'a device model',
      bridged('br0', "<model type='future'/>"),
      /failed: qemu\S+ 'future' is not a valid device model/,
    ],
    [
      'firmware',
      plainGuest().replace('</os>', '<loader>/usr/share/absent.bin</loader>$&'),
      /absent\.bin.*firmware packages/,
    ],
  ])('fails with the cause and a remedy on a host without %s', async (_what, xml, expected) => {
    const verdict = await attempt(xml);
    const findings =
      verdict.kind === 'failed' ? verdict.findings.map(({ text, fix }) => `${text} (${fix})`) : verdict;
    expect(findings).toEqual([expect.stringMatching(expected)]);
  });

  test.each([
    ["<os firmware='efi'>", ''],
    [
      '<os>',
      `<loader readonly='yes' type='pflash'>${OVMF}_CODE.fd</loader><nvram template='${OVMF}_VARS.fd'>${DATA}/vars</nvram>`,
    ],
  ])('passes for a UEFI guest with %s, and creates no NVRAM or TPM for it', async (os, firmware) => {
    const xml = plainGuest("<tpm><backend type='emulator' version='2.0'/></tpm>")
      .replace('<os>', `<features><acpi/></features>${os}${firmware}`)
      .replace("'pc'", "'q35'");
    expect(await check(xml)).toEqual({ errors: [], trial: 'passed', omitted: [UNTESTED_HOOK] });
    expect(await sh(`find ${DATA} /var/lib/libvirt -name vars -o -path '*/swtpm/*'`)).toBe('');
  });

  test('attaches to a libvirt network only if that is a bridge', async () => {
    const network = (name: string, content: string) =>
      sh(`echo "<network><name>${name}</name>${content}</network>" | virsh net-create /dev/stdin`);
    await network('lan', "<forward mode='bridge'/><bridge name='br0'/>");
    await network('pool', "<forward mode='passthrough'><interface dev='br0'/></forward>");
    const nics = ['lan', 'pool'].map(
      (name) => `<interface type='network'><source network='${name}'/></interface>`,
    );
    expect(await attempt(plainGuest(nics.join('')))).toEqual({
      kind: 'proven',
      omitted: ['the interface on network pool', UNTESTED_HOOK],
    });
    expect(await sh('virsh -q net-port-list lan')).toBe('');
  });

  test('opens a network disk read-only, and names a missing image or server', async () => {
    const served = (name: string) =>
      plainGuest(`<disk type='network'><source protocol='nbd' name='${name}'><host name='127.0.0.1' port='10809'/></source>
        <target dev='hda' bus='ide'/></disk>`);
    // QEMU would refuse this export for a writable disk.
    await sh(`truncate -s 1M ${DATA}/served
      qemu-nbd -r -t -b 127.0.0.1 -f raw -x web ${DATA}/served >/run/nbd.log 2>&1 &
      echo $! >/run/nbd.pid`);
    await expect.poll(() => sh('ss -Hltn sport 10809')).not.toBe('');
    expect(await check(served('web'))).toEqual({
      errors: [],
      trial: 'passed',
      omitted: ['writing to network disks', UNTESTED_HOOK],
    });
    expect((await check(served('typo'))).errors).toEqual([
      expect.stringMatching(
        /^disk hda: cannot open nbd:typo on 127\.0\.0\.1:10809: .*export.*create the image/,
      ),
    ]);
    await sh('kill -9 $(cat /run/nbd.pid)');
    expect((await check(served('web'))).errors).toEqual([expect.stringContaining('Connection refused')]);
  });

  test('is combined with the direct checks, which report each fault once', async () => {
    await sh(`cd ${DATA}; qemu-img create -qf qcow2 gone.qcow2 1M; qemu-img create -qf qcow2 -F qcow2 -b gone.qcow2 middle.qcow2
      qemu-img create -qf qcow2 -F qcow2 -b ${DATA}/middle.qcow2 clone.qcow2; rm gone.qcow2`);
    const { errors } = await check(
      plainGuest(`<disk type='file'><driver type='qcow2'/><source file='${DATA}/clone.qcow2'/><target dev='vda'/><readonly/></disk>
        <serial type='dev'><source path='/dev/ttyUSB77'/></serial>
        <hostdev mode='subsystem' type='usb'><source><vendor id='0x0529'/><product id='0x0001'/></source></hostdev>
        <graphics type='vnc' listen='192.0.2.1'/>
        <interface type='bridge'><source bridge='br9'/></interface>`).replace(
        '<devices>',
        "<memoryBacking><source type='memfd'/><hugepages><page size='64' unit='G'/></hugepages></memoryBacking>$&",
      ),
    );
    expect(errors.map((text) => text.replace(/ \(.*/, ''))).toEqual([
      `disk vda: its backing file ${DATA}/gone.qcow2 does not exist`,
      'serial device /dev/ttyUSB77 does not exist',
      'USB device 0529:0001 is not connected to this host',
      'this host has no huge pages of 67108864 KiB',
      "the guest's console listens on 192.0.2.1, which is not an address of this host",
      'bridge br9 does not exist',
    ]);
    expect(await check(plainGuest("<shmem name='x'/>"))).toEqual({
      errors: [],
      trial: 'passed',
      omitted: ['<shmem>', UNTESTED_HOOK],
    });
  });

  /** Compares the direct check with a real start, which comes second because it changes the owner of the image. */
  async function agrees(prepare: string, problem: string | undefined, inDisk = ''): Promise<void> {
    const xml = plainGuest(
      `<disk type='file'><driver type='qcow2'/><source file='${DATA}/disk'/><target dev='vda'/>${inDisk}</disk>`,
    );
    await writeFile(`${fixture.lab.shared}/plain.xml`, xml);
    await sh(`rm -f ${PLAIN_LOG}; mount -t tmpfs -o mode=755 tmpfs /srv
      mkdir /srv/images; mount -t tmpfs -o mode=755 tmpfs /srv/images; cd /srv/images; mkdir bases
      qemu-img create -qf qcow2 bases/base 1M; qemu-img create -qf qcow2 -F qcow2 -b $PWD/bases/base top
      chmod 600 top bases/base; ln -srf top ${DATA}/disk; ${prepare}`);
    try {
      const host = {
        ...ports,
        files: { ...ports.files, read: async (path: string) => Buffer.from(await sh(`cat ${path} || true`)) },
      };
      const fit = await standbyFit(host, virshAt(ports, QEMU_URI), xml, NOTHING);
      const texts = fit?.findings
        .map(({ text }) => text)
        .filter((text) => !text.includes('local file system'));
      const start = await sh(
        `virsh -q create --paused --autodestroy ${fixture.lab.shared}/plain.xml 2>&1 && virsh -q destroy plain >/dev/null 2>&1 || true`,
      );
      expect(texts, start).toEqual(problem === undefined ? [] : [expect.stringContaining(problem)]);
      expect(start).toMatch(problem === undefined ? /^$/ : /Failed to create domain/);
      // libvirt's message lacks the cause if virtlogd has not written it yet.
      if (problem !== undefined)
        await expect
          .poll(async () => start + (await sh(`cat ${PLAIN_LOG} || true`)))
          .toMatch(/Permission denied|Read-only file system/);
    } finally {
      await sh(`while virsh -q list --name | grep -q plain; do sleep 0.05; done; umount -l /srv`);
    }
  }

  const READ_ONLY = 'mount -o remount,ro /srv/images';

  test.each([
    ["root's private image", 'true', undefined],
    ['a private directory', 'chmod 700 .', "QEMU's user libvirt-qemu cannot enter /srv/images"],
    ['a private directory of a backing file', 'chmod 700 bases', 'cannot enter /srv/images/bases'],
    ['a write-protected image', 'chmod 444 top', `cannot write ${DATA}/disk`],
    [
      'a link to a read-only mount',
      `chown -R libvirt-qemu .; ${READ_ONLY}`,
      '/srv/images/top is on a read-only file system',
    ],
    [
      'an image whose owner root cannot change',
      `chmod 644 bases/base; ${READ_ONLY}`,
      `cannot read ${DATA}/disk`,
      '<readonly/>',
    ],
  ])('has a direct check that agrees with libvirt about %s', (_, prepare, problem, inDisk?) =>
    agrees(prepare, problem, inDisk),
  );

  test('has a direct check that agrees with libvirt without dynamic_ownership', async () => {
    async function restartWith(value: number): Promise<void> {
      await sh(`sed -i -e /dynamic_ownership/d -e '1i dynamic_ownership = ${value}' /etc/libvirt/qemu.conf`);
      await fixture.hosts.signalLibvirtd('n2', 'KILL');
      await sh(EXITED);
      await fixture.hosts.startLibvirtd('n2');
    }
    await restartWith(0);
    await agrees('chmod 644 bases/base', `cannot write ${DATA}/disk`);
    await agrees('chown libvirt-qemu top bases/base', undefined);
    await restartWith(1);
  });

  test("proves nothing if an operator's hook refuses the stand-in", async () => {
    await sh('touch /run/refuse');
    expect(await attempt(plainGuest())).toEqual({ kind: 'inconclusive', why: expect.stringContaining(HOOK) });
    await sh('rm /run/refuse');
  });

  test('returns when it is canceled, together with those that wait, while libvirt is still busy', async () => {
    const failover = new AbortController();
    const { begun, release } = await held(() => [1, 2].map(() => attempt(plainGuest(), failover.signal)));
    failover.abort();
    expect(await Promise.all(begun)).toMatchObject([{ kind: 'inconclusive' }, { kind: 'inconclusive' }]);
    await release();
  });

  test('is removed after a crash of libvirt', async () => {
    const { begun, release } = await held(() => attempt(plainGuest()));
    await fixture.hosts.signalLibvirtd('n2', 'KILL');
    expect((await begun).kind).toBe('inconclusive');
    await release();
    await sh(EXITED);
    await fixture.hosts.startLibvirtd('n2');
  });

  test('loses its stand-in when its process is killed, and the next daemon removes the files', async () => {
    async function inside(call: string) {
      const script = `${fixture.lab.shared}/daemon.mjs`;
      const source = `${import.meta.dirname}/../../../src`;
      await writeFile(
        script,
        `import { createClock } from '${source}/host/clock.ts';
        import { createCommands } from '${source}/host/commands.ts';
        import { createFiles } from '${source}/host/files.ts';
        import { sweepStandIn } from '${source}/preflight/guests/stand-in-removal.ts';
        import { trialStart } from '${source}/reporting/trials/trial-start.ts';
        const ports = { clock: createClock(), commands: createCommands(), files: createFiles() };
        await ${call};
        process.exit();`,
      );
      return sh(`'${process.execPath}' ${script} & echo $! >/run/trial.pid; wait $! || echo "exit $?"`);
    }
    const call = `trialStart(ports, '${QEMU_URI}', ${JSON.stringify(plainGuest())}, 'anything')`;
    const { begun, release } = await held(() => inside(call));
    await sh('kill -9 $(cat /run/trial.pid)');
    expect(await begun).toBe('exit 137');
    await release();
    await expect.poll(() => sh('virsh -q list --all --name')).toBe('');
    expect(await leftovers()).toContain(SCRATCH);
    expect(await inside('sweepStandIn(ports)')).toBe('');
  });

  test('has a stand-in that is small, is not listed as a guest, and sends no frame even if it is resumed', async () => {
    const standIn = standInFor(readTree(busyGuest(DATA)) as never, () => true, NOTHING);
    await writeFile(`${fixture.lab.shared}/resumed.xml`, 'xml' in standIn ? standIn.xml : '');
    await sh(`mkdir ${SCRATCH}; truncate -s 1M ${SCRATCH}/disk ${SCRATCH}/medium.iso
      virsh -q create --paused ${fixture.lab.shared}/resumed.xml`);
    const residentKiB = Number(await sh(`ps -o rss= -p $(cat /run/libvirt/qemu/${STAND_IN}.pid)`));
    expect(residentKiB).toBeLessThan(128 * 1024);
    expect(await guestsHere(ports)).toEqual({ problem: '', guests: [] });
    await sh(`virsh resume ${STAND_IN}`);
    const screen = `virsh qemu-monitor-command ${STAND_IN} --hmp 'pmemsave 0xb8000 4000 "${DATA}/screen"'
      tr -cd ' -~' <${DATA}/screen`;
    await expect.poll(() => sh(screen)).toContain('No bootable device');
    expect(await sh('cat /sys/class/net/picket-trial0/statistics/rx_packets')).toBe('0');
    // The next trial replaces it.
    expect((await attempt(plainGuest())).kind).toBe('proven');
  });
});

/** Ways to break a standby that was ready. Status must report each one without a command from an operator. */
import { readFileSync, writeFileSync } from 'node:fs';
import { afterAll, afterEach, beforeAll, describe, test } from 'vitest';
import { installLibvirt, libvirtMissing } from '#test/lab/libvirt.ts';
import { installLibvirtUnits, obtainLibvirtUnits } from '#test/lab/libvirt-units.ts';
import { failoverDomain, LONG_DEADTIME } from '#test/lab/picket.ts';
import {
  createSystemdHosts,
  type SystemdHosts,
  startPicket,
  systemdMissing,
} from '#test/lab/systemd-hosts.ts';

const missing = (await systemdMissing()) ?? (await libvirtMissing());
const packages = missing === undefined ? await obtainLibvirtUnits().catch(() => undefined) : undefined;

/** One `trial_interval`, and the time for the trials of all guests. */
const REPORTED_MS = 120_000;
const QEMU = '/usr/bin/qemu-system-x86_64';
const HOOKS = '/etc/libvirt/hooks/qemu.d';
const WRAPPER = '/usr/local/bin/qemu-wrapper';
const device = (xml: string) => ['</devices>', `${xml}</devices>`] as const;
const nic = (type: string, source: string, rom = "enabled='no'") =>
  device(`<interface type='${type}'><source ${source}/><model type='virtio'/><rom ${rom}/></interface>`);

/** Each fault affects its own guest, so they are injected together. */
const GUEST_FAULTS = [
  {
    what: 'a libvirt network is stopped',
    guest: 'network',
    edit: nic('network', "network='office'"),
    prepare: `echo "<network><name>office</name><forward mode='bridge'/><bridge name='br7'/></network>" | virsh net-define /dev/stdin; virsh net-start office`,
    inject: 'virsh net-destroy office',
    cause: /office/,
  },
  {
    what: 'a firmware file is truncated',
    guest: 'firmware',
    edit: ['</os>', "<loader type='rom'>/var/lib/custom-bios.bin</loader></os>"],
    prepare: 'cp /usr/share/seabios/bios-256k.bin /var/lib/custom-bios.bin',
    inject: 'truncate -s 1000 /var/lib/custom-bios.bin',
    cause: /custom-bios/,
  },
  {
    what: 'the program behind an emulator wrapper is removed',
    guest: 'wrapper',
    edit: [QEMU, WRAPPER],
    prepare: `ln -s ${QEMU} /usr/local/bin/qemu-custom; printf '#!/bin/sh\\nexec /usr/local/bin/qemu-custom "$@"\\n' >${WRAPPER}; chmod 755 ${WRAPPER}`,
    inject: 'rm /usr/local/bin/qemu-custom',
    cause: /qemu-custom/,
  },
  {
    what: 'the boot ROM of an interface is removed',
    guest: 'rom',
    edit: nic('bridge', "bridge='br7'", "file='/var/lib/boot.rom'"),
    prepare: 'head -c 4096 /dev/zero >/var/lib/boot.rom',
    inject: 'rm /var/lib/boot.rom',
    cause: /boot\.rom/,
  },
  {
    what: 'another program takes the VNC port',
    guest: 'vnc',
    edit: device(
      "<graphics type='vnc' port='5977' autoport='no' listen='127.0.0.1'/><video><model type='none'/></video>",
    ),
    prepare: 'true',
    inject: `systemd-run perl -MIO::Socket::INET -e 'IO::Socket::INET->new(LocalAddr => "127.0.0.1:5977", Listen => 1)->accept'`,
    cause: /5977/,
  },
  {
    what: 'the directory of a console log becomes read-only',
    guest: 'log',
    edit: device("<serial type='file'><source path='/var/lib/consoles/log'/><target port='1'/></serial>"),
    prepare: 'mkdir /var/lib/consoles; mount -t tmpfs tmpfs /var/lib/consoles',
    inject: 'mount -o remount,ro /var/lib/consoles',
    cause: /consoles/,
  },
  {
    what: 'the shared storage becomes read-only',
    guest: 'image',
    edit: device(
      "<disk type='file'><driver name='qemu' type='raw' cache='none'/><source file='/var/lib/images/data.raw'/><target dev='vdb' bus='virtio'/></disk>",
    ),
    prepare:
      'mknod /dev/fuse c 10 229; mkdir -p /var/lib/images $SHARED/images; truncate -s 1M $SHARED/images/data.raw; bindfs -o subtype=glusterfs,fsname=nas:/guests $SHARED/images /var/lib/images',
    inject: 'mount -o remount,bind,ro /var/lib/images',
    cause: /data\.raw/,
  },
  {
    what: 'the storage pool of an installation CD is stopped',
    guest: 'pool',
    edit: device(
      "<disk type='volume'><driver name='qemu' type='raw'/><source pool='media' volume='tools.iso'/><target dev='vdb' bus='virtio'/><readonly/></disk>",
    ),
    prepare:
      'mkdir /var/lib/media; truncate -s 1M /var/lib/media/tools.iso; virsh pool-define-as media dir --target /var/lib/media; virsh pool-start media',
    inject: 'virsh pool-destroy media',
    cause: /media/,
  },
  {
    what: 'the directory of a channel socket is removed',
    guest: 'channel',
    edit: device(
      "<channel type='unix'><source mode='bind' path='/run/channels/monitoring'/><target type='virtio' name='org.example.monitoring'/></channel>",
    ),
    prepare: 'mkdir -m 777 /run/channels',
    inject: 'rmdir /run/channels',
    cause: /channels/,
  },
  {
    what: 'the source of a random number generator is missing',
    guest: 'rng',
    edit: device("<rng model='virtio'><backend model='random'>/dev/entropy-key</backend></rng>"),
    prepare: 'mknod -m 666 /dev/entropy-key c 1 9',
    inject: 'rm /dev/entropy-key',
    cause: /entropy-key/,
  },
] as const;

const HOST_FAULTS = [
  {
    what: 'the tun device is missing',
    inject: 'umount /dev/net/tun; rm /dev/net/tun',
    undo: 'mknod -m 666 /dev/net/tun c 10 200',
    cause: /tun/,
  },
  {
    what: 'virtlogd is masked',
    inject:
      'systemctl mask --now virtlogd.socket virtlogd-admin.socket virtlogd.service; systemctl start libvirtd || true',
    undo: 'systemctl unmask virtlogd.socket virtlogd-admin.socket virtlogd.service; systemctl start virtlogd.socket libvirtd',
    cause: /virtlogd|libvirt/,
  },
  {
    what: 'a hook of another program fails',
    inject: `mkdir -p ${HOOKS}; printf '#!/bin/sh\\necho no license >&2\\nexit 1\\n' >${HOOKS}/backup; chmod 755 ${HOOKS}/backup; systemctl restart libvirtd`,
    undo: `rm ${HOOKS}/backup`,
    cause: /no license/,
  },
  {
    what: 'libvirtd hangs',
    inject: 'systemctl kill --kill-who=main -s STOP libvirtd',
    undo: 'systemctl kill --kill-who=main -s CONT libvirtd',
    cause: /libvirt/,
  },
];

let hosts: SystemdHosts;

/** `service` limits the causes to those that name the service. */
async function reports(cause: RegExp, service?: string): Promise<void> {
  await hosts.statusWhen(
    'n1',
    `a readiness with ${cause}`,
    ({ readiness }) =>
      ['not-ready', 'unknown'].includes(readiness?.state ?? '') &&
      (readiness?.nodes ?? [])
        .flatMap(({ causes }) => causes)
        .some(({ text, services }) => cause.test(text) && (!service || services.includes(service))),
    service === undefined ? REPORTED_MS : Math.max(1_000, injectedAt + REPORTED_MS - Date.now()),
  );
}

let injectedAt = 0;
const ready = () =>
  hosts.statusWhen('n1', '"Failover ready"', ({ readiness }) => readiness?.state === 'ready', REPORTED_MS);

describe.skipIf(packages === undefined)('a standby that was ready', { timeout: 3 * REPORTED_MS }, () => {
  beforeAll(async () => {
    if (packages === undefined) return;
    const files: string[] = [];
    hosts = await createSystemdHosts(async (lab) => {
      const libvirt = await installLibvirt(lab);
      for (const { guest, edit } of GUEST_FAULTS) {
        const { xmlFile } = await libvirt.addGuest(guest);
        writeFileSync(xmlFile, readFileSync(xmlFile, 'utf8').replace(edit[0], edit[1]));
        files.push(xmlFile);
      }
    });
    await installLibvirtUnits(hosts, packages);
    const bridge = 'ip link add br7 type bridge; ip link set br7 up';
    const preparation = [`SHARED=${hosts.lab.shared}`, bridge, ...GUEST_FAULTS.map(({ prepare }) => prepare)];
    for (const node of hosts.lab.nodes) await hosts.shell(node, preparation.join('\n'));
    await hosts.shell('n1', files.map((file) => `virsh define ${file}`).join('\n'), { timeout: 60_000 });
    const guests = GUEST_FAULTS.map(
      ({ guest }) => `<vm name="${guest}" domain="n1" migrate_transport="tcp"/>`,
    );
    await startPicket(hosts, {
      name: 'standby',
      timing: { keepalive: '500ms', warntime: '5s', deadtime: LONG_DEADTIME, initdead: '60s' },
      rm: `<rm on_network_loss="ignore" trial_interval="60s"><failoverdomains>${failoverDomain('n1', ['n1', 'n2'])}</failoverdomains>${guests.join('')}</rm>`,
    });
    await hosts.statusWhen(
      'n1',
      'all guests to run',
      ({ services }) => services.every(({ state, owner }) => state === 'started' && owner === 'n1'),
      REPORTED_MS,
    );
  }, 3 * REPORTED_MS);
  afterEach(async ({ task }) => {
    if (task.result?.state === 'fail') console.error(await hosts.shell('n1', 'picket status --all || true'));
  });
  afterAll(() => hosts?.lab.destroy());

  test.each(HOST_FAULTS)('is reported when $what', async ({ inject, undo, cause }) => {
    await ready();
    try {
      await hosts.shell('n2', inject);
      await reports(cause);
    } finally {
      await hosts.shell('n2', undo);
    }
  });

  describe('is reported for the affected guest', () => {
    beforeAll(async () => {
      await ready();
      await hosts.shell('n2', GUEST_FAULTS.map(({ inject }) => inject).join('\n'));
      injectedAt = Date.now();
    }, 2 * REPORTED_MS);

    test.each(GUEST_FAULTS)('when $what', ({ guest, cause }) => reports(cause, `vm:${guest}`));
  });
});

/** One virtual host: the command line of its QEMU, and its own disk. */
import { mkdir, writeFile } from 'node:fs/promises';
import { totalmem } from 'node:os';
import { bootLines, NETWORKS } from '#test/lab/network.ts';
import { must } from '#test/lab/run.ts';
import type { Image } from './image/image.ts';
import { cable, macAddress } from './network.ts';

export interface MachinePlace {
  /** The lab's directory. */
  readonly lab: string;
  readonly node: string;
  /** Zero-based. */
  readonly index: number;
}

export interface Machine {
  readonly image: Image;
  /** The directory of the Picket installation that all hosts share. */
  readonly program: string;
  /** Files of the host's own disk, by path below /disk. */
  readonly files: Readonly<Record<string, string>>;
  readonly hardware: Hardware;
}

export interface Hardware {
  /** MiB; a host with guests needs twice the default. Default 512. */
  readonly memory?: number;
  /** Sizes of /dev/vdc, /dev/vdd ..., which belong to DRBD, MiB. Default one of 64. */
  readonly disks?: readonly number[];
  /** The size in MiB of a further disk, whose zeros take no space on the test machine. Its serial number is `sparse`. */
  readonly sparseDisk?: number;
  /** The speed in Mbit/s that the network cards report. It limits nothing. */
  readonly linkSpeed?: number;
  /** Whether the host starts libvirt at each boot. */
  readonly guests?: boolean;
  /** Whether the host's kernel runs on Xen. Default false. */
  readonly xen?: boolean;
  /** Whether the host uses its BMC timer through KCS. By default it has a watchdog chip and no access to the BMC. */
  readonly bmcWatchdog?: boolean;
  /** Whether the host has /dev/ipmi0 in addition to its watchdog chip, as most servers do. */
  readonly localBmc?: boolean;
  /** Whether the host runs Debian as it is installed (stock/), with a root that survives a reboot, and without Picket. */
  readonly stock?: boolean;
  /** The factor by which the clocks of the host and its BMC are slower than real time, so that its CPU seems faster. Default 1. */
  readonly slowdown?: number;
}

const DISK_MIB = 256;
/** The memory that a Xen host reserves for guests. */
const XEN_GUESTS_MIB = 384;
/** The cache for translated code. QEMU discards all of it whenever it is full, and the setup of a host alone needs 700 MiB. */
const TRANSLATIONS_MIB = totalmem() >= 12 * 2 ** 30 ? 2_000 : 768;

/** All timers that QEMU emulates follow its own clock. A killed process would leave libfaketime's files in /dev/shm. */
const slowedDown = (factor: number): readonly string[] => [
  ...['unshare', '--mount', 'sh', '-c', 'mount -t tmpfs shm /dev/shm && exec "$@"', 'sh'],
  ...['env', 'LD_PRELOAD=/usr/$LIB/faketime/libfaketimeMT.so.1', `FAKETIME=+0 x${1 / factor}`],
];

const own = ({ lab, node }: MachinePlace, name: string): string => `${lab}/nodes/${node}/${name}`;

export const reachesBmc = ({ bmcWatchdog, localBmc }: Hardware): boolean => Boolean(bmcWatchdog || localBmc);

/** Where the host's BMC listens for it; see `reachesBmc`. */
export const bmcSocket = (place: MachinePlace): string => own(place, 'bmc.sock');

const disksOf = ({ disks = [64] }: Hardware) => disks.map((size, index) => ({ name: `drbd${index}`, size }));

/** KVM is never used, because the lab must also run where it is missing or broken. */
function commandLine(place: MachinePlace, { image, program, hardware }: Machine): readonly string[] {
  const { lab, node, index } = place;
  const { slowdown = 1 } = hardware;
  const machineId = `${'0'.repeat(31)}${index + 1}`;
  const memory = hardware.memory ?? 512;
  const speed = hardware.linkSpeed === undefined ? '' : `,speed=${hardware.linkSpeed},duplex=full`;
  const bmc = reachesBmc(hardware) ? ' systemd.wants=lab-bmc.service' : '';
  const system = hardware.stock ? ' root=/dev/vda rw' : bmc;
  // With randomized addresses, QEMU would translate the same libraries again for every process.
  const kernel = `console=${hardware.xen ? 'hvc0 systemd.wants=xen.service' : 'ttyS0'}${system} quiet panic=5 mitigations=off norandmaps net.ifnames=0 systemd.show_status=0 systemd.default_timeout_start_sec=900 systemd.hostname=${node} systemd.machine_id=${machineId}`;
  const drive = (id: string, file: string, more = '', format = 'raw'): readonly string[] => [
    ...['-drive', `if=none,id=${id},file=${file},format=${format}${more}`],
    ...['-device', `virtio-blk-pci,drive=${id}`],
  ];
  const directory = (tag: string, path: string): readonly string[] => [
    ...['-fsdev', `local,id=${tag},path=${path},security_model=none`],
    ...['-device', `virtio-9p-pci,fsdev=${tag},mount_tag=${tag}`],
  ];
  return [
    ...(slowdown === 1 ? [] : slowedDown(slowdown)),
    ...['qemu-system-x86_64', '-name', node, '-accel', `tcg,thread=multi,tb-size=${TRANSLATIONS_MIB}`],
    // With a second CPU, QEMU 7.2 sometimes executes code that has since been modified, and the kernel panics.
    ...['-machine', 'pc', '-smp', '1'],
    ...(hardware.xen ? xenBoot(image, kernel, memory) : plainBoot(image, kernel, memory)),
    ...['-nodefaults', '-no-user-config', '-display', 'none'],
    ...['-chardev', `file,id=console,path=${own(place, 'console')},append=on`, '-serial', 'chardev:console'],
    // A monitor serves one client at a time, so events and commands each have their own.
    ...['qmp', 'qmp-commands'].flatMap((name) => ['-qmp', `unix:${own(place, name)},server=on,wait=off`]),
    ...(hardware.stock
      ? drive('root', own(place, 'root'), ',cache=unsafe', 'qcow2')
      : drive('root', image.root, ',readonly=on,file.locking=off')),
    // The test machine's page cache survives the crash of a virtual host, so flushing it would only cause stalls.
    ...drive('own', own(place, 'disk'), ',cache=unsafe'),
    ...disksOf(hardware).flatMap(({ name }) => drive(name, own(place, name), ',cache=unsafe,discard=unmap')),
    ...(hardware.sparseDisk === undefined ? [] : sparseDrive(place)),
    ...directory('picket', program),
    ...directory('shared', `${lab}/shared`),
    ...NETWORKS.flatMap((name) => [
      ...['-netdev', `tap,id=${name},ifname=${cable(name, node)},script=no,downscript=no`],
      ...['-device', `virtio-net-pci,netdev=${name},mac=${macAddress(name, index)},romfile=${speed}`],
    ]),
    ...['-device', 'virtio-rng-pci'],
    ...(reachesBmc(hardware) ? bmcOnBoard(place) : []),
    ...(hardware.bmcWatchdog ? [] : ['-device', 'i6300esb', '-action', 'watchdog=reset']),
  ];
}

/** In a raw file, zeroing would allocate the blocks. */
function sparseDrive(place: MachinePlace): readonly string[] {
  return [
    ...[
      '-drive',
      `if=none,id=sparse,file=${own(place, 'sparse')},format=qcow2,cache=unsafe,detect-zeroes=on`,
    ],
    ...['-device', 'virtio-blk-pci,drive=sparse,serial=sparse'],
  ];
}

function bmcOnBoard(place: MachinePlace): readonly string[] {
  return [
    ...['-chardev', `socket,id=ipmi,path=${bmcSocket(place)},reconnect=1`],
    ...['-device', 'ipmi-bmc-extern,id=bmc,chardev=ipmi', '-device', 'isa-ipmi-kcs,bmc=bmc,irq=0'],
  ];
}

function plainBoot({ kernel, initrd }: Image, line: string, memory: number): readonly string[] {
  return [
    // Fast string operations and five-level paging are slower than the alternatives under emulation.
    ...['-cpu', 'max,-erms,-la57', '-m', String(memory), '-bios', 'qboot.rom'],
    ...['-kernel', kernel, '-initrd', initrd, '-append', line],
  ];
}

/**
 * Xen boots as the kernel, with the host's kernel and initrd as modules. Under emulation (QEMU 7.2), SMAP crashes the host
 * immediately, RDTSCP crashes its guests within seconds, and XSAVE corrupts the host's memory.
 */
function xenBoot({ xen, kernel, initrd }: Image, line: string, memory: number): readonly string[] {
  const own = `dom0_mem=${memory}M,max:${memory}M`;
  return [
    ...['-cpu', 'max,-erms,-smap,-rdtscp,-avx,-xsave', '-m', String(memory + XEN_GUESTS_MIB)],
    ...['-kernel', xen, '-append', `console=com1 com1=115200,8n1 ${own} noreboot=0`],
    ...['-initrd', `${kernel} ${line},${initrd}`],
  ];
}

const quoted = (word: string): string => `'${word.replaceAll("'", "'\\''")}'`;

/** Creates the host's disks and writes LAB/nodes/NODE/start.sh, which runs its QEMU. The host stays off. */
export async function makeMachine(place: MachinePlace, machine: Machine): Promise<void> {
  const source = own(place, 'disk.d');
  const files: Readonly<Record<string, string>> = {
    interfaces: `${bootLines(place.index).join('\n')}\n`,
    // As in docs/shared-storage.md, LVM uses lvmlockd, and scans the DRBD device but not its backing disk.
    'lvmlocal.conf': 'global/use_lvmlockd = 1\ndevices/global_filter = [ "a|^/dev/drbd|", "r|.*|" ]\n',
    ...machine.files,
  };
  const directories = [
    'picket.conf',
    'picket',
    'drbd.d',
    'drbd',
    'ssh',
    '.ssh',
    ...(machine.hardware.guests ? ['libvirt'] : []),
  ];
  for (const name of directories) await mkdir(`${source}/${name}`, { recursive: true });
  for (const [path, content] of Object.entries(files)) {
    await writeFile(`${source}/${path}`, content, { mode: 0o600 });
  }
  await must(['truncate', '-s', `${DISK_MIB}M`, own(place, 'disk')]);
  await must(['mkfs.ext4', '-q', '-F', '-d', source, own(place, 'disk')]);
  for (const { name, size } of disksOf(machine.hardware)) {
    await must(['truncate', '-s', `${size}M`, own(place, name)]);
  }
  const { sparseDisk, stock } = machine.hardware;
  if (stock)
    await must([
      'qemu-img',
      'create',
      '-f',
      'qcow2',
      '-F',
      'raw',
      '-b',
      machine.image.root,
      own(place, 'root'),
    ]);
  if (sparseDisk !== undefined)
    await must([
      'qemu-img',
      'create',
      '-f',
      'qcow2',
      '-o',
      'cluster_size=1M',
      own(place, 'sparse'),
      `${sparseDisk}M`,
    ]);
  await writeFile(own(place, 'start.sh'), `exec ${commandLine(place, machine).map(quoted).join(' ')}\n`);
}

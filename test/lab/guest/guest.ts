/** The guest for the libvirt tests (tick.S): its boot sector, domain XML and console output. */
import { createHash } from 'node:crypto';
import { join } from 'node:path';
import { must } from '../run.ts';

const DISK_BYTES = 1 << 20;
const SECTOR = 512;

export interface GuestOptions {
  /** The memory that a migration must transfer, in MiB. With a bandwidth limit, it sets the duration. Default 0. */
  readonly fill?: number;
  /** The guest ignores the ACPI power button. */
  readonly deaf?: boolean;
  /** The guest only waits for the power button. Thirty guests that count would saturate two CPUs. */
  readonly idle?: boolean;
  /** The serial port is a pseudo-terminal, for `virsh console`. */
  readonly pty?: boolean;
  /** The guest has a network card on this bridge. It sends nothing. */
  readonly bridge?: string;
  /** Memory besides `fill`, MiB; it needs 4. */
  readonly memory?: number;
  /** QEMU allocates all memory when it starts, in transparent huge pages or in pages of 4 KiB. */
  readonly pages?: keyof typeof MEMORY_BACKING;
  /** The memory is the file NAME in this directory of each host. Before a migration, the target's file must be zeroed. */
  readonly memoryDirectory?: string;
}

const MEMORY_BACKING = {
  huge: `<memoryBacking><allocation mode='immediate'/></memoryBacking>`,
  small: `<memoryBacking><source type='memfd'/><access mode='shared'/><allocation mode='immediate'/></memoryBacking>`,
};

/** Paths on the host. */
export interface GuestFiles {
  readonly disk: string;
  readonly console: string;
  /** Whether the disk is a file instead of a block device. */
  readonly isFile?: boolean;
}

/** Assembles the boot sector in `directory` and resolves with its path. Rejects with the output of `as` or `ld`. */
export async function assembleGuest(
  directory: string,
  source = join(import.meta.dirname, 'tick.S'),
  symbols: readonly string[] = [],
): Promise<string> {
  const [object, sector] = [`${directory}/tick.o`, `${directory}/tick.bin`];
  await must(['as', '--32', ...symbols.map((symbol) => `--defsym=${symbol}`), source, '-o', object]);
  const layout = ['-m', 'elf_i386', '-Ttext', '0x7c00', '--oformat', 'binary', '-e', 'start'];
  await must(['ld', ...layout, object, '-o', sector]);
  return sector;
}

/** The whole disk of a guest that has never run. */
export function guestDisk(bootSector: Buffer, { fill = 0, deaf, idle }: GuestOptions): Buffer {
  const disk = Buffer.alloc(DISK_BYTES);
  bootSector.copy(disk);
  disk.writeUInt32LE(fill, SECTOR + 8);
  disk.set([deaf ? 1 : 0, idle ? 1 : 0], SECTOR + 12);
  return disk;
}

/** The UUID is the same on every host, so that libvirt treats a copied definition as the same guest. */
export function guestUuid(name: string): string {
  const hex = createHash('sha256').update(name).digest('hex');
  return `${hex.slice(0, 8)}-${hex.slice(8, 12)}-4${hex.slice(13, 16)}-8${hex.slice(17, 20)}-${hex.slice(20, 32)}`;
}

/** `console` is appended to. Emulated, so that it runs on any machine. */
export function domainXml(
  name: string,
  { disk, console, isFile = false }: GuestFiles,
  { fill = 0, memory = 4, pages, pty, bridge, memoryDirectory }: GuestOptions,
): string {
  return `<domain type='qemu'>
  <name>${name}</name>
  <uuid>${guestUuid(name)}</uuid>
  <memory unit='MiB'>${fill + memory}</memory>${pages === undefined ? '' : MEMORY_BACKING[pages]}
  <vcpu>1</vcpu>
  <os><type arch='x86_64' machine='pc'>hvm</type><boot dev='hd'/></os>
  <features><acpi/></features>
  <on_poweroff>destroy</on_poweroff>
  <on_reboot>restart</on_reboot>
  <on_crash>destroy</on_crash>
  <devices>
    <emulator>/usr/bin/qemu-system-x86_64</emulator>
    <controller type='usb' model='none'/>
    <memballoon model='none'/>
    <disk type='${isFile ? 'file' : 'block'}' device='disk'>
      <driver name='qemu' type='raw' cache='none'/>
      <source ${isFile ? 'file' : 'dev'}='${disk}'/>
      <target dev='vda' bus='virtio'/>
    </disk>
    <serial ${pty ? `type='pty'><log file` : `type='file'><source path`}='${console}' append='on'/></serial>${bridge === undefined ? '' : interfaceXml(name, bridge)}
  </devices>${memoryDirectory === undefined ? '' : memoryFileXml(`${memoryDirectory}/${name}`, fill + memory)}
</domain>
`;
}

function memoryFileXml(path: string, mib: number): string {
  const backend = `memory-backend-file,id=file,size=${mib}M,mem-path=${path},share=on`;
  const values = ['-object', backend, '-machine', 'memory-backend=file'].map(
    (one) => `<qemu:arg value='${one}'/>`,
  );
  return `<qemu:commandline xmlns:qemu='http://libvirt.org/schemas/domain/qemu/1.0'>${values.join('')}</qemu:commandline>`;
}

function interfaceXml(name: string, bridge: string): string {
  const mac = `52:54:00${guestUuid(name).slice(0, 6).replaceAll(/../g, ':$&')}`;
  return `<interface type='bridge'><mac address='${mac}'/><source bridge='${bridge}'/><model type='virtio'/><rom enabled='no'/></interface>`;
}

export interface ConsoleLine {
  readonly word: 'UP' | 'TICK' | 'SPLIT-BRAIN' | 'IO-ERROR' | 'POWER-BUTTON';
  readonly count: number;
}

/**
 * All complete console lines, oldest first. A line that was split by a migration is omitted, unless it reports a second copy.
 * A boot message is also recognized after a line that a power loss has truncated.
 */
export function readConsole(text: string): readonly ConsoleLine[] {
  return text.split('\n').flatMap((line): readonly ConsoleLine[] => {
    const found = /^(UP|TICK|IO-ERROR|POWER-BUTTON|SPLIT-BRAIN) ([0-9A-F]{8})$/.exec(
      line.trim().replace(/^.+(?=UP )/, ''),
    );
    if (found !== null) {
      const [, word, count = ''] = found;
      return [{ word: word as ConsoleLine['word'], count: Number.parseInt(count, 16) }];
    }
    return line.includes('SPLIT') ? [{ word: 'SPLIT-BRAIN', count: Number.NaN }] : [];
  });
}

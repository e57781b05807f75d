/** The Linux guest of the reference pair: Debian's kernel, two drivers, and server.c as its only program. */
import { cp, readFile, rm } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { cached } from '#test/vm/image/cache.ts';
import { moduleFiles, obtainKernel } from '#test/vm/image/debian.ts';
import { makeInitrd } from '#test/vm/image/initrd.ts';
import { ROUTER } from '../network.ts';
import { must } from '../run.ts';

/** The address of each guest on the switch. */
export const GUESTS: Readonly<Record<string, string>> = { web0: '10.77.0.51', db0: '10.77.0.52' };
export const GUEST_MEMORY_MIB = 128;
export const GUEST_DISK_MIB = 8;

const SERVER = join(import.meta.dirname, 'server.c');

/** These options skip the parts of the boot that the guest does not need, which take minutes under nested emulation. */
export const QUICK_BOOT: string = [
  'quiet mitigations=off norandmaps nr_cpus=1 nowatchdog',
  'cryptomgr.notests init_on_alloc=0 lsm=capability ipv6.disable=1 audit=0 i8042.nokbd i8042.noaux',
  'rodata=off initcall_blacklist=jent_mod_init,trace_eval_init,tracer_init_tracefs',
].join(' ');

/** Writes `vmlinux` and `initrd` to a directory that the hosts share. Requires root. */
export async function installGuest(directory: string): Promise<void> {
  const kernel = await obtainKernel();
  const built = await cached('guest', [kernel.version, await readFile(SERVER)], async (work) => {
    await must(['gcc', '-static', '-Os', '-s', '-o', `${work}/init`, SERVER], { timeout: 120_000 });
    const modules: string[] = [];
    for (const file of await moduleFiles(kernel, ['virtio_pci', 'virtio_blk', 'virtio_net'])) {
      modules.push(`${work}/${basename(file, '.xz')}`);
      await must(['sh', '-c', 'xz -dcf "$0" >"$1"', file, modules.at(-1) ?? '']);
    }
    await makeInitrd(`${work}/initrd`, { files: { init: `${work}/init` }, modules });
    for (const file of [`${work}/init`, ...modules]) await rm(file);
  });
  await cp(kernel.kernel, `${directory}/vmlinux`);
  await cp(`${built}/initrd`, `${directory}/initrd`);
}

export function kernelCommandLine(name: string): string {
  return `console=ttyS0 acpi=off no_timer_check tsc=reliable ${QUICK_BOOT} address=${GUESTS[name]} router=${ROUTER}`;
}

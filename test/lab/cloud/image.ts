/** Builds disk images like Debian's genericcloud image, with the cloud kernel, cloud-init, OpenSSH and GRUB. */
import { mkdir, readdir, readFile, rm } from 'node:fs/promises';
import { cached } from '#test/vm/image/cache.ts';
import { moduleFiles } from '#test/vm/image/debian.ts';
import { makeInitrd } from '#test/vm/image/initrd.ts';
import { must } from '../run.ts';
import { obtainCloudDebian } from './debian.ts';

/** Each image boots with only one of these. */
export const FIRMWARES = ['bios', 'uefi'] as const;
export type Firmware = (typeof FIRMWARES)[number];

const HERE = import.meta.dirname;
const SLOW = { timeout: 10 * 60_000 };

/** Resolves with the directory that contains bios.qcow2 and uefi.qcow2. Requires root. */
export async function obtainCloudImages(): Promise<string> {
  const debian = await obtainCloudDebian();
  const inputs = ['image.ts', 'init', 'customize.sh', 'make-disks.sh'].map((name) =>
    readFile(`${HERE}/${name}`),
  );
  return cached('cloud-image', [debian, ...(await Promise.all(inputs))], async (work) => {
    const root = `${work}/root`;
    await mkdir(root);
    await must(['tar', '-C', root, '--numeric-owner', '-xf', debian], SLOW);
    await must([`${HERE}/customize.sh`, root], SLOW);
    const [version = ''] = await readdir(`${root}/lib/modules`);
    const kernel = { kernel: `${root}/boot/vmlinuz-${version}`, modules: root, version };
    const modules = await moduleFiles(kernel, ['virtio_pci', 'virtio_blk', 'ext4']);
    await makeInitrd(`${root}/boot/initrd`, { files: { init: `${HERE}/init` }, modules });
    await must([`${HERE}/make-disks.sh`, root], { ...SLOW, cwd: work });
    await rm(root, { recursive: true });
  });
}

/** A Linux guest with Debian's qemu-guest-agent, which appends to a file on each of two ext4 file systems. */
import { cp, realpath, writeFile } from 'node:fs/promises';
import { basename } from 'node:path';
import { must } from '#test/lab/run.ts';
import { cached } from '#test/vm/image/cache.ts';
import { moduleFiles, obtainKernel } from '#test/vm/image/debian.ts';
import { makeInitrd } from '#test/vm/image/initrd.ts';

const MODULES = ['virtio_pci', 'virtio_blk', 'virtio_console', 'crc32c_generic', 'ext4'];
const INIT = `#!/bin/busybox sh
/bin/busybox --install -s /bin
mkdir /proc /a /b /run
mount -t proc proc /proc; mount -t devtmpfs dev /dev
for module in $(cat /modules/order); do insmod /modules/$module; done
until ls /dev/vport*p1 /dev/vdb; do sleep 0.1; done
mount -t ext4 /dev/vda /a && mount -t ext4 /dev/vdb /b || exit
/bin/qemu-ga --path /dev/vport*p1 --statedir /run --pidfile /run/agent.pid &
echo UP 00000000
count=0
while count=$((count + 1)); echo $count >>/a/counts && echo $count >>/b/counts; do printf 'TICK %08X\\n' $count; usleep 200000; done
echo IO-ERROR 00000000
`;

/** Writes `vmlinux` and `initrd` to a directory that the hosts share. */
export async function installAgentGuest(directory: string): Promise<void> {
  const kernel = await obtainKernel();
  const built = await cached('agent-guest', [kernel.version, INIT, ...MODULES], async (work) => {
    await must(['sh', '-ec', 'apt-get download qemu-guest-agent; dpkg-deb -x *.deb package'], {
      cwd: work,
      timeout: 120_000,
    });
    await writeFile(`${work}/init`, INIT, { mode: 0o755 });
    const agent = `${work}/package/usr/sbin/qemu-ga`;
    const files: Record<string, string> = { init: `${work}/init`, 'bin/qemu-ga': agent };
    for (const [library] of (await must(['ldd', agent])).matchAll(/\/\S+/g))
      files[library] = await realpath(library);
    const modules: string[] = [];
    for (const file of await moduleFiles(kernel, MODULES)) {
      modules.push(`${work}/${basename(file, '.xz')}`);
      await must(['sh', '-c', 'xz -dcf "$0" >"$1"', file, modules.at(-1) ?? '']);
    }
    await makeInitrd(`${work}/initrd`, { files, modules });
  });
  await cp(kernel.kernel, `${directory}/vmlinux`);
  await cp(`${built}/initrd`, `${directory}/initrd`);
}

/** An initramfs from Debian's mkinitramfs, with udev, LVM, mdadm and Picket's hook. It boots the usual image of the hosts. */
import { cp, mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import { must } from '#test/lab/run.ts';
import { ROOT, UDEV_PLACES } from '../../tools/package/tree.ts';
import { cached } from './image/cache.ts';
import { moduleFiles, obtainKernel, packageSource } from './image/debian.ts';
import { SUITE } from './image/packages.ts';

const PACKAGES = 'initramfs-tools-core,busybox,udev,lvm2,mdadm';
const MODULES = [
  'virtio_pci',
  'virtio_blk',
  'squashfs',
  'overlay',
  'ext4',
  'crypto-crc32c',
  'dm_mod',
  'raid1',
];
const PATIENT = { timeout: 20 * 60_000 };

/** The output of /proc/mdstat at the end of the initramfs. */
export const EARLY_MDSTAT = '/run/early-mdstat';

/** As on a real host, the root file system contains Picket's rules and DRBD's configuration when udev starts. */
const SCRIPT = `mountroot() {
  udevadm settle --timeout=900
  cat /proc/mdstat >${EARLY_MDSTAT}
  mkdir /ro /rw /own
  mount -t squashfs -o ro /dev/vda /ro
  mount -t tmpfs rw /rw
  mkdir /rw/upper /rw/work
  mount -t overlay -o lowerdir=/ro,upperdir=/rw/upper,workdir=/rw/work root $rootmnt
  for file in /usr/lib/udev/picket-* /usr/lib/udev/rules.d/*-picket-*; do cp -p $file $rootmnt$file; done
  mount -t ext4 /dev/vdb /own
  cp /own/drbd.d/* $rootmnt/etc/drbd.d
  umount /own
}
`;

export async function obtainDebianInitramfs(): Promise<string> {
  const kernel = await obtainKernel();
  const tools = await cached('initramfs-tools', [SUITE, PACKAGES], async (work) => {
    const options = ['--mode=root', '--variant=essential', `--include=${PACKAGES}`];
    await must(['mmdebstrap', ...options, SUITE, `${work}/root.tar`, await packageSource(SUITE)], PATIENT);
  });
  const own = await Promise.all(Object.keys(UDEV_PLACES).map((path) => readFile(`${ROOT}/${path}`)));
  const directory = await cached(
    'initramfs',
    [tools, kernel.version, SCRIPT, ...MODULES, ...own],
    async (work) => {
      const root = `${work}/root`;
      await mkdir(root);
      await must(['tar', '-C', root, '-xf', `${tools}/root.tar`], PATIENT);
      for (const [from, to] of Object.entries(UDEV_PLACES)) await cp(`${ROOT}/${from}`, `${root}/${to}`);
      const lists = ['builtin', 'order', 'builtin.modinfo'].map(
        (name) => `${kernel.modules}/lib/modules/${kernel.version}/modules.${name}`,
      );
      for (const file of [...lists, ...(await moduleFiles(kernel, MODULES))])
        await cp(file, `${root}/usr${file.slice(kernel.modules.length)}`);
      await writeFile(`${root}/boot/config-${kernel.version}`, 'CONFIG_RD_GZIP=y\n');
      const settings = `${root}/etc/initramfs-tools`;
      await writeFile(
        `${settings}/conf.d/lab`,
        'MODULES=list\nBOOT=lab\nRESUME=none\nCOMPRESS=gzip\nCOMPRESSLEVEL=1\n',
      );
      await writeFile(`${settings}/modules`, `${MODULES.join('\n')}\n`);
      await writeFile(`${settings}/scripts/lab`, SCRIPT);
      await must(
        ['chroot', root, 'sh', '-ec', 'depmod $0; TMPDIR=/tmp mkinitramfs -o /initrd $0', kernel.version],
        PATIENT,
      );
      await cp(`${root}/initrd`, `${work}/initrd`);
      await rm(root, { recursive: true });
    },
  );
  return `${directory}/initrd`;
}

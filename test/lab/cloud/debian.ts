/** The packages of the cloud image, installed into one archive. */
import { must } from '#test/lab/run.ts';
import { cached } from '#test/vm/image/cache.ts';
import { packageSource } from '#test/vm/image/debian.ts';

/** The cloud kernel of Debian 12 has no SATA driver, so it accepts less hardware than later ones. */
const SUITE = 'bookworm';

const PACKAGES = [
  ...['linux-image-cloud-amd64', 'systemd-sysv', 'udev', 'dbus', 'iproute2'],
  ...['cloud-init', 'openssh-server', 'sudo'],
  ...['grub-pc-bin', 'grub-efi-amd64-signed', 'shim-signed', 'mtools'],
];

/** Resolves with a tar file of the root file system. The first call downloads 110 MB from the machine's Debian mirror. */
export async function obtainCloudDebian(): Promise<string> {
  const directory = await cached('cloud-debian', [SUITE, ...PACKAGES], async (work) => {
    await must(
      [
        ...['mmdebstrap', '--mode=root', '--variant=minbase', `--include=${PACKAGES.join(',')}`],
        ...[SUITE, `${work}/root.tar`, await packageSource(SUITE)],
      ],
      // The image gets a much smaller initial file system than Debian's.
      { timeout: 30 * 60_000, env: { INITRD: 'No' } },
    );
  });
  return `${directory}/root.tar`;
}

/** Debian as its installer and docs/hosts.md leave it, with the recommended packages. */
import { readFile } from 'node:fs/promises';
import { ROOT } from '#test/lab/install.ts';
import { must } from '#test/lab/run.ts';
import { cached } from '../image/cache.ts';
import { packageSource } from '../image/debian.ts';
import { KERNEL_PACKAGE } from '../image/packages.ts';

/** The release that docs/hosts.md describes. */
const SUITE = 'trixie';
const FROM_INSTALLER = [KERNEL_PACKAGE, 'openssh-server', 'dbus', 'libpam-systemd'];
/** Picket does not require these, but many servers have them. */
const COMMON = ['mdadm', 'needrestart', 'firewalld'];
/** apt would download these with Picket's package, but the hosts have no mirror. */
const DEPENDENCIES = ['libatomic1'];
/** These recommendations would add a desktop's libraries and a mail server. */
const OMITTED = 'qemu-system-gui virt-viewer qemu-system-modules-* qemu-block-extra exim4* default-mta';

/** The directory on the hosts with packages of libraries that Picket's processes use. Reinstalling them acts as an update. */
export const LIBRARY_PACKAGES = '/srv/libraries';

const SETUP = `cd "$1"; mkdir -p etc/apt/preferences.d etc/initramfs-tools/conf.d
printf 'Package: ${OMITTED}\\nPin: release *\\nPin-Priority: -1\\n' >etc/apt/preferences.d/lab
printf 'MODULES=list\\nRESUME=none\\nCOMPRESSLEVEL=1\\n' >etc/initramfs-tools/conf.d/lab`;
const DOWNLOAD = `mkdir "$1${LIBRARY_PACKAGES}"; cd "$1${LIBRARY_PACKAGES}"
APT_CONFIG=$MMDEBSTRAP_APT_CONFIG apt-get download libc6 libstdc++6`;

/** Resolves with the root directory, which must not be modified. */
export async function obtainStockDebian(report: (line: string) => void): Promise<string> {
  const manual = await readFile(`${ROOT}/docs/hosts.md`, 'utf8');
  const documented = [...manual.matchAll(/^ +apt install (.*)$/gm)].flatMap(([, names = '']) =>
    names.split(' '),
  );
  const options = [
    ...[
      '--mode=root',
      '--variant=important',
      '--aptopt=APT::Install-Recommends "true"',
      '--dpkgopt=force-unsafe-io',
    ],
    ...['man', 'locale'].map((name) => `--dpkgopt=path-exclude=/usr/share/${name}/*`),
    ...[`--setup-hook=${SETUP}`, `--customize-hook=${DOWNLOAD}`],
    `--include=${[...FROM_INSTALLER, ...documented, ...COMMON, ...DEPENDENCIES].join(',')}`,
    SUITE,
  ];
  const directory = await cached('stock-debian', options, async (work) => {
    report(`Fetching Debian ${SUITE} for the stock hosts (some minutes, once) ...`);
    // The mounts in the new root must not outlive a failed build, whose directory is then removed.
    await must(['unshare', '--mount', 'mmdebstrap', ...options, `${work}/root`, await packageSource(SUITE)], {
      timeout: 60 * 60_000,
    });
  });
  return `${directory}/root`;
}

/** A minimal Debian system for lab hosts, in place of this machine's system. */
import { mkdir } from 'node:fs/promises';
import { cached } from '#test/vm/image/cache.ts';
import { packageSource } from '#test/vm/image/debian.ts';
import type { Lab } from './lab.ts';
import { must } from './run.ts';

const PACKAGES = [
  'systemd',
  'systemd-sysv',
  'dbus',
  'iproute2',
  'iputils-ping',
  'ipmitool',
  'procps',
  'rpm',
  'libatomic1',
];
const MINUTES = 60_000;

/** Call this before the hosts boot. The first call takes minutes. */
export async function putCleanDebian(lab: Lab): Promise<void> {
  const directory = await cached('clean-debian', PACKAGES, async (work) => {
    const options = ['--mode=root', '--variant=minbase', `--include=${PACKAGES.join(',')}`];
    const source = await packageSource('bookworm');
    await must(['mmdebstrap', ...options, 'bookworm', `${work}/root.tar`, source], {
      timeout: 30 * MINUTES,
    });
  });
  await mkdir(`${lab.directory}/base`);
  await must(['tar', '-C', `${lab.directory}/base`, '-xf', `${directory}/root.tar`], {
    timeout: 5 * MINUTES,
  });
}

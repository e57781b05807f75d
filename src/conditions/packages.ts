/** Builds the commands that install a package on the host's own distribution. */
import { type Files, readTextOrEmpty } from '#src/base/ports.ts';

export const OS_RELEASE = '/etc/os-release';

export interface Distribution {
  readonly manager: 'apt-get' | 'dnf' | 'zypper';
  readonly id: string;
  /** The major version. It is infinite for a release without a number, such as Debian unstable. */
  readonly version: number;
}

/** Parses os-release(5). An unknown distribution is treated as a derivative of Debian. */
export function parseDistribution(osRelease = ''): Distribution {
  const field = (name: string): string =>
    new RegExp(`^${name}=["']?([^"'\n]*)`, 'm').exec(osRelease)?.[1] ?? '';
  const family = `${field('ID')} ${field('ID_LIKE')}`;
  return {
    manager: /rhel|fedora/.test(family) ? 'dnf' : family.includes('suse') ? 'zypper' : 'apt-get',
    id: field('ID'),
    version: Number.parseInt(field('VERSION_ID'), 10) || Infinity,
  };
}

/** Never rejects. */
export async function readDistribution(files: Pick<Files, 'read'>): Promise<Distribution> {
  return parseDistribution(await readTextOrEmpty(files, OS_RELEASE));
}

/** `name` is the name of the package in Debian. */
export function installCommand({ manager, id, version }: Distribution, name: string): string {
  if (name === 'resource-agents' && id === 'ubuntu' && version >= 22)
    return `${manager} install ${name}-base ${name}-extra`;
  // RHEL has no DRBD, and the repositories that add it use different package names.
  if (name === 'drbd-utils' && manager === 'dnf')
    return 'dnf install /usr/sbin/drbdadm, from ELRepo or LINBIT';
  return `${manager} install ${name}`;
}

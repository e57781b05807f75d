/** Finds host settings that endanger guests, such as a missing libvirt hook or a unit that starts guests at boot. */

import type { GuestFinding } from '#src/api/types/guest-checks.ts';
import type { Commands, Files } from '#src/base/ports.ts';
import { advise } from '#src/conditions/advise.ts';
import { isXenHost } from '#src/libvirt/host-uri.ts';
import { libvirtDaemon } from '#src/libvirt/units.ts';
import type { Complaint } from '../requirements.ts';
import { guestStarter } from '../units.ts';
import { error, warning } from './findings.ts';

const HOOKS = '/etc/libvirt/hooks';
/** Must match the version in packaging/libvirt/picket. */
export const HOOK_VERSION = 7;
const PATH = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';

/** `postcopy` lists the guests that are configured for post-copy migration. Never rejects. */
export async function checkHost(
  ports: { readonly commands: Pick<Commands, 'run'>; readonly files: Pick<Files, 'read' | 'stat'> },
  postcopy: readonly string[],
): Promise<readonly GuestFinding[]> {
  const found: GuestFinding[] = [];
  const isXen = await isXenHost(ports.files);
  const driver = isXen ? 'libxl' : 'qemu';
  const hook = await hookProblem(ports.files, driver);
  if (hook !== undefined)
    found.push(
      asFinding({ message: hook, ...installation(driver, await libvirtDaemon(ports.files, driver)) }),
    );
  for (const unit of isXen ? ['libvirt-guests', 'xendomains'] : ['libvirt-guests']) {
    const outcome = await ports.commands.run({
      file: 'systemctl',
      args: ['is-enabled', `${unit}.service`],
      env: { PATH, LC_ALL: 'C' },
      timeout: 5_000,
    });
    if (outcome.kind === 'exited' && outcome.stdout.startsWith('enabled'))
      found.push(asFinding(guestStarter(unit)));
  }
  if (postcopy.length > 0 && (await forbidsPostcopy(ports.files)))
    found.push(
      warning(
        'migration',
        `${USERFAULTFD} is 0, so guests with postcopy="yes" cannot migrate live to this host (${postcopy.join(', ')})`,
        `echo ${USERFAULTFD}=1 >/etc/sysctl.d/60-qemu-postcopy.conf; sysctl --system`,
      ),
    );
  return found;
}

/** The paths of the hooks that libvirt calls for a QEMU guest, except for Picket's own. Never rejects. */
export async function otherHooks(files: Pick<Files, 'stat' | 'list'>): Promise<readonly string[]> {
  const main = await files.stat(`${HOOKS}/qemu`).catch(() => undefined);
  const names = await files.list(`${HOOKS}/qemu.d`).catch(() => []);
  const others = names.filter((name) => name !== 'picket').toSorted();
  return [
    ...(main === undefined ? [] : [`${HOOKS}/qemu`]),
    ...others.map((name) => `${HOOKS}/qemu.d/${name}`),
  ];
}

/** Converts the problems that `picket check` finds with DRBD, except for those that `checkHost` also reports. */
export function asFindings(problems: readonly Complaint[]): readonly GuestFinding[] {
  return problems.filter(({ code }) => code !== 'libvirt-guests-enabled').map(asFinding);
}

function asFinding({ severity = 'warning', message, hint = '', steps = [] }: Complaint): GuestFinding {
  return error(message, hint, { severity, steps });
}

const USERFAULTFD = 'vm.unprivileged_userfaultfd';

/**
 * Whether the kernel denies QEMU the userfaultfd that post-copy needs, which is the default since Linux 5.11. libvirt
 * enables it on Fedora and RHEL, but not on Debian. Versions whose qemu.conf lists /dev/userfaultfd use that instead.
 */
async function forbidsPostcopy(files: Pick<Files, 'read'>): Promise<boolean> {
  const text = async (path: string): Promise<string> =>
    new TextDecoder().decode(await files.read(path).catch(() => undefined));
  if ((await text('/proc/sys/vm/unprivileged_userfaultfd')).trim() !== '0') return false;
  return !(await text('/etc/libvirt/qemu.conf')).includes('/dev/userfaultfd');
}

/**
 * Returns the problem with the libvirt hook, if any. The hook is either installed in the hook directory or called from
 * the single hook script that libvirt before 6.5 supports. `driver` is libvirt's name for the hook.
 */
async function hookProblem(
  files: Pick<Files, 'read' | 'stat'>,
  driver: 'qemu' | 'libxl',
): Promise<string | undefined> {
  const text = async (name: string): Promise<string | undefined> => {
    const bytes = await files.read(`${HOOKS}/${name}`).catch(() => undefined);
    return bytes === undefined ? undefined : new TextDecoder().decode(bytes);
  };
  const own = await text(`${driver}.d/picket`);
  if (own === undefined)
    return (await text(driver))?.includes('picket') === true
      ? undefined
      : `${HOOK} is not installed, so ${RISK}`;
  const mode = (await files.stat(`${HOOKS}/${driver}.d/picket`).catch(() => undefined))?.mode ?? 0;
  if ((mode & 0o111) === 0) return `${HOOK} is not executable, so ${RISK}`;
  const version = Number(/^version=(\d+)$/m.exec(own)?.[1] ?? 1);
  if (version === HOOK_VERSION) return undefined;
  const age = version < HOOK_VERSION ? 'older' : 'newer';
  return `${HOOK} is ${age} than picketd, so it may allow unsafe guest starts or block picketd's own operations`;
}

const HOOK = "Picket's libvirt hook";
const RISK = 'a guest can be started manually on this host while it runs elsewhere';

function installation(driver: 'qemu' | 'libxl', daemon: string): Omit<Complaint, 'message'> {
  const paths = ['/usr/lib/picket/packaging/libvirt/picket', `${HOOKS}/${driver}.d/picket`];
  const install = { command: ['install', '-D', '-m', '0755', ...paths] };
  const { text, steps } = advise`${install}; ${{ command: ['systemctl', 'restart', daemon] }}`;
  return { hint: text, steps };
}

/** Finds settings of this host that endanger guests: libvirt's hook is missing, something else starts guests ... */
import { advise } from '#src/conditions/advise.ts';
import type { Commands, Files } from '#src/host/ports.ts';
import { isXenHost } from '#src/libvirt/host-uri.ts';
import { guestStarter } from '../units-here.ts';
import type { Complaint } from '../wanted.ts';
import type { Finding } from './guest-types.ts';

const HOOKS = '/etc/libvirt/hooks';
/** Version of the hook; packaging/libvirt/picket states the same. */
export const HOOK_VERSION = 4;
const PATH = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';

/** `postcopy`: guests that are to migrate by post-copy. Never rejects. */
export async function checkHost(
  ports: { readonly commands: Pick<Commands, 'run'>; readonly files: Pick<Files, 'read' | 'stat'> },
  postcopy: readonly string[],
): Promise<readonly Finding[]> {
  const found: Finding[] = [];
  const isXen = await isXenHost(ports.files);
  const driver = isXen ? 'libxl' : 'qemu';
  const hook = await hookProblem(ports.files, driver);
  if (hook !== undefined) found.push(asFinding({ message: hook, ...installation(driver) }));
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
    found.push({
      severity: 'warning',
      stops: 'migration',
      text: `${USERFAULTFD} is 0: no guest with postcopy="yes" can come here by a live migration (${postcopy.join(', ')})`,
      fix: `echo ${USERFAULTFD}=1 >/etc/sysctl.d/60-qemu-postcopy.conf; sysctl --system`,
      steps: [],
    });
  return found;
}

/** Converts the problems that `picket check` finds with DRBD, except for those that `checkHost` also reports. */
export function asFindings(problems: readonly Complaint[]): readonly Finding[] {
  return problems.filter(({ code }) => code !== 'libvirt-guests-enabled').map(asFinding);
}

function asFinding({ severity = 'warning', message, hint = '', steps = [] }: Complaint): Finding {
  return { severity, stops: 'start', text: message, fix: hint, steps };
}

const USERFAULTFD = 'vm.unprivileged_userfaultfd';

/**
 * Whether the kernel forbids post-copy migration to QEMU, which is its default since 5.11. Fedora's and RHEL's libvirt
 * allows it, Debian's does not; versions whose qemu.conf names the device /dev/userfaultfd give guests that instead.
 */
async function forbidsPostcopy(files: Pick<Files, 'read'>): Promise<boolean> {
  const text = async (path: string): Promise<string> =>
    new TextDecoder().decode(await files.read(path).catch(() => undefined));
  if ((await text('/proc/sys/vm/unprivileged_userfaultfd')).trim() !== '0') return false;
  return !(await text('/etc/libvirt/qemu.conf')).includes('/dev/userfaultfd');
}

/**
 * The problem with libvirt's hook; undefined when there is none. The hook stands in its folder, or is called by the one
 * hook that libvirt before 6.5 has, from wherever it is then. `driver`: as libvirt calls its hooks.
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
      : `${HOOK} is not installed: ${RISK}`;
  const mode = (await files.stat(`${HOOKS}/${driver}.d/picket`).catch(() => undefined))?.mode ?? 0;
  if ((mode & 0o111) === 0) return `${HOOK} may not be executed: ${RISK}`;
  const version = Number(/^version=(\d+)$/m.exec(own)?.[1] ?? 1);
  if (version === HOOK_VERSION) return undefined;
  const age = version < HOOK_VERSION ? 'older' : 'newer';
  return `${HOOK} is ${age} than picketd: it may let guests start where they may not, or refuse what picketd does`;
}

const HOOK = "libvirt's hook of Picket";
const RISK = 'nothing keeps a guest from being started here by hand while it runs elsewhere';

function installation(driver: 'qemu' | 'libxl'): Omit<Complaint, 'message'> {
  const paths = ['/usr/lib/picket/packaging/libvirt/picket', `${HOOKS}/${driver}.d/picket`];
  const install = { command: ['install', '-D', '-m', '0755', ...paths] };
  const { text, steps } = advise`${install}; ${{ command: ['systemctl', 'restart', 'libvirtd'] }}`;
  return { hint: text, steps };
}

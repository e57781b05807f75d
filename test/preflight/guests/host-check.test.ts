/** Host settings that endanger guests: a missing, inactive or mismatched hook, and libvirt-guests. */
import { expect, test } from 'vitest';
import { asFindings, checkHost, HOOK_VERSION } from '#src/preflight/guests/host-check.ts';

async function findings(
  hooks: Readonly<Record<string, string>>,
  { mode = 0o755, guests = 'disabled', postcopy = [] as readonly string[] } = {},
): Promise<string> {
  const read = async (path: string): Promise<Uint8Array | undefined> => {
    const text = hooks[path.replace('/etc/libvirt/hooks/', '')];
    return text === undefined ? undefined : Buffer.from(text);
  };
  const stat = async () => ({ kind: 'file', size: 1, mode }) as never;
  const run = async () => ({ kind: 'exited', code: 0, stdout: `${guests}\n`, stderr: '' }) as never;
  const found = await checkHost({ files: { read, stat }, commands: { run } }, postcopy);
  return found.map(({ text }) => text).join('\n');
}

const CURRENT = `#!/bin/sh\nversion=${HOOK_VERSION}\n`;

test.each([
  [{ 'qemu.d/picket': CURRENT }, /^$/],
  [{ qemu: 'exec /opt/picket/packaging/libvirt/picket "$@"' }, /^$/],
  [{}, /^Picket's libvirt hook is not installed/],
  [{ qemu: '#!/bin/sh\n' }, /^Picket's libvirt hook is not installed/],
  [{ 'qemu.d/picket': '#!/bin/sh\n' }, /is older than picketd/],
  [{ 'qemu.d/picket': 'version=99\n' }, /is newer than picketd/],
])('%j', async (hooks, message) => {
  expect(await findings(hooks as Readonly<Record<string, string>>)).toMatch(message);
});

test('a hook that is not executable, and a libvirt-guests that starts guests', async () => {
  expect(await findings({ 'qemu.d/picket': CURRENT }, { mode: 0o644 })).toMatch(/is not executable/);
  expect(await findings({ 'qemu.d/picket': CURRENT }, { guests: 'enabled' })).toMatch(
    /^libvirt-guests is enabled/,
  );
});

test('a Xen host has a hook and a service of its own', async () => {
  const xen = { '/proc/xen/capabilities': 'control_d\n' };
  expect(await findings({ ...xen, 'libxl.d/picket': CURRENT })).toBe('');
  expect(await findings({ ...xen, 'qemu.d/picket': CURRENT })).toMatch(/is not installed/);
  expect(await findings({ ...xen, 'libxl.d/picket': CURRENT }, { guests: 'enabled' })).toMatch(
    /^libvirt-guests is enabled.*\nxendomains is enabled/,
  );
});

test.each(['libvirtd', 'virtqemud'])(
  'the remedy for a missing hook restarts %s if the host uses it',
  async (daemon) => {
    const stat = async (path: string) =>
      path.endsWith(`.wants/${daemon}.socket`) ? ({} as never) : undefined;
    const run = async () => ({ kind: 'exited', code: 1, stdout: '', stderr: '' }) as never;
    const [found] = await checkHost({ files: { read: async () => undefined, stat }, commands: { run } }, []);
    expect(found?.steps?.at(-1)).toEqual({ command: ['systemctl', 'restart', daemon] });
  },
);

const SYSCTL = '/proc/sys/vm/unprivileged_userfaultfd';
const WARNING = /^vm\.unprivileged_userfaultfd is 0, .* \(web0, web1\)$/;

test.each<[string, Readonly<Record<string, string>>, readonly string[], RegExp]>([
  ['is warned of', { [SYSCTL]: '0\n' }, ['web0', 'web1'], WARNING],
  ['is nothing to a host without such guests', { [SYSCTL]: '0\n' }, [], /^$/],
  ['is not warned of where it is allowed', { [SYSCTL]: '1\n' }, ['web0'], /^$/],
  ['nor where the kernel has no such switch', {}, ['web0'], /^$/],
  [
    'nor where libvirt hands the device over',
    { [SYSCTL]: '0\n', '/etc/libvirt/qemu.conf': '#cgroup_device_acl = ["/dev/userfaultfd"]\n' },
    ['web0'],
    /^$/,
  ],
])('a kernel that forbids post-copy %s', async (_, files, postcopy, message) => {
  expect(await findings({ 'qemu.d/picket': CURRENT, ...files }, { postcopy })).toMatch(message);
});

test('a DRBD problem becomes a finding, unless the host check also reports it', () => {
  const problems = [
    { severity: 'error', message: 'no copy', hint: 'copy it' },
    { code: 'libvirt-guests-enabled', message: 'any wording' },
  ] as const;
  expect(asFindings(problems)).toEqual([
    {
      code: 'guest.check-failed',
      severity: 'error',
      stops: 'start',
      text: 'no copy',
      fix: 'copy it',
      steps: [],
    },
  ]);
});

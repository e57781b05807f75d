/**
 * Installs, upgrades, removes and purges the packages on hosts with a real systemd: the .deb on n1 and the .rpm on n2.
 * `npm run test:lab` uses a clean Debian system.
 */
import { writeFile } from 'node:fs/promises';
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import type { StatusDocument } from '#src/api/types/status.ts';
import { putCleanDebian } from '#test/lab/clean-debian.ts';
import { buildPackages } from '#test/lab/package.ts';
import { must, run } from '#test/lab/run.ts';
import { bootSystemd, type SystemdHosts, startPicket, systemdMissing } from '#test/lab/systemd-hosts.ts';
import { thorough } from '#test/runner/full-length.ts';

const rpmMissing = await run(['rpmbuild', '--version']).then(
  () => undefined,
  () => 'needs rpm',
);
const missing = (await systemdMissing()) ?? rpmMissing;
const TIMING = { keepalive: '200ms', warntime: '1s', deadtime: '5s', initdead: '20s' };
const RM = `<rm auto_failback="off">
  <failoverdomains><failoverdomain name="n1" ordered="1"><failoverdomainnode name="n1" priority="1"/></failoverdomain></failoverdomains>
  <service name="shop" domain="n1"><process name="app" command="exec sleep infinity"/></service>
</rm>`;
/** The two versions differ only in their number. */
const VERSIONS = ['0.1.0', '0.1.0+20260101000000.abcdef01'];
/** Lists Picket's files on a host. */
const TRACES =
  'ls -d /etc/*picket* /etc/*/*picket* /etc/libvirt/hooks/*/* /run/*picket* /usr/bin/*picket* /usr/lib/*picket* /usr/share/*/*picket* /var/lib/*picket* 2>/dev/null || true';

let hosts: SystemdHosts;
/** The packages for each host, the earlier version first. */
let packages: Readonly<Record<string, readonly string[]>> = {};
let archive = '';
beforeAll(async () => {
  if (missing !== undefined) return;
  hosts = await bootSystemd(['n1', 'n2'], thorough ? putCleanDebian : undefined);
  const files = await buildPackages(hosts.lab.shared, {
    '.deb': VERSIONS,
    '.rpm': VERSIONS,
    '.tar.gz': VERSIONS.slice(0, 1),
  });
  packages = { n1: files.slice(0, 2), n2: files.slice(2, 4) };
  archive = files[4] ?? '';
});
afterEach(async ({ task }) => {
  if (task.result?.state === 'fail') console.error(await hosts.lastOutput());
});
afterAll(async () => hosts?.lab.destroy());

const shopOn =
  (node: string) =>
  ({ services }: StatusDocument): boolean =>
    services.some(({ id, owner, state }) => id === 'service:shop' && owner === node && state === 'started');

/** Installs, upgrades or downgrades the package. Resolves with the output. */
const install = (node: string, version: number): Promise<string> =>
  node === 'n1'
    ? hosts.dpkg(node, `--install ${packages[node]?.[version]}`)
    : hosts.shell(node, `rpm ${RPM} --upgrade --oldpackage ${packages[node]?.[version]} 2>&1`, {
        timeout: 120_000,
      });
/** rpm uses a separate database, which does not list Debian's packages. */
const RPM = '--dbpath /var/lib/rpm-lab --nodeps';

/** The PIDs of the service and of the daemon. */
async function pids(node: string): Promise<readonly string[]> {
  const output = await hosts.shell(
    node,
    'pgrep -f "^sleep infinity"; systemctl show picket -p MainPID --value',
  );
  return output.split('\n');
}

/** Installs each version in turn, and asserts that the service is not restarted and no node is fenced. */
async function replaceUnderService(node: string, versions: readonly number[]): Promise<void> {
  await hosts.statusWhen(node, 'shop here', shopOn(node));
  const [app, ...daemons] = await pids(node);
  for (const version of versions) {
    await install(node, version);
    const [same, daemon = ''] = await pids(node);
    expect(same).toBe(app);
    expect(daemons).not.toContain(daemon);
    daemons.push(daemon);
    const { fences } = await hosts.statusWhen(
      node,
      'both hosts',
      (status) => status.view?.members.length === 2 && shopOn(node)(status),
    );
    expect(fences).toEqual([]);
  }
  expect(await hosts.lab.orders(node)).toEqual([]);
}

test.skipIf(missing)(
  'a fresh installation installs all files, starts nothing, and prints the next step',
  async () => {
    for (const node of hosts.lab.nodes) {
      // The hook is installed only where libvirt is present.
      await hosts.shell(node, 'mkdir -p /etc/libvirt');
      expect(await install(node, 0)).toMatch(/^picket: installed\. Next, .* picket init$/m);
      expect(await hosts.shell(node, 'getent group picket')).toMatch(/^picket:/);
      await hosts.shell(
        node,
        'cmp /usr/lib/picket/packaging/libvirt/picket /etc/libvirt/hooks/qemu.d/picket; picket --version',
      );
      expect(await hosts.unit(node, 'picket', 'ActiveState', 'UnitFileState')).toEqual({
        ActiveState: 'inactive',
        UnitFileState: 'disabled',
      });
    }
  },
);

test.skipIf(missing)(
  'an upgrade or a downgrade replaces the daemon while its services keep running',
  async () => {
    await startPicket(hosts, { name: 'packages', timing: TIMING, rm: RM, fence: { agent: 'fence_ipmi' } });
    await replaceUnderService('n1', [1, 0]);
    await hosts.shell('n1', 'picket relocate shop n2');
    await replaceUnderService('n2', [1]);
  },
);

test.skipIf(missing)(
  "a version that cannot read this host's state is refused, and nothing changes",
  async () => {
    for (const node of hosts.lab.nodes) {
      const ledger = '/var/lib/picket/ledger';
      await hosts.shell(
        node,
        `cp -a ${ledger} /root; sed -i "1s/^picket-ledger [0-9]*/picket-ledger 99/" ${ledger}`,
      );
      await expect(install(node, 0)).rejects.toThrow(
        'a newer version wrote /var/lib/picket/ledger in format 99',
      );
      await hosts.shell(node, `mv /root/ledger ${ledger}; systemctl is-active picket; picket status`);
    }
  },
);

test.skipIf(missing)(
  'an installation starts a daemon that failed to start, but not a stopped one',
  async () => {
    const state = async () => (await hosts.unit('n1', 'picket', 'ActiveState'))['ActiveState'];
    await hosts.shell('n1', 'systemctl stop picket');
    expect(await install('n1', 1)).toContain('installed but not started');
    expect(await state()).toBe('inactive');

    await hosts.shell(
      'n1',
      `cd ${hosts.lab.shared}; mv authkey hidden; systemctl start picket || :; mv hidden authkey`,
    );
    expect(await state()).toBe('failed');
    await install('n1', 0);
    expect(await state()).toBe('active');
    await hosts.statusWhen('n1', 'both hosts', ({ view }) => view?.members.length === 2);
  },
);

/** Asserts that removal is refused while the service is frozen, then removes the package. */
async function removeFrom(node: string): Promise<void> {
  const remove = (): Promise<string> =>
    node === 'n1'
      ? hosts.dpkg(node, '--remove picket')
      : hosts.shell(node, `rpm ${RPM} --erase picket 2>&1`, { timeout: 60_000 });
  await hosts.shell(node, 'picket freeze shop');
  await expect(remove()).rejects.toThrow(
    'picket: not removed: this host cannot leave its cluster:\nservice:shop is frozen: picket thaw service:shop',
  );
  await hosts.shell(
    node,
    'systemctl is-active picket; systemctl is-enabled picket; test -x /etc/libvirt/hooks/qemu.d/picket',
  );
  expect(shopOn(node)(await hosts.status(node))).toBe(true);
  await hosts.shell(node, 'picket thaw shop');
  await remove();
  const left = await hosts.shell(node, `${TRACES}; pgrep -f "^sleep infinity" || true`);
  expect(left).toBe('/etc/picket\n/var/lib/picket');
}

test.skipIf(missing)(
  'removal requires that the services can move, and leaves no hook that refuses guests',
  async () => {
    await removeFrom('n2');
    const { fences } = await hosts.statusWhen(
      'n1',
      'shop on n1',
      (status) => status.view?.members.length === 1 && shopOn('n1')(status),
    );
    expect(fences).toEqual([]);
    // n1 is the last host, so the service stops.
    await removeFrom('n1');
  },
);

test.skipIf(missing)('a purge is refused while picketd runs, and otherwise removes all files', async () => {
  // This imitates a picketd that runs from a clone.
  await hosts.shell(
    'n1',
    'systemd-run --unit=other --socket-property=ListenStream=/run/picket/control.sock /bin/true',
  );
  await expect(hosts.dpkg('n1', '--purge picket')).rejects.toThrow('picketd is running on this host');
  await hosts.shell('n1', 'ls /etc/picket/cluster.xml /var/lib/picket/ledger; systemctl stop other.socket');
  await hosts.dpkg('n1', '--purge picket');
  expect(await hosts.shell('n1', TRACES)).toBe('');
});

test.skipIf(missing)('the .tar.gz installs and removes itself', async () => {
  const output = await hosts.shell(
    'n1',
    `tar -xzf ${archive} -C /; /usr/lib/picket/setup install 2>&1; picket --version`,
  );
  expect(output).toContain('picket init');
  await hosts.shell('n1', '/usr/lib/picket/setup purge');
  expect(await hosts.shell('n1', TRACES)).toBe('');
});

test.skipIf(missing)(
  'the .rpm installs the hook when the QEMU driver of libvirt is added later',
  async () => {
    const { shared } = hosts.lab;
    const header =
      'Name: libvirt-daemon-driver-qemu\nVersion: 1\nRelease: 1\nSummary: -\nLicense: -\nBuildArch: noarch';
    await writeFile(`${shared}/driver.spec`, `${header}\n%description\n%files\n`);
    await must(['rpmbuild', '-bb', '--define', `_topdir ${shared}/driver`, `${shared}/driver.spec`]);
    await hosts.shell('n2', 'rm -rf /etc/libvirt');
    await install('n2', 0);
    await hosts.shell('n2', `mkdir /etc/libvirt && rpm ${RPM} --install ${shared}/driver/RPMS/noarch/*.rpm`);
    await hosts.shell('n2', 'test -x /etc/libvirt/hooks/qemu.d/picket');
  },
);

test.skipIf(missing)(
  'the .rpm loads and removes its SELinux module, and leaves firewalld usable',
  async () => {
    for (const name of ['semodule', 'restorecon'])
      await hosts.write('n2', `/usr/sbin/${name}`, `#!/bin/sh\necho ${name} "$@" >>/root/calls\n`, 0o755);
    await hosts.shell('n2', 'mkdir -p /etc/selinux /etc/firewalld/zones; touch /etc/selinux/config');
    await hosts.write('n2', '/etc/firewalld/zones/public.xml', '<zone><service name="picket"/></zone>');
    await install('n2', 1);
    await hosts.shell('n2', `rpm ${RPM} --erase picket`, { timeout: 60_000 });
    expect((await hosts.shell('n2', 'grep -v libvirt /root/calls')).split('\n')).toEqual([
      'semodule -X 200 -i /usr/lib/picket/packaging/selinux/picket.cil',
      'restorecon -R /usr/lib/picket/bin',
      'semodule -X 200 -r picket',
    ]);
    expect(await hosts.shell('n2', 'cat /etc/firewalld/services/picket.xml')).toContain('port="694"');
  },
);

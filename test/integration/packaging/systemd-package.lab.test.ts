/** The Picket package on hosts with a real systemd: boot, shutdown and systemctl. */
import { readFile, rm, writeFile } from 'node:fs/promises';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { LONG_DEADTIME } from '#test/lab/picket.ts';
import {
  commandsOf,
  createSystemdHosts,
  type SystemdHosts,
  startPicket,
  systemdMissing,
} from '#test/lab/systemd-hosts.ts';
import { until } from '#test/lab/until.ts';

const missing = await systemdMissing();
const TIMING = { keepalive: '200ms', warntime: '1s', deadtime: LONG_DEADTIME, initdead: '20s' };
const SHOP = 'service:shop';

/** Everything is in one service, so Picket stops the program at the leaf of the tree first. */
const RM = `<rm auto_failback="off">
  <failoverdomains><failoverdomain name="n1" ordered="1"><failoverdomainnode name="n1" priority="1"/></failoverdomain></failoverdomains>
  <service name="shop" domain="n1">
    <systemd name="db"><script name="old" file="/etc/init.d/old"><process name="app" command="exec /root/app"/></script></systemd>
  </service>
</rm>`;

/** Units that must stop after Picket's service: storage, and the scope in which libvirt runs a guest. */
const UNDERLYING = ['machine-qemu-1-web.scope', 'blk-availability.service', 'drbd.service', 'srv-net.mount'];

/** Exits slowly, and then records which units are still active. */
const app = (log: string): string => `#!/bin/sh
trap 'sleep 1; for unit in db old ${UNDERLYING.join(' ')}; do echo "$unit $(systemctl is-active $unit)"; done >${log}; exit 0' TERM
while :; do sleep 0.1; done
`;

let hosts: SystemdHosts;
let log = '';
let peer = '';
beforeAll(async () => {
  if (missing !== undefined) return;
  hosts = await createSystemdHosts();
  const { lab } = hosts;
  log = `${lab.shared}/last-look`;
  peer = `${lab.shared}/peer`;
  await writeFile(peer, '');
  const unit = (start: string, more = ''): string =>
    `[Service]\nType=oneshot\nRemainAfterExit=yes\nTimeoutStartSec=infinity\nExecStart=${start}\n${more}[Install]\nWantedBy=multi-user.target\n`;
  for (const node of lab.nodes) {
    await hosts.write(node, '/root/app', app(log), 0o755);
    await hosts.write(node, '/etc/systemd/system/db.service', '[Service]\nExecStart=/bin/sleep infinity\n');
    // Like a distribution's init script, this delegates to systemd.
    await hosts.write(node, '/etc/systemd/system/old.service', '[Service]\nExecStart=/bin/sleep infinity\n');
    await hosts.write(node, '/etc/init.d/old', '#!/bin/sh\nexec systemctl "$1" old.service\n', 0o755);
    await hosts.write(node, '/etc/systemd/system/virt-guest-shutdown.target', '[Unit]\nDescription=Guests\n');
    await hosts.write(
      node,
      '/etc/systemd/system/resource-agents-deps.target',
      '[Unit]\nDescription=Agents\n',
    );
    await hosts.write(node, '/etc/systemd/system/blk-availability.service', unit('/bin/true'));
    // This unit waits for its peer indefinitely.
    await hosts.write(
      node,
      '/etc/systemd/system/drbd.service',
      unit(`/bin/sh -c 'until [ -e ${peer} ]; do sleep 0.1; done'`),
    );
    await hosts.shell(node, 'systemctl daemon-reload; systemctl enable --now blk-availability drbd');
  }
  await startPicket(hosts, { name: 'units', timing: TIMING, rm: RM });
  await hosts.statusWhen('n1', 'shop on n1', shopOn('n1'));
});
afterAll(async () => hosts?.lab.destroy());

const shopOn =
  (node: string) =>
  ({ services }: Awaited<ReturnType<SystemdHosts['status']>>): boolean =>
    services.some(({ id, owner, state }) => id === SHOP && owner === node && state === 'started');

test.skipIf(missing)('all units start at boot, including Picket', async () => {
  expect(await hosts.shell('n1', 'systemctl --failed --no-legend; systemctl is-system-running')).toBe(
    'running',
  );
  const unit = await hosts.unit('n1', 'picket', 'ActiveState', 'UnitFileState', 'OOMPolicy', 'Documentation');
  expect(unit).toMatchObject({ ActiveState: 'active', UnitFileState: 'enabled', OOMPolicy: 'continue' });
  for (const [, page = ''] of unit['Documentation']?.matchAll(/file:(\S+)/g) ?? [])
    expect(await hosts.shell('n1', `ls ${page}`)).toBe(page);
});

/** The distinct scheduling policies and priorities of the threads that match a `ps` selection and a name. */
const scheduling = (selection: string, name = '.'): Promise<string> =>
  hosts.shell(
    'n1',
    `ps -L -o cls=,rtprio=,comm= ${selection} | awk '$3 ~ /${name}/ { print $1, $2 }' | sort -u`,
  );

test.skipIf(missing)(
  'the daemon and its file threads get real-time scheduling, but services do not',
  async () => {
    const { MainPID } = await hosts.unit('n1', 'picket', 'MainPID');
    for (const command of ['true', 'picket restart-daemon']) {
      await hosts.shell('n1', command, { timeout: 60_000 });
      expect(await scheduling(`-p ${MainPID}`, 'MainThread')).toBe('RR 10');
      expect(await scheduling(`-p ${MainPID}`, 'libuv-worker')).toBe('RR 10');
      expect(await scheduling('-C app')).toBe('TS -');
    }
  },
);

test.skipIf(missing)('the web page runs as an unprivileged user, and accepts commands', async () => {
  const { ActiveState, MainPID } = await hosts.unit('n1', 'picket-web', 'ActiveState', 'MainPID');
  expect(ActiveState).toBe('active');
  expect(await hosts.shell('n1', `grep CapEff /proc/${MainPID}/status; stat -c %U /proc/${MainPID}`)).toMatch(
    /^CapEff:\s0+\npicket-web$/,
  );
  const { url } = JSON.parse(await hosts.shell('n1', 'picket web --json')) as { url: string };
  const page = new URL(url);
  const order = `const post = (path, body, cookie = '') => fetch('${page.origin}' + path, { method: 'POST', body: JSON.stringify(body),
    headers: { 'content-type': 'application/json', origin: '${page.origin}', cookie } });
    const session = await post('/session', { token: '${page.hash.slice(1)}' });
    const cookie = session.headers.getSetCookie()[0].split(';')[0];
    console.log((await post('/orders', { words: ['picket', 'freeze', 'shop'] }, cookie)).status);
    console.log((await post('/what-if', {}, cookie)).status);`;
  // The simulation runs at idle CPU priority, so it can be slow.
  const tolerant = { timeout: 150_000 };
  const output = await hosts.shell(
    'n1',
    `/usr/lib/picket/bin/node --input-type=module -e "${order}"`,
    tolerant,
  );
  expect(output).toBe('200\n200');
  await hosts.statusWhen('n2', 'shop frozen', ({ services }) => services[0]?.frozen === true);
  await hosts.shell('n1', 'picket thaw shop');
});

test.skipIf(missing)(
  'at a reboot, no service or underlying unit stops before Picket has moved the service',
  async () => {
    const { lab } = hosts;
    // With the properties that libvirt gives to the scope of a guest.
    await hosts.shell(
      'n1',
      `mkdir -p /srv/net; mount -t tmpfs -o _netdev net /srv/net
       systemd-run --quiet --scope --unit=${UNDERLYING[0]} -p After=libvirtd.service -p Before=virt-guest-shutdown.target \\
         sleep infinity >/dev/null 2>&1 &`,
    );
    await until('the guest', async () =>
      (await hosts.unit('n1', UNDERLYING[0] ?? '', 'ActiveState'))['ActiveState'] === 'active'
        ? true
        : undefined,
    );
    const boot = await hosts.shell('n1', 'cat /proc/sys/kernel/random/boot_id');
    await rm(peer);
    const alone = await hosts.reboot('n1', () =>
      hosts.statusWhen(
        'n2',
        'n1 gone and shop on n2',
        (status) => status.view?.members.length === 1 && shopOn('n2')(status),
      ),
    );
    expect(alone.fences).toEqual([]);
    expect((await readFile(log, 'utf8')).trim().split('\n')).toEqual(
      ['db', 'old', ...UNDERLYING].map((name) => `${name} active`),
    );
    // DRBD is still waiting for its peer.
    await hosts.statusWhen('n2', 'n1 back', ({ view }) => view?.members.length === 2);
    expect(await hosts.unit('n1', 'drbd', 'ActiveState')).toEqual({ ActiveState: 'activating' });
    expect(await hosts.shell('n1', 'cat /proc/sys/kernel/random/boot_id')).not.toBe(boot);
    expect((await lab.powerLog('n1')).map(({ what }) => what)).toEqual(['boot', 'off', 'boot']);
    expect(await lab.orders('n1')).toEqual([]);
    await writeFile(peer, '');
  },
);

test.skipIf(missing)('a reload fails, with the reason, when the file is refused', async () => {
  await hosts.shell(
    'n1',
    'sed -i.good "s/config_version=.1./config_version=\\"x\\"/" /etc/picket/cluster.xml',
  );
  await expect(hosts.shell('n1', 'systemctl reload picket')).rejects.toThrow('exit code 1');
  await expect.poll(() => hosts.shell('n1', 'journalctl -u picket -o cat -n 20')).toContain('config_version');
  await hosts.shell('n1', 'mv /etc/picket/cluster.xml.good /etc/picket/cluster.xml; systemctl reload picket');
});

test.skipIf(missing)(
  'a blocked stop reports what it is waiting for, and continues when that is resolved',
  async () => {
    await hosts.shell('n2', 'picket freeze shop; systemctl stop --no-block picket');
    const { waits } = await hosts.statusWhen('n2', 'the wait', ({ waits }) =>
      waits.some(({ what }) => what.includes('cannot leave the cluster')),
    );
    expect(waits[0]).toMatchObject({
      what: `this node cannot leave the cluster because ${SHOP} cannot be moved: frozen`,
      steps: [{ command: ['picket', 'thaw', SHOP] }],
    });
    await until('the words of systemctl status', async () =>
      (await hosts.unit('n2', 'picket', 'StatusText'))['StatusText']?.includes(`picket thaw ${SHOP}`)
        ? true
        : undefined,
    );
    await hosts.shell('n2', `picket thaw ${SHOP}`);
    await hosts.statusWhen(
      'n1',
      'n2 gone and shop on n1',
      (status) => status.view?.members.length === 1 && shopOn('n1')(status),
    );
    await until('the end of the unit', async () =>
      (await hosts.unit('n2', 'picket', 'ActiveState'))['ActiveState'] === 'inactive' ? true : undefined,
    );
    expect(await hosts.unit('n2', 'picket', 'Result')).toEqual({ Result: 'success' });
  },
);

test.skipIf(missing)('the witness starts and keeps running when installed as documented', async () => {
  await hosts.shell(
    'n2',
    `cd ${hosts.lab.shared}; ${await commandsOf('witness.md', 'Start the witness manually')}`,
  );
  const unit = await hosts.unit('n2', 'picket-witness', 'ActiveState', 'NRestarts', 'MainPID');
  expect(unit).toMatchObject({ ActiveState: 'active', NRestarts: '0' });
  await expect
    .poll(() => hosts.shell('n2', 'journalctl -u picket-witness -o cat'))
    .toContain('picket-witness is ready');
});

test.skipIf(missing)('an installation reports a stopped witness, and does not start it', async () => {
  const output = await hosts.shell(
    'n2',
    'systemctl stop picket-witness; /var/lib/dpkg*/info/picket.postinst configure 2>&1',
  );
  expect(output).toContain('systemctl start picket-witness');
  expect(await hosts.unit('n2', 'picket-witness', 'ActiveState')).toEqual({ ActiveState: 'inactive' });
});

test.skipIf(missing)('a host stays off after poweroff', async () => {
  const { lab } = hosts;
  await hosts.shutDown('n2', 'poweroff');
  await until(
    'the power of n2 to go',
    async () => ((await lab.power('n2')) === 'off' ? true : undefined),
    60_000,
  );
  expect(await lab.alive('n2')).toBe(false);
});

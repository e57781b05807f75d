/** Units that are started outside Picket, on two hosts with a real systemd and the installed package. */
import { mkdir, readFile } from 'node:fs/promises';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { failoverDomain } from '#test/lab/picket.ts';
import {
  commandsOf,
  createSystemdHosts,
  type SystemdHosts,
  startPicket,
  systemdMissing,
} from '#test/lab/systemd-hosts.ts';
import { until } from '#test/lab/until.ts';
import { ifThorough } from '#test/runner/full-length.ts';

const missing = await systemdMissing();
const thoroughTest = ifThorough(test);
const TIMING = { keepalive: '500ms', warntime: '3s', deadtime: '10s', initdead: '40s' };
const SLEEP = '[Service]\nExecStart=/bin/sleep infinity\n';

/** Like a database, `db` opens its file once, so it keeps writing to the local disk if the shared one is mounted later. */
const UNITS = {
  'db.service': `[Service]\nExecStart=/bin/sh -c 'hostname >>/srv/db/opened; exec sleep infinity'
ExecStop=/bin/sh -c 'while [ -e /run/hold-db ]; do sleep 0.1; done'\n`,
  'shop.service': `${SLEEP}Restart=always\n[Install]\nWantedBy=multi-user.target\n`,
  'shop.socket': '[Socket]\nListenStream=127.0.0.1:8080\n',
  'proxy.service': `[Unit]\nRequires=shop.service\nAfter=shop.service\n${SLEEP}`,
  'front.service': `[Unit]\nRequires=back.service\nAfter=back.service\n${SLEEP}`,
  'back.service': `${SLEEP}[Install]\nWantedBy=multi-user.target\n`,
};

let hosts: SystemdHosts;

const inState = (service: string, state: string, owner?: string, node = 'n1'): Promise<unknown> =>
  hosts.statusWhen(node, `${service} ${state}`, ({ services }) =>
    services.some(
      (one) => one.id === `service:${service}` && one.state === state && (owner ?? one.owner) === one.owner,
    ),
  );
const pidOf = async (node: string, unit: string): Promise<string | undefined> =>
  (await hosts.unit(node, unit, 'MainPID'))['MainPID'];
const output = (node: string, command: string): Promise<string> =>
  hosts.shell(node, `${command} 2>&1 || echo "exit code $?"`, { timeout: 90_000 });

/** Starts a unit with the override that the manual describes. */
async function forceStart(node: string, unit: string): Promise<void> {
  const commands = await commandsOf('units.md', 'Start a unit without Picket');
  await hosts.shell(node, commands.replaceAll('nginx', unit));
}

async function restartDaemon(node: string): Promise<void> {
  await hosts.shell(node, 'systemctl restart picket', { timeout: 90_000 });
  await hosts.statusWhen(node, 'a view of both', ({ view }) => view?.members.length === 2);
}

async function expectCritical(service: string): Promise<void> {
  for (const node of hosts.lab.nodes) {
    await inState(service, 'error', undefined, node);
    expect(await output(node, 'picket status --check')).toMatch(/^PICKET CRITICAL: .*\nexit code 2$/);
    expect(await output(node, `picket why ${service}`)).toContain('running on both n1 and n2');
  }
  expect(await output('n2', 'picket doctor')).toContain(`service:${service} is in the error state`);
}

describe.skipIf(missing)('a managed unit', () => {
  beforeAll(async () => {
    hosts = await createSystemdHosts();
    const { lab } = hosts;
    await mkdir(`${lab.shared}/db`);
    for (const node of lab.nodes) {
      for (const [name, text] of Object.entries(UNITS))
        await hosts.write(node, `/etc/systemd/system/${name}`, text);
      await hosts.shell(node, 'mkdir -p /srv/db; systemctl daemon-reload');
    }
    const rm = `<rm auto_failback="off"><failoverdomains>${failoverDomain('n1', ['n1', 'n2'])}</failoverdomains>
      <service name="db" domain="n1">
        <bind-mount name="data" source="${lab.shared}/db" mountpoint="/srv/db"><systemd name="db"/></bind-mount>
      </service>
      <service name="shop" domain="n1"><systemd name="shop"/></service>
      <service name="pair" domain="n1"><systemd name="front"/><systemd name="back"/></service>
    </rm>`;
    await hosts.shell(
      'n1',
      'systemctl start shop; systemctl show --value --property=MainPID shop >/run/early',
    );
    await startPicket(hosts, { name: 'units', timing: TIMING, rm });
    for (const service of ['db', 'shop', 'pair']) await inState(service, 'started', 'n1');
  });
  afterAll(async () => hosts?.lab.destroy());

  test('is restarted instead of adopted if it ran before Picket', async () => {
    expect(await pidOf('n1', 'shop')).not.toBe(await hosts.shell('n1', 'cat /run/early'));
  });

  test('does not start on the passive node manually, as a dependency or through its socket', async () => {
    try {
      expect(await output('n2', 'systemctl start shop')).toMatch(/Assertion failed.*\nexit code 1$/);
      expect(await output('n2', 'systemctl status shop')).toMatch(/50-managed-by-picket\.conf.*units\.md/s);
      expect(await output('n2', 'systemctl start proxy')).toContain('exit code 1');
      await hosts.shell('n2', 'systemctl start shop.socket; : </dev/tcp/127.0.0.1/8080');
      await until('systemd to give up on the socket', async () =>
        (await hosts.unit('n2', 'shop.socket', 'ActiveState'))['ActiveState'] === 'failed' ? true : undefined,
      );
      expect(await pidOf('n2', 'shop')).toBe('0');
    } finally {
      await hosts.shell('n2', 'systemctl stop shop.socket shop');
    }
    // The refused starts must not use up systemd's start limit, and the previous owner must refuse from now on.
    await hosts.shell('n2', 'picket relocate shop n2');
    await inState('shop', 'started', 'n2');
    expect(await output('n1', 'systemctl start shop')).toContain('Assertion failed');
    await hosts.shell('n2', 'picket relocate shop n1');
  });

  thoroughTest('is protected again after systemctl revert has deleted the drop-in', async () => {
    expect(await output('n2', 'systemctl revert shop')).toContain('50-managed-by-picket.conf');
    await expect
      .poll(() => hosts.shell('n2', 'systemctl show --property=DropInPaths shop'), { timeout: 60_000 })
      .toContain('50-managed-by-picket.conf');
  });

  thoroughTest(
    'keeps running through an upgrade from a version without permits, and systemd can restart it',
    async () => {
      const before = await pidOf('n1', 'shop');
      await hosts.shell(
        'n1',
        'picket freeze shop; rm -rf /run/picket/start-allowed-here /etc/systemd/system/*.d/50-managed-by-picket.conf',
      );
      await hosts.shell('n1', 'picket thaw shop');
      await restartDaemon('n1');
      await inState('shop', 'started', 'n1');
      expect(await pidOf('n1', 'shop')).toBe(before);
      await hosts.shell('n1', 'systemctl restart shop');
      const restarted = await pidOf('n1', 'shop');
      await hosts.shell('n1', 'systemctl kill --signal=KILL shop');
      await until('a restart by systemd', async () => {
        const { NRestarts, MainPID } = await hosts.unit('n1', 'shop', 'NRestarts', 'MainPID');
        return NRestarts === '1' && MainPID !== '0' && MainPID !== restarted ? true : undefined;
      });
    },
  );

  test('is stopped before the file system is mounted under it', async () => {
    // The unit is started during the relocation, because the periodic probe could otherwise find it first.
    await hosts.shell('n1', 'touch /run/hold-db');
    const startMeanwhile = async (): Promise<void> => {
      await inState('db', 'stopping', undefined, 'n2');
      await forceStart('n2', 'db');
      await until(
        'db to open the local file',
        async () => (await output('n2', 'cat /srv/db/opened')) === 'n2' || undefined,
      );
      await hosts.shell('n1', 'rm /run/hold-db');
    };
    await Promise.all([hosts.shell('n2', 'picket relocate db n2', { timeout: 120_000 }), startMeanwhile()]);
    await expect.poll(() => readFile(`${hosts.lab.shared}/db/opened`, 'utf8')).toBe('n1\nn2\n');
    await hosts.shell('n2', 'picket relocate db n1');
  });

  thoroughTest('is reported as a second copy when it is forced to start on the passive node', async () => {
    await forceStart('n2', 'shop');
    // The scan omits a node whose systemd is slow to respond.
    await expect
      .poll(() => output('n1', 'picket doctor'))
      .toMatch(/service:shop is (also active on n2|in the error state)/);
    await expectCritical('shop');
  });

  thoroughTest('is reported as a second copy when Picket cannot stop it on the passive node', async () => {
    await hosts.shell(
      'n2',
      String.raw`printf '[Unit]\nRefuseManualStop=yes\n' >>/etc/systemd/system/db.service; systemctl daemon-reload`,
    );
    await forceStart('n2', 'db');
    await restartDaemon('n2');
    await expectCritical('db');
    await hosts.shell('n2', 'systemctl kill db; systemctl stop shop');
    await expect.poll(() => output('n2', 'systemctl is-active db')).toMatch(/^(inactive|failed)/);
    for (const service of ['db', 'shop'])
      await hosts.shell('n1', `picket test stop ${service}; picket disable ${service}`, { timeout: 90_000 });
  });

  thoroughTest('can be started manually while its stopped service is frozen', async () => {
    const starts = async (): Promise<boolean> => (await output('n2', 'systemctl start shop')) === '';
    await hosts.shell('n2', 'picket freeze shop');
    await until('the start to be allowed', async () => (await starts()) || undefined);
    await hosts.shell('n2', 'systemctl stop shop; picket thaw shop');
    await until('the permit to be removed', async () =>
      (await output('n2', 'ls /run/picket/start-allowed-here')).includes('shop') ? undefined : true,
    );
    expect(await starts()).toBe(false);
  });

  thoroughTest('does not start at boot even if it is enabled', async () => {
    await hosts.shell('n2', 'systemctl enable shop');
    await hosts.reboot('n2', () =>
      hosts.statusWhen('n1', 'n2 to leave', ({ view }) => view?.members.length === 1),
    );
    await hosts.booted('n2');
    await hosts.statusWhen('n1', 'n2 to return', ({ view }) => view?.members.length === 2);
    expect(await hosts.unit('n2', 'shop', 'AssertTimestamp', 'AssertResult', 'ExecMainPID')).toEqual({
      AssertTimestamp: expect.stringMatching(/\d/),
      AssertResult: 'no',
      ExecMainPID: '0',
    });
  });

  thoroughTest(
    'is released when it is removed from cluster.xml, and when Picket is uninstalled',
    async () => {
      await hosts.shell(
        'n1',
        `sed -e '/<service name="shop"/d' -e 's/config_version="1"/config_version="2"/' /etc/picket/cluster.xml >/root/next.xml
       chmod 600 /root/next.xml; picket config push /root/next.xml`,
        { timeout: 90_000 },
      );
      await until(
        'shop to be released',
        async () => (await output('n2', 'systemctl start shop')) === '' || undefined,
      );
      expect(await output('n2', 'systemctl start back')).toContain('Assertion failed');
      // `systemctl disable` cannot remove the link that pulls in `db`.
      await hosts.shell(
        'n2',
        `systemctl enable back; mkdir -p /usr/lib/systemd/system/multi-user.target.wants
        ln -s /etc/systemd/system/db.service /usr/lib/systemd/system/multi-user.target.wants/; systemctl daemon-reload`,
      );
      await hosts.dpkg('n2', '--remove picket');
      expect(await output('n2', 'systemctl is-enabled back')).toBe('disabled\nexit code 1');
      expect(await output('n2', 'systemctl start back')).toBe('');
      expect(await output('n2', 'systemctl start db')).toContain('Assertion failed');
    },
  );
});

/** Debian's NUT shuts down two hosts with a real systemd. All of NUT runs inside the hosts, with its dummy driver. */
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { expect, onTestFinished, test } from 'vitest';
import { commandsOf, createSystemdHosts, startPicket, systemdMissing } from '#test/lab/systemd-hosts.ts';
import { until } from '#test/lab/until.ts';

const missing =
  (await systemdMissing()) ?? (existsSync('/lib/nut/dummy-ups') ? undefined : 'needs nut-server');
const TIMING = { keepalive: '500ms', warntime: '3s', deadtime: '10s', initdead: '40s' };
const RM = `<rm>
  <service name="db"><systemd name="app@db"/></service>
  <service name="web" depend="service:db" depend_mode="soft"><systemd name="app@web"/></service>
</rm>`;

test.skipIf(missing)(
  'a low battery powers off both hosts, and the services return to their nodes',
  async () => {
    const hosts = await createSystemdHosts();
    const { lab } = hosts;
    onTestFinished(() => lab.destroy());
    const log = `${lab.shared}/units.log`;
    const server = lab.address('n1', 'lan0');
    const off = (node: string): Promise<unknown> =>
      until(
        `the power-off of ${node}`,
        async () => (await lab.power(node)) === 'off' || undefined,
        90_000,
        hosts.lastOutput,
      );
    const running = (): Promise<unknown> =>
      hosts.statusWhen(
        'n1',
        'running services',
        ({ view, services }) => view !== null && services.every(({ state }) => state === 'started'),
      );

    for (const node of lab.nodes) {
      const role = node === 'n1' ? 'primary' : 'secondary';
      const files = {
        'systemd/system/app@.service': `[Service]\nType=oneshot\nRemainAfterExit=yes
ExecStart=/bin/sh -c 'echo start %i %H >>${log}'\nExecStop=/bin/sh -c 'echo stop %i %H >>${log}'`,
        'nut/nut.conf': 'MODE=netserver',
        'nut/ups.conf': '[ups]\ndriver = dummy-ups\nport = ups.dev',
        'nut/ups.dev': 'ups.status: OL',
        'nut/upsd.conf': `LISTEN ${server}`,
        'nut/upsd.users': '[monitor]\npassword = lab\nupsmon primary',
        'nut/upsmon.conf': `MONITOR ups@${server} 1 monitor lab ${role}\nPOLLFREQ 1\nPOLLFREQALERT 1
${await commandsOf('shutdown.md', 'Shut down on a low UPS battery')}`,
      };
      for (const [path, text] of Object.entries(files)) await hosts.write(node, `/etc/${path}`, `${text}\n`);
    }
    await startPicket(hosts, { name: 'ups', timing: TIMING, rm: RM });
    await running();
    await hosts.shell('n1', `picket move db n2; picket move web n1; : >${log}`, { timeout: 60_000 });
    await hosts.shell('n1', 'upsdrvctl start >/dev/null 2>&1; systemctl start nut-server nut-monitor');
    await hosts.shell('n2', 'systemctl start nut-monitor');
    await expect.poll(() => hosts.shell('n1', `upsc -c ups@${server} | wc -l`)).toBe('2');

    await hosts.write('n1', '/etc/nut/ups.dev', 'ups.status: OB LB\n');
    await Promise.all(lab.nodes.map(off));
    await Promise.all(lab.nodes.map((node) => lab.boot(node)));
    await running();
    expect(await readFile(log, 'utf8')).toBe('stop web n1\nstop db n2\nstart db n2\nstart web n1\n');
    expect(await hosts.shell('n1', 'picket events --json')).not.toMatch(/node\.lost|fence\.started/);

    const duringRestart = 'systemctl restart --no-block picket; picket shutdown --yes';
    expect(await hosts.shell('n2', duringRestart, { timeout: 60_000 })).toContain('have stopped');

    // The UPS command also powers off a host whose daemon is not running.
    await expect.poll(() => hosts.unit('n2', 'picket', 'ActiveState')).toEqual({ ActiveState: 'inactive' });
    await lab.exec('n2', ['picket', 'shutdown', '--poweroff', '--yes']);
    await off('n2');
    expect(await lab.power('n1')).toBe('on');
  },
);

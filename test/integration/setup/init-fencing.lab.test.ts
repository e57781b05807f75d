/** `picket init` on hosts with systemd: the detected fence methods lead to a failover, with no file edited. */
import { expect, onTestFinished, test } from 'vitest';
import { BMC_USER } from '#test/lab/bmc.ts';
import { PASSWORD } from '#test/lab/picket.ts';
import { openSsh } from '#test/lab/ssh.ts';
import { addStrip } from '#test/lab/strip.ts';
import { createSystemdHosts, type SystemdHosts, systemdMissing } from '#test/lab/systemd-hosts.ts';

const missing = await systemdMissing();
const TIMEOUT = 400_000;

async function boot(protocols: 'redfish' | 'both'): Promise<SystemdHosts> {
  const hosts = await createSystemdHosts(undefined, ['n1', 'n2'], { protocols });
  onTestFinished(async ({ task }) => {
    if (task.result?.state === 'fail') console.error(await hosts.lastOutput());
    await hosts.lab.destroy();
  });
  await openSsh(hosts);
  for (const node of hosts.lab.nodes)
    await hosts.write(node, '/etc/systemd/system/work.service', '[Service]\nExecStart=/bin/sleep infinity\n');
  return hosts;
}

/** Runs `picket init` on n1 with the password on standard input, and returns its output. */
function init(hosts: SystemdHosts, options: string, password = PASSWORD): Promise<string> {
  const { lab } = hosts;
  const bmcs = lab.nodes.map((node) => `${node}=${lab.bmcAddress(node)}`).join(' ');
  const login = `--bmc-user ${BMC_USER} --bmc-password-file -`;
  const line = `cat | picket init --node ${lab.address('n2', 'lan0')} --bmc ${bmcs} ${login} ${options} ${options.includes('--json') ? '' : '2>&1'}`;
  return hosts.shell('n1', line, { timeout: 170_000, input: `${password}\n` });
}

/** Adds a service, which starts on n1, and waits until it runs on n2 after the fault. */
async function failOver(hosts: SystemdHosts, fault: () => Promise<unknown>): Promise<void> {
  const runsOn = (node: string): Promise<unknown> =>
    hosts.statusWhen(
      'n2',
      `the service on ${node}`,
      ({ services }) => services.some(({ owner, state }) => owner === node && state === 'started'),
      150_000,
    );
  await hosts.shell('n1', 'picket service add web work --unit work --yes', { timeout: 60_000 });
  await runsOn('n1');
  await fault();
  await runsOn('n2');
  expect(await hosts.unit('n2', 'work', 'ActiveState')).toEqual({ ActiveState: 'active' });
}

test.skipIf(missing)(
  'Redfish-only BMCs are detected and pinned, and a killed host fails over',
  async () => {
    const hosts = await boot('redfish');
    expect(await init(hosts, '--bmc-agent fence_ilo5 --dry-run')).toContain(
      '--bmc-agent fence_redfish_builtin',
    );
    expect(await init(hosts, '--bmc-agent fence_redfish --dry-run')).toContain(
      'rejects a factory certificate',
    );
    const preview = JSON.parse(await init(hosts, '--dry-run --json')) as {
      readonly devices: readonly { readonly agent: string; readonly fingerprint: string }[];
    };
    expect(preview.devices.map(({ agent }) => agent)).toEqual([
      'fence_redfish_builtin',
      'fence_redfish_builtin',
    ]);
    const output = await init(hosts, '--start --yes');
    for (const { fingerprint } of preview.devices) expect(output).toContain(`first use): ${fingerprint}`);
    expect(output).toContain('its services stay down');
    expect(output).not.toContain(PASSWORD);
    await failOver(hosts, () => hosts.lab.kill('n1'));
    expect((await hosts.lab.orders('n1')).map(({ order }) => order)).toContain('set power 0');
  },
  TIMEOUT,
);

test.skipIf(missing)(
  'both protocols become two methods, also if a host cannot reach its own BMC',
  async () => {
    const hosts = await boot('both');
    await hosts.shell('n1', `ip route add blackhole ${hosts.lab.bmcAddress('n1')}`);
    expect(await init(hosts, '--dry-run', 'wrong')).toContain('Warning: cannot fence n1');
    const output = await init(hosts, '--start --yes');
    for (const path of [
      'bmc/bmc-n1 +n2',
      'redfish/redfish-n1 +n2',
      'bmc/bmc-n2 +n1',
      'redfish/redfish-n2 +n1',
    ])
      expect(output).toMatch(new RegExp(`^${path} +ok `, 'm'));
    await failOver(hosts, () => hosts.lab.kill('n1'));
  },
  TIMEOUT,
);

test.skipIf(missing)(
  'with two PDUs, a host that loses power together with its BMC fails over',
  async () => {
    const hosts = await boot('redfish');
    const strips = [await addStrip(hosts.lab, 0), await addStrip(hosts.lab, 1)];
    const { agent, ipport, password } = strips[0]?.fence ?? {};
    await hosts.write('n1', '/root/pdu', `${password}\n`, 0o600);
    const wiring = hosts.lab.nodes.map(
      (node) => `${node}=${strips.map(({ fence }) => `${fence['ip']}:${node}`).join()}`,
    );
    const pdu = `--pdu-agent ${agent} --pdu-option ipport=${ipport} --pdu-password-file /root/pdu`;
    expect(await init(hosts, `--pdu ${wiring.join(' ')} ${pdu} --start --yes`)).not.toContain(password);
    await failOver(hosts, () => hosts.lab.pullCords('n1'));
    for (const strip of strips) expect((await strip.orders()).map(({ order }) => order)).toContain('n1 off');
  },
  TIMEOUT,
);

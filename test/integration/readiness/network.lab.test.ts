/** Real firewall rules on the hosts: Picket names the blocked port on both nodes, and its suggested commands work. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { BMC_USER } from '#test/lab/bmc.ts';
import { drbdMissing } from '#test/lab/drbd.ts';
import { createGuestHosts, type GuestHosts } from '#test/lab/guest-hosts.ts';
import type { Lab } from '#test/lab/lab.ts';
import { PASSWORD } from '#test/lab/picket.ts';
import { openSsh } from '#test/lab/ssh.ts';
import { createSystemdHosts, type SystemdHosts, systemdMissing } from '#test/lab/systemd-hosts.ts';

const BOTH = ['n1', 'n2'];

/** Replaces the host's firewall with a stateful one that has these rules for new connections. */
async function setFirewall(lab: Lab, node: string, ...rules: readonly string[]): Promise<void> {
  const all = ['ct state established,related accept', 'iifname lo accept', ...rules];
  const script = [
    'add table inet f; delete table inet f; add table inet f',
    'add chain inet f i { type filter hook input priority 0; }',
    ...all.map((rule) => `add rule inet f i ${rule}`),
  ];
  expect(await lab.exec(node, ['nft', script.join('; ')])).toMatchObject({ code: 0, stderr: '' });
}

/** Runs the firewall commands in Picket's output literally. */
async function follow(lab: Lab, output: string): Promise<void> {
  const found = [...output.matchAll(/on (n\d): (nft insert .*? accept)/g)];
  expect(found, output).not.toEqual([]);
  for (const [, node = '', line = ''] of found)
    expect((await lab.exec(node, ['sh', '-c', line])).code).toBe(0);
}

describe.skipIf(await systemdMissing())('behind rules like those of the firewalld zone public', () => {
  const PUBLIC = ['meta l4proto icmp accept', 'tcp dport 22 accept', 'reject with icmpx admin-prohibited'];
  const LOGIN = `--bmc-user ${BMC_USER} --bmc-password-file /root/bmc --yes`;
  let hosts: SystemdHosts;
  const run = (node: string, line: string): Promise<string> =>
    hosts.shell(node, `${line} 2>&1 && echo "exit 0" || echo "exit $?"`, { timeout: 170_000 });

  /** Resolves with the node's status text when one of its conditions matches. */
  async function shown(node: string, pattern: RegExp): Promise<string> {
    await expect
      .poll(async () => JSON.stringify((await hosts.status(node)).conditions), {
        interval: 2_000,
        timeout: 60_000,
      })
      .toMatch(pattern);
    return run(node, 'picket status');
  }

  beforeAll(async () => {
    hosts = await createSystemdHosts(undefined, ['n1', 'n2', 'n3']);
    await openSsh(hosts);
    await hosts.write('n1', '/root/bmc', `${PASSWORD}\n`, 0o600);
  }, 200_000);
  afterAll(async () => hosts?.lab.destroy());

  test('init fails, each port is named, and init succeeds after the fixes', {
    timeout: 300_000,
  }, async () => {
    const { lab } = hosts;
    for (const node of BOTH) await setFirewall(lab, node, ...PUBLIC);
    const bmcs = BOTH.map((node) => `${node}=${lab.bmcAddress(node)}`).join(' ');
    const failed = await run(
      'n1',
      `picket init --node ${lab.address('n2', 'lan0')} --bmc ${bmcs} ${LOGIN} --start`,
    );
    expect(failed).toMatch(/did not form a cluster.*694\/tcp.*Then run: picket init\nexit 1/s);
    const cause = /n1 cannot connect to n2 on 694\/tcp \([\d.]+: (rejected|timed out)/;
    for (const node of BOTH) {
      await shown(node, /on n2: nft insert rule inet f i tcp/);
      for (const line of [
        'picket status',
        'picket why n1',
        'picket why n2',
        'picket doctor',
        'journalctl -u picket',
      ])
        expect(await run(node, line), `${node}: ${line}`).toMatch(cause);
    }
    await follow(lab, failed);
    expect(await run('n1', 'picket init')).toMatch(/Picket is running on n1 and n2.*exit 0/s);
    for (const node of BOTH)
      await hosts.statusWhen(node, 'no warning', ({ warnings }) => !warnings.join().includes('694'));
    expect(await run('n2', 'picket doctor')).toContain('694/tcp is open between the nodes');
    for (const node of BOTH) expect(await lab.orders(node)).toEqual([]);
  });

  test('new connections are blocked while the session survives', { timeout: 150_000 }, async () => {
    const { lab } = hosts;
    await setFirewall(lab, 'n2', 'tcp dport 694 drop');
    const fix = /n1 cannot connect to n2 on 694\/tcp \([\d.]+: timed out.*on n2: nft insert/;
    await shown('n2', fix);
    await follow(lab, await shown('n1', fix));
    for (const node of BOTH) {
      const { view } = await hosts.statusWhen(
        node,
        'no warning',
        ({ warnings }) => !warnings.join().includes('694'),
      );
      expect(view?.members).toEqual(BOTH);
    }
  });

  test('node add fails with the cause, and can be finished after the fix', { timeout: 300_000 }, async () => {
    const { lab } = hosts;
    await setFirewall(lab, 'n3', 'tcp dport 694 reject');
    const add = `picket node add ${lab.address('n3', 'lan0')} --bmc ${lab.bmcAddress('n3')} ${LOGIN}`;
    const failed = await run('n1', add);
    expect(failed).toMatch(/n3 did not join.*n1 cannot connect to n3 on 694\/tcp .*refused.*exit 1/s);
    await follow(lab, failed);
    expect(failed).toContain('run the same command again');
    expect(await run('n1', add)).toMatch(/exit 0|n3 is already a cluster node/);
    for (const node of lab.nodes)
      await hosts.statusWhen(
        node,
        'three nodes',
        (status) => status.view?.members.length === 3 && status.configVersion === 2,
      );
  });
});

describe.skipIf(await drbdMissing())('with a guest on DRBD', () => {
  let hosts: GuestHosts;
  afterAll(async () => hosts?.destroy());

  test('doctor tests the ports of the migration and of DRBD', { timeout: 200_000 }, async () => {
    hosts = await createGuestHosts({ g1: { home: 'n1', drbd: true } });
    const { lab } = hosts;
    const doctor = async (): Promise<string> => (await hosts.picket('n1', 'doctor')).stdout;
    await hosts.started('g1');
    expect(await doctor()).toContain('694/tcp, 7789/tcp, 16509/tcp and 49152-49215/tcp are open');
    await setFirewall(lab, 'n1', 'tcp dport 49152-49215 reject');
    await setFirewall(lab, 'n2', 'tcp dport 16509 reject');
    const blocked = await doctor();
    expect((await hosts.status('n1')).warnings.join()).toContain('n2 cannot connect to n1 on 49152/tcp');
    expect(blocked).toMatch(/n2 cannot connect to n1 on 49152\/tcp \([\d.]+: refused\)/);
    expect(blocked).toMatch(/n1 cannot connect to n2 on 16509\/tcp \([\d.]+: refused/);
    await follow(lab, blocked);
    expect(await doctor()).not.toContain('cannot connect');
    expect((await hosts.picket('n1', 'migrate', 'g1', 'n2')).code).toBe(0);
  });
});

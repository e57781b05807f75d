/**
 * Failures that take a node down. Each running host must report the cause, the start time and a command. Once its condition
 * holds, that command must resolve the problem when it is run verbatim.
 */
import { rm } from 'node:fs/promises';
import { expect, test } from 'vitest';
import { commandLine } from '#src/conditions/step.ts';
import { generateKey } from '#src/config/new-key.ts';
import { createRandom } from '#src/host/random.ts';
import { PASSWORD } from '#test/lab/picket.ts';
import { until } from '#test/lab/until.ts';
import { type Notification, type Onlooker, oneNight } from './operator-view.ts';

/** The suggested command that contains this text. */
const step = ({ steps, text }: Notification, part: string) => {
  const found = steps.find(({ command }) => command.join(' ').includes(part));
  if (found === undefined) throw new Error(`no ${part} is proposed by: ${text}`);
  return found;
};

/** Declares the tests. */
export function failuresThatCostANode(onlooker?: Onlooker): void {
  const fixture = oneNight({ onlooker });

  test('a BMC rejects the password when its node dies', async () => {
    const { night } = fixture;
    await night.push({ version: 2, passwords: { n2: 'n0t-the-passw0rd' } });
    await night.both(/^fence device power-n2 of n2 does not work from n1: .* rejected the password/);
    await night.lab.kill('n2');
    const lost = await night.reports('n1', /^n2 is lost, and fencing failed: .* rejected the password/);
    // The editor shows the password as ***. The operator replaces it, and leaves config_version unchanged.
    const editor = `sed -i '/<fencedevice .*power-n2/s/[*][*][*]/${PASSWORD}/'`;
    const edit = `EDITOR="${editor}" ${commandLine(step(lost, 'config edit'))} --yes`;
    expect(await night.shell('n1', edit)).toMatchObject({ code: 0 });
    await night.well();
    await night.silent('n1', /rejected the password/);
  });

  test('a BMC is unreachable, and its host has no power', async () => {
    const { night } = fixture;
    const { lab } = night;
    await lab.setReach('n2', 'silent');
    await lab.powerOff('n2');
    const dark = await night.reports(
      'n1',
      /^n2 is lost, and fencing failed: .*no answer from .* the power to the BMC/,
    );
    await night.type(step(dark, 'confirm-down'), 'n1');
    await until('all runs on n1', async () => {
      const { services } = await night.status('n1');
      return services.every(({ state, owner }) => state === 'started' && owner === 'n1') ? true : undefined;
    });
    const { nodes } = await night.status('n1');
    expect(nodes.find(({ name }) => name === 'n2')?.fencing?.armed).toBe('no');
    await lab.setReach('n2', 'well');
    await lab.boot('n2');
    await night.well();
  });

  test('a BMC is unreachable, and its host hangs', async () => {
    const { night } = fixture;
    const { lab } = night;
    await lab.setReach('n2', 'silent');
    await night.shell('n2', 'kill -STOP $(cat /run/picketd.pid)');
    await night.reports(
      'n1',
      /^n2 is lost, and fencing failed: .*; n2 has power \(it replies to ping at .*power off n2 manually/,
    );
    // A mistaken confirmation is refused, so no service starts twice.
    const { code, stderr } = await night.shell('n1', 'picket confirm-down n2 --yes');
    expect(code).not.toBe(0);
    expect(stderr).toContain('n2 replies to ping at 10.77.');
    await lab.powerOff('n2');
    const dark = await night.reports('n1', /^n2 is lost, and fencing failed: .*picket confirm-down n2/);
    await night.type(step(dark, 'confirm-down'), 'n1');
    await lab.setReach('n2', 'well');
    await lab.boot('n2');
    await night.well();
    const why = await Promise.all(lab.nodes.map((node) => night.shell(node, 'picket why n2')));
    for (const { stdout } of why) expect(stdout).toContain('its host still replied to ping');
  });

  test('a host boots while its cables are out', async () => {
    const { night } = fixture;
    const { lab } = night;
    await lab.setBootDelay('n2', 'never');
    await lab.powerOff('n2');
    // The BMC failed in the previous test, so its off reading is accepted only once it has been stable for 30 s.
    await night.reports('n1', /^n2 fenced: /, 60_000);
    await lab.cutLinks('n2');
    await lab.setBootDelay('n2', 0);
    await lab.boot('n2');
    await night.reports(
      'n2',
      /^waiting for n1 .*all links on n2 are down \(lan0: no carrier, lan1: no carrier\)/,
    );
    await lab.heal('n2');
    await night.well();
  });

  test('both links work in one direction only', async () => {
    const { night } = fixture;
    // Like a firewall, this lets ARP through, so a booting host still resolves its peer's address.
    await night.lab.setFaults([{ from: 'n1', to: 'n2', longerThan: 60 }]);
    // Whichever node is fenced, n1 keeps receiving heartbeats from n2 and has more information.
    const found = await night.reports(
      'n1',
      /n1 receives its heartbeats, but it receives none from n1/,
      60_000,
    );
    await night.reports(
      'n2',
      /^waiting for n1 to join: n1 has power \(its fence device power-n1 reports power on\), /,
      60_000,
    );
    // Every interface is up, so only the node that still receives heartbeats can identify the fault.
    expect(step(await night.reports('n2', /its network is down or one-way/), 'picket status').on).toBe('n1');
    const { stdout } = await night.shell('n1', 'picket events');
    expect(stdout).not.toMatch(/dead: no heartbeat for \d{1,3} ms/);
    await night.lab.setFaults([]);
    await night.type(step(found, 'ping'), 'n1');
    await night.well();
  });

  test('one node was reinstalled with a different key file', async () => {
    const { night } = fixture;
    await night.write('n2', 'authkey', generateKey(createRandom()));
    await night.lab.kill('n2');
    const other = /is alive, but has a different key file than/;
    const [here, there] = await Promise.all([
      night.reports('n1', other, 60_000),
      night.reports('n2', other, 60_000),
    ]);
    for (const one of [here, there]) {
      expect(one.steps.map(({ command }) => command[0])).toEqual(['scp', 'systemctl']);
    }
    // The confirmation is refused because it would run every service twice.
    const { code } = await night.shell('n2', 'picket confirm-down n1');
    expect(code).not.toBe(0);
    for (const one of there.steps) await night.type(one, 'n2');
    await night.well();
  });

  test('one node was reinstalled with a different cluster name', async () => {
    const { night } = fixture;
    const { configVersion: version } = await night.status('n1');
    await night.shell('n2', 'systemctl stop picket');
    await rm(`${night.lab.disk('n2')}/ledger`);
    await night.write('n2', 'cluster.xml', night.xml({ version }).replace('name="night"', 'name="nihgt"'));
    await night.shell('n2', 'systemctl start picket');
    const other = /is alive, but the cluster name in its cluster\.xml differs/;
    const [, there] = await Promise.all([
      night.reports('n1', other, 60_000),
      night.reports('n2', other, 60_000),
    ]);
    for (const one of there.steps) await night.type(one, 'n2');
    await night.well();
  });

  test('only one node returns after a power outage', async () => {
    const { night } = fixture;
    const { lab } = night;
    await Promise.all([lab.powerOff('n1'), lab.powerOff('n2'), lab.setReach('n1', 'refusing')]);
    await lab.boot('n2');
    const alone = await night.reports('n2', /^waiting for n1 .*picket confirm-down n1/, 60_000);
    const { services } = await night.status('n2');
    expect(services.map(({ state }) => state)).toEqual(['unknown', 'unknown']);
    // A node without a view cannot apply a new cluster.xml.
    step(await night.reports('n2', /^fence device power-n1 /), 'restart-daemon');
    await night.type(step(alone, 'confirm-down'), 'n2');
    await until('all runs on n2', async () => {
      const { services } = await night.status('n2');
      return services.every(({ state }) => state === 'started') ? true : undefined;
    });
    await lab.setReach('n1', 'well');
    await lab.boot('n1');
    await night.well();
  });

  test('picketd was stopped on one node and forgotten', async () => {
    const { night } = fixture;
    await night.shell('n2', 'systemctl stop picket');
    const left = await night.reports('n1', /^n2 left: .*picket/);
    await night.type(step(left, 'systemctl start'), 'n1');
    await night.well();
  });

  test('picketd refuses a key file that other users can read', async () => {
    const { night } = fixture;
    await night.shell('n2', 'chmod 644 /run/etc/authkey; systemctl restart picket');
    const away = await night.reports('n1', /^n2 (left|fenced): .*picket/);
    const { code, stdout, stderr } = await night.shell('n2', 'picket status');
    expect(code).not.toBe(0);
    expect(stdout + stderr).toContain('journalctl -u picket');
    const { stdout: journal } = await night.shell('n2', 'journalctl -u picket');
    expect(journal).toContain('(chmod 600 /run/etc/authkey)');
    expect(step(away, 'picket status').on).toBe('n2');
    await night.shell('n2', 'chmod 600 /run/etc/authkey; systemctl start picket');
    await night.well();
  });
}

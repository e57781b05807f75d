/**
 * Failures that cost a node. Whoever is up names the cause, since when it is so, and a command; typed as it stands there, once its
 * condition holds, the command ends it.
 */
import { rm } from 'node:fs/promises';
import { expect, test } from 'vitest';
import { generateKey } from '#src/config/key-file.ts';
import { createRandom } from '#src/host/random.ts';
import { until } from '#test/lab/until.ts';
import { type Onlooker, oneNight, type Told } from './night.ts';

/** The command with these words. */
const step = ({ steps, text }: Told, words: string) => {
  const found = steps.find(({ command }) => command.join(' ').includes(words));
  if (found === undefined) throw new Error(`no ${words} is proposed by: ${text}`);
  return found;
};

/** Declares the tests. */
export function failuresThatCostANode(onlooker?: Onlooker): void {
  const story = oneNight({ onlooker });

  test('a BMC refuses the password when its node dies', async () => {
    const { night } = story;
    await night.push({ version: 2, passwords: { n2: 'n0t-the-passw0rd' } });
    await night.both(/^fence device power-n2 of n2 does not work from n1: .* refuses the password/);
    await night.lab.kill('n2');
    const lost = await night.tells('n1', /^n2 is lost.* failed .* refuses the password/);
    await night.write('n1', 'cluster.xml', night.xml({ version: 3 }));
    await night.type(step(lost, 'config push'), 'n1');
    await night.well();
    await night.silent('n1', /refuses the password/);
  });

  test('a BMC is unreachable, and its host has no power', async () => {
    const { night } = story;
    const { lab } = night;
    await lab.setReach('n2', 'silent');
    await lab.powerOff('n2');
    const dark = await night.tells('n1', /^n2 is lost.* failed .*no answer from .* the BMC has no power/);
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
    const { night } = story;
    const { lab } = night;
    await lab.setReach('n2', 'silent');
    await night.shell('n2', 'kill -STOP $(cat /run/picketd.pid)');
    await night.tells(
      'n1',
      /^n2 is lost.* failed .*; n2 has power \(it answers ping at .*switch n2 off by hand/,
    );
    // Whoever believes it is off all the same starts nothing twice.
    const { code, stderr } = await night.shell('n1', 'picket confirm-down n2 --yes');
    expect(code).not.toBe(0);
    expect(stderr).toContain('n2 answers ping at 10.77.');
    await lab.powerOff('n2');
    const dark = await night.tells('n1', /^n2 is lost.* failed .*picket confirm-down n2/);
    await night.type(step(dark, 'confirm-down'), 'n1');
    await lab.setReach('n2', 'well');
    await lab.boot('n2');
    await night.well();
    const why = await Promise.all(lab.nodes.map((node) => night.shell(node, 'picket why n2')));
    for (const { stdout } of why) expect(stdout).toContain('its host still answered ping');
  });

  test('a host boots while its cables are out', async () => {
    const { night } = story;
    const { lab } = night;
    await lab.setBootDelay('n2', 'never');
    await lab.powerOff('n2');
    await night.tells('n1', /^n2 fenced: /);
    await lab.cutLinks('n2');
    await lab.setBootDelay('n2', 0);
    await lab.boot('n2');
    await night.tells('n2', /^waiting for n1 .*no link of n2 works \(lan0: no carrier, lan1: no carrier\)/);
    await lab.heal('n2');
    await night.well();
  });

  test('both links pass one way only', async () => {
    const { night } = story;
    // As a firewall does it: a host that boots still finds the other one's address.
    await night.lab.setFaults([{ from: 'n1', to: 'n2', longerThan: 60 }]);
    // One of them is shot. Whichever it is, n1 goes on hearing n2, and knows more.
    const found = await night.tells('n1', /n1 hears it, and it does not hear n1/, 60_000);
    await night.tells(
      'n2',
      /^waiting for n1 .*; n1 has power \(its fence device power-n1 reads on\), /,
      60_000,
    );
    // Every interface is up: only the node that still hears can tell what is wrong.
    expect(step(await night.tells('n2', /passes one way only/), 'picket status').on).toBe('n1');
    const { stdout } = await night.shell('n1', 'picket events');
    expect(stdout).not.toMatch(/dead: nothing heard for \d{1,3} ms/);
    await night.lab.setFaults([]);
    await night.type(step(found, 'ping'), 'n1');
    await night.well();
  });

  test('one node was installed anew, with a key file of its own', async () => {
    const { night } = story;
    await night.write('n2', 'authkey', generateKey(createRandom()));
    await night.lab.kill('n2');
    const other = /is alive, but has another key file than/;
    const [here, there] = await Promise.all([
      night.tells('n1', other, 60_000),
      night.tells('n2', other, 60_000),
    ]);
    for (const one of [here, there]) {
      expect(one.steps.map(({ command }) => command[0])).toEqual(['scp', 'systemctl']);
    }
    // What would run everything twice is refused, whoever types it.
    const { code } = await night.shell('n2', 'picket confirm-down n1');
    expect(code).not.toBe(0);
    for (const one of there.steps) await night.type(one, 'n2');
    await night.well();
  });

  test('one node was installed anew, with another name of the cluster', async () => {
    const { night } = story;
    const { configVersion: version } = await night.status('n1');
    await night.shell('n2', 'systemctl stop picket');
    await rm(`${night.lab.disk('n2')}/ledger`);
    await night.write('n2', 'cluster.xml', night.xml({ version }).replace('name="night"', 'name="nihgt"'));
    await night.shell('n2', 'systemctl start picket');
    const other = /is alive, but its cluster\.xml gives the cluster another name/;
    const [, there] = await Promise.all([night.tells('n1', other, 60_000), night.tells('n2', other, 60_000)]);
    for (const one of there.steps) await night.type(one, 'n2');
    await night.well();
  });

  test('after a loss of power only one node comes back', async () => {
    const { night } = story;
    const { lab } = night;
    await Promise.all([lab.powerOff('n1'), lab.powerOff('n2'), lab.setReach('n1', 'refusing')]);
    await lab.boot('n2');
    const alone = await night.tells('n2', /^waiting for n1 .*picket confirm-down n1/, 60_000);
    const { services } = await night.status('n2');
    expect(services.map(({ state }) => state)).toEqual(['unknown', 'unknown']);
    // A node without a view can put nothing in force.
    step(await night.tells('n2', /^fence device power-n1 /), 'restart-daemon');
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
    const { night } = story;
    await night.shell('n2', 'systemctl stop picket');
    const left = await night.tells('n1', /^n2 left: .*picket/);
    await night.type(step(left, 'systemctl start'), 'n1');
    await night.well();
  });

  test('picketd refuses its key file, as others may read it', async () => {
    const { night } = story;
    await night.shell('n2', 'chmod 644 /run/etc/authkey; systemctl restart picket');
    const away = await night.tells('n1', /^n2 (left|fenced): .*picket/);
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

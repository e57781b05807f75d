/** The BMC of a dead node has a fault. No service starts until the node is confirmed off, and status shows why. */
import { expect, test } from 'vitest';
import {
  failed,
  failures,
  fenceOf,
  IPMI,
  IPMILAN,
  nothingTakenOver,
  PATIENT,
  powerOrders,
  statusPatterns,
  takenOver,
  wentOff,
} from '../support/fence-fixture.ts';
import { bootBoth, freshHosts } from '../support/hosts.ts';

const fixture = freshHosts();
/** The node is dead, so there is no fence race. */
const fenceDaemon = '<fence_daemon fence_delay="0" fence_loop_limit="0"/>';

test.each([
  ...[IPMILAN, IPMI].map((driver) => {
    return { ...driver, reach: 'silent' as const, how: 'the BMC does not respond' };
  }),
  ...[IPMILAN, IPMI].map((driver) => {
    return { ...driver, reach: 'refusing' as const, how: 'the BMC port is closed' };
  }),
])(
  '$how, $agent: the fence is reported as failing, is retried, and succeeds when the BMC recovers',
  {
    timeout: 150_000,
  },
  async ({ impatient, messages: message, reach }) => {
    const { hosts } = fixture;
    const { lab } = hosts;
    await hosts.configure(1, { fence: impatient, fenceDaemon });
    const { n1 } = await bootBoth(hosts);
    await lab.setReach('n2', reach);
    const killed = await lab.kill('n2');
    for (const failure of await failed(n1, 'n2', 2)) expect(failure.message).toMatch(message.silent);
    await hosts.statusShows('n1', statusPatterns.failing('n2', 'n1', 'power/power-n2', message.silent));
    await nothingTakenOver(hosts, n1, killed);
    expect(await powerOrders(lab, 'n2', killed)).toEqual([]);

    await lab.setReach('n2', 'well');
    await takenOver(hosts, n1, killed, 90_000);
    expect((await powerOrders(lab, 'n2', killed))[0]).toBe('set power 0');
  },
);

test.each([IPMILAN, IPMI])(
  'the BMC rejects the password, $agent: the error does not reveal it, and a corrected file fixes the fence',
  {
    timeout: 150_000,
  },
  async ({ agent, messages: message }) => {
    const { hosts } = fixture;
    const { lab } = hosts;
    const wrong = 'n0t-the-passw0rd';
    await hosts.configure(1, { fence: { agent, ...PATIENT }, fenceDaemon, passwords: { n2: wrong } });
    const { n1 } = await bootBoth(hosts);
    // The periodic device check reports the problem before a fence is needed.
    const early = await hosts.statusShows('n1', message.refused);
    expect(early).toContain('power-n2');
    const killed = await lab.kill('n2');
    for (const failure of await failed(n1, 'n2', 2)) expect(failure.message).toMatch(message.refused);
    const shown = await hosts.statusShows(
      'n1',
      statusPatterns.failing('n2', 'n1', 'power/power-n2', message.refused),
    );
    await nothingTakenOver(hosts, n1, killed);
    expect(await powerOrders(lab, 'n2', killed)).toEqual([]);
    expect((await hosts.logs()) + JSON.stringify(n1.seen) + shown + early).not.toContain(wrong);

    await hosts.configure(2, { fence: { agent }, fenceDaemon });
    const reloaded = await hosts.picket('n1', 'reload');
    expect(reloaded.code, reloaded.stdout + reloaded.stderr).toBe(0);
    await takenOver(hosts, n1, killed, 90_000);
  },
);

// The built-in agent does not wait for the power to go off, so Picket's own status readings must suffice.
test.each([
  { ...IPMILAN, seconds: 10 },
  { ...IPMI, seconds: 8 },
])(
  'the BMC acknowledges immediately but powers off after $seconds s, $agent: no service starts in between',
  {
    timeout: 150_000,
  },
  async ({ agent, seconds }) => {
    const { hosts } = fixture;
    const { lab } = hosts;
    await hosts.configure(1, { fence: { agent, ...PATIENT }, fenceDaemon });
    const { n1 } = await bootBoth(hosts);
    await lab.setSlow('n2', { off: seconds });
    await lab.setReach('n1', 'silent');
    // The node is isolated but keeps running, so only the lab's log can show that it stopped in time.
    const cut = await lab.setFaults([
      { from: 'n1', to: 'n2' },
      { from: 'n2', to: 'n1' },
    ]);
    await hosts.statusShows('n1', statusPatterns.shooting('n2', 'n1'));
    const off = await wentOff(lab, 'n2', cut);
    const fenced = await takenOver(hosts, n1, cut, 60_000);
    expect(fenced.at).toBeGreaterThanOrEqual(off);
    expect(failures(n1, 'n2')).toEqual([]);
    expect(await hosts.firstOn('n1', 'web', cut)).toBeGreaterThan(off);
  },
);

test.each([
  { ...IPMILAN, tolerant: { power_timeout: '30', ipmitool_timeout: '15' } },
  { ...IPMI, tolerant: {} },
])(
  'the BMC takes 10 s to acknowledge, $agent: the fence succeeds with a long enough timeout',
  {
    timeout: 150_000,
  },
  async ({ agent, tolerant }) => {
    const { hosts } = fixture;
    const { lab } = hosts;
    await hosts.configure(1, { fence: { agent, ...tolerant }, fenceDaemon });
    const { n1 } = await bootBoth(hosts);
    await lab.setSlow('n2', { order: 10 });
    const killed = await lab.kill('n2');
    await takenOver(hosts, n1, killed, 60_000);
    expect(failures(n1, 'n2')).toEqual([]);
    await fenceOf(n1, 'n2');
  },
);

test.each([IPMILAN, IPMI])(
  'the BMC acknowledges "off" but does nothing, $agent: the fence fails',
  {
    timeout: 150_000,
  },
  async ({ impatient, messages: message }) => {
    const { hosts } = fixture;
    const { lab } = hosts;
    await hosts.configure(1, { fence: { ...impatient, ...PATIENT }, fenceDaemon });
    const { n1 } = await bootBoth(hosts);
    await lab.setStuck('n2', true);
    const cut = await lab.cutLinks('n2', { bmc: true });
    for (const failure of await failed(n1, 'n2', 2)) expect(failure.message).toMatch(message.powerStays);
    await hosts.statusShows('n1', statusPatterns.failing('n2', 'n1', 'power/power-n2', message.powerStays));
    // The BMC accepted the commands, but n2 is still running web.
    expect((await powerOrders(lab, 'n2', cut)).length).toBeGreaterThanOrEqual(2);
    expect(await lab.alive('n2')).toBe(true);
    await nothingTakenOver(hosts, n1, cut);

    await lab.setBootDelay('n2', 'never');
    await lab.setStuck('n2', false);
    await takenOver(hosts, n1, cut, 90_000);
  },
);

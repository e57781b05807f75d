/** A BMC reports "off" while its host is running. The service must not start on the other node until the power is gone. */
import { expect, test } from 'vitest';
import { thorough } from '#test/runner/full-length.ts';
import { failures, IPMI, IPMILAN, nothingTakenOver, PATIENT, takenOver } from '../support/fence-fixture.ts';
import { bootBoth, freshHosts, type Hosts } from '../support/hosts.ts';

const fixture = freshHosts();
const FENCE_DAEMON = '<fence_daemon fence_delay="0"/>';
const LONG = { timeout: 180_000 };

async function onN2({ lab }: Hosts, script: string): Promise<void> {
  const { code, stderr } = await lab.exec('n2', ['sh', '-c', script]);
  expect(code, stderr).toBe(0);
}

const STALL_DAEMON = 'kill -STOP $(cat /run/picketd.pid)';
const IGNORE_PING = 'echo 1 >/proc/sys/net/ipv4/icmp_echo_ignore_all';

/** Waits until an attempt has failed for that reason, or n2 is confirmed off, and returns the name of that event. */
async function outcome(n1: Awaited<ReturnType<Hosts['boot']>>, reason: RegExp): Promise<string> {
  const event = await n1.wait(
    `a fence attempt that fails with ${reason}`,
    ({ name, message }) => name === 'fence.succeeded' || (name === 'fence.failed' && reason.test(message)),
    90_000,
  );
  return event.name;
}

test.each(thorough ? [IPMI, IPMILAN] : [IPMI])(
  '$agent: "off" is rejected while the host answers ping',
  LONG,
  async ({ agent }) => {
    const { hosts } = fixture;
    await hosts.configure(1, { fence: { agent, timeout: '8' }, fenceDaemon: FENCE_DAEMON });
    const { n1 } = await bootBoth(hosts);
    const since = Date.now();
    await hosts.lab.setFalseOff('n2', 'always');
    await onN2(hosts, STALL_DAEMON);

    expect(await outcome(n1, /reports off, but the node is alive: it responds to ping/)).toBe('fence.failed');
    await hosts.statusShows('n1', /picket confirm-down n2 --although-power-is-on/);
    await nothingTakenOver(hosts, n1, since);

    await hosts.lab.setFalseOff('n2', 'never');
    await takenOver(hosts, n1, since, 90_000);
  },
);

test(
  '"off" after an outage of the BMC is not accepted immediately, even if ping is filtered',
  LONG,
  async () => {
    const { hosts } = fixture;
    const { lab } = hosts;
    await hosts.configure(1, { fence: { agent: IPMI.agent }, fenceDaemon: FENCE_DAEMON });
    const { n1 } = await bootBoth(hosts);
    const since = Date.now();
    await lab.setReach('n2', 'silent');
    await lab.setFalseOff('n2', 'always');
    await onN2(hosts, `${IGNORE_PING} && ${STALL_DAEMON}`);
    expect(await outcome(n1, IPMI.messages.silent)).toBe('fence.failed');

    await lab.setReach('n2', 'well');
    expect(await outcome(n1, /may have restarted/)).toBe('fence.failed');
    // The next attempt may succeed at any moment. takenOver asserts that nothing started before n2 was really off.
    await lab.setFalseOff('n2', 'never');
    await takenOver(hosts, n1, since, 90_000);
  },
);

test('power_wait covers a BMC that reports "off" before the power is gone', LONG, async () => {
  const { hosts } = fixture;
  const { lab } = hosts;
  await hosts.configure(1, {
    fence: { agent: IPMI.agent, power_wait: '9', ...PATIENT },
    fenceDaemon: FENCE_DAEMON,
  });
  const { n1 } = await bootBoth(hosts);
  const since = Date.now();
  await lab.setSlow('n2', { off: 3 });
  await lab.setFalseOff('n2', 'early');
  await onN2(hosts, `${IGNORE_PING} && ${STALL_DAEMON}`);
  await takenOver(hosts, n1, since, 90_000);
  expect(failures(n1, 'n2')).toEqual([]);
});

/** Alerts arrive at a real Postfix, from daemons that run as the packaged systemd unit. */
import { expect, onTestFinished, test } from 'vitest';
import { DEADTIME } from '#test/lab/picket.ts';
import { mailbox, obtainPostfix, startPostfix } from '#test/lab/postfix.ts';
import { createSystemdHosts, startPicket, systemdMissing } from '#test/lab/systemd-hosts.ts';
import { until } from '#test/lab/until.ts';

const missing = await systemdMissing();
const TIMING = { keepalive: '500ms', warntime: '3s', deadtime: DEADTIME, initdead: '40s' };
const RM = '<rm><service name="web"><process name="web" command="sleep infinity"/></service></rm>';

test.skipIf(missing)('mail reports a missing sendmail, a test, and a dead node', async () => {
  const packages = await obtainPostfix();
  const hosts = await createSystemdHosts();
  const { lab } = hosts;
  onTestFinished(() => lab.destroy());
  const run = (line: string): Promise<string> =>
    hosts.shell('n2', `code=0; ${line} 2>&1 || code=$?; echo "exit $code"`, { timeout: 90_000 });
  const mail = (node: string, pattern: RegExp): Promise<string> =>
    until(
      `mail on ${node} that matches ${pattern}`,
      async () => (await mailbox(hosts, node)).find((text) => pattern.test(text)),
      60_000,
      hosts.lastOutput,
    );
  // The hosts' disks overlay this machine's, which may have a mail server.
  await hosts.shell('n1', 'rm -f /usr/sbin/sendmail');
  await Promise.all([
    startPostfix(hosts, 'n2', packages),
    startPicket(hosts, { name: 'shop', timing: TIMING, rm: RM }),
  ]);

  const added = await run('picket notify add mail admin@lab.test --yes');
  expect(added).toMatch(/^mail +n1 +FAILED +admin@lab\.test: \/usr\/sbin\/sendmail does not exist$/m);
  expect(added).toMatch(/^mail +n2 +sent /m);
  expect(added).toMatch(/Fix for mail: install a mail server.*run: picket notify test mail\nexit 1$/s);
  expect(await hosts.shell('n1', 'picket check 2>&1')).toMatch(
    /sendmail does not exist.*install a mail server/s,
  );

  await startPostfix(hosts, 'n1', packages);
  expect(await run('picket notify test mail')).toMatch(/n1 +sent .*n2 +sent .*exit 0$/s);
  const received = await mail('n1', /^Subject: \[shop\] TEST: alerts from n1 reach you$/m);
  expect(received).toMatch(/^Delivered-To: admin@lab\.test$/m);
  expect(received).toMatch(/^From: .*root@n1\.lab\.test/m);
  expect(received).toMatch(/^Auto-Submitted: auto-generated$/m);
  expect(received).toContain('\n\nThis is a test');

  // An alert about a completed failover is due after more than 30 s.
  await lab.setBootDelay('n1', 'never');
  await lab.powerOff('n1');
  const alert = await mail('n2', /^Subject: \[shop\] (?:CRITICAL|WARNING): .*n1/m);
  expect(alert).toMatch(/^ {2}Fix: /m);
  expect(alert).toMatch(/^References: <\w+@picket\.invalid>$/m);
});

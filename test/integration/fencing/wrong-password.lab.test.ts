/** The BMC password in cluster.xml is wrong during a failover. The error is reported, and a corrected file fixes it. */
import { expect, test } from 'vitest';
import { bootBoth, freshHosts } from '../support/hosts.ts';

const fixture = freshHosts();
const WRONG = 'n0t-the-passw0rd';

test('no failover until the password is corrected and reloaded', { timeout: 180_000 }, async () => {
  const { hosts } = fixture;
  await hosts.configure(1, { passwords: { n2: WRONG } });
  const { n1 } = await bootBoth(hosts);
  await hosts.lab.setBootDelay('n2', 'never');
  const killed = await hosts.lab.kill('n2');

  // The fence fails, is reported, and is retried.
  const failures = () => n1.seen.filter((event) => event.name === 'fence.failed' && event.node === 'n2');
  await n1.wait('two failed rounds', () => failures().length >= 2, 60_000);
  const status = await hosts.status('n1');
  const web = status.services.find(({ id }) => id === 'service:web');
  expect(web?.owner === 'n1' && web.state === 'started').toBe(false);
  expect(status.fences[0]).toMatchObject({ node: 'n2' });
  expect(status.fences[0]?.state).not.toBe('fenced');
  expect(status.fences[0]?.lastError).not.toBe('');
  const shown = await hosts.picket('n1', 'status');
  expect(shown.stdout).toMatch(/n2/);
  expect(shown.stdout.toLowerCase()).toMatch(/fenc/);
  expect(await hosts.witnessed('web')).toEqual(['n2']);

  // The password appears in no output.
  const output = (await hosts.logs()) + JSON.stringify(n1.seen) + JSON.stringify(status) + shown.stdout;
  expect(output).not.toContain(WRONG);

  await hosts.configure(2);
  const reloaded = await hosts.picket('n1', 'reload');
  expect(reloaded.code, reloaded.stdout + reloaded.stderr).toBe(0);
  const fenced = await n1.wait(
    'the fence',
    (event) => event.name === 'fence.succeeded' && event.node === 'n2',
    90_000,
  );
  const started = await n1.wait(
    'web on n1',
    (event) => event.name === 'service.started' && event.service === 'service:web' && event.at > killed,
  );
  expect(started.sequence).toBeGreaterThan(fenced.sequence);
  await hosts.witnessedOn('n1', 'web');
  expect(await hosts.witnessed('web')).toEqual(['n2', 'n1']);
});

test('a node that is alone after a power outage applies the correction when its daemon restarts', {
  timeout: 180_000,
}, async () => {
  const { hosts } = fixture;
  await hosts.configure(1, { passwords: { n2: WRONG } });
  await bootBoth(hosts);
  await Promise.all([hosts.lab.kill('n1'), hosts.lab.kill('n2')]);
  await hosts.boot('n1');
  await hosts.statusShows('n1', /waiting for n2/);
  await hosts.configure(2);

  // A new version cannot be applied without a view, so status suggests a restart.
  expect((await hosts.picket('n1', 'reload')).code).not.toBe(0);
  await hosts.statusShows('n1', /passwords now, run: picket restart-daemon/);
  expect((await hosts.picket('n1', 'restart-daemon')).code).toBe(0);
  await hosts.statusShows('n1', /passwords are already in use/);
});

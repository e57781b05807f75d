/** A BMC discards the power-on command after a fence. The takeover does not wait, and the command is repeated. */
import { expect, test } from 'vitest';
import { until } from '#test/lab/until.ts';
import { fenceOf, IPMI, PATIENT, powerOrders } from '../support/fence-fixture.ts';
import { bootBoth, freshHosts } from '../support/hosts.ts';

const fixture = freshHosts();

async function fenceWithDeafBmc() {
  const { hosts } = fixture;
  await hosts.configure(1, { fence: { agent: IPMI.agent, ...PATIENT } });
  const { n1 } = await bootBoth(hosts);
  await hosts.lab.setDropsOn('n2', true);
  const began = Date.now();
  expect(await hosts.picket('n1', 'fence', 'n2', '--reboot', '--yes')).toMatchObject({ code: 0 });
  await fenceOf(n1, 'n2');
  await hosts.witnessedOn('n1', 'web');
  const commands = async (): Promise<number> =>
    (await powerOrders(hosts.lab, 'n2', began)).filter((order) => order === 'set power 1').length;
  await until('a repeated power-on command', async () => (await commands()) >= 2 || undefined);
  expect(await hosts.statusShows('n1', /Picket is powering it on/)).not.toContain('automatically');
  const isReportedOn = (): boolean => n1.seen.some(({ name }) => name === 'fence.powered-on');
  expect(isReportedOn()).toBe(false);
  return { hosts, isReportedOn };
}

test('the node is powered on as soon as its BMC obeys', { timeout: 120_000 }, async () => {
  const { hosts, isReportedOn } = await fenceWithDeafBmc();
  await hosts.lab.setDropsOn('n2', false);
  await hosts.together('n1');
  expect(isReportedOn()).toBe(true);
});

test('a node that stays off gets a warning, whose remedy works', { timeout: 200_000 }, async () => {
  const { hosts, isReportedOn } = await fenceWithDeafBmc();
  const shown = await hosts.statusShows('n1', /n2 could not be powered on after it was fenced/, 120_000);
  expect(shown).toContain('status still reads off');
  expect(shown).toContain('power on n2 with its BMC or power button');
  expect(shown).not.toContain('automatically');
  expect(isReportedOn()).toBe(false);
  await hosts.lab.boot('n2');
  await hosts.together('n1');
  expect((await hosts.status('n1')).conditions?.map(({ code }) => code)).not.toContain('power.not-restored');
});

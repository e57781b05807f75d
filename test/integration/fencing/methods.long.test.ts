/** Multiple ways to power off a node: a fallback method, two power supplies, and an agent that hangs. */
import { expect, test } from 'vitest';
import type { GeneratedMethod } from '#src/apps/cli/demo/cluster-xml.ts';
import { bmcFence } from '#test/lab/picket.ts';
import { addStrip, type Strip } from '#test/lab/strip.ts';
import { until } from '#test/lab/until.ts';
import { ifThorough } from '#test/runner/full-length.ts';
import {
  failed,
  failures,
  IPMI,
  IPMILAN,
  nothingTakenOver,
  PATIENT,
  powerOrders,
  statusPatterns,
  takenOver,
  wentOff,
} from '../support/fence-fixture.ts';
import { bootBoth, freshHosts, type Hosts } from '../support/hosts.ts';

const fixture = freshHosts();
/** The node is dead or cannot fence, so there is no fence race. */
const fenceDaemon = '<fence_daemon fence_delay="0" fence_loop_limit="0"/>';

function ipmi(hosts: Hosts, node: string, more: Readonly<Record<string, string>>): GeneratedMethod {
  const fence = bmcFence(hosts.lab, node, more);
  return { name: 'ipmi', lines: [{ device: `ipmi-${node}`, line: {}, fence }] };
}

/** Turns both supplies off, confirms that, and turns both on again. */
function strips(node: string, all: readonly Strip[]): GeneratedMethod {
  const lines = (action: string): GeneratedMethod['lines'] =>
    all.map(({ fence }, index) => ({ device: `strip-${index}`, line: { plug: node, action }, fence }));
  return { name: 'strips', lines: [...lines('off'), ...lines('on')] };
}

const ordersOf = async (all: readonly Strip[]): Promise<readonly string[]> => {
  const orders = await Promise.all(
    all.map(async (strip, index) => (await strip.orders()).map((one) => ({ ...one, index }))),
  );
  return orders
    .flat()
    .toSorted((a, b) => a.at - b.at)
    .map(({ index, order }) => `strip-${index}: ${order}`);
};

ifThorough(test.each([IPMILAN]))(
  'the BMC does not respond, $agent: both outlets of the node are turned off, then on',
  {
    timeout: 150_000,
  },
  async ({ impatient, messages: message }) => {
    const { hosts } = fixture;
    const { lab } = hosts;
    const all = [await addStrip(lab, 0), await addStrip(lab, 1)];
    const methods = (node: string) => [ipmi(hosts, node, impatient), strips(node, all)];
    await hosts.configure(1, { methods, fenceDaemon });
    const { n1 } = await bootBoth(hosts);
    await lab.setReach('n2', 'silent');
    const killed = await lab.kill('n2');
    const fenced = await takenOver(hosts, n1, killed, 60_000);
    expect(fenced.message).toContain('status read off twice on strip-0 and strip-1');
    // The BMC is tried first only if its check has not failed by the time that the node is lost.
    const reports = n1.seen.filter(
      ({ name, node }) => /^fence\.(device-)?failed$/.test(name) && node === 'n2',
    );
    expect(reports.length).toBeGreaterThan(0);
    for (const report of reports) expect(report.message).toMatch(message.silent);
    expect(failures(n1, 'n2').length).toBeLessThanOrEqual(1);

    await hosts.together('n1');
    // The first supply is enough to boot the node.
    await until('the second supply', async () => (await ordersOf(all)).length >= 4 || undefined);
    expect(await ordersOf(all)).toEqual([
      ...['strip-0: n2 off', 'strip-1: n2 off'],
      ...['strip-0: n2 on', 'strip-1: n2 on'],
    ]);
    expect(await powerOrders(lab, 'n2', killed)).toEqual([]);
    expect((await lab.powerLog('n2')).map(({ what }) => what)).toEqual(['boot', 'crash', 'off', 'boot']);
  },
);

test('one of two outlets stays on: the node keeps running, and no service starts until both are off', {
  timeout: 150_000,
}, async () => {
  const { hosts } = fixture;
  const { lab } = hosts;
  // The timeout also limits how long the welded outlet is polled.
  const all = [await addStrip(lab, 0), await addStrip(lab, 1)].map((strip) => ({
    ...strip,
    fence: { ...strip.fence, timeout: '8' },
  }));
  await hosts.configure(1, { methods: (node) => [strips(node, all)], fenceDaemon });
  const { n1 } = await bootBoth(hosts);
  await lab.setBootDelay('n2', 'never');
  await all[1]?.setWelded('n2', true);
  const cut = await lab.cutLinks('n2', { bmc: true });
  await failed(n1, 'n2');
  // The first supply is off, but the second one keeps n2 and web running.
  const message = /after the power-off command, status still reads on/;
  await hosts.statusShows('n1', statusPatterns.failing('n2', 'n1', 'strips/strip-1', message));
  expect(await lab.alive('n2')).toBe(true);
  await nothingTakenOver(hosts, n1, cut);

  await all[1]?.setWelded('n2', false);
  await takenOver(hosts, n1, cut, 60_000);
  expect(await hosts.firstOn('n1', 'web', cut)).toBeGreaterThan(await wentOff(lab, 'n2', cut));
});

ifThorough(test.each([IPMI]))(
  'an agent hangs: it is killed with its children at the timeout, then $agent succeeds',
  {
    timeout: 150_000,
  },
  async ({ agent }) => {
    const { hosts } = fixture;
    const { lab } = hosts;
    const mark = 'h4ngs';
    // The agent passes its checks, because a fence does not begin with a method that is known to hang.
    const state = `${lab.directory}/hanging`;
    const fence = { agent: `${lab.directory}/bin/fence_hang`, mark, state, timeout: '5' };
    const hang: GeneratedMethod = { name: 'own', lines: [{ device: 'hang', line: {}, fence }] };
    const running = async (): Promise<number> => {
      const { stdout } = await lab.exec('n1', ['pgrep', '-c', '-f', mark]);
      return Number(stdout);
    };
    await hosts.configure(1, {
      methods: (node) => [hang, ipmi(hosts, node, { agent, ...PATIENT })],
      fenceDaemon,
    });
    const { n1 } = await bootBoth(hosts);
    const killed = await lab.kill('n2');
    await n1.wait(
      'the power-off command',
      (event) => event.name === 'fence.shot' && event.data?.['device'] === 'hang',
    );
    await until('the agent and its children', async () => ((await running()) >= 5 ? true : undefined));

    const second = await n1.wait(
      'the second method',
      (event) => event.name === 'fence.shot' && event.data?.['device'] === 'ipmi-n2',
    );
    // Both the power-off command and the status query hung. No process may remain once the next method has begun.
    expect(await running()).toBe(0);
    const [failure, ...others] = failures(n1, 'n2');
    expect(failure?.message).toMatch(/own\/hang failed: .*fence_hang timed out after 5 s: connecting/);
    expect(failure?.sequence).toBeLessThan(second.sequence);
    expect(others).toEqual([]);
    await takenOver(hosts, n1, killed);
  },
);

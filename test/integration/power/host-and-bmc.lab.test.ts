/** A host loses all power together with its BMC. The timings are the defaults, because docs/power-loss.md quotes the results. */
import { readFile, writeFile } from 'node:fs/promises';
import { type TestContext, test } from 'vitest';
import type { GeneratedMethod } from '#src/apps/cli/demo/cluster-xml.ts';
import type { Events } from '#test/lab/control.ts';
import { PICKET_HOME } from '#test/lab/install.ts';
import type { LabOptions } from '#test/lab/lab.ts';
import { bmcFence, clusterFile, picketd, supervised } from '#test/lab/picket.ts';
import { addStrip, type Strip } from '#test/lab/strip.ts';
import { until } from '#test/lab/until.ts';
import { failed } from '../support/fence-fixture.ts';
import { bootBoth, createHosts, type Hosts } from '../support/hosts.ts';

const LONG = { timeout: 400_000, concurrent: true };
const WITHIN = 200_000;
const timing = {};
const BOTH = ['fence_ipmi', 'fence_redfish_builtin'] as const;
/** n2 has the higher fencing priority, so n1 waits for the fence delay and n2 does not. */
const ROLES = { n1: { peer: 'n2', service: 'base' }, n2: { peer: 'n1', service: 'web' } } as const;
type Node = keyof typeof ROLES;

async function hostsFor({ onTestFinished, task }: TestContext, options?: LabOptions): Promise<Hosts> {
  const hosts = await createHosts(options);
  onTestFinished(async () => {
    if (task.result?.state === 'fail') console.error(await hosts.logs());
    await hosts.destroy();
  });
  return hosts;
}

function bmc({ lab }: Hosts, node: string, agent = 'fence_ipmi'): GeneratedMethod {
  const fence = bmcFence(lab, node, { agent });
  return { name: agent, lines: [{ device: `${agent}-${node}`, line: {}, fence }] };
}

function pdu(node: string, strips: readonly Strip[]): GeneratedMethod {
  const lines = strips.map(({ fence }, index) => ({ device: `strip-${index}`, line: { plug: node }, fence }));
  return { name: 'pdu', lines };
}

/** Waits until the node's service runs on its peer, verifies that it never ran twice, and prints the time. */
async function failsOver(
  { expect, task }: TestContext,
  hosts: Hosts,
  node: Node,
  since: number,
): Promise<void> {
  const { peer, service } = ROLES[node];
  const at = await until(`${service} on ${peer}`, () => hosts.firstOn(peer, service, since), WITHIN);
  expect(await hosts.witnessed(service)).toEqual([node, peer]);
  console.log(`${task.name}: ${((at - since) / 1_000).toFixed(1)} s`);
}

function evidence(events: Events): string | undefined {
  return events.seen.find(({ name }) => name === 'node.fenced')?.message;
}

async function rejoins(hosts: Hosts, node: Node): Promise<void> {
  await hosts.lab.plugCords(node);
  await hosts.lab.boot(node);
  await hosts.together(ROLES[node].peer);
}

test.for([
  { node: 'n1', supplies: 1, agents: ['fence_ipmi'] },
  { node: 'n2', supplies: 2, agents: ['fence_ipmi'] },
  { node: 'n1', supplies: 2, agents: ['fence_ipmilan'] },
  { node: 'n2', supplies: 1, agents: ['fence_ipmilan'] },
  { node: 'n1', supplies: 1, agents: BOTH },
  { node: 'n2', supplies: 2, agents: BOTH },
] as const)(
  'a PDU fences $node with $supplies supplies after $agents',
  LONG,
  async ({ node, supplies, agents }, context) => {
    const { expect } = context;
    const hosts = await hostsFor(context, { protocols: 'both' });
    const strips: Strip[] = [];
    while (strips.length < supplies) strips.push(await addStrip(hosts.lab, strips.length));
    const methods = (name: string) => [...agents.map((agent) => bmc(hosts, name, agent)), pdu(name, strips)];
    await hosts.configure(1, { timing, methods });
    const events = (await bootBoth(hosts))[ROLES[node].peer];

    await failsOver(context, hosts, node, await hosts.lab.pullCords(node));
    expect(evidence(events)).toContain('with pdu: status read off twice');
    // The outlets must be on again, or plugging the cords in would not start the host.
    await events.wait('the outlets to be on', ({ name }) => name === 'fence.powered-on');
    for (const strip of strips)
      expect((await strip.orders()).map(({ order }) => order)).toEqual([`${node} off`, `${node} on`]);
    await rejoins(hosts, node);
  },
);

const LEASE = { attributes: 'timeout="5s" lease="8s"', timeoutMs: 5_000, seconds: 23 };
const NO_LEASE = { attributes: '', timeoutMs: 10_000, seconds: 50 };

/** Adds a witness and self-fencing to a running cluster. */
async function withWatchdogs(context: TestContext, { attributes, timeoutMs }: typeof LEASE): Promise<Hosts> {
  const { expect } = context;
  const hosts = await hostsFor(context, {
    nodes: ['n1', 'n2', 'w'],
    smallBmc: {},
    chipsetWatchdogMs: timeoutMs,
  });
  const { lab } = hosts;
  await hosts.configure(1, { timing, methods: (name) => [bmc(hosts, name)] });
  for (const name of ['n1', 'n2'])
    await lab.install(name, supervised(`${picketd(lab, name)} --watchdog ${lab.chipsetWatchdog(name)}`));
  const options = `--cluster hosts --key ${lab.shared}/authkey --state ${lab.disk('w')}`;
  await lab.install('w', `exec ${PICKET_HOME}/bin/picket-witness ${options}\n`);
  await lab.boot('w');
  await bootBoth(hosts);

  // These are the steps of the manual for an existing cluster.
  await hosts.configure(2, { timing, methods: (name) => [bmc(hosts, name), { name: 'self', lines: [] }] });
  const remedy = `<cman no_quorum_policy="stop"/><witness optional="no" address="${lab.address('w', 'lan0')}"/><watchdog ${attributes}/>`;
  await writeFile(
    clusterFile(lab),
    (await readFile(clusterFile(lab), 'utf8')).replace(/<cman [^>]*>/, remedy),
  );
  for (const name of ['n1', 'n2'])
    expect(await hosts.picket(name, 'restart-daemon')).toMatchObject({ code: 0 });
  expect(await hosts.picket('n1', 'config', 'push', clusterFile(lab))).toMatchObject({ code: 0 });
  await areProtected(hosts);
  return hosts;
}

/** A node publishes the state of its watchdog shortly after it has joined. */
async function areProtected(hosts: Hosts): Promise<void> {
  for (const name of ['n1', 'n2'])
    await until(`${name} to know both watchdogs`, async () => {
      const status = await hosts.status(name).catch(() => undefined);
      const isKnown = status?.nodes.every(
        ({ fencing, watchdog }) => fencing?.powerLoss?.survives === 'yes' && watchdog?.why === '',
      );
      return (isKnown && status?.view?.members.length === 2) || undefined;
    });
}

test.for([
  { node: 'n1', ...LEASE },
  { node: 'n2', ...LEASE },
  { node: 'n2', ...NO_LEASE },
] as const)(
  'a watchdog and a witness fence $node after $seconds s',
  LONG,
  async ({ node, ...watchdog }, context) => {
    const { peer } = ROLES[node];
    const hosts = await withWatchdogs(context, watchdog);
    context
      .expect((await hosts.picket(peer, 'doctor', '--json')).stdout)
      .not.toContain('until an operator confirms it');

    const pulled = await hosts.lab.pullCords(node);
    await hosts.statusShows(
      peer,
      new RegExp(`watchdog timeout proves that n. is off, ${watchdog.seconds} s after`),
      WITHIN,
    );
    await failsOver(context, hosts, node, pulled);
    await hosts.statusShows(peer, /Last fence: .*, self;/);
    await rejoins(hosts, node);
  },
);

// This test runs alone, because on a busy machine the faults would last longer than the deadtime.
test('with a lease, brief faults reset nothing, and a host without a daemon is reset on request', {
  ...LONG,
  concurrent: false,
}, async (context) => {
  const hosts = await withWatchdogs(context, LEASE);
  const { lab } = hosts;
  const boot = await readFile(lab.bootIdFile('n2'), 'utf8');
  const run = async (script: string): Promise<void> =>
    context
      .expect(await lab.exec('n2', ['sh', '-ec', script], { timeout: WITHIN }))
      .toMatchObject({ code: 0 });
  const daemon = '$(cat /run/picketd.pid)';
  const replaceFeeder = (signal: string): string =>
    `old=$(pgrep -x picket-feeder); kill -${signal} $old; until pgrep -x picket-feeder | grep -qvx $old; do sleep 0.1; done`;

  await run(`kill -STOP ${daemon}; sleep 8; kill -CONT ${daemon}`);
  await areProtected(hosts);
  await lab.cutLinks('n2');
  await run('sleep 8');
  await lab.heal('n2');
  await areProtected(hosts);
  for (const script of [`kill -KILL ${daemon}`, replaceFeeder('KILL'), replaceFeeder('STOP')]) {
    await run(script);
    await areProtected(hosts);
  }
  context.expect([await readFile(lab.bootIdFile('n2'), 'utf8'), await lab.orders('n2')]).toEqual([boot, []]);

  // Without its BMC, only the watchdog can end the service. The host must not rejoin after the reset.
  await lab.setReach('n2', 'silent');
  await lab.setBootDelay('n2', 'never');
  await run(`touch /run/held; kill -KILL ${daemon}`);
  await hosts.statusShows('n1', /n2 has lost its daemon, and is not being fenced/, WITHIN);
  const since = Date.now();
  // The command reports that the BMC does not respond, and the fence continues.
  await hosts.picket('n1', 'fence', 'n2', '--yes');
  await failsOver(context, hosts, 'n2', since);
  await hosts.statusShows('n1', /Last fence: .*, self;/);
});

/** Pulls the cords of n2 in a cluster that has only BMCs, and waits until status gives its advice. */
async function withoutRemedy(context: TestContext): Promise<Hosts> {
  const hosts = await hostsFor(context);
  await hosts.configure(1, { timing, methods: (name) => [bmc(hosts, name)] });
  const { n1 } = await bootBoth(hosts);
  const doctor = await hosts.picket('n1', 'doctor');
  context.expect(doctor.code).toBe(0);
  context
    .expect(doctor.stdout)
    .toMatch(/note +If n1 or n2 loses all power.*fix: .*picket witness add.*or: .*PDU/s);
  await hosts.lab.pullCords('n2');
  await failed(n1, 'n2');
  await hosts.statusShows('n1', /probably lost all power.*restore the power.*picket confirm-down n2/s);
  context.expect(await hosts.witnessed('web')).toEqual(['n2']);
  return hosts;
}

test('without a remedy, an operator confirms the node down', LONG, async (context) => {
  const hosts = await withoutRemedy(context);
  const since = Date.now();
  context.expect(await hosts.picket('n1', 'confirm-down', 'n2', '--yes')).toMatchObject({ code: 0 });
  await failsOver(context, hosts, 'n2', since);
  await rejoins(hosts, 'n2');
});

test('without a remedy, the power returns and the host stays off', LONG, async (context) => {
  const hosts = await withoutRemedy(context);
  const since = Date.now();
  await hosts.lab.plugCords('n2');
  await failsOver(context, hosts, 'n2', since);
  await hosts.together('n1');
});

test('without a remedy, the power returns and the host boots', LONG, async (context) => {
  const hosts = await withoutRemedy(context);
  const since = Date.now();
  await rejoins(hosts, 'n2');
  await until(
    'web to run',
    async () => (await hosts.firstOn('n1', 'web', since)) ?? hosts.firstOn('n2', 'web', since),
    WITHIN,
  );
  await context.expect(hosts.witnessed('web')).resolves.toBeOneOf([['n2'], ['n2', 'n1']]);
});

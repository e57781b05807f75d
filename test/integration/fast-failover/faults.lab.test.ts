import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, test } from 'vitest';
import { followEvents } from '#test/lab/control.ts';
import { type Disturbance, restartBmc, stallDaemon, unplugLinks } from '#test/lab/disturbances.ts';
import { partition } from '#test/lab/faults.ts';
import { type Lab, labMissing } from '#test/lab/lab.ts';
import { SOCKET } from '#test/lab/picket.ts';
import { withContext } from '#test/runner/deadline.ts';
import type { Duel } from '../fencing/duel.ts';
import { powerOrders } from '../support/fence-fixture.ts';
import { FAST, failOver, ONLY_EVIDENCE, withCluster } from './fixture.ts';

const labTest = test.skipIf(await labMissing());

/** The time after a boot until a node acts on its peer's watchdog, and until it has reached its ping target. */
const SETTLE_MS = 8_000;
const DISTURBANCE_MS = 8_000;
/** Evidence takes two seconds, so the disturbances test it. The margin keeps a busy machine from reaching the deadtime. */
const WITH_MARGIN = { bmcWatchdog: true, heartbeat: `${FAST} deadtime="20s"` };
/** Allows only Picket's port, so the host sends neither echo replies nor ICMP errors to its peer. */
const FIREWALL = `table inet firewall {
  chain input {
    type filter hook input priority 0; policy drop;
    iifname "lo" accept
    ct state established accept
    udp dport 694 accept
    tcp dport 694 accept
  }
}
`;

async function rejoin(duel: Duel, loser: string): Promise<void> {
  await duel.heal({ loser, survivor: loser === 'n1' ? 'n2' : 'n1' });
  await duel.place({ a: 'n1', b: 'n2' });
}

/** Asserts that the disturbance of either node causes no verdict, no power command and no service restart. */
async function expectUndisturbed(duel: Duel, disturb: (node: string) => Promise<void>): Promise<void> {
  const { lab } = duel;
  const followed = await Promise.all(
    lab.nodes.map(async (node) => followEvents(await lab.inside(node, SOCKET))),
  );
  try {
    await sleep(SETTLE_MS);
    const runs = (await duel.runs()).length;
    for (const node of lab.nodes) {
      await disturb(node);
      await sleep(SETTLE_MS);
      await duel.together();
    }
    expect(followed.flatMap(({ seen }) => seen).filter(({ name }) => name === 'peer.dead')).toEqual([]);
    for (const node of lab.nodes) expect(await powerOrders(lab, node)).toEqual([]);
    expect(await duel.runs()).toHaveLength(runs);
  } finally {
    for (const events of followed) events.close();
  }
}

describe.concurrent('evidence', () => {
  labTest.each([
    { what: 'loses power', failure: 'powerOff', evidence: /power is off/, bmcs: {} },
    {
      what: 'loses power, with Redfish',
      failure: 'powerOff',
      evidence: /power is off/,
      bmcs: { redfish: true },
    },
    { what: 'crashes', failure: 'kill', evidence: /BMC timer/, bmcs: { bmcWatchdog: true } },
  ] as const)('either node is replaced early when it $what', ({ failure, evidence, bmcs }) =>
    withCluster({ ...ONLY_EVIDENCE, ...bmcs }, async (duel) => {
      for (const node of duel.lab.nodes) {
        await sleep(SETTLE_MS);
        expect(await failOver(duel, node, failure)).toMatch(evidence);
        await rejoin(duel, node);
      }
    }),
  );

  labTest('a crash without evidence is handled after the deadtime', () =>
    withCluster({}, async (duel) => {
      expect(await failOver(duel, 'n1', 'kill')).toBeUndefined();
    }),
  );
});

/** Some BMCs report off for a few seconds after a restart. */
const restartWithFalseOff: Disturbance = async (lab, node, ms) => {
  await lab.setFalseOff(node, 'always');
  await restartBmc(lab, node, ms / 2);
  await stallDaemon(lab, node, ms / 2);
  await lab.setFalseOff(node, 'never');
};

const stallBehindFirewall: Disturbance = async (lab, node, ms) => {
  expect(await lab.exec(node, ['nft', '-f', '-'], { input: FIREWALL })).toMatchObject({ code: 0 });
  const ping = ['ping', '-c', '1', '-W', '1', lab.address(node, 'lan0')];
  expect(await lab.exec(node === 'n1' ? 'n2' : 'n1', ping)).toMatchObject({ code: 1 });
  await stallDaemon(lab, node, ms);
};

describe.concurrent('false alarms', () => {
  labTest.each([
    { what: 'a stalled daemon', disturb: stallDaemon },
    { what: 'a stalled daemon behind a firewall that drops ping', disturb: stallBehindFirewall },
    { what: 'an outage of all links', disturb: unplugLinks },
    { what: 'a BMC restart', disturb: restartBmc },
    { what: 'a stalled daemon whose restarted BMC reports off', disturb: restartWithFalseOff },
  ])('$what causes no fence', ({ disturb }) =>
    withCluster(WITH_MARGIN, (duel) =>
      expectUndisturbed(duel, (node) => disturb(duel.lab, node, DISTURBANCE_MS)),
    ),
  );
});

labTest('flapping links cause no fence and few BMC logins', () =>
  withCluster(WITH_MARGIN, async (duel) => {
    const { lab } = duel;
    const flaps = 7;
    let before: number | undefined;
    await expectUndisturbed(duel, async () => {
      before ??= await lab.logins('n2');
      for (let flap = 0; flap < flaps; flap += 1) {
        await lab.setFaults(partition(['n1'], ['n2']));
        await sleep(2_000);
        await lab.setFaults([]);
        await sleep(1_000);
      }
    });
    // Three investigations per minute open two sessions each. The run can touch a second minute, and two device checks.
    const logins = (await lab.logins('n2')) - (before ?? 0);
    expect(logins).toBeGreaterThanOrEqual(2);
    expect(logins).toBeLessThanOrEqual(2 * 3 * 2 + 2);
  }),
);

/** Stalls that begin `at` ms after the cut. Without links, a stalled daemon is indistinguishable from a frozen host. */
const FREEZES: readonly (readonly { readonly node: string; readonly at: number; readonly ms: number }[])[] = [
  // A host wakes up while its peer fences it on the evidence of its watchdog.
  [{ node: 'n1', at: 0, ms: 2_200 }],
  [{ node: 'n2', at: 0, ms: 2_200 }],
  // Each host finds that its peer's watchdog is not fed.
  [
    { node: 'n1', at: 0, ms: 2_000 },
    { node: 'n2', at: 1_800, ms: 3_000 },
  ],
  [
    { node: 'n1', at: 0, ms: 2_500 },
    { node: 'n2', at: 0, ms: 2_500 },
  ],
  // The first node's turn begins while it is frozen, or while its peer is.
  [{ node: 'n1', at: 7_500, ms: 2_500 }],
  [{ node: 'n2', at: 7_500, ms: 2_500 }],
];

async function freeze(lab: Lab, { node, at, ms }: (typeof FREEZES)[number][number]): Promise<void> {
  await sleep(at);
  if (await lab.alive(node)) await stallDaemon(lab, node, ms);
}

labTest('exactly one node survives when all links are cut and hosts freeze', () =>
  withCluster({ bmcWatchdog: true, fenceDaemon: 'fence_loop_limit="0"' }, async (duel) => {
    const { lab } = duel;
    // A slow power-off leaves time for a second command.
    for (const node of lab.nodes) await lab.setSlow(node, { off: 2 });
    for (const freezes of FREEZES) {
      await sleep(SETTLE_MS);
      const what = JSON.stringify(freezes);
      const since = await lab.setFaults(partition(['n1'], ['n2']));
      const [{ survivor, loser }] = await Promise.all([
        duel.cut({}),
        ...freezes.map((one) => freeze(lab, one)),
      ]).catch((cause: unknown) => {
        throw withContext(what, cause);
      });
      await rejoin(duel, loser);
      expect(await powerOrders(lab, survivor, since), what).toEqual([]);
    }
  }),
);

/** The clusters and faults of random scenarios with `fast_failover`. */
import type { Millis } from '#src/base/ports.ts';
import type { Dice } from '#src/sim/random.ts';
import type { Action, Planned } from '#test/simulator/actions/action.ts';
import { BMC_WATCHDOG } from '#test/simulator/watchdog.ts';
import type { RandomCluster } from './cluster.ts';
import { type Invent, type Later, later, now, pair, soon } from './faults.ts';

/** A host that stalls for this long has crashed, because only a reset or the final repair ends the stall. */
const FOREVER: Millis = 3_600_000;

/** Enables the feature with a deadtime that is much longer than the evidence needs. Most nodes feed their BMCs. */
export function fastCluster(dice: Dice, cluster: RandomCluster): RandomCluster {
  const keepalive =
    cluster.nodes.length > 2 ? dice.pick([500, 1_000]) : dice.pick([300, 500, 500, 500, 1_000]);
  const deadtime = dice.pick([6_000, 10_000, 10_000, 15_000]);
  const times = `keepalive="${keepalive}ms" deadtime="${deadtime}ms" initdead="${deadtime + 5_000}ms"`;
  let xml = cluster.xml.replace(/keepalive=.* initdead="\w+"/, `fast_failover="yes" ${times}`);
  if (dice.chance(0.8) && !xml.includes('<bmc_timer'))
    xml = xml.replace('  <clusternodes>', '  <bmc_timer/>\n$&');
  if (dice.chance(0.25)) xml = withPdu(xml);
  // A watchdog in the BMC disables self-fencing. A few clusters combine them to verify that no node relies on the reset.
  if (dice.chance(0.15) && xml.includes('<method name="self"'))
    xml = xml.replace('<watchdog timeout', `<watchdog device="${BMC_WATCHDOG}" timeout`);
  return { ...cluster, xml, keepalive, deadtime };
}

/** Adds a PDU as the method after each BMC. */
function withPdu(xml: string): string {
  return xml
    .replaceAll(
      /<device name="bmc\d+" (action="\w+")\/><\/method>/g,
      '$&<method name="pdu"><device name="pdu" outlet="1/1" $1/></method>',
    )
    .replace(
      '  </fencedevices>',
      '    <fencedevice name="pdu" agent="fence_sim" passwd="outlets" timeout="10s"/>\n$&',
    );
}

/** Properties that last for the whole scenario: the clocks of the BMCs, and a node that lacks the feature at first. */
export function hardware(dice: Dice, { nodes }: RandomCluster): readonly Planned[] {
  const clocks = nodes.map(
    (node): Action => ({
      kind: 'watchdog-clock',
      node,
      tick: dice.pick([100, 100, 1_000]),
      drift: dice.pick([0, 0, 0.02, 0.1]),
      isFast: dice.chance(0.5),
    }),
  );
  const plan = clocks.map((what) => ({ at: 0, what }));
  if (dice.chance(0.8)) return plan;
  const node = dice.pick(nodes);
  return [
    ...plan,
    { at: 0, what: { kind: 'fast-failover', node, on: false } },
    { at: 60_000 + dice.below(140_000), what: { kind: 'fast-failover', node, on: true } },
  ];
}

/** A duration that is usually close to the time that the evidence needs, and sometimes longer than the deadtime. */
function briefly(dice: Dice, { deadtime }: RandomCluster): Millis {
  return 500 + 10 * dice.below(dice.chance(0.6) ? 400 : deadtime / 8);
}

/** A fault of one node, with its repair. */
type NodeFault = (dice: Dice, cluster: RandomCluster, node: number) => readonly Later[];

const powerLoss: NodeFault = (dice, _, node) => [
  ...now({ kind: 'power-off', node }),
  ...later(200 + soon(dice, 25_000), { kind: 'power-on', node }),
];

const pulledCords: NodeFault = (dice, _, node) => [
  ...now({ kind: 'device', node, mode: 'shares-power' }, { kind: 'power-off', node }),
  ...later(1_000 + dice.below(30_000), { kind: 'power-on', node }, { kind: 'device', node, mode: 'ok' }),
];

const crash: NodeFault = (_dice, _cluster, node) => now({ kind: 'pause', node, ms: FOREVER });
const pause: NodeFault = (dice, cluster, node) => now({ kind: 'pause', node, ms: briefly(dice, cluster) });
const stall: NodeFault = (dice, cluster, node) =>
  now({ kind: 'stop-daemon', node, ms: briefly(dice, cluster) });

const restart: NodeFault = (dice, _, node) =>
  now(dice.chance(0.5) ? { kind: 'restart-daemon', node } : { kind: 'kill-daemon', node, restart: true });

const linksDown: NodeFault = (dice, cluster, node) => [
  ...now({ kind: 'isolate', node }),
  ...later(briefly(dice, cluster), { kind: 'heal' }),
];

const flap: NodeFault = (dice, _, node) =>
  now({
    kind: 'flap',
    node,
    down: 500 + dice.below(2_000),
    up: 100 + dice.below(1_500),
    times: 2 + dice.below(8),
  });

const bmcRestart: NodeFault = (dice, _, node) =>
  now(
    { kind: 'device', node, mode: 'restarts', ms: 500 + soon(dice, 10_000) },
    { kind: 'watchdog-lost', node },
  );

const slowFeedings: NodeFault = (dice, _, node) => [
  ...now({ kind: 'watchdog-latency', node, ms: 200 + dice.below(3_000) }),
  ...later(2_000 + soon(dice, 30_000), { kind: 'watchdog-latency', node, ms: 0 }),
];

const slowIpmi: NodeFault = (dice, _, node) => [
  ...now({ kind: 'ipmi-latency', node, ms: dice.chance(0.5) ? FOREVER : 100 + dice.below(1_500) }),
  ...later(2_000 + soon(dice, 90_000), { kind: 'ipmi-latency', node, ms: 0 }),
];

const slowDevice: NodeFault = (dice, _, node) => [
  ...now({ kind: 'device', node, mode: dice.chance(0.8) ? 'late' : 'slow', ms: 500 + dice.below(4_000) }),
  ...later(20_000, { kind: 'device', node, mode: 'ok' }),
];

const DEATHS: readonly NodeFault[] = [powerLoss, powerLoss, powerLoss, pulledCords, crash, crash, crash];
const INTERRUPTIONS: readonly NodeFault[] = [pause, pause, pause, stall, stall, restart, linksDown, flap];
const BMC_FAULTS: readonly NodeFault[] = [bmcRestart, slowFeedings, slowIpmi, slowDevice];

function delayed(by: Millis, fault: readonly Later[]): readonly Later[] {
  return fault.map(({ after, what }) => ({ after: after + by, what }));
}

const single: Invent = (dice, cluster) =>
  dice.pick(dice.pick([DEATHS, DEATHS, INTERRUPTIONS, BMC_FAULTS]))(dice, cluster, dice.pick(cluster.nodes));

/** Up to five faults hit two nodes within a few seconds, often while the nodes cannot reach each other. */
const race: Invent = (dice, cluster) => {
  const nodes = pair(dice, cluster);
  const cut = [
    ...now({ kind: 'cut', from: nodes[0], to: nodes[1], oneWay: dice.chance(0.15) }),
    ...later(briefly(dice, cluster) + soon(dice, 20_000), { kind: 'heal' }),
  ];
  const faults = Array.from({ length: 1 + dice.below(4) }, () => {
    const kinds = dice.pick([DEATHS, INTERRUPTIONS, INTERRUPTIONS, INTERRUPTIONS, BMC_FAULTS, BMC_FAULTS]);
    return delayed(soon(dice, 5_000), dice.pick(kinds)(dice, cluster, dice.pick(nodes)));
  });
  return [...(dice.chance(0.6) ? delayed(soon(dice, 2_000), cut) : []), ...faults.flat()];
};

/** The nodes stall in turn, so that each has evidence against its peer while a slow power-off is in progress. */
const takeTurns: Invent = (dice, cluster) => {
  const [first, second] = pair(dice, cluster);
  const ms = 1_500 + dice.below(3_000);
  const delay = 500 + dice.below(4_000);
  const both = (mode: 'late' | 'ok'): readonly Action[] =>
    [first, second].map((node) => ({ kind: 'device', node, mode, ms: delay }));
  return [
    ...now(...both('late'), { kind: 'pause', node: first, ms }),
    ...(dice.chance(0.5) ? now({ kind: 'cut', from: first, to: second, oneWay: false }) : []),
    ...later(ms - 1_000 + dice.below(1_500), { kind: 'pause', node: second, ms: briefly(dice, cluster) }),
    ...later(20_000, { kind: 'heal' }, ...both('ok')),
  ];
};

/** A fault that produces or imitates evidence of a node's death. */
export const evidenceFault: Invent = (dice, cluster) =>
  dice.pick([single, single, single, race, race, race, takeTurns])(dice, cluster);

/** Finds the settings that would shorten a failover, by estimating its time with each of them. */
import type { FailureKind, Speedup } from '#src/api/types/fencing-status.ts';
import type { Millis } from '#src/base/ports.ts';
import { IPMI_DEVICE } from '#src/config/grammar/watchdog.ts';
import type { ClusterConfig, NodeConfig } from '#src/config/model.ts';
import { canReadTimer } from '#src/fencing/agents/device-list.ts';
import { compatibleDriver } from '#src/fencing/drivers/select.ts';
import type { NodeId } from '#src/membership/types.ts';
import { type FailoverInput, failoverTime } from './failover-times.ts';

/** A smaller gain is not worth a restart of the daemons. */
const LEAST_GAIN_MS: Millis = 500;

/** Each estimate assumes that the settings before it in the list have been changed too. */
export function speedups(now: FailoverInput): readonly Speedup[] {
  const { config } = now;
  const edit = (base: FailoverInput, changes: Partial<ClusterConfig>): FailoverInput => ({
    ...base,
    config: { ...base.config, ...changes },
  });
  const readable = edit(now, { nodes: config.nodes.map(withBuiltInAgent) });
  // A node that cannot feed a configured timer has a warning with the cause.
  const unfed = readable.config.nodes.filter(
    (node) => config.bmcTimer === undefined && canReadTimer(node) && !now.feedsBmc(node.id),
  );
  const fed: FailoverInput = {
    ...(unfed.length === 0 ? readable : edit(readable, { bmcTimer: { device: IPMI_DEVICE } })),
    feedsBmc: (node) => now.feedsBmc(node) || unfed.some(({ id }) => id === node),
  };
  const external = config.nodes.filter(
    (node) => !canReadTimer(node) && canReadTimer(withBuiltInAgent(node)) && fed.feedsBmc(node.id),
  );
  return [
    ...gain('built-in-agent', 'kernel-crash', external, now, fed),
    ...gain('bmc-watchdog', 'kernel-crash', unfed, now, fed),
  ];
}

function withBuiltInAgent(node: NodeConfig): NodeConfig {
  const fence = node.fence.map((method) => ({
    ...method,
    devices: method.devices.map((device) => {
      const driver = compatibleDriver(device.agent);
      return driver?.readWatchdog === undefined ? device : { ...device, agent: driver.agent };
    }),
  }));
  return { ...node, fence };
}

function gain(
  change: Speedup['change'],
  failure: FailureKind,
  candidates: readonly NodeConfig[],
  before: FailoverInput,
  after: FailoverInput,
): readonly Speedup[] {
  const total = (input: FailoverInput, id: NodeId): Millis => {
    const node = input.config.nodes.find((one) => one.id === id);
    return (node && failoverTime(input, node, failure)?.total) ?? 0;
  };
  const gains = candidates
    .map(({ id, name }) => ({ name, from: total(before, id), to: total(after, id) }))
    .filter(({ from, to }) => from - to >= LEAST_GAIN_MS);
  const [slowest] = gains.toSorted((a, b) => b.from - a.from);
  if (slowest === undefined) return [];
  return [{ change, failure, nodes: gains.map(({ name }) => name), from: slowest.from, to: slowest.to }];
}

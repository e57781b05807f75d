/** Warns while the network model has no reading, because the checks that depend on it then keep their last results. */
import type { Millis } from '#src/base/ports.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import type { Monitor } from '#src/cluster/base/monitor.ts';
import type { GuestNetworks } from '#src/cluster/base/node-deps.ts';
import { condition } from '#src/conditions/catalog.ts';

/** One or two readings may time out on a busy host. */
const TOLERATED_MS: Millis = 20_000;

/** It needs no timer, because own-warnings.ts reads the warnings periodically. */
export function createInterfaceWatch(deps: NodeContext, guests: GuestNetworks): Monitor {
  const { clock, config, ports } = deps;
  let warnsAt: Millis | undefined;
  let hasBond = false;
  const isNeeded = (): boolean =>
    guests.known().some(({ interfaces }) => interfaces.length > 0) ||
    config().health.some(({ kind }) => kind === 'carrier');
  return {
    warnings() {
      hasBond = ports.network.current()?.some(({ kind }) => kind === 'bond') ?? hasBond;
      warnsAt = ports.network.current() === undefined ? (warnsAt ?? clock.now() + TOLERATED_MS) : undefined;
      if (warnsAt === undefined || clock.now() < warnsAt || !(hasBond || isNeeded())) return [];
      return [condition('network.unknown', { node: deps.nodeName(deps.self) })];
    },
  };
}

/** Chooses the method with which the fence of a lost node begins. */
import type { Clock } from '#src/base/ports.ts';
import type { FenceMethod } from '#src/config/model.ts';
import { outagesOf } from '#src/fencing/agents/outages.ts';

/**
 * If a device of the first method is silent, moves the first method that works to the front. Devices are checked when
 * their node is late, so a BMC that lost power with its host is already known to be silent. Waiting for its timeout again
 * would delay the failover, and would cost this node its turn in a two-node race.
 */
export function responsiveFirst(
  clock: Clock,
  methods: readonly FenceMethod[],
  node: string,
): readonly FenceMethod[] {
  const results = ({ devices }: FenceMethod): readonly string[] =>
    devices.map((device) => outagesOf(clock, device, node).lastResult());
  if (methods[0] === undefined || !results(methods[0]).includes('silent')) return methods;
  const working = methods.filter((method) => results(method).every((result) => result === 'ok'));
  // Another protocol of the silent BMC may only appear to work, because its own check has not timed out yet.
  const isTrusted = ({ devices }: FenceMethod): boolean =>
    devices.every((device) => outagesOf(clock, device, node).trust() === 'trusted');
  const first = working.find(isTrusted) ?? working[0];
  return first === undefined ? methods : [first, ...methods.filter((method) => method !== first)];
}

/** The part of the catalog of warnings that the inspection of a host raises (preflight/host-problems.ts). */
import { advise, joined } from './advise.ts';
import { conditionText, type Step } from './step.ts';
import type { Condition, Named, Wording } from './types.ts';

/** The steps run in sequence on one node. */
function render({ node, cause, steps }: Named<'node' | 'cause'> & { steps: readonly Step[] }): Wording {
  const { on, condition } = steps[0] ?? {};
  const when = condition === undefined ? '' : `${conditionText(condition)}, `;
  const commands = joined(
    steps.map((step) => advise`${step}`),
    ' && ',
  );
  return {
    summary: `${node}: ${cause}`,
    remedies:
      steps.length === 0 ? [] : [advise`${when}run${on === undefined ? '' : ` on ${on}`}: ${commands}`],
  };
}

/** `affects` is `failover` if the fault may prevent the node from taking over a service. */
export const HOST_FAULTS = {
  'check.unavailable': { area: 'daemon', affects: 'failover', render },
  'daemon.not-enabled': { area: 'daemon', affects: 'other', render },
  'disk.read-only': { area: 'disk', affects: 'failover', render },
  'drbd.disconnected': { area: 'storage', affects: 'failover', render },
  'drbd.disk-unusable': { area: 'storage', affects: 'failover', render },
  'drbd.io-suspended': { area: 'storage', affects: 'failover', render },
  'drbd.sector-size': { area: 'storage', affects: 'failover', render },
  'host.check-failed': { area: 'cluster.xml', affects: 'failover', render },
  'key.unusable': { area: 'key file', affects: 'other', render },
  'node.has-errors': { area: 'daemon', affects: 'other', render },
  'service.stray': { area: 'services', affects: 'other', render },
  'volume.size-differs': { area: 'storage', affects: 'failover', render },
} as const;

export type HostFaultCode = keyof typeof HOST_FAULTS;

export function mayPreventFailover({ code = '' }: Partial<Pick<Condition, 'code'>>): boolean {
  return Object.hasOwn(HOST_FAULTS, code) && HOST_FAULTS[code as HostFaultCode].affects === 'failover';
}

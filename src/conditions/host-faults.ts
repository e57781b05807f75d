/** The part of the catalog of warnings that the inspection of a host raises (preflight/host-problems.ts). */
import { advise, joined } from './advise.ts';
import { conditionText, type Step } from './step.ts';
import type { Area, Condition, Named, Wording } from './types.ts';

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
function fault(area: Area, affects: 'failover' | 'other', meaning: string) {
  return { area, affects, meaning, render };
}

export const HOST_FAULTS = {
  'check.unavailable': fault(
    'daemon',
    'failover',
    'A check timed out or failed. In `picket doctor`, also a check that was not permitted or needs a newer daemon.',
  ),
  'daemon.not-enabled': fault('daemon', 'other', 'picketd is not enabled at boot.'),
  'disk.read-only': fault('disk', 'failover', 'The file system of the state directory is read-only.'),
  'drbd.disconnected': fault('storage', 'failover', 'A DRBD resource is not connected to a peer.'),
  'drbd.disk-unusable': fault('storage', 'failover', 'A DRBD disk is not up to date, or has failed.'),
  'drbd.io-suspended': fault(
    'storage',
    'failover',
    'The I/O of a DRBD resource is suspended. `picket doctor` reports this as `drbd.suspended`.',
  ),
  'drbd.sector-size': fault(
    'storage',
    'failover',
    'The backing disks of a DRBD resource have different sector sizes.',
  ),
  'host.check-failed': fault(
    'cluster.xml',
    'failover',
    'cluster.xml, or a host, fails a check of `picket check`.',
  ),
  'key.unusable': fault(
    'key file',
    'other',
    'The key file is missing, invalid, or differs from the key in use.',
  ),
  'node.has-errors': fault(
    'daemon',
    'other',
    'The status of another member has an error, and this status would otherwise be OK.',
  ),
  'service.stray': fault('services', 'other', 'A service is active on a node that does not own it.'),
  'volume.size-differs': fault(
    'storage',
    'failover',
    'A shared volume is smaller on one node than on another.',
  ),
} as const;

export type HostFaultCode = keyof typeof HOST_FAULTS;

export function mayPreventFailover({ code = '' }: Partial<Pick<Condition, 'code'>>): boolean {
  return Object.hasOwn(HOST_FAULTS, code) && HOST_FAULTS[code as HostFaultCode].affects === 'failover';
}

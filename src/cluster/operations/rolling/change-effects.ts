/** The fence devices and the running services that a change of cluster.xml affects. */
import { sameJson } from '#src/base/json.ts';
import { nodeChanges } from '#src/cluster/config/restart-parts.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import type { ClusterConfig, NodeConfig } from '#src/config/model.ts';
import { mayRunOn } from '#src/config/services/may-run.ts';
import { fenceDevices, type ListedDevice } from '#src/fencing/agents/device-list.ts';
import type { Ledger } from '#src/membership/types.ts';

/**
 * The added and changed fence devices, for each node that has any. `picket node add` tests those of a new node itself,
 * because the members do not have their passwords yet.
 */
export function changedDevices(
  active: ClusterConfig,
  next: ClusterConfig,
): readonly { readonly target: NodeConfig; readonly devices: readonly ListedDevice[] }[] {
  return nodeChanges(next, active).kept.flatMap((target) => {
    const before = active.nodes.filter(({ id }) => id === target.id).flatMap(fenceDevices);
    const devices = fenceDevices(target).filter(
      ({ device }) => !before.some((old) => sameJson(old.device, device)),
    );
    return devices.length === 0 ? [] : [{ target, devices }];
  });
}

/** Describes each running service that would stop, because it gets a dependency on a disabled service. */
export function stoppedDependents(
  active: ClusterConfig,
  next: ClusterConfig,
  ledger: Ledger,
): readonly string[] {
  const isDisabled = (id: string): boolean =>
    active.services.some((one) => one.id === id)
      ? serviceEntry(ledger, id)?.state === 'disabled'
      : next.services.some((one) => one.id === id && !one.autostart);
  return next.services
    .filter(({ id, dependMode }) => dependMode === 'hard' && serviceEntry(ledger, id)?.state === 'started')
    .flatMap(({ id, depend }) =>
      depend
        .filter(isDisabled)
        .map((other) => `${id} will be stopped, because it depends on ${other}, which is disabled`),
    );
}

/** Describes each service that runs on a removed node and is restricted to it. */
export function strandedServices(
  active: ClusterConfig,
  next: ClusterConfig,
  ledger: Ledger,
): readonly string[] {
  const { removed } = nodeChanges(active, next);
  return next.services
    .filter((service) => removed.some(({ id }) => id === serviceEntry(ledger, service.id)?.owner))
    .filter((service) => !next.nodes.some(({ id }) => mayRunOn(service, next, id)))
    .map(({ id }) => `${id} will be stopped, because its failover domain contains no remaining node`);
}

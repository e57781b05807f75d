/** Derives the facts for the failover readiness that would hold after a change of cluster.xml. */
import type { ConfigPreview } from '#src/api/types/config-results.ts';
import type { MemberPreview } from '#src/cluster/base/call-schemas.ts';
import { nodeChanges } from '#src/cluster/config/restart-parts.ts';
import { DEVICES, type DeviceFault, deviceFaults } from '#src/cluster/ledger/device-records.ts';
import { FITNESS, fitnessOf } from '#src/cluster/ledger/fitness-records.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import type { ClusterConfig, NodeConfig } from '#src/config/model.ts';
import { mayRunOn } from '#src/config/services/may-run.ts';
import { fenceDevices } from '#src/fencing/agents/device-list.ts';
import { newEntry } from '#src/resources/rules/service-record.ts';
import type { VerdictInput } from './verdict.ts';

/** Replaces the members' records in a copy of the ledger with the results of their tests. */
export function afterChange(
  now: VerdictInput,
  config: ClusterConfig,
  answers: readonly (MemberPreview & { readonly from: NodeConfig })[],
  fencing: ConfigPreview['fencing'],
): VerdictInput {
  const members = now.view.members.filter(({ id }) => config.nodes.some((node) => node.id === id));
  const ledger = new Map(now.ledger);
  const put = (key: string, value: unknown): void => {
    ledger.set(key, { key, value, stamp: { epoch: now.view.epoch, version: 0 } });
  };
  const faultsOf = ({ id, name }: NodeConfig): readonly DeviceFault[] => {
    const tested = fencing.filter(({ from }) => from === name);
    const isKept = ({ node, device }: DeviceFault): boolean =>
      config.nodes.some(
        (one) => one.name === node && fenceDevices(one).some(({ label }) => label === device),
      ) && !tested.some((one) => one.node === node && one.device === device);
    return [
      ...(id === now.self ? now.devices.faults : deviceFaults(now.ledger, id)).filter(isKept),
      ...tested
        .filter(({ ok }) => !ok)
        .map(({ node, device, result: why }) => ({ node, device, why, since: 0 })),
    ];
  };
  for (const { from, fitness } of answers) {
    put(FITNESS.key(from.id), fitness);
    put(DEVICES.key(from.id), { faults: faultsOf(from) });
  }
  // A service that is added or loses its node is assumed to run on the first member that can start it.
  const { removed } = nodeChanges(now.config, config);
  for (const service of config.services) {
    const isAdded = service.autostart && !now.config.services.some(({ id }) => id === service.id);
    if (!isAdded && !removed.some(({ id }) => id === serviceEntry(ledger, service.id)?.owner)) continue;
    const owner = members.find(
      ({ id, incarnation }) =>
        mayRunOn(service, config, id) && !(service.id in fitnessOf(ledger, id, incarnation.boot)),
    );
    if (owner !== undefined) put(service.id, { ...newEntry(service, 0), state: 'started', owner: owner.id });
  }
  return {
    ...now,
    config,
    ledger,
    view: { ...now.view, members },
    devices: {
      faults: deviceFaults(ledger, now.self),
      wasChecked: (node, label) =>
        fencing.some((one) => one.node === node && one.device === label) ||
        now.devices.wasChecked(node, label),
    },
    withoutWitness: members
      .map(({ id }) => id)
      .filter(
        (id) => !(answers.find(({ from }) => from.id === id)?.witness ?? !now.withoutWitness.includes(id)),
      ),
    // The result stays open if a member did not answer.
    isEarly: answers.length < members.length,
  };
}

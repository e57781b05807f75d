/** Decides when the other nodes' fence devices are checked outside their schedule, and publishes the results. */
import type { NodeContext } from '#src/cluster/base/context.ts';
import type { Monitor } from '#src/cluster/base/monitor.ts';
import { createDeviceWatch, type DeviceWatch } from '#src/cluster/fence-devices/device-watch.ts';
import { markingLatePeers } from '#src/cluster/fence-devices/late-peers.ts';
import { testsByFence } from '#src/cluster/fence-devices/tests-by-fence.ts';
import { DEVICES, deviceFaults } from '#src/cluster/ledger/device-records.ts';
import { awaitsFence } from '#src/cluster/ledger/records.ts';
import type { AgentCatalog } from '#src/fencing/agents/catalog.ts';
import type { NodeId } from '#src/membership/types.ts';

/** `refresh` also waits briefly until the results are in the ledger. */
export interface DeviceMonitor extends DeviceWatch, Omit<Monitor, keyof DeviceWatch> {
  /** Whether this node would fence that member if it were lost. Undefined while there is no view. */
  wouldFence(node: NodeId): boolean | undefined;
  /** Checks whether a peer could be fenced, as soon as it is late or DRBD has lost it. */
  suspect(peer: NodeId): void;
}

export function createDeviceMonitor(deps: NodeContext & { readonly catalog: AgentCatalog }): DeviceMonitor {
  const { self, config, membership, ledger, epoch, nodeName } = deps;
  const lost = new Set<NodeId>();
  const devices = createDeviceWatch({
    ...deps,
    ports: markingLatePeers(deps, deps.ports),
    // Without a view, this node fences no other node, and a faulty device may be why it cannot power one on.
    beingFenced: (node) => epoch() !== undefined && awaitsFence(ledger(), node),
    alive(node) {
      const { state, incarnation } = membership().peer(node) ?? {};
      return state === 'up' ? incarnation && `${incarnation.boot}/${incarnation.count}` : undefined;
    },
    recordedFaults: () => deviceFaults(ledger(), self),
    changed: () => published.update(),
  });
  const published = deps.publisher.add(DEVICES, () => {
    const faults = devices.faults();
    return faults && { faults, slowMs: devices.slowMs(), latencies: devices.latencies() };
  });

  function suspect(peer: NodeId): void {
    const { agreement } = membership();
    const view = agreement.activeView;
    if (view === undefined || membership().held(peer) !== undefined) return;
    // The devices would be used by the coordinator, or by its successor if the coordinator is the late node.
    if (!agreement.isCoordinator && view.epoch.proposer !== peer) return;
    // A BMC has few sessions, so only the member that would propose the next view keeps any open.
    const successor = Math.min(...view.members.map(({ id }) => id).filter((id) => id !== peer));
    devices.checkNow(nodeName(peer), agreement.isCoordinator || successor === self);
  }

  return {
    ...devices,
    reloaded: devices.start,
    follow() {
      // A device that has just fenced a node works, so its recorded faults are out of date.
      for (const node of config().nodes) {
        if (awaitsFence(ledger(), node.id)) lost.add(node.id);
        else if (lost.delete(node.id)) devices.tried(node.name, testsByFence(node, self, ledger()));
      }
    },
    peerChanged({ id, to }) {
      if (to === 'late') suspect(id);
      if (to === 'up') devices.checkOpen(nodeName(id));
    },
    suspect,
    wouldFence(node) {
      const view = membership().agreement.activeView;
      if (view === undefined) return undefined;
      const others = view.members.map(({ id }) => id).filter((id) => id !== node);
      const fencer = view.epoch.proposer === node ? Math.min(...others) : view.epoch.proposer;
      return others.length < view.members.length && fencer === self;
    },
    async refresh(limit) {
      const silent = await devices.refresh(limit);
      await published.flush();
      return silent;
    },
  };
}

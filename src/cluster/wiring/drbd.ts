/** Creates the controller for DRBD's calls from the parts of a node. */
import type { Millis } from '#src/base/ports.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import type { NodeDeps } from '#src/cluster/base/node-deps.ts';
import type { DrbdContext } from '#src/cluster/drbd/context.ts';
import { createDrbdController, type DrbdController } from '#src/cluster/drbd/controller.ts';
import { doubtedDevices } from '#src/cluster/fence-devices/doubted-devices.ts';
import { markingLatePeers } from '#src/cluster/fence-devices/late-peers.ts';
import type { FenceTimes } from '#src/cluster/fencing/fence-times.ts';
import { faultText, lacksCarrier } from '#src/cluster/ledger/network-records.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import type { QuorumController } from '#src/cluster/quorum/controller.ts';
import { keepsPower } from '#src/config/fencing/storage-agents.ts';
import { readPower, readsOn } from '#src/fencing/power-state.ts';
import { canMoveExternally } from '#src/resources/migratable.ts';
import type { LocalServices } from '#src/resources/node/local-types.ts';
import type { Watches } from './monitors.ts';

/** Longest wait for a fence device that an operator's decision depends on. */
const POWER_READ_TIMEOUT_MS: Millis = 5_000;

export interface DrbdWiring extends NodeContext, Pick<DrbdContext, 'operators' | 'waiver' | 'forward'> {
  readonly node: NodeDeps;
  readonly local: LocalServices;
  readonly fenceTimes: FenceTimes;
  readonly quorum: () => QuorumController;
  readonly watches: () => Watches;
  readonly changeWithin: (longest: Millis) => Promise<void>;
}

export function wireDrbd(parts: DrbdWiring): DrbdController {
  const { node, ledger } = parts;
  const ports = markingLatePeers(parts, parts.ports);
  const { catalog, runDirectory } = node;
  const known: DrbdContext['known'] = () => parts.local.prerequisites.known('drbd');
  const ending = new AbortController();
  const cancel = ending.signal;
  const context: DrbdContext = {
    ...parts,
    self: node.self,
    known,
    isConfigured: (resource) => known().some(({ name }) => name === resource),
    fencedAt: parts.fenceTimes.of,
    ask: (...question) => parts.rpc().ask(...question),
    drbd: node.drbd,
    isGuest: (service) => canMoveExternally(service, node.agents),
    stallsChanged: () => parts.watches().prerequisitesChanged(),
    inSyncPath: node.inSyncPath,
    survivalPath: node.survivalPath,
    formerHolders: (epoch) => parts.quorum().formerHolders(epoch),
    quorum: () => parts.quorum().now(),
    hasTimedOut: (id) => parts.quorum().hasTimedOut(id),
    overdueAt: () => parts.quorum().watchdog?.overdueAt(),
    async cutOff() {
      const { sign } = await parts.quorum().cutOff();
      const isLocal = (id: string): boolean => serviceEntry(ledger(), id)?.owner === node.self.id;
      const networks = parts.watches().networks();
      const down = networks.find((network) => lacksCarrier(network) && network.services.some(isLocal));
      return down === undefined ? sign : faultText(down);
    },
    power: () => parts.watches().powerUp,
    checkDevices: () => void parts.watches().devices.refresh(POWER_READ_TIMEOUT_MS),
    suspect: (id) => parts.watches().devices.suspect(id),
    powerOff: async (target) => {
      const doubted = doubtedDevices(parts.config().nodes, ledger(), target);
      const switched = { ...target, fence: target.fence.filter((method) => !keepsPower(method)) };
      const liveness = parts.watches().liveness.of(target.id);
      const power = await readPower({ ...ports, catalog }, switched, cancel, doubted, liveness);
      return power.is === 'off' ? power.proof : undefined;
    },
    hasPower: async (target) => {
      const signs = [readsOn(ports, target, POWER_READ_TIMEOUT_MS), parts.watches().hosts.ask(target.id)];
      return (await Promise.all(signs)).some((sign) => sign !== undefined);
    },
    readsOn: async (target) => (await readsOn(ports, target, POWER_READ_TIMEOUT_MS)) !== undefined,
    nextChange: parts.changeWithin,
    files: ports.files,
    runDirectory,
    cancel,
  };
  return createDrbdController(context, () => ending.abort());
}

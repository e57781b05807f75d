/** Creates the controller for DRBD's calls from the parts of a node. */

import type { ClusterRpc } from '#src/cluster/base/cluster-rpc.ts';
import type { NodeDeps } from '#src/cluster/base/node-deps.ts';
import {
  createDrbdController,
  type DrbdController,
  type DrbdControllerDeps,
} from '#src/cluster/drbd/controller.ts';
import { doubtedDevices } from '#src/cluster/fence-devices/doubted-devices.ts';
import { faultText, isDown } from '#src/cluster/ledger/network-records.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import type { QuorumController } from '#src/cluster/quorum/controller.ts';
import { keepsPower } from '#src/config/fencing/storage-agents.ts';
import { readPower, readsOn } from '#src/fencing/power-state.ts';
import type { Millis } from '#src/host/ports.ts';
import type { ServicePrerequisites } from '#src/resources/node/local-types.ts';
import type { Watches } from './monitors.ts';

/** Longest wait for a fence device that an operator's decision depends on. */
const POWER_READ_TIMEOUT_MS: Millis = 5_000;

export interface DrbdWiring
  extends Pick<
    DrbdControllerDeps,
    'config' | 'membership' | 'operators' | 'forward' | 'fenceTimes' | 'clock' | 'log' | 'emit'
  > {
  readonly node: Pick<
    NodeDeps,
    'self' | 'incarnation' | 'drbd' | 'ports' | 'catalog' | 'runDirectory' | 'inSyncPath'
  >;
  readonly prerequisites: Pick<ServicePrerequisites, 'known' | 'unready'>;
  readonly rpc: () => Pick<ClusterRpc, 'ask' | 'sendReport'>;
  readonly quorum: () => QuorumController;
  readonly watches: () => Watches;
  readonly changeWithin: (longest: Millis) => Promise<void>;
}

export function wireDrbd(parts: DrbdWiring): DrbdController {
  const { node, log } = parts;
  const { ports, catalog, runDirectory } = node;
  return createDrbdController({
    ...parts,
    self: node.self,
    known: () => parts.prerequisites.known('drbd'),
    unready: () => parts.prerequisites.unready(),
    ask: (...question) => parts.rpc().ask(...question),
    sendReport: (report) => parts.rpc().sendReport(report),
    boot: node.incarnation.boot,
    drbd: node.drbd,
    inSyncPath: node.inSyncPath,
    quorum: () => parts.quorum().now(),
    async cutOff() {
      const { sign } = await parts.quorum().cutOff();
      const { ledger } = parts.membership().agreement;
      const isLocal = (id: string): boolean => serviceEntry(ledger, id)?.owner === node.self.id;
      const networks = parts.watches().networks();
      const down = networks.find((network) => isDown(network) && network.services.some(isLocal));
      return down === undefined ? sign : faultText(down);
    },
    checkDevices: () => void parts.watches().devices.refresh(POWER_READ_TIMEOUT_MS),
    suspect: (id) => parts.watches().devices.suspect(id),
    powerOff: async (target, cancel) => {
      const doubted = doubtedDevices(parts.config().nodes, parts.membership().agreement.ledger, target);
      const switched = { ...target, fence: target.fence.filter((method) => !keepsPower(method)) };
      const liveness = parts.watches().liveness.of(target.id);
      const power = await readPower({ ...ports, log, catalog }, switched, cancel, doubted, liveness);
      return power.is === 'off' ? power.proof : undefined;
    },
    hasPower: async (target) => {
      const signs = [
        readsOn({ ...ports, log }, target, POWER_READ_TIMEOUT_MS),
        parts.watches().hosts.ask(target.id),
      ];
      return (await Promise.all(signs)).some((sign) => sign !== undefined);
    },
    readsOn: async (target) =>
      (await readsOn({ ...ports, log }, target, POWER_READ_TIMEOUT_MS)) !== undefined,
    nextChange: parts.changeWithin,
    files: ports.files,
    runDirectory,
  });
}

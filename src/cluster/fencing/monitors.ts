/** Constructs the monitors of fence devices and of missing nodes. wiring/monitors.ts drives them. */

import type { NodeContext } from '#src/cluster/base/context.ts';
import type { NodeDeps } from '#src/cluster/base/node-deps.ts';
import { createFenceTests, type FenceTests } from '#src/cluster/fence-devices/fence-tests.ts';
import {
  createUnfenceController,
  type UnfenceController,
} from '#src/cluster/fence-devices/unfence-controller.ts';
import { createUnfenceNotes } from '#src/cluster/fence-devices/unfence-note.ts';
import { awaitsFence } from '#src/cluster/ledger/records.ts';
import { bmcTimerReader } from '#src/fencing/bmc-watchdog.ts';
import { nodeRecord } from '#src/membership/ledger.ts';
import type { NodeId } from '#src/membership/types.ts';
import { confirmedCommands } from './confirmed-commands.ts';
import { createDeviceMonitor, type DeviceMonitor } from './device-monitor.ts';
import { createEvidenceWatch, type EvidenceWatch } from './evidence-watch.ts';
import { createHostWatch, type HostWatch } from './host-watch.ts';
import { createLifeSign, type LifeSign } from './life-sign.ts';
import { createLivenessChecks, type LivenessChecks } from './liveness.ts';
import { createLoopGuard, type LoopGuard } from './loop-guard.ts';
import { createPowerUp, type PowerUp, type PowerUpDeps } from './power-up.ts';
import { silenceOf } from './race-weights.ts';

export interface FencingMonitorsDeps extends NodeContext, Pick<PowerUpDeps, 'coordinator' | 'operators'> {
  readonly node: NodeDeps;
  readonly quorate: () => boolean;
  /** See QuorumController.mayAct. */
  readonly mayAct: () => boolean;
  readonly hasWitnessVote: () => boolean;
  readonly unfenceChanged: () => void;
}

export interface FencingMonitors {
  readonly devices: DeviceMonitor;
  readonly tests: FenceTests;
  readonly unfence: UnfenceController;
  readonly loops: LoopGuard;
  readonly hosts: HostWatch;
  readonly liveness: LivenessChecks;
  readonly evidence: EvidenceWatch;
  readonly powerUp: PowerUp;
  readonly lifeSign: LifeSign;
}

export function createFencingMonitors(deps: FencingMonitorsDeps): FencingMonitors {
  const { self, node, config, membership, ledger, epoch, ports } = deps;
  const { catalog, dmiDirectory, runDirectory } = node;
  const agents = { ...ports, catalog };
  const confirmed = (): Promise<void> | undefined => membership().stallCheck.confirmed();
  const isHeard = (id: NodeId): boolean =>
    (membership().peer(id)?.silentFor ?? Infinity) < config().heartbeat.deadtime;
  const devices = createDeviceMonitor({ ...deps, catalog });
  const hosts = createHostWatch({
    ...deps,
    commands: ports.commands,
    areAllUp: () =>
      membership()
        .peers()
        .every(({ state }) => state === 'up'),
    // Nothing waits for the power state of a node that has left or was fenced.
    isMissed: (id) => !isHeard(id) && (epoch() === undefined || awaitsFence(ledger(), id)),
  });
  const liveness = createLivenessChecks({
    ...deps,
    isSuspect: (id) =>
      (membership().peer(id)?.state !== 'up' || evidence.isInvestigating(id)) &&
      (nodeRecord(ledger(), id).standing === 'member' || awaitsFence(ledger(), id)),
    ping: hosts.ask,
    contradicted: devices.contradicted,
  });
  const readTimer = node.readBmcTimer ?? bmcTimerReader(ports);
  const evidence: EvidenceWatch = createEvidenceWatch({
    ...deps,
    ports: agents,
    readTimer,
    liveness,
    devices,
  });
  return {
    devices,
    hosts,
    liveness,
    evidence,
    tests: createFenceTests({ ...deps, catalog, dmiDirectory, tried: devices.tried }),
    loops: createLoopGuard(deps),
    powerUp: createPowerUp({
      ...deps,
      incarnation: node.incarnation,
      agents,
      isHeard,
      liveness: liveness.of,
      ping: hosts.ask,
    }),
    unfence: createUnfenceController({
      ...deps,
      nodeName: deps.nodeName(self),
      devices: () => config().nodes.find(({ id }) => id === self)?.unfence ?? [],
      mayRun: () => epoch() !== undefined && deps.quorate(),
      ports: { ...agents, commands: confirmedCommands(ports.commands, confirmed), confirmed },
      notes: createUnfenceNotes(ports.files, `${runDirectory}/unfence.json`, ports.log),
      changed: deps.unfenceChanged,
    }),
    lifeSign: createLifeSign({
      ...deps,
      files: ports.files,
      path: `${runDirectory}/alive`,
      mayAct: () => epoch() !== undefined && deps.mayAct(),
      silence: () => silenceOf(config().heartbeat),
    }),
  };
}

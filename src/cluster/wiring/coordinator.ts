/** Creates the coordinator's parts for one view: services and fencing, operator commands, and configuration. */

import { type CommandDispatcher, createCommandDispatcher } from '#src/cluster/commands/dispatcher.ts';
import {
  type Coordinator,
  type CoordinatorDeps,
  createCoordinator,
} from '#src/cluster/coordinator/coordinator.ts';
import { createSilentNetworks } from '#src/cluster/coordinator/silent-networks.ts';
import { doubtedDevices } from '#src/cluster/fence-devices/doubted-devices.ts';
import { confirmedCommands } from '#src/cluster/fencing/confirmed-commands.ts';
import { findFalseFence } from '#src/cluster/fencing/false-fence.ts';
import { createDirectiveCounter } from '#src/cluster/ledger/directive-effects.ts';
import { withForeignFields } from '#src/cluster/ledger/kept-fields.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { bmcTimerReader } from '#src/fencing/bmc-watchdog.ts';
import type { FenceRequest } from '#src/fencing/fence-types.ts';
import { startFence } from '#src/fencing/fencer.ts';
import { powerOnWith } from '#src/fencing/one-round.ts';
import { showEpoch } from '#src/membership/epoch.ts';
import { nodeRecord } from '#src/membership/ledger.ts';
import type { Membership } from '#src/membership/membership.ts';
import type { Ledger, NodeId, View } from '#src/membership/types.ts';
import type { Merged } from './merge.ts';
import type { NodeParts } from './node-parts.ts';

export interface ViewStart {
  readonly merged: Merged;
  readonly ledgerBeforeDoubt: Ledger | undefined;
  /** Called when the ledger that all members have stored has changed. */
  readonly changed: () => void;
}

export function coordinate(
  view: View,
  parts: NodeParts,
  { merged, ledgerBeforeDoubt, changed }: ViewStart,
): { readonly coordinator: Coordinator; readonly serviceCommands: CommandDispatcher } {
  const { membership, quorum, configManager, rpc, config } = parts;
  const self = parts.node.self.id;
  const { ports, log, catalog } = parts.node;
  const { agreement } = membership;
  const place = `${showEpoch(view.epoch)}@${ports.clock.wall()}`;
  const members = view.members.map(({ id }) => id);
  const counted = createDirectiveCounter(agreement.ledger, members, place);
  const submit: CoordinatorDeps['submit'] = (values, ordered) =>
    agreement.replicate(counted(withForeignFields(agreement.ledger, values), ordered));
  const confirmed = (): Promise<void> | undefined => membership.stallCheck.confirmed();
  const commands = confirmedCommands(ports.commands, confirmed);
  const fencerPorts = { ...ports, commands, confirmed, log, catalog };
  /**
   * Adds the checks that verify a device's report that the target is off. They read the current ledger, because a
   * device can become distrusted during the fence.
   */
  const withEvidence = (request: FenceRequest): FenceRequest => ({
    ...request,
    liveness: parts.watches.liveness.of(request.target.id),
    doubted(device) {
      const { nodes } = config();
      const target = nodes.find(({ id }) => id === request.target.id);
      return target !== undefined && doubtedDevices(nodes, agreement.ledger, target)(device);
    },
  });
  const configCoordinator = configManager.lead(view, {
    services: () => coordinator.services,
    submit,
    quorate: () => quorum.verdict(view).quorate,
  });
  const coordinator: Coordinator = createCoordinator({
    self,
    view,
    config,
    log,
    changed,
    configuration: configCoordinator,
    ledger: agreement.ledger,
    currentLedger: () => agreement.ledger,
    ledgerBeforeDoubt,
    ledgerBeforeReports: merged.before,
    doubts: merged.doubts,
    membership,
    quorum,
    rpc,
    agents: parts.node.agents,
    submit,
    perform: async (node, service, operation, target) => {
      // The service's resources may not have been released yet, even for a restart in place.
      if (operation === 'start') await configCoordinator.cleared(service);
      const recovery = operation === 'start' ? parts.lockspaces.beforeStart(service) : undefined;
      if (recovery !== undefined) await recovery;
      return rpc.order(view, node, service, operation, target);
    },
    reportMigrationProgress: (service, text) =>
      parts.migrations.progress(service, { percent: undefined, words: text }),
    startFence: (request, observer) => startFence(withEvidence(request), fencerPorts, observer),
    powerOn: (request, method, limits) => powerOnWith(request, method, fencerPorts, limits),
    readBmcTimer: parts.node.readBmcTimer ?? bmcTimerReader(fencerPorts),
    evidence: parts.watches.evidence.of,
    agentsGone: parts.fences.agentsGone,
    fenceAsked: (node) => parts.operators.wish(node),
    answersPing: parts.watches.hosts.ask,
    isHostSilent: (node) => parts.watches.hosts.silent().has(node),
    bootTimeLeft: parts.watches.powerUp.bootTimeLeft,
    resumedSince: parts.watches.lifeSign.since,
    knowsPast: () => agreement.knowsPast,
    leaving: () => parts.departure.leavers(),
    toLeave: () => parts.departure.wouldLeave(),
    shutdownDeadline: parts.shutdown.deadline,
    held: () => heldNodes(config(), self, membership),
    storageAwaitsFence: () => parts.drbd.waits().length > 0 || parts.lockspaces.awaitsFence(),
    silentNetworks: createSilentNetworks({ self, config, membership, quorum, network: ports.network }),
    falseFence: () =>
      findFalseFence({
        ledger: agreement.ledger,
        peers: membership.peers(),
        nodeName: parts.nodeName,
        keepalive: config().heartbeat.keepalive,
        offFor: parts.fenceTimes.offFor,
      })?.text,
    clock: ports.clock,
    emit: parts.emit,
  });
  configCoordinator.recheck();
  const nodes = (): ClusterConfig['nodes'] => config().nodes;
  return {
    coordinator,
    serviceCommands: createCommandDispatcher({
      coordinator,
      config,
      ledger: () => agreement.ledger,
      nodes,
      rpc,
      skipRebalance: parts.moves.skip,
      leaving: () => parts.departure.leavers(),
      clock: ports.clock,
    }),
  };
}

/** Returns the held nodes in cluster.xml order, including this node if its own daemon is about to restart. */
function heldNodes(config: ClusterConfig, self: NodeId, membership: Membership): readonly NodeId[] {
  const { ledger } = membership.agreement;
  const ids = config.nodes.map(({ id }) => id);
  return ids.filter(
    (id) =>
      nodeRecord(ledger, id).standing === 'held' ||
      membership.held(id) !== undefined ||
      (id === self && membership.state === 'restarting'),
  );
}

/** A node's local services: the engine in src/resources, configured with this node's names and directories. */

import type { NodeContext } from '#src/cluster/base/context.ts';
import type { NodeDeps } from '#src/cluster/base/node-deps.ts';
import type { ConfigManager } from '#src/cluster/config/manager.ts';
import { isUnmanaged } from '#src/cluster/ledger/directive-records.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import { nodesToUpgrade } from '#src/cluster/ledger/upgrade.ts';
import { redactingAgents } from '#src/config/secrets/redacting-agents.ts';
import { findService } from '#src/config/services/find.ts';
import { nodeRecord } from '#src/membership/ledger.ts';
import { createLocalServices } from '#src/resources/node/local-services.ts';
import type { LocalHooks, LocalServices } from '#src/resources/node/local-types.ts';
import { afterLateShutdown } from '#src/resources/rules/canceled-move.ts';
import { establishedState, mayRunOn } from '#src/resources/rules/service-record.ts';

export function wireLocalServices(
  { self, incarnation, config, ports, drbd, log, agents, runDirectory, cpus }: NodeDeps,
  configManager: Pick<ConfigManager, 'localConfig' | 'earlier' | 'redact'>,
  { membership, ledger, config: activeConfig, nodeName }: NodeContext,
  hooks: LocalHooks,
): LocalServices {
  const local = createLocalServices({
    registry: redactingAgents(agents, configManager),
    ports: { ...ports, drbd },
    log,
    services: config.services,
    configId: configManager.localConfig.current.digest,
    earlier: configManager.earlier,
    nodeName: self.name,
    clusterName: config.name,
    runDirectory,
    journalDirectory: runDirectory,
    bootId: incarnation.boot,
    maxParallel: () => configManager.localConfig.config.maxParallel,
    cpus,
    migrates: (service) => serviceEntry(ledger(), service)?.state === 'migrating',
    migrationEnded: (service) => serviceEntry(ledger(), service)?.migration === undefined,
    isUnmanaged: (service) => isUnmanaged(ledger(), service),
    isGraceful(service) {
      const entry = serviceEntry(ledger(), service);
      if (entry === undefined || !mayRunOn(entry).includes(self.id)) return false;
      // The previous release would treat a guest that is left running as a failed stop, and might fence its node.
      const facts = { self: self.id, config: activeConfig(), ledger: ledger(), peers: membership().peers() };
      // Only a configuration change stops a part of a service that stays started.
      const isPlanned = entry.state === 'started' || (entry.state === 'stopping' && entry.graceful === true);
      return isPlanned && nodesToUpgrade(facts).length === 0;
    },
    awaitsShutdown(service) {
      const entry = serviceEntry(ledger(), service);
      return entry !== undefined && afterLateShutdown(service, entry, ports.clock.wall()) === 'disable';
    },
    runsElsewhere(service) {
      const { owner = 0 } = serviceEntry(ledger(), service) ?? {};
      // Without a view, the stored ledger's information about other nodes may be outdated.
      return owner !== 0 && owner !== self.id && membership().agreement.activeView !== undefined;
    },
    previousOwner(service) {
      const { lastOwner = 0 } = serviceEntry(ledger(), service) ?? {};
      if (lastOwner === 0) return undefined;
      return { node: nodeName(lastOwner), isFenced: nodeRecord(ledger(), lastOwner).standing === 'fenced' };
    },
    recordedHere(service) {
      const entry = serviceEntry(ledger(), service);
      const isSameBoot = nodeRecord(ledger(), self.id).incarnation?.boot === incarnation.boot;
      return isSameBoot && entry?.owner === self.id ? establishedState(entry) : undefined;
    },
    ...hooks,
  });
  return withoutOthersInstances(local, (id) => {
    const only = findService(activeConfig().services, id)?.only;
    return only !== undefined && only !== self.id;
  });
}

/**
 * Handles commands for other nodes' instances (`instances="all"`) by reporting them as stopped here, without a probe.
 * `isElsewhere` returns whether the service can run only on another node.
 */
export function withoutOthersInstances(
  local: LocalServices,
  isElsewhere: (service: string) => boolean,
): LocalServices {
  const stopped = { state: 'stopped', reason: '' } as const;
  const reason = 'this instance belongs to another node';
  const refused = { ok: false, reason, dropped: false } as const;
  return {
    ...local,
    start: async (id) => (isElsewhere(id) ? refused : local.start(id)),
    stop: async (id, graceful) => (isElsewhere(id) ? { ok: true } : local.stop(id, graceful)),
    probeAsOrdered: async (id) => (isElsewhere(id) ? stopped : local.probeAsOrdered(id)),
    locate: async (id, target) => (isElsewhere(id) ? stopped : local.locate(id, target)),
    probe: async (id) => (isElsewhere(id) ? stopped : local.probe(id)),
    findStrays: async (id) => (isElsewhere(id) ? [] : local.findStrays(id)),
    localState: (id) => (isElsewhere(id) ? 'stopped' : local.localState(id)),
  };
}

/** A member's part in `picket config apply`: it checks the new file, stores it, and restarts its daemon. */
import type { RestartResult } from '#src/api/types/config-results.ts';
import type { StepResult } from '#src/api/types/rolling.ts';
import { HostError } from '#src/base/ports.ts';
import type { ConfigRequest, ConfigState } from '#src/cluster/base/call-schemas.ts';
import type { Configuration } from '#src/cluster/base/configuration.ts';
import type { LocalConfig } from '#src/cluster/config/local-config.ts';
import { nodeChanges, restartObjections } from '#src/cluster/config/restart-parts.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import type { PeerView } from '#src/membership/peer-view.ts';
import { copyHoldersHere } from '#src/preflight/drbd/stranded-copies.ts';
import { type Participant, type RollingDeps, step } from './members.ts';
import { mixedObjections } from './mixed-settings.ts';

export interface ConfigParticipantDeps extends RollingDeps {
  readonly localConfig: LocalConfig;
  readonly leaving: () => boolean;
  readonly startObjection: (file: Configuration) => Promise<string | undefined>;
  readonly restart: () => Promise<RestartResult>;
}

const IN_TRANSITION: readonly string[] = ['starting', 'stopping', 'migrating'];

export function createConfigParticipant(
  deps: ConfigParticipantDeps,
): Participant<ConfigRequest, ConfigState> {
  const { localConfig, membership } = deps;
  const { self, configuration: source, ports } = deps.node;

  /** Excludes a node that is being added or removed, because it is down during the restarts. */
  function peersOf(next: ClusterConfig): readonly PeerView[] {
    const { kept } = nodeChanges(localConfig.current.config, next);
    return membership()
      .peers()
      .filter((peer) => kept.some(({ id }) => id === peer.id));
  }

  function busy(next: ClusterConfig): string | undefined {
    if (deps.leaving()) return `${self.name}, which is leaving the cluster`;
    const peer = peersOf(next).find(({ id, state }) => state !== 'up' || membership().held(id) !== undefined);
    if (peer !== undefined) return `picketd on ${deps.nodeName(peer.id)}`;
    for (const { id } of localConfig.config.services) {
      const state = serviceEntry(membership().agreement.ledger, id)?.state ?? '';
      if (IN_TRANSITION.includes(state)) return `${id}, which is ${state}`;
    }
    return undefined;
  }

  async function state(next: Configuration | undefined): Promise<ConfigState> {
    const { configuration: file } = await localConfig.reread();
    const { current, config } = localConfig;
    const isNewer = file !== undefined && file.config.version > current.config.version;
    const pending = isNewer ? file.digest : undefined;
    const needsRestart = next !== undefined && restartObjections(config, next.config).length > 0;
    return {
      needsRestart,
      active: current.digest,
      pending,
      busy: busy(next?.config ?? config),
      canChangeNodes: true,
      ignoresSpareWitness: true,
    };
  }

  /** A link is reported as up for a deadtime after it has failed, so this applies the shorter warntime. */
  function linksUp(next: ClusterConfig): readonly number[] {
    const { links: names, keepalive, warntime } = localConfig.config.heartbeat;
    const peers = peersOf(next);
    return [...names.keys()].filter((link) =>
      peers.every(
        ({ links }) => links[link]?.up === true && (links[link].silentFor ?? 0) < warntime + keepalive,
      ),
    );
  }

  async function unusableAddresses({ nodes }: ClusterConfig): Promise<readonly string[]> {
    const own = (all: ClusterConfig['nodes']) => all.find(({ id }) => id === self.id)?.addresses ?? [];
    const problems: string[] = [];
    const ignore = (): void => {};
    for (const { ip, port } of own(nodes)) {
      if (own(localConfig.config.nodes).some((old) => old.ip === ip && old.port === port)) continue;
      try {
        (await ports.datagrams.open({ host: ip, port }, ignore, ignore)).close();
      } catch (error) {
        if (!(error instanceof HostError)) throw error;
        problems.push(error.message);
      }
    }
    return problems;
  }

  async function objections(next: Configuration, changesNodes?: boolean): Promise<readonly string[]> {
    const mixed = mixedObjections(localConfig.config, next.config, linksUp(next.config), changesNodes);
    if (mixed.length > 0) return mixed;
    const start = await deps.startObjection(next);
    return [
      ...(start === undefined ? [] : [start]),
      ...(await unusableAddresses(next.config)),
      ...(await localConfig.hostObjections(next.config)),
    ];
  }

  async function execute({
    action,
    text,
    seen,
    changesNodes,
  }: ConfigRequest): Promise<StepResult | undefined> {
    const { configuration: next, problems } = await source.parse(text, 'cluster.xml');
    if (next === undefined) return step('refused', `${self.name} rejected the file`, problems);
    const needsRestart = restartObjections(localConfig.config, next.config).length > 0;
    const found = needsRestart ? await objections(next, changesNodes) : [];
    const now = await state(next);
    if (now.active !== seen.active || now.pending !== seen.pending)
      return step('waiting', `waiting for a concurrent change on ${self.name}`);
    if (needsRestart && now.busy !== undefined) return step('waiting', `waiting for ${now.busy}`);
    if (found.length > 0)
      return step('refused', `picketd on ${self.name} cannot be restarted with these settings`, found);
    if (action === 'store') {
      await source.writeFile(text);
      await localConfig.reread();
    } else if (action === 'restart' && needsRestart) {
      const { ok, message } = await deps.restart();
      if (!ok) return step('refused', `${self.name}: ${message}`);
    }
    return undefined;
  }

  async function report(text: string): Promise<ConfigState> {
    const { configuration: next } = await source.parse(text, 'cluster.xml');
    const { config } = localConfig.current;
    const removesNode = next !== undefined && nodeChanges(config, next.config).removed.length > 0;
    const copyHolders = removesNode ? await copyHoldersHere(ports, config) : undefined;
    return { ...(await state(next)), ...(copyHolders && { copyHolders }) };
  }

  return { state: report, execute };
}

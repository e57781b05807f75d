/**
 * Warns about migrations that send a guest's memory unencrypted over a shared network. This is an event and not a
 * condition, because a cluster with a single network would otherwise never have a clean status.
 */
import type { MigrationTarget, PlainStream } from '#src/agents/agent.ts';
import type { UnencryptedMigration } from '#src/api/types/doctor.ts';
import type { ClusterRpc } from '#src/cluster/base/cluster-rpc.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import type { EventLog } from '#src/cluster/base/event-log.ts';
import { unencryptedText } from '#src/conditions/unencrypted.ts';
import { canonicalIp } from '#src/config/addresses/address.ts';
import type { ResourceConfig } from '#src/config/model.ts';
import type { NodeId } from '#src/membership/types.ts';

/** A guest that may migrate from this node to the member `to`. */
export interface Candidate {
  readonly service: string;
  readonly resource: ResourceConfig;
  readonly to: NodeId;
  /** The URIs that failed their last test. */
  readonly failedUris: ReadonlySet<string>;
}

export interface UnencryptedMigrationsDeps extends Pick<NodeContext, 'self' | 'config' | 'nodeName'> {
  readonly events: Pick<EventLog, 'emit'>;
  readonly spread: ClusterRpc['spread'];
  readonly candidates: () => readonly Candidate[];
  /** The routes that a migration would try now, in order. Never rejects. */
  readonly routes: (
    guest: ResourceConfig,
    to: NodeId,
  ) => Promise<readonly { readonly uri: string; readonly stream: PlainStream | undefined }[]>;
  /** See NodeDeps.sharedNetwork. */
  readonly sharedNetwork: (host: string) => Promise<string | undefined>;
}

export interface UnencryptedMigrations {
  /** Returns the hook that reports an attempt to migrate to the node on all members. */
  announcer(to: NodeId): NonNullable<MigrationTarget['beforeUnencrypted']>;
  /** Handles the report of another member. */
  onReport(service: string, from: NodeId, message: string): void;
  /** Predicts the migrations from this node that would cause a warning, using the last connection tests. Never rejects. */
  predict(): Promise<readonly UnencryptedMigration[]>;
}

export const UNENCRYPTED_PREFIX = 'unencrypted:';

export function createUnencryptedMigrations(deps: UnencryptedMigrationsDeps): UnencryptedMigrations {
  const { self, nodeName } = deps;

  /** The remedy that avoids the network, unless the memory already takes the replication link or no link at all. */
  function linkRemedy(to: NodeId, host: string): string | undefined {
    const { nodes, replicationLink } = deps.config();
    const addresses = nodes.find(({ id }) => id === to)?.addresses ?? [];
    const link = addresses.find(({ ip }) => ip === canonicalIp(host))?.link;
    if (link === undefined || link === replicationLink || addresses.length < 2) return undefined;
    const preferred = addresses.find((address) => address.link === replicationLink);
    return preferred === undefined
      ? 'set role="replication" on a private <link>'
      : `check the replication link ${replicationLink}, and that root on ${nodeName(self)} can log in to ${preferred.ip} without a prompt`;
  }

  async function assess(
    services: readonly string[],
    to: NodeId,
    { host, attributes }: PlainStream,
  ): Promise<UnencryptedMigration | undefined> {
    const network = await deps.sharedNetwork(host);
    if (network === undefined) return undefined;
    const avoid = linkRemedy(to, host);
    const encrypt = `To encrypt the memory, set ${attributes.join(' ')} on the <vm> in cluster.xml`;
    const remedy = avoid === undefined ? encrypt : `${encrypt}. To avoid this network, ${avoid}`;
    return { services, from: nodeName(self), to: nodeName(to), network, remedy };
  }

  function onReport(service: string, from: NodeId, message: string): void {
    deps.events.emit({ name: 'service.unencrypted', service, node: nodeName(from), message }, 'cluster');
  }

  return {
    onReport,
    announcer: (to) => async (service, stream) => {
      const found = await assess([service], to, stream);
      if (found === undefined) return;
      const message = unencryptedText(found);
      onReport(service, self, message);
      deps.spread({ service: UNENCRYPTED_PREFIX + service, reason: message });
    },
    async predict() {
      const all = await Promise.all(
        deps.candidates().map(async ({ service, resource, to, failedUris }) => {
          const { stream } = (await deps.routes(resource, to)).find(({ uri }) => !failedUris.has(uri)) ?? {};
          return stream === undefined ? [] : [{ service, to, stream }];
        }),
      );
      const groups = Map.groupBy(all.flat(), ({ to, stream }) => JSON.stringify([to, stream]));
      const found = [...groups.values()].map(async (same) => {
        const services = same.map(({ service }) => service);
        return same[0] && assess(services, same[0].to, same[0].stream);
      });
      return (await Promise.all(found)).filter((one) => one !== undefined);
    },
  };
}

/** The arguments and results of the predictions that the readiness part makes for an operator's command. */
import type { MovePlan } from '#src/api/types/move-plans.ts';
import type { DomainDefinition } from '#src/libvirt/domain-xml.ts';
import type { NodeId } from '#src/membership/types.ts';

export interface NewGuest extends Pick<DomainDefinition, 'name' | 'memoryKiB' | 'hugePages'> {
  readonly nodes?: readonly string[] | undefined;
  readonly domain: string | undefined;
  /** The node on which the guest is already running. */
  readonly runsOn: NodeId | undefined;
}

/** What prevents a move according to the coordinator, although the ledger does not show it. */
export interface MoveObstacle {
  readonly node: NodeId;
  /** Why the node cannot take the service. */
  readonly unready: string | undefined;
  /** Why a live migration to the node would fail. */
  readonly fault: string | undefined;
}

export type ObstaclesByService = ReadonlyMap<string, readonly MoveObstacle[]>;

export interface RebalancePlan extends Pick<MovePlan, 'moves' | 'stays'> {
  /** The faults of the migration connections that the plan had to avoid. */
  readonly faults: readonly string[];
  /** The guests that stay because of these faults. */
  readonly blocked: readonly string[];
}

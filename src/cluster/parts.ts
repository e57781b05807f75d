/** The long-lived parts of a node. wiring.ts constructs them, and node.ts drives them. */

import type { ShutdownCommands } from '#src/cluster/commands/shutdown-commands.ts';
import type { ShutdownExecutor } from '#src/cluster/services/shutdown-executor.ts';
import type { Membership } from '#src/membership/membership.ts';
import type { LocalServices } from '#src/resources/node/local-types.ts';
import type { ClusterRpc } from './base/cluster-rpc.ts';
import type { NodeContext } from './base/context.ts';
import type { NodeDeps } from './base/node-deps.ts';
import type { Changes } from './changes.ts';
import type { DirectiveCommands } from './commands/directive-commands.ts';
import type { NodeCommands } from './commands/node-commands.ts';
import type { ConfigManager } from './config/manager.ts';
import type { Departure } from './departure.ts';
import type { DrbdController } from './drbd/controller.ts';
import type { FenceAgentRuns } from './fencing/agent-runs.ts';
import type { FenceTimes } from './fencing/fence-times.ts';
import type { GuestManager } from './guests/manager.ts';
import type { PlannedReboots } from './maintenance/commands.ts';
import type { Watches } from './monitors.ts';
import type { NodeDoctor } from './node-doctor.ts';
import type { NodeLockspaces } from './node-lockspaces.ts';
import type { QuorumController } from './quorum/controller.ts';
import type { ReadinessWatch } from './readiness/watch.ts';
import type { Maintenance } from './reload.ts';
import type { ReportExchange } from './report/exchange.ts';
import type { RollingChanges } from './rolling/changes.ts';
import type { OrderExecutor } from './services/order-executor.ts';
import type { RunningMigrations } from './services/running-migrations.ts';

export interface NodeParts extends Omit<NodeContext, 'membership' | 'rpc'> {
  readonly node: NodeDeps;
  readonly changes: Changes;
  readonly configManager: ConfigManager;
  readonly local: LocalServices;
  readonly membership: Membership;
  readonly rpc: ClusterRpc;
  readonly migrations: RunningMigrations;
  readonly fenceTimes: FenceTimes;
  readonly fences: FenceAgentRuns;
  readonly orderExecutor: OrderExecutor;
  readonly quorum: QuorumController;
  readonly maintenance: Maintenance;
  readonly rolling: RollingChanges;
  readonly operators: NodeCommands;
  readonly directives: DirectiveCommands;
  readonly reboots: PlannedReboots;
  readonly drbd: DrbdController;
  readonly lockspaces: NodeLockspaces;
  readonly guests: GuestManager;
  readonly doctor: NodeDoctor;
  readonly report: ReportExchange;
  readonly departure: Departure;
  readonly shutdown: ShutdownExecutor;
  readonly shutdownCommands: ShutdownCommands;
  readonly watches: Watches;
  readonly readiness: ReadinessWatch;
}

/** The parts of a view's coordinator through which the operations act. */
import type { CommandResult } from '#src/api/types/commands.ts';
import type { FenceController } from '#src/cluster/fencing/controller.ts';
import type { Directives } from '#src/cluster/ledger/directives.ts';
import type { ServiceController } from '#src/cluster/services/controller.ts';
import type { Drain } from '#src/cluster/services/drain.ts';
import type { Returns } from '#src/cluster/services/returns.ts';
import type { QuorumVerdict } from '#src/membership/quorum.ts';
import type { NodeId, View } from '#src/membership/types.ts';
import type { RebootCoordinator } from './reboot/coordinator.ts';
import type { ShutdownCoordinator } from './shutdown/coordinator.ts';

export interface CoordinatorParts {
  readonly view: View;
  readonly fences: FenceController;
  readonly services: ServiceController;
  readonly directives: Directives;
  readonly drain: Drain;
  readonly returns: Returns;
  readonly rebooting: RebootCoordinator;
  readonly shutdown: ShutdownCoordinator;
  /** Prepares the result of a stored directive for the operator; see partition-warning.ts. */
  annotate(result: CommandResult): CommandResult;
  quorum(): QuorumVerdict;
  /** Why this view cannot currently decide about lost nodes and their services; undefined if it can. */
  decisionsBlocked(): string | undefined;
  startsBlocked(): string | undefined;
  /** Records that a leaving member has left and owns nothing. Resolves with whether that was committed. */
  recordLeft(node: NodeId): Promise<boolean>;
}

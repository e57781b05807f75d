/** Executes the commands that another member has forwarded to this node as coordinator. */
import { invoke } from '#src/api/operation.ts';
import { type ClusterControl, OPERATIONS } from '#src/api/operations.ts';
import type { CommandResult } from '#src/api/types/commands.ts';
import { result } from '#src/cluster/base/result.ts';
import type { DirectiveCommands } from '#src/cluster/commands/directive-commands.ts';
import type { DrbdClaim } from '#src/cluster/drbd/claims.ts';
import type { DrbdController } from '#src/cluster/drbd/controller.ts';
import type { RebootStep } from '#src/cluster/operations/reboot/commands.ts';

export function runForwarded(
  control: ClusterControl & { readonly drbd: Pick<DrbdController, 'claimed'> },
  restrict: Pick<DirectiveCommands, 'handleAsCoordinator' | 'reboots'>,
  name: string,
  argument: unknown,
): Promise<CommandResult> {
  // These commands are not API operations. They are internal, or only the coordinator's part of an operation.
  switch (name) {
    case 'drbd-claim':
      return Promise.resolve(control.drbd.claimed(argument as DrbdClaim));
    case 'restrict':
      return restrict.handleAsCoordinator(
        argument as Parameters<DirectiveCommands['handleAsCoordinator']>[0],
      );
    case 'reboot':
    case 'reset':
      return restrict.reboots.handleAsCoordinator(argument as RebootStep);
  }
  const operation = OPERATIONS.find(({ forward }) => forward === name);
  if (operation === undefined)
    return Promise.resolve(result('INVAL', `the coordinator does not support the command "${name}"`));
  const done = invoke(
    control,
    operation.name,
    operation.toArgs(argument as object),
  ) as Promise<CommandResult>;
  // Members expect an owner in every result, but a push result has none.
  return name === 'config-push' ? done.then((pushed) => ({ ...pushed, owner: null })) : done;
}

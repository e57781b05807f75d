/** Carries out the commands that another member has forwarded to this one as coordinator. */
import type {
  ClusterControl,
  CommandResult,
  ConfigPushCommand,
  ConfigPushResult,
  ConfirmDownCommand,
  FenceCommand,
  FenceTestCommand,
  ServiceCommand,
} from '#src/api/types/commands.ts';
import type { DirectiveCommands } from '#src/cluster/commands/directive-commands.ts';
import type { RebootStep } from '#src/cluster/commands/reboot-commands.ts';
import type { DrbdClaim } from '#src/cluster/drbd/claims.ts';
import type { DrbdController } from '#src/cluster/drbd/controller.ts';

export function runForwarded(
  control: Pick<
    ClusterControl,
    'configPush' | 'explain' | 'service' | 'fence' | 'fenceTest' | 'confirmDown'
  > & {
    readonly drbd: Pick<DrbdController, 'claimed'>;
  },
  restrict: Pick<DirectiveCommands, 'sayHere' | 'reboots'>,
  name: string,
  argument: unknown,
): Promise<CommandResult> {
  switch (name) {
    case 'service':
      return control.service(argument as ServiceCommand);
    case 'explain':
      return control.explain((argument as Pick<ServiceCommand, 'service'>).service);
    case 'fence-test':
      return control.fenceTest(argument as FenceTestCommand);
    case 'fence':
      return control.fence(argument as FenceCommand);
    case 'config-push':
      return asResult(control.configPush(argument as ConfigPushCommand));
    case 'confirm-down':
      return control.confirmDown(argument as ConfirmDownCommand);
    case 'drbd-claim':
      return Promise.resolve(control.drbd.claimed(argument as DrbdClaim));
    case 'restrict':
      return restrict.sayHere(argument as Parameters<DirectiveCommands['sayHere']>[0]);
    case 'reboot':
    case 'reset':
      return restrict.reboots.sayHere(argument as RebootStep);
    default: {
      const message = `the coordinator does not know "${name}"`;
      return Promise.resolve({ code: 'INVAL', message, owner: null });
    }
  }
}

/** The whole result is sent back; only the asker knows that it is more than a command's result. */
async function asResult(pushed: Promise<ConfigPushResult>): Promise<CommandResult & ConfigPushResult> {
  return { ...(await pushed), owner: null };
}

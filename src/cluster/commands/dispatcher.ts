/** Executes service commands on the coordinator, in order and subject to the active directives. */

import type { CancelMigrationCommand, CommandResult } from '#src/api/types/commands.ts';
import type { GuestQueryDeps } from '#src/cluster/services/only-copies.ts';
import { guestsOf } from '#src/config/guests.ts';
import { nameOfNode } from '#src/config/node-names.ts';
import { serviceId } from '#src/config/services/no-service.ts';
import { type CancelMigrationDeps, cancelMigration } from './cancel-migration.ts';
import { withPreferred } from './directive-check.ts';
import { type CommandQueue, createCommandQueue, VIEW_CHANGED } from './queue.ts';
import { refusedTargets } from './refused-targets.ts';
import { createServiceCommands, type ServiceCommands, type ServiceCommandsDeps } from './service-commands.ts';
import { stopRefusal } from './stop-check.ts';

export interface CommandDispatcher
  extends Pick<ServiceCommands, 'check' | 'stop'>,
    Pick<CommandQueue, 'run' | 'waits'> {
  /** Bypasses the queue, in which the migration's own command may be waiting. */
  cancelMigration(command: CancelMigrationCommand): Promise<CommandResult>;
}

export function createCommandDispatcher(
  deps: ServiceCommandsDeps &
    Omit<GuestQueryDeps, 'rpc'> &
    Pick<CancelMigrationDeps, 'rpc' | 'leaving' | 'skipRebalance'>,
): CommandDispatcher {
  const { coordinator, clock } = deps;
  const commands = createServiceCommands(deps);
  const nodeName = (id: number): string => nameOfNode(deps.nodes(), id);
  const guests = { ...deps, rpc: () => deps.rpc };
  let isStopped = false;
  const queue = createCommandQueue({
    async run(command, overruled) {
      const loss = await stopRefusal(guests, coordinator, command);
      if (loss !== undefined) return loss;
      const isMove = command.verb === 'relocate' || command.verb === 'migrate';
      const refused = isMove ? await refusedTargets(guests, coordinator, command) : undefined;
      if (isStopped) return VIEW_CHANGED;
      // The preferred node is resolved when the command starts, because the node may have joined or left by then.
      return coordinator.annotate(
        await commands.run(withPreferred(coordinator, command), overruled, refused),
      );
    },
    entry: (service) => coordinator.services.entry(service),
    nodeName,
    clock,
  });
  return {
    run: (given) => {
      // rgmanager's stop ends when a node joins or fails, but a guest must stay off until an operator starts it.
      const id = serviceId(given.service);
      const isGuestStop =
        given.verb === 'stop' && [...guestsOf(deps.config()).values()].some(({ service }) => service === id);
      const command = isGuestStop ? { ...given, verb: 'disable' as const } : given;
      const refused = commands.refusal(command);
      return refused === undefined ? queue.run(command) : Promise.resolve(refused);
    },
    cancelMigration: (command) => cancelMigration({ ...deps, nodeName, commands, queue }, command),
    waits: queue.waits,
    check: commands.check,
    stop() {
      isStopped = true;
      queue.stop();
      commands.stop();
    },
  };
}

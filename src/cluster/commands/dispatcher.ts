/** Executes service commands on the coordinator, in order and subject to the active directives. */

import { nameOfNode } from '#src/config/node-names.ts';
import { withPreferred } from './directive-check.ts';
import { type CommandQueue, createCommandQueue } from './queue.ts';
import { createServiceCommands, type ServiceCommands, type ServiceCommandsDeps } from './service-commands.ts';

export type CommandDispatcher = Pick<ServiceCommands, 'check' | 'stop'> & Pick<CommandQueue, 'run' | 'waits'>;

export function createCommandDispatcher(deps: ServiceCommandsDeps): CommandDispatcher {
  const { coordinator, clock } = deps;
  const commands = createServiceCommands(deps);
  const queue = createCommandQueue({
    // The preferred node is resolved when the command starts, because the node may have joined or left by then.
    run: async (command, overruled) =>
      coordinator.annotate(await commands.run(withPreferred(coordinator, command), overruled)),
    entry: (service) => coordinator.services.entry(service),
    nodeName: (id) => nameOfNode(deps.nodes(), id),
    clock,
  });
  return {
    run: (command) => {
      const refused = commands.refusal(command);
      return refused === undefined ? queue.run(command) : Promise.resolve(refused);
    },
    waits: queue.waits,
    check: commands.check,
    stop() {
      queue.stop();
      commands.stop();
    },
  };
}

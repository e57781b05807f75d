/**
 * Marks every process that an operation starts, and its descendants, with the operation's id in the environment. A
 * later daemon can then find the leftovers of an interrupted operation, even in another process group.
 */
import type { Commands, ProcessId } from '#src/base/ports.ts';

/** Processes that must outlive the operation remove this variable (src/agents/process-record.ts). */
export const MARK = 'PICKET_OPERATION';

/** `noted` is called with the process group of every command as soon as it starts. */
export function markedCommands(
  commands: Commands,
  mark: string,
  noted: (process: ProcessId) => void,
): Commands {
  return {
    // Followed programs and connections do not outlive the daemon, so they need no mark.
    ...commands,
    launch: (spec, exited) => commands.launch({ ...spec, env: { ...spec.env, [MARK]: mark } }, exited),
    run: (command, cancel) =>
      commands.run(
        {
          ...command,
          env: { ...command.env, [MARK]: mark },
          started: (process) => {
            noted(process);
            command.started?.(process);
          },
        },
        cancel,
      ),
  };
}

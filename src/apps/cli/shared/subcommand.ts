/** Shared parts of the command declarations. */
import type { Command } from 'commander';
import type { ControlClient } from '#src/api/client.ts';

/** Runs work that needs the daemon, and records its exit code. */
export type End = (command: Command, work: (client: ControlClient) => Promise<number>) => Promise<void>;

export function subcommand(parent: Command, usage: string, summary: string, example?: string): Command {
  const command = parent.command(usage).description(summary).option('--json', 'print JSON');
  return example === undefined ? command : command.addHelpText('after', `\nExample:\n  picket ${example}`);
}

/** For the setup commands that refuse a repetition. */
export const IF_NEEDED = [
  '--if-needed',
  'succeed without a change if the cluster is already as requested',
] as const;

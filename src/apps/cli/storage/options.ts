/** The arguments and options that the storage commands share. */
import { resolve } from 'node:path';
import { type Command, InvalidArgumentError } from 'commander';
import type { Access } from '#src/admin/storage/access.ts';
import { parseName, parseSize } from '#src/admin/storage/values.ts';
import { errorMessage } from '#src/base/ports.ts';
import { type CliCommand, subcommand } from '../shared/subcommand.ts';
import type { Planner } from './run-plan.ts';

/** `subject` replaces the first argument in the status. */
export type Run = (command: Command, planner: Planner, access?: Access, subject?: string) => Promise<void>;

function checked<T>(parse: (text: string) => T): (text: string) => T {
  return (text) => {
    try {
      return parse(text);
    } catch (error) {
      throw new InvalidArgumentError(errorMessage(error));
    }
  };
}

export const newName: (text: string) => string = checked(parseName);
export const size: (text: string) => number = checked(parseSize);
export const file = (path: string): string => resolve(path);
export const repeated = (value: string, earlier: readonly string[] = []): readonly string[] => [
  ...earlier,
  value,
];
export const each =
  <T>(parse: (text: string) => T) =>
  (text: string, earlier: readonly T[] = []): readonly T[] => [...earlier, parse(text)];
export const LINK = 'heartbeat link that DRBD replicates over (default: the replication link)';

export function planned(parent: CliCommand, usage: string, summary: string): CliCommand {
  return subcommand(parent, usage, summary).confirmable('show the plan, and change nothing');
}

export function withPlacement(command: CliCommand): CliCommand {
  return command
    .option('--pool <name>', 'volume group or directory for the disk; see picket disk list')
    .option('--domain <name>', 'failover domain')
    .option('--peer <node>', "node for the second DRBD copy (default: the peer of this node's other disks)")
    .option('--link <name>', LINK);
}

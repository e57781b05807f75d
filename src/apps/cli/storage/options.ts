/** The arguments and options that the storage commands share. */
import { resolve } from 'node:path';
import { type Command, InvalidArgumentError } from 'commander';
import type { Access } from '#src/admin/storage/access.ts';
import { parseName, parseSize } from '#src/admin/storage/values.ts';
import { errorMessage } from '#src/base/ports.ts';
import { type CliCommand, withClient } from '../shared/subcommand.ts';
import type { Planner, Session } from './run-plan.ts';

/** `subject` replaces the first argument in the status. */
export async function inSession(
  command: Command,
  access: Access,
  work: (session: Session) => Promise<number>,
  subject = command.args[0],
): Promise<number> {
  const { withStorage } = await import('./run-plan.ts');
  const name = [command.parent?.name(), command.name(), subject].filter(Boolean).join(' ');
  // The copy of a snapshot needs the storage lock to finish, so a command that holds the lock must not wait for it.
  return withClient(command, (client) => withStorage(client, name, command.opts(), access, work), false);
}

export async function runPlanned(
  command: Command,
  planner: Planner,
  access: Access = 'change',
  subject?: string,
): Promise<number> {
  const { runPlan } = await import('./run-plan.ts');
  return inSession(command, access, (session) => runPlan(session, planner, command.opts()), subject);
}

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

export function withPlacement<Args extends unknown[], Options>(
  command: CliCommand<Args, Options>,
): CliCommand<Args, Options & Readonly<Partial<Record<'pool' | 'domain' | 'peer' | 'link', string>>>> {
  return command
    .option('--pool <name>', 'volume group or directory for the disk; see picket disk list')
    .option('--domain <name>', 'failover domain')
    .option('--peer <node>', "node for the second DRBD copy (default: the peer of this node's other disks)")
    .option('--link <name>', LINK);
}

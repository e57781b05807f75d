/** A simulated cluster with guests, and backup commands that a test drives step by step. */
import type { BackupReport } from '#src/api/types/backups.ts';
import type { BackupTurn, CommandResult } from '#src/api/types/commands.ts';
import type { GuestBackupStatus } from '#src/api/types/status.ts';
import type { Condition } from '#src/conditions/types.ts';
import { asked, runningCluster, statusOf } from '#test/cluster/support/cluster.ts';
import { guest } from '#test/cluster/support/guests.ts';
import { BACKUP_PROGRAM } from '#test/simulator/actions/backups.ts';
import type { World } from '#test/simulator/world-type.ts';

export const HOUR = 3_600_000;
export const DAY = 24 * HOUR;
export const TARGET = '/mnt/backup';
export const GUESTS = ['web', 'db'];

/** Node 1 is the coordinator. */
export function cluster(nodes = 2, guests = GUESTS): Promise<World> {
  return runningCluster({ nodes, services: guests.map((name) => guest(name)) });
}

export interface Command {
  claim(guests?: readonly string[], length?: number, timer?: { delay: number }): Promise<BackupTurn>;
  report(fields: Omit<BackupReport, 'target' | 'pid' | 'startTicks' | 'since'>): Promise<CommandResult>;
  backUp(name: string, error?: string): Promise<void>;
  kill(): void;
}

export function command(world: World, node: number, target = TARGET): Command {
  const host = world.host(node);
  const spawned = host.processes.spawn(
    { file: BACKUP_PROGRAM, args: [], env: {}, timeout: Infinity },
    () => {},
  );
  const id = spawned ?? { pid: 0, startTicks: 0 };
  const since = statusOf(world, node).at;
  const report: Command['report'] = async (fields) => {
    const reply = await asked(world, host.daemon?.backups.report({ ...id, target, since, ...fields }));
    await world.run(200);
    return reply;
  };
  return {
    claim(guests = GUESTS, length = DAY, timer = undefined) {
      const start = Math.floor(since / length) * length;
      return asked(
        world,
        host.daemon?.backups.claim({ ...id, target, since, start, next: start + length, guests, ...timer }),
      );
    },
    report,
    async backUp(name, error) {
      await report({ guest: name, state: 'running' });
      const end =
        error === undefined
          ? ({ state: 'done', consistency: 'frozen' } as const)
          : ({ state: 'failed', error } as const);
      await report({ guest: name, ...end });
    },
    kill: () => void host.processes.kill(id),
  };
}

/** What the timer does. Resolves with the guests that were due, or with undefined if the turn was taken. */
export async function poll(
  world: World,
  node: number,
  { guests = GUESTS, failing = [] as readonly string[], length = DAY, target = TARGET } = {},
): Promise<readonly string[] | undefined> {
  const run = command(world, node, target);
  const { due } = await run.claim(guests, length);
  if (due !== undefined) {
    for (const name of due) await run.backUp(name, failing.includes(name) ? 'no space left' : undefined);
    const hasFailed = due.some((name) => failing.includes(name));
    await run.report(
      hasFailed ? { state: 'failed', error: 'not all guests were backed up' } : { state: 'done' },
    );
  }
  run.kill();
  return due;
}

/** Steps all wall clocks, because simulating days of heartbeats would take minutes. */
export async function later(world: World, by: number): Promise<void> {
  for (const { id } of world.hosts) world.apply({ kind: 'clock', node: id, by });
  await world.run(3_000);
}

export function backupOf(world: World, node: number, name = 'web'): GuestBackupStatus | undefined {
  return statusOf(world, node).backups?.guests.find((one) => one.guest === name);
}

export function warningsOf(world: World, node: number): readonly Condition[] {
  return statusOf(world, node).conditions?.filter(({ code }) => code.startsWith('backup.')) ?? [];
}

export function codesOf(world: World, node: number): readonly string[] {
  return warningsOf(world, node).map(({ code }) => code);
}

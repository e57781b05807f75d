/** The operations of an agent for simulated resources, which call the program in services.ts. */
import { type CommandOutcome, type Millis, pause } from '#src/base/ports.ts';
import type { Agent, Operation, OperationResult } from '#src/config/agent.ts';
import { BUSY, HAS_LEFT, NOT_RUNNING, SERVICE_PROGRAM } from './services.ts';

/** The operations of the service program that change a resource. */
export type Change =
  | 'start'
  | 'stop'
  | 'prepare'
  | 'migrate'
  | 'migrate-paused'
  | 'pause'
  | 'resume'
  | 'check-cancel'
  | 'check-discard'
  | 'abort';

export type ResourceState = Awaited<ReturnType<Agent['monitor']>>;

const MIGRATION_MS: Millis = 30_000;
/** The time allowed for aborting a migration, which must finish before the operation's own deadline. */
const ABORT_MS: Millis = 2_000;

/** `target` is the destination host of a migration. */
export function call(
  operation: Operation,
  op: string,
  target?: string,
  program = SERVICE_PROGRAM,
): Promise<CommandOutcome> {
  const { ports, service, resource, timeout, cancel } = operation;
  const args = [
    op,
    service,
    resource.name,
    JSON.stringify(resource.attributes),
    ...(target === undefined ? [] : [target]),
  ];
  const env = { MIGRATION: operation.migrationEnded === true ? 'ended' : 'recorded' };
  return ports.commands.run({ file: program, args, env, timeout }, cancel);
}

export async function change(operation: Operation, op: Change, target?: string): Promise<OperationResult> {
  return resultOf(await call(operation, op, target));
}

export function resultOf(outcome: CommandOutcome): OperationResult {
  if (outcome.kind === 'exited' && outcome.code === 0) return { ok: true };
  const reason = outcome.kind === 'exited' ? outcome.stderr : outcome.kind;
  return { ok: false, reason, timedOut: outcome.kind === 'timed-out' };
}

export function probe(operation: Operation): Promise<CommandOutcome> {
  const { passive, leftFor } = operation;
  const absentTarget = leftFor?.isAbsent && leftFor.nodeName;
  return call(operation, passive === true ? 'probe-passively' : 'monitor', absentTarget);
}

export function stateOf(outcome: CommandOutcome): ResourceState {
  if (outcome.kind !== 'exited') return { status: 'unknown', reason: outcome.kind, unresponsive: true };
  const { code, stdout, stderr } = outcome;
  if (code === NOT_RUNNING)
    return { status: 'not-running', reason: '', ...(stdout === HAS_LEFT && { handover: 'running' }) };
  if (code === BUSY) return { status: 'unknown', reason: stderr, migrating: true };
  return code === 0 ? { status: 'running', reason: '' } : { status: 'unknown', reason: stderr };
}

export const guestMigration: NonNullable<Agent['migration']> = {
  prepare: (operation) => change(operation, 'prepare'),
  async migrate(operation, { nodeName }, progress) {
    const timeout = operation.timeout - 2 * ABORT_MS;
    progress({ percent: 0, words: 'starting', until: Math.round(operation.ports.clock.wall() + timeout) });
    const moved = await change({ ...operation, timeout }, 'migrate-paused', nodeName);
    // The migration continues between the hosts even after its caller gives up, so it must be aborted.
    if (!moved.ok && (moved.timedOut || operation.cancel.aborted)) await change(aborting(operation), 'abort');
    if (moved.ok && operation.resource.attributes['exit'] !== undefined) await exitSlowly(operation);
    if (moved.ok) progress({ percent: 100, words: 'done' });
    return moved;
  },
  control: async (operation, action) => (action === 'keep-paused' ? { ok: true } : change(operation, action)),
  timeout: () => MIGRATION_MS,
};

/** The attribute `exit` is the time in ms that the source needs to free the guest's memory after the handover. */
function exitSlowly({ switchover, ports, resource, cancel }: Operation): Promise<void> {
  switchover?.paused();
  switchover?.handedOver();
  return pause(ports.clock, Number(resource.attributes['exit']), cancel);
}

function aborting(operation: Operation): Operation {
  return { ...operation, timeout: ABORT_MS, cancel: new AbortController().signal };
}

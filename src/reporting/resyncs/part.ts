/**
 * The reporting part that queues the resyncs of this node's DRBD copies. Each running resync fills its own connection, and
 * the guest's writes wait behind that data. The queue is a chain of `resync-after` settings, which the kernel follows.
 * The part reads the chain from the kernel in every round, so it can be restarted at any time.
 */
import type { CommandOutcome, Millis } from '#src/base/ports.ts';
import { USUAL_PATH } from '#src/base/usual-path.ts';
import { createTask, type NextRound } from '#src/cluster/base/monitor.ts';
import { prerequisiteRecordOf } from '#src/cluster/ledger/prerequisite-records.ts';
import { nodesToUpgrade } from '#src/cluster/ledger/upgrade.ts';
import { drbdResourcesOf } from '#src/config/guests.ts';
import type { NodeId } from '#src/membership/types.ts';
import { definitionsHere } from '#src/preflight/drbd/definitions-here.ts';
import type { Part, PartContext } from '../part.ts';
import { changesFor, isIncoming, nextQueue, type Queue, ROUND_MS } from './queue.ts';
import { parseVolumes, SHOW, STATUS, type Volume } from './volumes.ts';

const IDLE_MS: Millis = 30_000;
const OUTDATED_MS: Millis = 10_000;

export function createResyncQueue(context: PartContext): Part<'resyncs'> {
  const { ports, clock, config, ledger, state, log } = context;
  if (context.queuesResyncs !== true) return { methods: {} };
  const task = createTask(clock, round);
  let queue: Queue | undefined;
  /** Whether DRBD's configuration has `resync-after`, which takes precedence. It is read once for each queue. */
  let hasOwnOrder: boolean | undefined;
  let hasWarned = false;

  function drbdsetup(args: readonly string[]): Promise<CommandOutcome> {
    const env = { PATH: USUAL_PATH, LC_ALL: 'C' };
    const series = `drbdsetup ${args[0]} for the resync queue`;
    return ports.commands.run({ file: 'drbdsetup', args, env, timeout: 15_000, childless: true, series });
  }

  async function output(args: readonly string[]): Promise<string | undefined> {
    const outcome = await drbdsetup(args);
    return outcome.kind === 'exited' && outcome.code === 0 ? outcome.stdout : undefined;
  }

  function isTarget(node: NodeId): boolean {
    return Object.values(prerequisiteRecordOf(ledger(), node)?.services ?? {}).some((first) =>
      [first, ...(first.others ?? [])].some(({ copy }) => copy?.fault === 'resyncing'),
    );
  }

  /** The peer's resyncs count too, because a setting from an earlier queue on this node would pause them. */
  const isAnyResyncing = (): boolean => config().nodes.some(({ id }) => isTarget(id));

  async function read(): Promise<readonly Volume[] | undefined> {
    const shown = await output(SHOW);
    const status = shown === undefined ? undefined : await output(STATUS);
    if (shown === undefined || status === undefined) return undefined;
    const managed = drbdResourcesOf(config().services);
    return parseVolumes(status, shown).filter(({ resource }) => managed.includes(resource));
  }

  async function apply(changes: readonly Volume[], readAt: Millis): Promise<void> {
    for (const volume of changes) {
      const { resource, minor, after } = volume;
      if (task.stopped.aborted || clock.now() - readAt > OUTDATED_MS) return;
      const outcome = await drbdsetup(['disk-options', String(minor), `--resync-after=${after}`]);
      if (outcome.kind === 'exited' && outcome.code === 0) continue;
      const error = outcome.kind === 'exited' ? outcome.stderr.trim() : outcome.kind;
      if (!hasWarned) log.warn({ error }, `cannot change the order of the resync of DRBD ${resource}`);
      hasWarned = true;
      if (outcome.kind !== 'exited') return;
    }
  }

  async function round(): Promise<NextRound> {
    if (queue === undefined && !isAnyResyncing()) return undefined;
    hasOwnOrder ??= (await definitionsHere(ports)).definitions?.some(({ own }) =>
      own.has('disk/resync-after'),
    );
    if (hasOwnOrder === true) queue = undefined;
    const readAt = clock.now();
    const volumes = hasOwnOrder === false ? await read() : undefined;
    if (volumes === undefined) return IDLE_MS;
    queue = nextQueue(queue, volumes, clock.now());
    // The previous release reports a waiting resync as stalled.
    const facts = { self: context.self, config: config(), ledger: ledger(), peers: state.peers };
    if (nodesToUpgrade(facts).length > 0) queue = { ...queue, waits: new Map() };
    const changes = changesFor(queue);
    await apply(changes, readAt);
    if (changes.length > 0 || queue.volumes.some(isIncoming)) return ROUND_MS;
    [queue, hasWarned] = [undefined, false];
    return isTarget(context.self) ? ROUND_MS : IDLE_MS;
  }

  function follow(): void {
    if (isAnyResyncing()) task.resume();
    else hasOwnOrder = undefined;
    if (isTarget(context.self)) task.wake(ROUND_MS);
  }

  return { methods: {}, start: task.start, follow, stop: task.stop };
}

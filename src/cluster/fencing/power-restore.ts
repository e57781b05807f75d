/**
 * Tracks the fenced nodes that the coordinator is powering on, and continues for a coordinator that stopped before it
 * had finished. The ledger lists those nodes and their methods.
 */
import type { Millis } from '#src/base/ports.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import type { EventFields } from '#src/cluster/base/event-log.ts';
import { type FenceRecord, fenceKey, fenceRecords } from '#src/cluster/ledger/records.ts';
import type { NodeConfig } from '#src/config/model.ts';
import type { PowerOnLimits, PowerOnResult } from '#src/fencing/fence-types.ts';
import type { RoundRequest } from '#src/fencing/one-round.ts';
import type { Ledger, NodeId } from '#src/membership/types.ts';
import { poweredOn, stayedOff } from './messages.ts';

export interface RestoringDeps extends Pick<NodeContext, 'clock' | 'config' | 'emit'> {
  readonly ledger: Ledger;
  /** Resolves when all fence agents of earlier views have exited. */
  readonly agentsGone: Promise<void>;
  /** Powers a fenced node on with the given method. */
  readonly powerOn: (request: RoundRequest, method: string, limits: PowerOnLimits) => Promise<PowerOnResult>;
  readonly submit: (values: ReadonlyMap<string, unknown>) => Promise<boolean>;
  /** The time since the node's last heartbeat. */
  readonly silentFor: (node: NodeId) => Millis;
}

export interface PowerRestorer {
  /** The limits for powering the node on in this view. */
  limits(node: NodeId): Required<Omit<PowerOnLimits, 'failFast'>>;
  /**
   * Runs `powerOn`, which resolves with the reason if it fails, and then records the outcome. If the view ends first,
   * the record is left unchanged for the next coordinator.
   */
  track(id: string, record: FenceRecord, powerOn: () => Promise<string | undefined>): Promise<void>;
  /** Powers on the nodes that an earlier view has left off. */
  resume(isFenced: (node: NodeId) => boolean): void;
  /** Stops powering the node on. Returns true if that was in progress. */
  leaveOff(node: NodeId): boolean;
  isLeftOff(node: NodeId): boolean;
  stop(): void;
}

export function createPowerRestorer(deps: RestoringDeps): PowerRestorer {
  const stops = new Map<NodeId, AbortController>();
  const running = new Map<
    NodeId,
    { readonly id: string; readonly record: FenceRecord; readonly since: Millis }
  >();
  let hasEnded = false;

  function limits(node: NodeId): ReturnType<PowerRestorer['limits']> {
    const stop = stops.getOrInsertComputed(node, () => new AbortController());
    const isHeard = (): boolean =>
      deps.silentFor(node) < deps.clock.now() - (running.get(node)?.since ?? Infinity);
    return { stop: stop.signal, isOver: () => hasEnded || stop.signal.aborted || isHeard() };
  }

  function finish(node: NodeId, change: Partial<FenceRecord>): boolean {
    const run = running.get(node);
    running.delete(node);
    if (run === undefined || hasEnded) return false;
    const { restore: _, ...record } = run.record;
    void deps.submit(new Map([[fenceKey(run.id), { ...record, ...change }]]));
    return true;
  }

  const track: PowerRestorer['track'] = async (id, record, powerOn) => {
    running.set(record.node, { id, record, since: deps.clock.now() });
    const powerOnError = await powerOn();
    finish(record.node, powerOnError === undefined ? {} : { powerOnError });
  };

  async function restore(node: NodeConfig, id: string, record: FenceRecord): Promise<string | undefined> {
    await deps.agentsGone;
    if (hasEnded || !running.has(node.id)) return undefined;
    const report = (name: EventFields['name'], message: string): void =>
      deps.emit({ node: node.name, failover: id, name, message });
    report(
      'fence.restoring',
      `powering on ${node.name}: the coordinator that fenced it stopped before doing so`,
    );
    const target = { id: node.id, name: node.name };
    const request = { id, target, methods: node.fence, action: record.restore ?? 'configured' };
    const result = await deps.powerOn(request, record.method, limits(node.id));
    if (result.kind === 'failed') report('fence.power-on-failed', stayedOff(node.name, result.reason));
    if (result.kind === 'on') report('fence.powered-on', poweredOn(node.name, result.verified, ' again'));
    return result.kind === 'failed' ? result.reason : undefined;
  }

  return {
    limits,
    track,
    resume(isFenced) {
      for (const { id, record } of fenceRecords(deps.ledger)) {
        const node = deps.config().nodes.find((one) => one.id === record.node);
        if (record.restore !== undefined && node !== undefined && isFenced(node.id))
          void track(id, record, () => restore(node, id, record));
      }
    },
    leaveOff(node) {
      if (running.has(node)) stops.get(node)?.abort();
      return finish(node, { leftOff: true, staysOff: true });
    },
    isLeftOff: (node) => !hasEnded && !running.has(node),
    stop() {
      hasEnded = true;
      for (const stop of stops.values()) stop.abort();
    },
  };
}

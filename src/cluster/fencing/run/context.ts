/** The state of one node's fence in one view, and the functions that all stages of a fence share. */
import type { Millis } from '#src/base/ports.ts';
import { type FenceRecord, fenceKey } from '#src/cluster/ledger/records.ts';
import type { NodeConfig } from '#src/config/model.ts';
import type { FenceJob, RequestedFenceAction } from '#src/fencing/fence-types.ts';
import { MISSED_KEEPALIVES } from '#src/membership/peer-machine.ts';
import type { NodeId } from '#src/membership/types.ts';
import type { PowerRestorer } from '../power-restore.ts';
import { createPowerRestorer } from '../power-restore.ts';
import type { FenceControllerDeps } from './deps.ts';

export interface Run {
  readonly id: string;
  record: FenceRecord;
  job: FenceJob | undefined;
  /** Time of the first command in the attempt in progress, monotonic ms. */
  orderedAt?: Millis | undefined;
  /** Whether the node was sending heartbeats at that time. */
  wasHeard?: boolean;
  /** Whether a fence device reported the node as on before the first command. */
  hadPower?: true;
  powerOnError?: string;
  /** Whether the job is being canceled only so that a new one can replace it. */
  isReplacing?: boolean;
}

export interface RunContext {
  /** Aborted when the view has ended. */
  readonly ended: AbortSignal;
  /** When the view began, monotonic ms. */
  readonly begun: Millis;
  readonly restorer: PowerRestorer;
  nodeOf(id: NodeId): NodeConfig | undefined;
  nameOf(id: NodeId): string;
  /** Changes the fence record, and resolves with whether all members have stored it. */
  update(run: Run, change: Partial<FenceRecord>): Promise<boolean>;
  wishFor(node: NodeId, run: Run): RequestedFenceAction;
  /** Whether a sign of life of that age shows that the node is still on. */
  isRecent(age: Millis): boolean;
}

export function createRunContext(deps: FenceControllerDeps, ended: AbortSignal): RunContext {
  const restorer = createPowerRestorer(deps);

  function nodeOf(id: NodeId): NodeConfig | undefined {
    return deps.config().nodes.find((node) => node.id === id);
  }

  function nameOf(id: NodeId): string {
    return nodeOf(id)?.name ?? `node ${id}`;
  }

  function update(run: Run, change: Partial<FenceRecord>): Promise<boolean> {
    run.record = { ...run.record, ...change };
    return deps.submit(new Map([[fenceKey(run.id), run.record]]));
  }

  function wishFor(node: NodeId, { record }: Run): RequestedFenceAction {
    return deps.asked(node) ?? record.wish ?? 'configured';
  }

  function isRecent(age: Millis): boolean {
    return age <= MISSED_KEEPALIVES * deps.config().heartbeat.keepalive;
  }

  return { ended, begun: deps.clock.now(), restorer, nodeOf, nameOf, update, wishFor, isRecent };
}

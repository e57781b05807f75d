/**
 * Tracks the operations in progress, and has the coordinator record those that a client performs. Such a record is valid
 * only while the client's process exists, so a killed command leaves no lock behind.
 */
import type { HandlersOf } from '#src/api/operations.ts';
import type { CommandResult } from '#src/api/types/commands.ts';
import type { ClientOperation, OperationKind, OperationStatus } from '#src/api/types/in-progress.ts';
import type { StepResult } from '#src/api/types/rolling.ts';
import { sameJson } from '#src/base/json.ts';
import type { Cancel, Millis } from '#src/base/ports.ts';
import type { OperationRecord } from '#src/cluster/base/call-schemas.ts';
import type { ArgumentOf, CallHandlers } from '#src/cluster/base/calls.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import type { NodeDeps } from '#src/cluster/base/node-deps.ts';
import { result } from '#src/cluster/base/result.ts';
import { clientOperation, OPERATION, operationsInProgress } from '#src/cluster/ledger/operation-records.ts';
import { viewChanged } from '#src/cluster/services/directive-messages.ts';
import { condition } from '#src/conditions/catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { Ledger } from '#src/membership/types.ts';
import { exclusion } from './exclusion.ts';
import { step } from './rolling/members.ts';

export interface OperationTracker extends HandlersOf<'operations'> {
  current(): readonly OperationStatus[];
  waits(): readonly Condition[];
  /** Ends the operation of a client that has exited. Resolves with false if the client's node does not respond. */
  verify(): Promise<boolean>;
  /**
   * Why an operation of this kind must not begin. On the coordinator, this includes the changes that are not committed
   * yet, so the decision is atomic if the caller submits its record without awaiting anything first.
   */
  objection(kind: OperationKind, isOwn?: (other: OperationStatus) => boolean): string | undefined;
  /** Returns what prevents the next step of an operation. With `client`, it also takes or keeps the record. */
  enter(kind: OperationKind, client?: ClientOperation): Promise<StepResult | undefined>;
  readonly handlers: CallHandlers<'operation' | 'operation-running'>;
  follow(): void;
  stop(): void;
}

const VERIFY_MS: Millis = 1_000;

export function createOperationTracker(deps: NodeContext & { readonly node: NodeDeps }): OperationTracker {
  const { clock, membership } = deps;
  const { self, incarnation, ports } = deps.node;
  /** Every member detects the end itself, because the removal of the record may fail. */
  let ended: OperationRecord | undefined;
  let timer: Cancel | undefined;
  let stopped = false;

  function recorded(ledger: Ledger = deps.ledger()): OperationRecord | undefined {
    const record = clientOperation(ledger);
    return sameJson(record, ended) ? undefined : record;
  }

  function current(ledger: Ledger = deps.ledger()): readonly OperationStatus[] {
    const { members = [{ id: self.id, incarnation }] } = membership().agreement.activeView ?? {};
    return operationsInProgress(deps.config(), ledger, members, recorded(ledger), clock.wall());
  }

  const objection: OperationTracker['objection'] = (kind, isOwn) =>
    exclusion(
      kind,
      current(membership().agreement.intendedLedger).filter((one) => !isOwn?.(one)),
      clock.wall(),
    );

  async function verify(): Promise<boolean> {
    const record = recorded();
    if (record === undefined) return true;
    const reply = await deps.rpc().ask(record.node, 'operation-running', record);
    if (reply instanceof Error) return false;
    if (!reply.isRunning) await end(record);
    return true;
  }

  async function end(record: OperationRecord): Promise<void> {
    ended = record;
    await submit({ record, hasEnded: true });
  }

  function submit(change: ArgumentOf<'operation'>): Promise<CommandResult> {
    return membership().agreement.isCoordinator ? store(change) : deps.rpc().forward('operation', change);
  }

  async function store({ record, hasEnded }: ArgumentOf<'operation'>): Promise<CommandResult> {
    const { agreement } = membership();
    if (hasEnded && !sameJson(record, clientOperation(agreement.intendedLedger)))
      return result('SUCCESS', 'already ended');
    const refusal = hasEnded ? undefined : objection(record.kind);
    if (refusal !== undefined) return result('FAIL', refusal);
    const isStored = await agreement.replicate(new Map([[OPERATION, hasEnded ? {} : record]]));
    return isStored ? result('SUCCESS', 'recorded') : viewChanged();
  }

  async function enter(kind: OperationKind, client?: ClientOperation): Promise<StepResult | undefined> {
    const refuse = (why: string): StepResult => step('refused', 'another operation is in progress', [why]);
    // Without a view, the ledger may be outdated.
    if (membership().agreement.activeView === undefined)
      return client && step('waiting', `waiting for ${self.name} to join the cluster`);
    if (!(await verify())) return step('waiting', 'waiting for the node that performs another operation');
    const own = recorded();
    const isHolder = own?.node === self.id && own.pid === client?.pid;
    const refusal = objection(kind, ({ pid }) => isHolder && pid !== undefined);
    if (refusal !== undefined) return refuse(refusal);
    // The end of a client in another PID namespace could not be detected.
    if (isHolder || client === undefined || !ports.commands.alive(client)) return undefined;
    const record = { ...client, node: self.id, boot: incarnation.boot, since: clock.wall() };
    const { code, message } = await submit({ record, hasEnded: false });
    if (code === 'FAIL') return refuse(message);
    return code === 'SUCCESS' ? undefined : step('waiting', 'waiting for the coordinator');
  }

  function follow(): void {
    if (stopped || timer !== undefined || recorded() === undefined) return;
    timer = clock.after(VERIFY_MS, () => {
      void verify().then(() => {
        timer = undefined;
        follow();
      });
    });
  }

  return {
    current,
    verify,
    objection,
    enter,
    handlers: {
      operation: store,
      'operation-running': (record) => ({
        isRunning: !sameJson(record, ended) && ports.commands.alive(record),
      }),
    },
    follow,
    waits: () =>
      current().flatMap(({ summary, who, node, since, pid }) =>
        pid === undefined || node === null
          ? []
          : condition('operation.running', { summary, who, node, since, pid }),
      ),
    begin: async ({ dryRun, ...client }) =>
      (await enter(client.kind, dryRun === true ? undefined : client)) ??
      step('done', 'the operation may proceed'),
    async end({ pid }) {
      const record = recorded();
      if (record?.node === self.id && record.pid === pid) await end(record);
      return result('SUCCESS', 'the operation has ended');
    },
    stop() {
      stopped = true;
      timer?.();
    },
  };
}

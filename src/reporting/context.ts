/** Builds the context of one run of a reporting part. */

import { MemberLook } from '#src/api/types/doctor.ts';
import { object, type Schema } from '#src/api/types/schema.ts';
import { StatusDocument } from '#src/api/types/status.ts';
import { CallError } from '#src/cluster/base/call-error.ts';
import type { CallName } from '#src/cluster/base/calls.ts';
import { invalidPath } from '#src/cluster/base/validation.ts';
import type { Actions, Core, Remote } from '#src/cluster/reporter/contract.ts';
import { summary } from '#src/cluster/reporter/summary.ts';
import { nameOfNode } from '#src/config/node-names.ts';
import { sameEpoch } from '#src/membership/epoch.ts';
import { applyChanges } from '#src/membership/ledger.ts';
import type { Epoch, LedgerRecord } from '#src/membership/types.ts';
import type { OtherParts, PartContext, ReportingHost } from './part.ts';

/** The replies that the core passes on without validation, because they contain a whole status document. */
const UNCHECKED_REPLIES: Partial<Record<CallName, Schema>> = {
  doctor: MemberLook,
  'doctor-publish': object({ status: StatusDocument }),
};

export function createContext(
  host: ReportingHost,
  { state, observe, events }: Core,
  core: Remote<Actions>,
  others: OtherParts,
  memos: Map<string, unknown>,
): PartContext {
  const { clock } = host.ports;
  const pending = new Set<{ readonly epoch: Epoch; readonly records: readonly LedgerRecord[] }>();
  const unsaved = new Set<string>();
  const rpc: ReturnType<PartContext['rpc']> = {
    async ask(...call) {
      const answer = await core.ask(...call);
      if (!('reply' in answer)) return new CallError(answer.kind, answer.detail);
      const schema = UNCHECKED_REPLIES[call[1]];
      const path = schema && invalidPath(schema, answer.reply);
      return path === undefined ? (answer.reply as never) : new CallError('invalid-reply', path);
    },
    forward: (...call) => core.forward(...call) as Promise<never>,
  };
  return {
    ...host,
    ...others,
    state,
    observe,
    events,
    core,
    clock,
    self: state.self.id,
    boot: state.self.incarnation.boot,
    config: () => state.config,
    ledger: () => state.ledger,
    nodeName: (id) => nameOfNode(state.config.nodes, id),
    peer: (id) => state.peers.find((peer) => peer.id === id),
    rpc: () => rpc,
    memo: (key) => ({
      get: () => memos.get(key) as never,
      set(value) {
        if (memos.get(key) === value) return;
        memos.set(key, value);
        unsaved.add(key);
        // A batch of notices causes one request, because the core limits their rate.
        void Promise.resolve().then(() => {
          if (unsaved.delete(key)) void core.remember(key, JSON.stringify(memos.get(key)));
        });
      },
    }),
    emit: (event, scope) => void core.emit(event, scope),
    // The spread evaluates the getters, so that the status part is blamed for their faults.
    status: () =>
      others.use('status', (status) => ({ ...status.document() })) ?? summary(state, clock.wall()),
    recentStatus: () => others.use('status', (status) => status.recent()) ?? summary(state, clock.wall()),
    async write(values) {
      const epoch = state.view?.epoch;
      if (epoch === undefined) return false;
      const stamp = { epoch, version: 0 };
      const write = { epoch, records: [...values].map(([key, value]) => ({ key, stamp, value })) };
      pending.add(write);
      return core.write(epoch, values).finally(() => pending.delete(write));
    },
    intendedLedger() {
      const changes = [...pending].flatMap(({ epoch, records }) =>
        sameEpoch(epoch, state.view?.epoch) ? records : [],
      );
      return changes.length === 0 ? state.ledger : applyChanges(state.ledger, changes);
    },
  };
}

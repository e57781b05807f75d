/** Messages between nodes on a session, as TypeScript unions, and the codec to and from protobuf. */

import {
  readEpoch,
  readIncarnation,
  readMember,
  readNumber,
  readRecord,
  tryDecode,
  writeEpoch,
  writeIncarnation,
  writeMember,
  writeRecord,
} from './epochs.ts';
import type { Operation } from './frame-types.ts';
import { oneOf, readOperation, readPart, readState, UnknownValue, writeOperation } from './frame-types.ts';
import type * as proto from './message-types.d.ts';
import { picket } from './messages.ts';
import type { Epoch, Incarnation, LedgerRecord, Member, NodeId, PartReport, ServiceReport } from './types.ts';

/** A fencing step: `off` until the node is confirmed off, then `power-on` after that has been recorded. */
export type FenceStep = 'off' | 'power-on';
/** The fence action: either the one `configured` in cluster.xml or the one that an operator requested. */
export type FenceAction = 'configured' | 'off' | 'reboot';

export type Request =
  | { readonly type: 'propose'; readonly epoch: Epoch; readonly members: readonly Member[] }
  | {
      readonly type: 'install';
      readonly epoch: Epoch;
      readonly members: readonly Member[];
      readonly ledger: readonly LedgerRecord[];
    }
  | { readonly type: 'activate'; readonly epoch: Epoch }
  | {
      readonly type: 'replicate';
      readonly epoch: Epoch;
      readonly version: number;
      readonly changes: readonly LedgerRecord[];
    }
  | {
      readonly type: 'perform';
      readonly epoch: Epoch;
      readonly version: number;
      readonly service: string;
      readonly operation: Operation;
      /** The destination node for `migrate`. */
      readonly target?: NodeId;
    }
  | {
      readonly type: 'report';
      readonly epoch: Epoch;
      readonly service: string;
      /** The resource that failed, so that the service has to be recovered; empty with `partial`. */
      readonly resource: string;
      readonly reason: string;
      readonly partial?: readonly PartReport[];
      /** `resource` is a guest that has powered itself off and must stay off. */
      readonly poweredOff?: true;
    }
  | { readonly type: 'forward'; readonly command: string; readonly argument: string }
  /** Asks, after the sender has stalled, whether the view is still active. The reply is `done` or `refused`. */
  | { readonly type: 'confirm'; readonly epoch: Epoch }
  /** Asks how long ago the last heartbeat arrived that the receiver has echoed (acknowledged) for `node`. */
  | { readonly type: 'silence'; readonly epoch: Epoch; readonly node: NodeId }
  /** The sender's daemon is restarting. Its services keep running. */
  | { readonly type: 'restarting' }
  /**
   * Asks a member to fence a node after the coordinator's own attempts have failed. `version` is the ledger version
   * that records the fence.
   */
  | {
      readonly type: 'fence';
      readonly epoch: Epoch;
      readonly version: number;
      readonly id: string;
      readonly node: NodeId;
      readonly step: FenceStep;
      readonly action: FenceAction;
      /** For `power-on`, the method that confirmed the node off. */
      readonly method: string;
    }
  /** One step of a cluster.xml change. The reply is `forwarded`. Both `argument` and the result are JSON. */
  | {
      readonly type: 'configure';
      readonly epoch: Epoch;
      readonly step: string;
      readonly argument: string;
    };

export type Reply =
  | {
      readonly type: 'accept';
      readonly epoch: Epoch;
      readonly known: readonly Member[];
      readonly view: Epoch | undefined;
      readonly ledger: readonly LedgerRecord[];
      readonly services: readonly ServiceReport[];
    }
  | { readonly type: 'installed'; readonly epoch: Epoch }
  | { readonly type: 'replicated'; readonly epoch: Epoch; readonly version: number }
  | {
      readonly type: 'performed';
      readonly epoch: Epoch;
      readonly ok: boolean;
      readonly reason: string;
      readonly state: ServiceReport['state'];
      /** With `may-run`: a migration may be in progress and cannot be canceled. */
      readonly migrating?: true;
      /** With a failed stop: the guest was migrated without Picket, and may run outside the cluster. */
      readonly movedAway?: true;
      /** For a graceful stop: a guest did not shut down, and the service keeps running. */
      readonly leftRunning?: true;
      /** With a failed start: a disk is locked or has another user. */
      readonly diskInUse?: true;
      /** With `may-run`: the service runs, and its last stop failed. */
      readonly stillRuns?: true;
      /** With `stopped` or for `migrate`, on the source of a successful migration: the state to restore on the target. */
      readonly handover?: 'running' | 'paused';
      /** For a successful `migrate`: how long the guest has been paused so far, in ms. */
      readonly pausedFor?: number;
      /** With `may-run`: some of its resources run, and its last stop failed. */
      readonly partlyRuns?: true;
      /** With `may-run`: at least one resource, or a process of it, is known to exist. */
      readonly active?: true;
      /** With `may-run`: the check of a resource got no response. */
      readonly unresponsive?: true;
    }
  | { readonly type: 'silent'; readonly epoch: Epoch; readonly ms: number }
  | { readonly type: 'done' }
  /** `promised` is the highest epoch number known to the refusing node, so that the proposer can exceed it. */
  | {
      readonly type: 'refused';
      readonly reason: string;
      readonly promised: number;
      /** The fault lies with the refusing node (its disk), not with the proposal. */
      readonly unable?: true;
    }
  | { readonly type: 'forwarded'; readonly result: string }
  | {
      readonly type: 'fenced';
      readonly epoch: Epoch;
      readonly ok: boolean;
      readonly reason: string;
      readonly device: string;
      readonly method: string;
      readonly evidence: string;
      readonly verified: boolean;
      readonly powerOn: boolean;
      readonly agentMs: number;
      readonly shotMs: number;
    };

export interface Hello {
  readonly type: 'hello';
  readonly cluster: string;
  readonly version: string;
}

/** A request or reply from a newer version. Never sent. */
export interface Unknown {
  readonly type: 'unknown';
}

export interface Frame {
  readonly id: number;
  readonly reply: boolean;
  readonly sender: NodeId;
  readonly from: Incarnation;
  /** Absent only in a hello: the receiver's incarnation is not known yet. */
  readonly to: Incarnation | undefined;
  readonly body: Request | Reply | Hello | Unknown;
}

export function encodeFrame(frame: Frame): Uint8Array {
  const envelope = {
    id: frame.id,
    reply: frame.reply,
    sender: frame.sender,
    from: writeIncarnation(frame.from),
    to: frame.to === undefined ? null : writeIncarnation(frame.to),
  };
  // The oneof type of protobufjs cannot be inferred from a computed key.
  const message = { ...envelope, [frame.body.type]: writeBody(frame.body) } as proto.Draft<proto.Frame>;
  return picket.Frame.encode(message).finish();
}

/** Undefined for anything malformed. Never throws. */
export function decodeFrame(bytes: Uint8Array): Frame | undefined {
  return tryDecode(() => {
    const wire = picket.Frame.decode(bytes);
    return {
      id: readNumber(wire.id),
      reply: wire.reply,
      sender: wire.sender,
      from: readIncarnation(wire.from),
      to: wire.to ? readIncarnation(wire.to) : undefined,
      body: knownBody(wire),
    };
  });
}

function writeBody(body: Frame['body']): object {
  switch (body.type) {
    case 'hello':
      return body;
    case 'unknown':
      return {};
    case 'forward':
    case 'forwarded':
    case 'done':
    case 'refused':
    case 'restarting':
      return body;
    case 'propose':
      return { epoch: writeEpoch(body.epoch), members: body.members.map(writeMember) };
    case 'install':
      return {
        epoch: writeEpoch(body.epoch),
        members: body.members.map(writeMember),
        ledger: body.ledger.map(writeRecord),
      };
    case 'accept':
      return {
        ...body,
        epoch: writeEpoch(body.epoch),
        known: body.known.map(writeMember),
        view: body.view === undefined ? null : writeEpoch(body.view),
        ledger: body.ledger.map(writeRecord),
      };
    case 'replicate':
      return { ...body, epoch: writeEpoch(body.epoch), changes: body.changes.map(writeRecord) };
    case 'report': {
      const parts = body.partial?.map(({ resource, state, why }) => ({ resource, state, reason: why }));
      const partial = parts === undefined ? {} : { runs: true, partial: parts };
      return { ...body, epoch: writeEpoch(body.epoch), ...partial };
    }
    case 'perform':
      return { ...body, epoch: writeEpoch(body.epoch), operation: writeOperation(body.operation) };
    case 'silent':
      return { ...body, epoch: writeEpoch(body.epoch), ms: Math.floor(body.ms) };
    case 'activate':
    case 'installed':
    case 'replicated':
    case 'performed':
    case 'confirm':
    case 'configure':
    case 'fence':
    case 'fenced':
    case 'silence':
      return { ...body, epoch: writeEpoch(body.epoch) };
  }
}

function knownBody(wire: proto.Frame): Frame['body'] {
  try {
    return readBody(wire);
  } catch (error) {
    if (error instanceof UnknownValue) return { type: 'unknown' };
    throw error;
  }
}

function readBody(wire: proto.Frame): Frame['body'] {
  if (wire.hello) {
    const { cluster, version } = wire.hello;
    return { type: 'hello', cluster: cluster ?? '', version: version ?? '' };
  }
  if (wire.propose) {
    const members = (wire.propose.members ?? []).map(readMember);
    return { type: 'propose', epoch: readEpoch(wire.propose.epoch), members };
  }
  if (wire.accept) {
    return {
      type: 'accept',
      epoch: readEpoch(wire.accept.epoch),
      known: (wire.accept.known ?? []).map(readMember),
      view: wire.accept.view ? readEpoch(wire.accept.view) : undefined,
      ledger: (wire.accept.ledger ?? []).map(readRecord),
      services: (wire.accept.services ?? []).map((report) => ({
        service: report.service ?? '',
        state: readState(report.state),
        reason: report.reason ?? '',
      })),
    };
  }
  if (wire.install) {
    return {
      type: 'install',
      epoch: readEpoch(wire.install.epoch),
      members: (wire.install.members ?? []).map(readMember),
      ledger: (wire.install.ledger ?? []).map(readRecord),
    };
  }
  if (wire.installed) return { type: 'installed', epoch: readEpoch(wire.installed.epoch) };
  if (wire.activate) return { type: 'activate', epoch: readEpoch(wire.activate.epoch) };
  if (wire.replicate) {
    return {
      type: 'replicate',
      epoch: readEpoch(wire.replicate.epoch),
      version: readNumber(wire.replicate.version),
      changes: (wire.replicate.changes ?? []).map(readRecord),
    };
  }
  if (wire.replicated) {
    const { epoch, version } = wire.replicated;
    return { type: 'replicated', epoch: readEpoch(epoch), version: readNumber(version) };
  }
  if (wire.perform) {
    return {
      type: 'perform',
      epoch: readEpoch(wire.perform.epoch),
      version: readNumber(wire.perform.version),
      service: wire.perform.service ?? '',
      operation: readOperation(wire.perform.operation),
      ...(wire.perform.target ? { target: readNumber(wire.perform.target) } : {}),
    };
  }
  if (wire.performed) {
    const { handover } = wire.performed;
    return {
      type: 'performed',
      epoch: readEpoch(wire.performed.epoch),
      ok: wire.performed.ok ?? false,
      reason: wire.performed.reason ?? '',
      state: readState(wire.performed.state),
      ...(wire.performed.migrating && { migrating: true }),
      ...((handover === 'running' || handover === 'paused') && { handover }),
      ...(wire.performed.pausedFor ? { pausedFor: wire.performed.pausedFor } : {}),
      ...(wire.performed.movedAway && { movedAway: true }),
      ...(wire.performed.stillRuns && { stillRuns: true }),
      ...(wire.performed.leftRunning && { leftRunning: true }),
      ...(wire.performed.diskInUse && { diskInUse: true }),
      ...(wire.performed.active && { active: true }),
      ...(wire.performed.partlyRuns && { partlyRuns: true }),
      ...(wire.performed.unresponsive && { unresponsive: true }),
    };
  }
  if (wire.report) {
    const report = {
      type: 'report',
      epoch: readEpoch(wire.report.epoch),
      service: wire.report.service ?? '',
      resource: wire.report.resource ?? '',
      reason: wire.report.reason ?? '',
      ...(wire.report.poweredOff && { poweredOff: true as const }),
    } as const;
    return wire.report.runs ? { ...report, partial: (wire.report.partial ?? []).map(readPart) } : report;
  }
  if (wire.done) return { type: 'done' };
  if (wire.refused) {
    const { reason, promised, unable } = wire.refused;
    const refused = { type: 'refused', reason: reason ?? '', promised: readNumber(promised) } as const;
    return unable ? { ...refused, unable } : refused;
  }
  if (wire.forward) {
    return { type: 'forward', command: wire.forward.command ?? '', argument: wire.forward.argument ?? '' };
  }
  if (wire.forwarded) return { type: 'forwarded', result: wire.forwarded.result ?? '' };
  if (wire.confirm) return { type: 'confirm', epoch: readEpoch(wire.confirm.epoch) };
  if (wire.silence)
    return { type: 'silence', epoch: readEpoch(wire.silence.epoch), node: wire.silence.node ?? 0 };
  if (wire.silent)
    return { type: 'silent', epoch: readEpoch(wire.silent.epoch), ms: readNumber(wire.silent.ms) };
  if (wire.restarting) return { type: 'restarting' };
  if (wire.configure) {
    const { epoch, step, argument } = wire.configure;
    return { type: 'configure', epoch: readEpoch(epoch), step: step ?? '', argument: argument ?? '' };
  }
  if (wire.fence) {
    const { epoch, version, id, node, step, action, method } = wire.fence;
    return {
      type: 'fence',
      epoch: readEpoch(epoch),
      version: readNumber(version),
      id: id ?? '',
      node: node ?? 0,
      step: oneOf(['off', 'power-on'], step),
      action: oneOf(['configured', 'off', 'reboot'], action),
      method: method ?? '',
    };
  }
  if (wire.fenced) return readFenced(wire.fenced);
  throw new UnknownValue('frame with an unknown body');
}

function readFenced(wire: proto.Fenced): Extract<Reply, { type: 'fenced' }> {
  return {
    type: 'fenced',
    epoch: readEpoch(wire.epoch),
    ok: wire.ok ?? false,
    reason: wire.reason ?? '',
    device: wire.device ?? '',
    method: wire.method ?? '',
    evidence: wire.evidence ?? '',
    verified: wire.verified ?? false,
    powerOn: wire.powerOn ?? false,
    agentMs: wire.agentMs ?? 0,
    shotMs: wire.shotMs ?? 0,
  };
}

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
import {
  oneOf,
  readOperation,
  readPart,
  readState,
  setFlags,
  UnknownValue,
  writeOperation,
  writePart,
} from './frame-types.ts';
import type * as proto from './message-types.d.ts';
import { picket } from './messages.ts';
import type {
  Epoch,
  Incarnation,
  LedgerRecord,
  Member,
  NodeId,
  PartReport,
  ServiceReport,
  Stamp,
} from './types.ts';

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
      body: knownBody(wire, wire.body),
    };
  });
}

function writeBody(body: Frame['body']): object {
  if (!('epoch' in body)) return body;
  return {
    ...body,
    epoch: writeEpoch(body.epoch),
    ...('members' in body && { members: body.members.map(writeMember) }),
    ...('ledger' in body && { ledger: body.ledger.map(writeRecord) }),
    ...(body.type === 'accept' && {
      known: body.known.map(writeMember),
      view: body.view && writeEpoch(body.view),
    }),
    ...(body.type === 'replicate' && { changes: body.changes.map(writeRecord) }),
    ...(body.type === 'report' && body.partial && { runs: true, partial: body.partial.map(writePart) }),
    ...(body.type === 'perform' && { operation: writeOperation(body.operation) }),
    ...(body.type === 'silent' && { ms: Math.floor(body.ms) }),
  };
}

type BodyType = NonNullable<proto.Frame['body']>;
type Bodies = { readonly [Type in BodyType]: NonNullable<proto.Frame[Type]> };
type Readers = {
  readonly [Type in BodyType]: (wire: Bodies[Type]) => Omit<Extract<Frame['body'], { type: Type }>, 'type'>;
};

const PERFORMED_FLAGS = [
  'migrating',
  'movedAway',
  'stillRuns',
  'leftRunning',
  'diskInUse',
  'active',
  'partlyRuns',
  'unresponsive',
] as const;

const READERS: Readers = {
  hello: (wire) => pick(wire, 'cluster', 'version'),
  propose: (wire) => ({ ...withEpoch(wire), members: wire.members.map(readMember) }),
  accept: (wire) => ({
    ...withEpoch(wire),
    known: wire.known.map(readMember),
    view: wire.view ? readEpoch(wire.view) : undefined,
    ledger: wire.ledger.map(readRecord),
    services: wire.services.map(({ service, state, reason }) => ({
      service,
      state: readState(state),
      reason,
    })),
  }),
  install: (wire) => ({ ...READERS.propose(wire), ledger: wire.ledger.map(readRecord) }),
  installed: withEpoch,
  activate: withEpoch,
  replicate: (wire) => ({ ...withVersion(wire), changes: wire.changes.map(readRecord) }),
  replicated: withVersion,
  perform: (wire) => ({
    ...withVersion(wire),
    service: wire.service,
    operation: readOperation(wire.operation),
    ...(wire.target > 0 && { target: wire.target }),
  }),
  performed: (wire) => ({
    ...withEpoch(wire, 'ok', 'reason'),
    state: readState(wire.state),
    ...((wire.handover === 'running' || wire.handover === 'paused') && { handover: wire.handover }),
    ...(wire.pausedFor > 0 && { pausedFor: wire.pausedFor }),
    ...setFlags(wire, PERFORMED_FLAGS),
  }),
  report: (wire) => ({
    ...withEpoch(wire, 'service', 'resource', 'reason'),
    ...setFlags(wire, ['poweredOff']),
    ...(wire.runs && { partial: wire.partial.map(readPart) }),
  }),
  done: () => ({}),
  refused: (wire) => ({
    reason: wire.reason,
    promised: readNumber(wire.promised),
    ...setFlags(wire, ['unable']),
  }),
  forward: (wire) => pick(wire, 'command', 'argument'),
  forwarded: (wire) => pick(wire, 'result'),
  confirm: withEpoch,
  silence: (wire) => withEpoch(wire, 'node'),
  silent: (wire) => ({ ...withEpoch(wire), ms: readNumber(wire.ms) }),
  restarting: () => ({}),
  configure: (wire) => withEpoch(wire, 'step', 'argument'),
  fence: (wire) => ({
    ...withVersion(wire),
    ...pick(wire, 'id', 'node', 'method'),
    step: oneOf(['off', 'power-on'], wire.step),
    action: oneOf(['configured', 'off', 'reboot'], wire.action),
  }),
  fenced: (wire) =>
    withEpoch(
      wire,
      'ok',
      'reason',
      'device',
      'method',
      'evidence',
      'verified',
      'powerOn',
      'agentMs',
      'shotMs',
    ),
};

function knownBody<Type extends BodyType>(wire: proto.Frame, type: Type | undefined): Frame['body'] {
  if (type === undefined) return { type: 'unknown' };
  try {
    return { type, ...READERS[type](wire[type] as Bodies[Type]) } as Frame['body'];
  } catch (error) {
    if (error instanceof UnknownValue) return { type: 'unknown' };
    throw error;
  }
}

/** A decoded message inherits its default values, so a spread would omit them. */
function pick<Wire, Field extends keyof Wire>(wire: Wire, ...fields: readonly Field[]): Pick<Wire, Field> {
  return Object.fromEntries(fields.map((field) => [field, wire[field]])) as Pick<Wire, Field>;
}

function withEpoch<Wire extends proto.Confirm, Field extends keyof Wire = never>(
  wire: Wire,
  ...fields: readonly Field[]
): Pick<Wire, Field> & { readonly epoch: Epoch } {
  return { ...pick(wire, ...fields), epoch: readEpoch(wire.epoch) };
}

function withVersion(wire: proto.Replicated): Stamp {
  return { epoch: readEpoch(wire.epoch), version: readNumber(wire.version) };
}

/**
 * Checks S2, S3 and S4 on outgoing frames. Anything that a node promises or reports as installed must already be on its
 * disk, including the members of a promised view, which may since have become active. Keeping this state only in memory
 * would cause a failure only after a precisely timed crash, but this check detects it immediately.
 */
import type { Epoch, Member } from '#src/membership/types.ts';
import { LEDGER } from '#src/sim/daemon-run.ts';
import { readEpoch } from '#src/wire/epochs.ts';
import { decodeFrame, type Frame } from '#src/wire/frames.ts';
import { picket } from '#src/wire/messages.ts';
import type { TestHost } from '#test/simulator/host.ts';
import type { ReportViolation } from '#test/simulator/rules/invariants.ts';
import { compareEpochs, showEpoch } from './epochs.ts';
import { readLedgerHead } from './ledger-file.ts';

export interface FrameInvariants {
  /** Checks a frame that the node's daemon passes to its kernel. */
  sent(node: number, bytes: Uint8Array): void;
}

export function createFrameInvariants(
  host: (id: number) => TestHost,
  report: ReportViolation,
): FrameInvariants {
  /** Members of each proposal, by its epoch. */
  const proposals = new Map<string, readonly Member[]>();

  function check(node: number, body: CheckedBody): void {
    if (body.type === 'propose') {
      proposals.set(showEpoch(body.epoch), body.members);
      promised(node, body.epoch, 'proposes');
    } else if (body.type === 'accept') promised(node, body.epoch, 'accepts');
    else if (body.type === 'install') stored(node, body.epoch, 0, 'is distributing');
    else if (body.type === 'installed') stored(node, body.epoch, 0, 'has installed');
    else if (body.type === 'replicated')
      stored(node, body.epoch, body.version, `has version ${body.version} of`);
  }

  function promised(node: number, epoch: Epoch, does: string): void {
    const { disk } = host(node);
    const state = readLedgerHead(disk);
    if (disk.damaged.has(LEDGER)) return;
    const prefix = `node ${node} reports that it ${does} epoch ${showEpoch(epoch)}, but`;
    if (state?.promised === undefined || compareEpochs(state.promised, epoch) < 0) {
      report('S4', `${prefix} no such promise is on its disk`);
      return;
    }
    const known = new Set(state.known.map(({ id }) => id));
    const forgotten = (proposals.get(showEpoch(epoch)) ?? []).filter(({ id }) => !known.has(id));
    const later = compareEpochs(state.promised, epoch) > 0;
    if (forgotten.length > 0 && !later)
      report('S2', `${prefix} its disk does not list members ${forgotten.map(({ id }) => id).join(', ')}`);
  }

  function stored(node: number, epoch: Epoch, version: number, does: string): void {
    const { disk } = host(node);
    const state = readLedgerHead(disk);
    if (disk.damaged.has(LEDGER)) return;
    const order = state?.view === undefined ? -1 : compareEpochs(state.view.epoch, epoch);
    if (order > 0 || (order === 0 && (state?.version ?? 0) >= version)) return;
    report(
      'S3',
      `node ${node} reports that it ${does} view ${showEpoch(epoch)}, but that is not on its disk`,
    );
  }

  return {
    sent(node, bytes) {
      // A fragment (wire/pieces.ts) cannot be checked on its own.
      if (bytes[0] === 0) return;
      const body = bodyOf(bytes);
      if (!CHECKED_FIELDS.has(body.field)) return;
      const decoded = decodeEpochOnly(bytes, body) ?? decodeFrame(bytes)?.body;
      if (decoded !== undefined) check(node, decoded);
    },
  };
}

/** Field numbers of propose, accept, install, installed and replicated: see proto/picket.proto. */
const CHECKED_FIELDS: ReadonlySet<number> = new Set([11, 12, 13, 14, 17]);
const LONG: ReadonlyMap<number, 'accept' | 'install'> = new Map([
  [12, 'accept'],
  [13, 'install'],
]);
const FIRST_BODY_FIELD = 10;

/** The part of a frame's body that is checked. */
type CheckedBody = Frame['body'] | { readonly type: 'accept' | 'install'; readonly epoch: Epoch };

interface Body {
  readonly field: number;
  /** Offset of the body in the frame. */
  readonly at: number;
}

/** For frames that contain a ledger, decodes only the epoch, which is the first field. */
function decodeEpochOnly(bytes: Uint8Array, { field, at }: Body): CheckedBody | undefined {
  const type = LONG.get(field);
  const [tag, length] = [bytes[at], bytes[at + 1]];
  if (type === undefined || tag !== EPOCH_TAG || length === undefined || length >= 0x80) return undefined;
  return { type, epoch: readEpoch(picket.Epoch.decode(bytes.subarray(at + 2, at + 2 + length))) };
}

/** Protobuf tag of field 1, a message. */
const EPOCH_TAG = 0x0a;

/** Finds the field and the offset of a frame's body without decoding it; field 0 when there is none. */
function bodyOf(bytes: Uint8Array): Body {
  let at = 0;
  const varint = (): number => {
    let value = 0;
    for (let shift = 0; at < bytes.length; shift += 7) {
      const byte = bytes[at++] as number;
      value += (byte & 0x7f) * 2 ** shift;
      if (byte < 0x80) break;
    }
    return value;
  };
  while (at < bytes.length) {
    const tag = varint();
    const field = tag >>> 3;
    // Envelopes hold numbers and messages only.
    const value = varint();
    if (field >= FIRST_BODY_FIELD) return { field, at };
    if ((tag & 7) === 2) at += value;
  }
  return { field: 0, at };
}

/** Converts incarnations, members, epochs and records between protobuf and the types that membership works with. */

import type * as proto from './message-types.d.ts';
import type { Epoch, Incarnation, LedgerRecord, Member } from './types.ts';

export class WireError extends Error {
  override readonly name = 'WireError';
}

export function readNumber(value: proto.WireNumber | null | undefined): number {
  if (value === null || value === undefined) return 0;
  const number = typeof value === 'number' ? value : (value.low >>> 0) + (value.high >>> 0) * 2 ** 32;
  if (!Number.isSafeInteger(number) || number < 0) throw new WireError('number out of range');
  return number;
}

export function writeIncarnation(incarnation: Incarnation): { boot: Uint8Array; count: number } {
  return { boot: bootBytes(incarnation.boot), count: incarnation.count };
}

export function readIncarnation(wire: proto.Incarnation | null | undefined): Incarnation {
  if (wire?.boot?.length !== 16) throw new WireError('incarnation without a 16-byte boot ID');
  return { boot: bootText(wire.boot), count: wire.count ?? 0 };
}

export function writeEpoch(epoch: Epoch): proto.Draft<proto.Epoch> {
  return { number: epoch.number, proposer: epoch.proposer, incarnation: writeIncarnation(epoch.incarnation) };
}

export function readEpoch(wire: proto.Epoch | null | undefined): Epoch {
  if (wire === null || wire === undefined) throw new WireError('message without an epoch');
  return {
    number: readNumber(wire.number),
    proposer: wire.proposer ?? 0,
    incarnation: readIncarnation(wire.incarnation),
  };
}

export function writeMember(member: Member): proto.Draft<proto.Member> {
  return { id: member.id, incarnation: writeIncarnation(member.incarnation) };
}

export function readMember(wire: proto.Member): Member {
  return { id: wire.id ?? 0, incarnation: readIncarnation(wire.incarnation) };
}

/** Caches the JSON of each value, because records are immutable and are sent to all members with every view. */
const texts = new WeakMap<LedgerRecord, string>();

export function valueText(record: LedgerRecord): string {
  return texts.getOrInsertComputed(record, ({ value }) => JSON.stringify(value));
}

export function writeRecord(record: LedgerRecord): proto.Draft<proto.Record> {
  const { key, stamp, value } = record;
  const text = value === null ? '' : valueText(record);
  return { key, epoch: writeEpoch(stamp.epoch), version: stamp.version, value: text };
}

export function readRecord(wire: proto.Record): LedgerRecord {
  if (!wire.key) throw new WireError('ledger record without a key');
  const stamp = { epoch: readEpoch(wire.epoch), version: readNumber(wire.version) };
  const text = wire.value ?? '';
  const record = { key: wire.key, stamp, value: readJson(text) };
  if (text !== '') texts.set(record, text);
  return record;
}

function readJson(text: string): unknown {
  if (text === '') return null;
  try {
    return JSON.parse(text);
  } catch {
    throw new WireError('ledger record whose value is not JSON');
  }
}

/** The caches are cleared at this size, so that incoming datagrams cannot exhaust memory. */
const LIMIT = 256;

const bytesOf = new Map<string, Uint8Array>();
/** Hex strings indexed by the first four bytes of the boot ID, which are random. */
const textOf = new Map<number, { readonly bytes: Uint8Array; readonly text: string }>();

/**
 * Converts a hex boot ID to bytes. A cluster has few boot IDs and every heartbeat contains all of them, so conversions
 * are cached in both directions. The result is shared and must not be modified.
 */
export function bootBytes(text: string): Uint8Array {
  const known = bytesOf.get(text);
  if (known !== undefined) return known;
  const bytes = Buffer.from(text, 'hex');
  if (bytesOf.size >= LIMIT) bytesOf.clear();
  bytesOf.set(text, bytes);
  return bytes;
}

export function bootText(bytes: Uint8Array): string {
  const key = start(bytes);
  const known = textOf.get(key);
  if (known !== undefined && Buffer.compare(known.bytes, bytes) === 0) return known.text;
  const text = Buffer.from(bytes).toString('hex');
  if (textOf.size >= LIMIT) textOf.clear();
  textOf.set(key, { bytes: Uint8Array.from(bytes), text });
  return text;
}

function start(bytes: Uint8Array): number {
  const at = (place: number): number => bytes[place] ?? 0;
  return (at(0) << 24) | (at(1) << 16) | (at(2) << 8) | at(3);
}

/** Returns undefined for malformed input, for which protobufjs throws Error, RangeError or TypeError. */
export function tryDecode<T>(decode: () => T): T | undefined {
  try {
    return decode();
  } catch (error) {
    if (error instanceof Error) return undefined;
    throw error;
  }
}

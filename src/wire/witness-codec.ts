/** Encodes and decodes witness datagrams. Decoding never throws, and returns undefined for invalid input. */
import {
  bootBytes,
  readEpoch,
  readIncarnation,
  readMember,
  readNumber,
  tryDecode,
  WireError,
  writeEpoch,
  writeIncarnation,
  writeMember,
} from './epochs.ts';
import type * as proto from './message-types.d.ts';
import { picket } from './messages.ts';
import type { FormerHolder, WitnessAnswer, WitnessRequest } from './witness-types.ts';

const NAME_BYTES = 16;
/** More nodes than a cluster has. */
const MAX_MEMBERS = 255;
const MAX_FAULT_LENGTH = 200;
/** The largest uint32. An age that is reported too low only lengthens a wait. */
const MAX_AGE = 2 ** 32 - 1;

export function encodeWitnessRequest({
  node,
  incarnation,
  sequence,
  witness,
  vote,
  vouched = [],
}: WitnessRequest): Uint8Array {
  return picket.WitnessRequest.encode({
    node,
    incarnation: writeIncarnation(incarnation),
    sequence,
    witness: Buffer.from(witness, 'hex'),
    epoch: vote === undefined ? null : writeEpoch(vote.epoch),
    members: [...(vote?.members ?? [])],
    lease: vote?.lease ?? 0,
    incarnations: (vote?.incarnations ?? []).map(writeMember),
    vouched: [...vouched],
  }).finish();
}

export function decodeWitnessRequest(bytes: Uint8Array): WitnessRequest | undefined {
  return tryDecode(() => {
    const wire = picket.WitnessRequest.decode(bytes);
    if (wire.node < 1) throw new WireError('no sender');
    const incarnations = wire.incarnations.map(readMember);
    const vote = wire.epoch
      ? {
          epoch: readEpoch(wire.epoch),
          members: readIds(wire.members),
          lease: wire.lease,
          ...(incarnations.length > 0 && { incarnations }),
        }
      : undefined;
    return {
      node: wire.node,
      incarnation: readIncarnation(wire.incarnation),
      sequence: readNumber(wire.sequence),
      witness: readName(wire.witness),
      vote,
      ...(wire.vouched.length > 0 && { vouched: readIds(wire.vouched) }),
    };
  });
}

export function encodeWitnessAnswer(answer: WitnessAnswer): Uint8Array {
  const { node, incarnation, sequence, witness, granted, why, holder, former, history } = answer;
  return picket.WitnessAnswer.encode({
    node,
    incarnation: writeIncarnation(incarnation),
    sequence,
    witness: Buffer.from(witness, 'hex'),
    granted,
    why,
    holder: holder === undefined ? null : writeEpoch(holder.epoch),
    holders: [...(holder?.members ?? [])],
    former: former.map((one) => ({
      node: one.node,
      epoch: writeEpoch(one.epoch),
      boots: (one.boots ?? []).map(({ boot, view }) => ({ boot: bootBytes(boot), view })),
    })),
    uptime: history === undefined ? 0 : Math.max(1, writeAge(history.uptime)),
    grants: (history?.grants ?? []).map((one) => ({ node: one.node, age: writeAge(one.age) })),
    ...(answer.peer && { peer: answer.peer }),
    ...(answer.vouched && { vouched: true }),
    ...(answer.diskFault && { diskFault: answer.diskFault.slice(0, MAX_FAULT_LENGTH) }),
  }).finish();
}

export function decodeWitnessAnswer(bytes: Uint8Array): WitnessAnswer | undefined {
  return tryDecode(() => {
    const wire = picket.WitnessAnswer.decode(bytes);
    const witness = readName(wire.witness);
    if (witness === '') throw new WireError('reply without a witness name');
    const grants = wire.grants.map(({ node, age }) => ({ node: node ?? 0, age: age ?? 0 }));
    return {
      node: wire.node,
      incarnation: readIncarnation(wire.incarnation),
      sequence: readNumber(wire.sequence),
      witness,
      granted: wire.granted,
      why: wire.why,
      holder: wire.holder ? { epoch: readEpoch(wire.holder), members: readIds(wire.holders) } : undefined,
      former: wire.former.flatMap(readFormerHolder),
      ...(wire.uptime > 0 && { history: { uptime: wire.uptime, grants } }),
      ...(wire.peer > 0 && { peer: wire.peer }),
      ...(wire.vouched && { vouched: true as const }),
      ...(wire.diskFault && { diskFault: wire.diskFault }),
    };
  });
}

function readFormerHolder({ node, epoch, boots }: proto.FormerHolder): readonly FormerHolder[] {
  if (!node || !epoch) return [];
  const granted = (boots ?? []).map(({ boot, view }) => ({
    boot: readIncarnation({ boot, count: 0 }).boot,
    view: readNumber(view ?? 0),
  }));
  return [{ node, epoch: readEpoch(epoch), ...(granted.length > 0 && { boots: granted }) }];
}

function writeAge(age: number): number {
  return Math.min(Math.floor(age), MAX_AGE);
}

function readIds(ids: readonly number[]): readonly number[] {
  if (ids.length > MAX_MEMBERS || ids.some((id) => id < 1)) throw new WireError('invalid member list');
  return ids;
}

function readName(bytes: Uint8Array): string {
  if (bytes.length !== 0 && bytes.length !== NAME_BYTES) throw new WireError('invalid witness name');
  return Buffer.from(bytes).toString('hex');
}

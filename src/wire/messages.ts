/** The encoders and decoders of proto/picket.proto, which protobufjs builds when this module is loaded. */
import { readFileSync } from 'node:fs';
import protobuf from 'protobufjs';
import type * as proto from './message-types.d.ts';

/** Defined by tools/bundle.ts. */
declare const PICKET_PROTO: string | undefined;

const { root } = protobuf.parse(
  typeof PICKET_PROTO === 'string'
    ? PICKET_PROTO
    : readFileSync(`${import.meta.dirname}/../../proto/picket.proto`, 'utf8'),
);
// protobufjs would decode absent bytes as a plain array.
for (const type of root.define('picket').nestedArray)
  if (type instanceof protobuf.Type)
    for (const field of type.fieldsArray) if (field.bytes) field.setOption('default', '');
root.resolveAll();

interface Codec<T> {
  encode(message: proto.Draft<T>): { finish(): Uint8Array };
  /** Throws on malformed input. */
  decode(bytes: Uint8Array): T;
}

function codec<T>(name: string): Codec<T> {
  return root.lookupType(`picket.${name}`) as Codec<unknown> as Codec<T>;
}

export const picket = {
  Epoch: codec<proto.Epoch>('Epoch'),
  Frame: codec<proto.Frame>('Frame'),
  Heartbeat: codec<proto.Heartbeat>('Heartbeat'),
  WitnessAnswer: codec<proto.WitnessAnswer>('WitnessAnswer'),
  WitnessRequest: codec<proto.WitnessRequest>('WitnessRequest'),
};

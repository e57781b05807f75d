/** The subset of XDR (RFC 4506) that libvirt uses: four-byte big-endian words, and strings padded to whole words. */

const WORD = 4;
const ZEROS = Buffer.alloc(WORD);

/** Signed and unsigned values have the same encoding. */
export function word(value: number): Uint8Array {
  const bytes = Buffer.allocUnsafe(WORD);
  bytes.writeInt32BE(Math.trunc(value) | 0);
  return bytes;
}

export function hyper(value: number): Uint8Array {
  const bytes = Buffer.alloc(2 * WORD);
  bytes.writeBigInt64BE(BigInt(Math.trunc(value)));
  return bytes;
}

export function text(value: string): Uint8Array {
  const bytes = Buffer.from(value);
  return joined(word(bytes.length), bytes, ZEROS.subarray(0, padding(bytes.length)));
}

export function joined(...parts: readonly Uint8Array[]): Uint8Array {
  return Buffer.concat(parts);
}

/** Reads sequentially. Every method throws RangeError if the data is truncated. */
export interface XdrReader {
  word(): number;
  /** Values above 2^53 lose precision. */
  hyper(): number;
  text(): string;
  /** An optional string. */
  optional(): string | undefined;
  /** A typed parameter, as used in libvirt statistics. Booleans are returned as numbers. */
  parameter(): readonly [name: string, value: number | string];
}

export function createXdrReader(bytes: Uint8Array): XdrReader {
  const all = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  let at = 0;

  /** Returns the offset of the next value. */
  function take(length: number): number {
    if (length < 0 || at + length > all.length) throw new RangeError('the message is truncated');
    at += length;
    return at - length;
  }

  const reader: XdrReader = {
    word: () => all.readInt32BE(take(WORD)),
    hyper: () => Number(all.readBigInt64BE(take(2 * WORD))),
    text() {
      const length = reader.word();
      const value = all.toString('utf8', take(length), at);
      take(padding(length));
      return value;
    },
    optional: () => (reader.word() === 0 ? undefined : reader.text()),
    parameter() {
      const name = reader.text();
      return [name, valueBy(reader.word())];
    },
  };

  /** Value of a parameter, by its virTypedParameterType. */
  function valueBy(type: number): number | string {
    switch (type) {
      case 3:
      case 4:
        return reader.hyper();
      case 5:
        return all.readDoubleBE(take(2 * WORD));
      case TEXT_PARAMETER:
        return reader.text();
      default:
        return reader.word();
    }
  }

  return reader;
}

const TEXT_PARAMETER = 7;

export function textParameter(name: string, value: string): Uint8Array {
  return joined(text(name), word(TEXT_PARAMETER), text(value));
}

/** An unsigned long number. */
export function sizeParameter(name: string, value: number): Uint8Array {
  return joined(text(name), word(4), hyper(value));
}

function padding(length: number): number {
  return (WORD - (length % WORD)) % WORD;
}

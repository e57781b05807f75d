/**
 * The format of durable state files: a header line with the name, format and checksum, followed by one line of JSON
 * that starts with the Picket version that wrote it.
 *
 * A file in a newer format is not treated as damaged, because continuing without it would lose its contents.
 */
import { checksum } from '#src/base/checksum.ts';
import { VERSION } from './version.ts';

export type Stored =
  | { readonly kind: 'whole'; readonly value: unknown }
  | { readonly kind: 'later'; readonly later: Later }
  | { readonly kind: 'damaged' };

/** The header of a file in a newer format. */
export interface Later {
  readonly format: number;
  /** The Picket version that wrote the file, if recorded. */
  readonly writer: string | undefined;
}

/** `body` is a JSON object, in pieces if it is large. It is padded to `size` bytes with spaces, which every version ignores. */
export function writeStored(name: string, format: number, body: string | string[], size = 0): Uint8Array {
  const pieces = typeof body === 'string' ? [body] : body;
  const writer = `{"picket":${JSON.stringify(VERSION)}${body === '{}' ? '' : ','}`;
  const json = pieces.with(0, writer + pieces[0]?.slice(1));
  const header = (bytes: Uint8Array | string): string => `${name} ${format} ${checksum(bytes)}\n`;
  const start = Buffer.byteLength(header(''));
  const end = json.reduce((at, piece) => at + Buffer.byteLength(piece), start);
  const file = Buffer.alloc(Math.max(size, end + 1));
  json.reduce((at, piece) => at + file.write(piece, at), start);
  file.write(header(file.fill(' ', end).subarray(start, -1)));
  return file.fill('\n', file.length - 1);
}

/** Never throws. */
export function readStored(name: string, format: number, bytes: Uint8Array): Stored {
  const text = Buffer.from(bytes).toString('utf8');
  const end = text.indexOf('\n');
  const first = text.slice(0, Math.max(end, 0));
  const body = text.slice(end + 1, -1);
  if (first === `${name} ${format} ${checksum(body)}`) {
    // The checksum proves that `writeStored` wrote this content.
    const { picket: _writer, ...value } = JSON.parse(body) as { readonly picket?: string };
    return { kind: 'whole', value };
  }
  const match = first.startsWith(`${name} `) ? /^(\d{1,6})(?: |$)/.exec(first.slice(name.length + 1)) : null;
  if (Number(match?.[1] ?? 0) <= format) return { kind: 'damaged' };
  // A newer format may have another checksum, and its writer may be another build of this version. A corrupt format
  // number is therefore indistinguishable, and refusing the file is the safe choice.
  return { kind: 'later', later: { format: Number(match?.[1]), writer: writerOf(text) } };
}

/** Extracts the writer's version from the start of a file, regardless of the format of the rest. */
function writerOf(text: string): string | undefined {
  return /"picket":"(\d+\.\d+\.\d+[\w.+-]{0,40})"/.exec(text.slice(0, 4_096))?.[1];
}

/** A file required for startup has a newer format. `lines` is the message for the administrator. */
export class LaterFormatError extends Error {
  override readonly name = 'LaterFormatError';
  readonly lines: readonly string[];

  /** `known` is the format that this version reads. `otherwise` is the remedy that needs no other version. */
  constructor(path: string, known: number, { format, writer }: Later, otherwise: string) {
    const [by, needed] =
      writer === undefined
        ? ['a newer version of Picket', 'that version']
        : writer === VERSION
          ? [`a newer build of Picket ${writer}`, 'that build']
          : [`Picket ${writer}`, `Picket ${writer} or later`];
    const message = `${path} was written in format ${format} by ${by}, but ${writer === VERSION ? 'this build' : `Picket ${VERSION}`} reads only format ${known}`;
    super(message);
    this.lines = [message, `reinstall ${needed} on this host; ${otherwise}`];
  }
}

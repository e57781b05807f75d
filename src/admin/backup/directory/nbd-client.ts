/**
 * Reads data and a dirty bitmap from an NBD export. Neither qemu-img nor nbdcopy can limit a copy to a bitmap. The
 * protocol is specified in https://github.com/NetworkBlockDevice/nbd/blob/master/doc/proto.md.
 */
import type { Duplex } from 'node:stream';
import { oneLine } from '#src/base/safe-text.ts';
import { fail } from '../../storage/node.ts';

export interface Extent {
  readonly length: number;
  /** The extent is dirty. Without a bitmap, this means that it may contain data other than zeros. */
  readonly mustRead: boolean;
}

/** Calls may overlap. After any failure, all calls reject. */
export interface NbdClient {
  readonly size: number;
  read(offset: number, into: Buffer): Promise<void>;
  /** Returns at least one extent. The extents are consecutive, and may cover less or more than `length`. */
  extents(offset: number, length: number): Promise<readonly Extent[]>;
}

const FIXED_NEWSTYLE = 1;
const OPTION = { go: 7, structuredReplies: 8, setContext: 10 };
const OPTION_REPLY = { done: 1, info: 3, context: 4, firstError: 2 ** 31 };
const COMMAND = { read: 0, blockStatus: 7 };
const CHUNK = { none: 0, data: 1, hole: 2, blockStatus: 5, firstError: 2 ** 15 };
const STATE = { dirty: 1, zero: 2 };
const REQUEST_MAGIC = 0x25609513;
const CHUNK_MAGIC = 0x668e33ef;
const LARGEST_PAYLOAD = 2 << 20;

/** The result is valid until the next call. */
type Receive = (length: number) => Promise<Buffer>;
type OnChunk = (type: number, payload: Buffer) => void;

/** The caller destroys the stream. */
export async function openNbd(stream: Duplex, exportName: string, bitmap?: string): Promise<NbdClient> {
  const receive = receiver(stream);
  const context = bitmap === undefined ? 'base:allocation' : `qemu:dirty-bitmap:${bitmap}`;
  const mustRead = (state: number): boolean =>
    bitmap === undefined ? (state & STATE.zero) === 0 : (state & STATE.dirty) !== 0;
  const size = await negotiate(stream, receive, exportName, context);
  const request = requester(stream, receive);
  return {
    size,
    async read(offset, into) {
      let missing = into.length;
      await request(COMMAND.read, offset, into.length, (type, payload) => {
        const start = Number(payload.readBigUInt64BE()) - offset;
        const length = type === CHUNK.hole ? payload.readUInt32BE(8) : payload.length - 8;
        if (start < 0 || start + length > into.length) invalid();
        if (type === CHUNK.hole) into.fill(0, start, start + length);
        else if (type === CHUNK.data) payload.copy(into, start, 8);
        else invalid();
        missing -= length;
      });
      if (missing !== 0) invalid();
    },
    async extents(offset, length) {
      const found: Extent[] = [];
      await request(COMMAND.blockStatus, offset, length, (type, payload) => {
        if (type !== CHUNK.blockStatus || found.length > 0) invalid();
        for (let at = 4; at < payload.length; at += 8)
          found.push({
            length: payload.readUInt32BE(at) || invalid(),
            mustRead: mustRead(payload.readUInt32BE(at + 4)),
          });
      });
      return found.length > 0 ? found : invalid();
    },
  };
}

function invalid(): never {
  fail('the NBD server sent an invalid reply');
}

function receiver(stream: Duplex): Receive {
  const pieces: AsyncIterator<Buffer> = stream[Symbol.asyncIterator]();
  const buffer = Buffer.allocUnsafe(LARGEST_PAYLOAD);
  let rest: Buffer = Buffer.alloc(0);
  return async (length) => {
    if (length > buffer.length) invalid();
    for (let filled = 0; filled < length;) {
      if (rest.length === 0)
        rest = (await pieces.next()).value ?? fail('the NBD server closed the connection');
      const copied = rest.copy(buffer, filled, 0, length - filled);
      rest = rest.subarray(copied);
      filled += copied;
    }
    return buffer.subarray(0, length);
  };
}

function uint32(...values: readonly number[]): Buffer {
  const data = Buffer.alloc(4 * values.length);
  for (const [index, value] of values.entries()) data.writeUInt32BE(value, 4 * index);
  return data;
}

function withLength(...parts: readonly Buffer[]): Buffer {
  const data = Buffer.concat(parts);
  return Buffer.concat([uint32(data.length), data]);
}

/** Returns the size of the export. */
async function negotiate(
  stream: Duplex,
  receive: Receive,
  exportName: string,
  context: string,
): Promise<number> {
  async function option(code: number, parts: readonly Buffer[], onReply?: OnChunk): Promise<void> {
    stream.write(Buffer.concat([Buffer.from('IHAVEOPT'), uint32(code), withLength(...parts)]));
    for (;;) {
      const header = await receive(20);
      const type = header.readUInt32BE(12);
      const payload = await receive(header.readUInt32BE(16));
      if (type === OPTION_REPLY.done) return;
      if (type >= OPTION_REPLY.firstError)
        fail(`the NBD server refused the export: ${oneLine(payload.toString())}`);
      onReply?.(type, payload);
    }
  }

  if ((await receive(18)).toString('latin1', 0, 16) !== 'NBDMAGICIHAVEOPT') invalid();
  stream.write(uint32(FIXED_NEWSTYLE));
  await option(OPTION.structuredReplies, []);
  const name = withLength(Buffer.from(exportName));
  let hasContext = false;
  await option(OPTION.setContext, [name, uint32(1), withLength(Buffer.from(context))], (type) => {
    hasContext ||= type === OPTION_REPLY.context;
  });
  if (!hasContext) fail(`the NBD server does not provide ${context}`);
  let size: number | undefined;
  await option(OPTION.go, [name, Buffer.alloc(2)], (type, payload) => {
    if (type === OPTION_REPLY.info && payload.readUInt16BE() === 0) size = Number(payload.readBigUInt64BE(2));
  });
  return size ?? invalid();
}

function requester(
  stream: Duplex,
  receive: Receive,
): (command: number, offset: number, length: number, onChunk: OnChunk) => Promise<void> {
  const pending = new Map<number, PromiseWithResolvers<void> & { readonly onChunk: OnChunk }>();
  let lastCookie = 0;
  const failure = new AbortController();

  async function dispatch(): Promise<never> {
    for (;;) {
      const header = await receive(20);
      if (header.readUInt32BE() !== CHUNK_MAGIC) invalid();
      const isLast = (header.readUInt16BE(4) & 1) !== 0;
      const [type, cookie] = [header.readUInt16BE(6), header.readUInt32BE(12)];
      const payload = await receive(header.readUInt32BE(16));
      const request = pending.get(cookie) ?? invalid();
      if (type >= CHUNK.firstError)
        fail(
          `the NBD server reported error ${payload.readUInt32BE()}: ${oneLine(payload.toString('utf8', 6))}`,
        );
      if (type !== CHUNK.none) request.onChunk(type, payload);
      if (!isLast) continue;
      pending.delete(cookie);
      request.resolve();
    }
  }

  dispatch().catch((error: unknown) => {
    failure.abort(error);
    for (const { reject } of pending.values()) reject(error);
  });
  return async (command, offset, length, onChunk) => {
    failure.signal.throwIfAborted();
    const request = { ...Promise.withResolvers<void>(), onChunk };
    pending.set(++lastCookie, request);
    const message = uint32(REQUEST_MAGIC, command, 0, lastCookie, 0, 0, length);
    message.writeBigUInt64BE(BigInt(offset), 16);
    stream.write(message);
    return request.promise;
  };
}

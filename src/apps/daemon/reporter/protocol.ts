/** The messages between picketd and picket-reporter, and their encoding. Both ends are always the same build. */
import { deserialize, serialize } from 'node:v8';
import type { ClusterEvent, StatusDocument } from '#src/api/types/status.ts';
import type { LogFields } from '#src/base/ports.ts';
import type { Fault, Notice, PartName } from '#src/cluster/reporter/contract.ts';
import type { Observations } from '#src/cluster/reporter/view.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { LogLevel } from '#src/host/log.ts';
import { BUNDLED_COMMIT, VERSION } from '#src/wire/version.ts';
import type { StateUpdate } from './state-copy.ts';

export const BUILD = `${VERSION}-${BUNDLED_COMMIT ?? 'source'}`;
export const HEAP_LIMIT_MIB = 256;
/** The limit of the resident memory, which includes the buffers outside the heap. */
export const MEMORY_LIMIT_BYTES = 512 * 1024 * 1024;
export const OUT_OF_MEMORY = 'out of memory';
/** A larger message would delay the heartbeats while it is decoded. */
const MESSAGE_LIMIT_BYTES = 16 * 1024 * 1024;
const HEADER_BYTES = 4;

export const socketFile = (run: string): string => `${run}/reporter.sock`;
/** See blame.ts. */
export const blameFile = (run: string): string => `${run}/reporter-part`;

/** A call of a part's method, or a part's request to the core. */
export interface Request {
  readonly kind: 'request';
  readonly id: number;
  readonly part: PartName;
  readonly method: string;
  readonly args: readonly unknown[];
}

/** The result is encoded separately, so that a value that cannot be copied fails only its own request. */
export interface Response {
  readonly kind: 'response';
  readonly id: number;
  readonly result: Uint8Array | Error;
}

export type ToReporter =
  | Notice
  | Request
  | Response
  | { readonly kind: 'enable'; readonly part: PartName }
  | { readonly kind: 'history'; readonly events: readonly ClusterEvent[] }
  | { readonly kind: 'refreshed' }
  | { readonly kind: 'stop' };

/** The core sends the next batch only after `done`, so the memory for a hung reporter is bounded. */
export interface Batch {
  readonly state?: StateUpdate;
  readonly observations?: Observations | Error;
  readonly messages: readonly ToReporter[];
}

export type ToCore =
  | Request
  | Response
  /** `waits` has only the first one. An absent value is unchanged. */
  | {
      readonly kind: 'done';
      readonly warnings?: readonly Condition[];
      readonly waits?: StatusDocument['waits'] | undefined;
    }
  | { readonly kind: 'refresh' }
  | { readonly kind: 'failed'; readonly part: PartName; readonly fault: Fault }
  | { readonly kind: 'log'; readonly level: LogLevel; readonly fields: LogFields; readonly message: string };

export function encode(value: unknown): Uint8Array {
  const bytes = serialize(value);
  if (bytes.length > MESSAGE_LIMIT_BYTES)
    throw new RangeError(`a message of ${bytes.length} bytes is too large`);
  return bytes;
}

export function frame(message: Batch | ToCore): Uint8Array {
  const bytes = Buffer.concat([Buffer.alloc(HEADER_BYTES), encode(message)]);
  bytes.writeUInt32BE(bytes.length);
  return bytes;
}

/** Returns the function that receives the bytes of the stream. */
export function readFrames<Message>(receive: (message: Message) => void): (bytes: Uint8Array) => void {
  let chunks: Uint8Array[] = [];
  let missing = HEADER_BYTES;
  function lengthOf(bytes: Buffer): number {
    const length = bytes.length < HEADER_BYTES ? HEADER_BYTES : bytes.readUInt32BE();
    if (length > HEADER_BYTES + MESSAGE_LIMIT_BYTES)
      throw new RangeError(`a message of ${length} bytes is too large`);
    return length;
  }
  return (chunk) => {
    chunks.push(chunk);
    missing -= chunk.length;
    if (missing > 0) return;
    let rest = Buffer.concat(chunks);
    for (; rest.length >= lengthOf(rest); rest = rest.subarray(lengthOf(rest)))
      receive(deserialize(rest.subarray(HEADER_BYTES, lengthOf(rest))));
    chunks = [rest];
    missing = lengthOf(rest) - rest.length;
  };
}

export function asError(error: unknown): Error {
  return error instanceof Error ? error : new Error(String(error));
}

export async function respond({ id }: Request, encoded: Promise<unknown>): Promise<Response> {
  return { kind: 'response', id, result: (await encoded.catch(asError)) as Response['result'] };
}

export interface Requests {
  send(part: PartName, method: string, args: readonly unknown[]): Promise<unknown>;
  settle(response: Response): void;
  rejectAll(): void;
}

export function createRequests(
  send: (request: Request) => void,
  decode: (bytes: Uint8Array) => unknown = deserialize,
): Requests {
  const open = new Map<number, PromiseWithResolvers<unknown>>();
  let id = 0;
  return {
    async send(part, method, args) {
      const answer = Promise.withResolvers<unknown>();
      send({ kind: 'request', id: ++id, part, method, args });
      open.set(id, answer);
      return answer.promise;
    },
    settle({ id: answered, result }) {
      if (result instanceof Error) open.get(answered)?.reject(result);
      else open.get(answered)?.resolve(decode(result));
      open.delete(answered);
    },
    rejectAll() {
      for (const { reject } of open.values()) reject(new Error('the reporter has exited'));
      open.clear();
    },
  };
}

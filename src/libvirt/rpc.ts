/**
 * An RPC connection to the local libvirt daemon, with one call at a time
 * (https://libvirt.org/kbase/internals/rpc.html). The protocol numbers are stable, because libvirt supports old
 * clients.
 */
import type { Cancel, Clock, Commands, Millis } from '#src/base/ports.ts';
import { createXdrReader, joined, text, word } from './xdr.ts';

export interface Rpc {
  /**
   * Opens the driver for `uri`. Returns false if the daemon is unreachable or requires authentication. Never rejects.
   */
  greet(uri: string): Promise<boolean>;
  /**
   * Resolves with the reply's payload, without a timeout. Rejects with RpcRefused if libvirt returns an error, and with
   * another Error if the connection closes or libvirt ignores keepalives for 30 s.
   */
  call(procedure: number, content?: Uint8Array, program?: number): Promise<Uint8Array>;
  /** Closes the connection within a second. An idle connection is closed cleanly, or libvirt would log an error. */
  close(): void;
}

/** An error returned by libvirt. The message is in the host's locale. */
export class RpcRefused extends Error {
  override readonly name = 'RpcRefused';
  /** The locale-independent error code; see refusal.ts. */
  readonly code: number;

  constructor(code: number, message: string) {
    super(message);
    this.code = code;
  }
}

const PROGRAM = 0x2000_8086;
/** See src/remote/qemu_protocol.x. */
export const QEMU_PROGRAM = 0x2000_8087;
const VERSION = 1;
const [CALL, REPLY, MESSAGE] = [0, 1, 2];
/** The header has seven words: length, program, version, procedure, type, serial and status. */
const HEADER = 28;
const MAX_LENGTH = 32 * 1024 * 1024;

const CONNECT_OPEN = 1;
const CONNECT_CLOSE = 2;
const AUTH_LIST = 66;

/** A keepalive message, which detects a hung libvirt without limiting the duration of a call. */
const PING = [HEADER, 0x6b65_6570, 1, 1, MESSAGE, 0, 0].map(word);
const PING_MS: Millis = 5_000;
const MAX_PINGS = 6;
const CLOSING_MS: Millis = 1_000;

export interface RpcListener {
  /** Receives an event that the connection has subscribed to. An exception is treated as a protocol error. */
  event(procedure: number, content: Uint8Array): void;
  /** Called when the connection fails or libvirt closes it. */
  lost(how: string): void;
}

export function openRpc(
  dial: Commands['dial'],
  clock: Pick<Clock, 'after'>,
  path: string,
  listener?: RpcListener,
): Rpc {
  let buffer: Uint8Array = new Uint8Array();
  let serial = 0;
  let awaited: PromiseWithResolvers<Uint8Array> | undefined;
  let lost: Error | undefined;
  let unanswered = 0;
  let ping: Cancel = () => {};
  const stream = dial(path, receive, lose);

  function lose(how: string): void {
    lost = new Error(how);
    ping();
    awaited?.reject(lost);
    listener?.lost(how);
  }

  function giveUp(why: string): void {
    stream.end();
    lose(why);
  }

  function watch(): void {
    ping = clock.after(PING_MS, () => {
      unanswered += 1;
      if (unanswered > MAX_PINGS) return giveUp('unanswered keepalives');
      stream.send(joined(...PING));
      watch();
    });
  }

  function receive(bytes: Uint8Array): void {
    buffer = joined(buffer, bytes);
    unanswered = 0;
    try {
      while (buffer.length >= HEADER) {
        const length = createXdrReader(buffer).word();
        if (length < HEADER || length > MAX_LENGTH) throw new RangeError('invalid message length');
        if (buffer.length < length) return;
        take(buffer.subarray(0, length));
        buffer = buffer.subarray(length);
      }
    } catch {
      giveUp('a protocol error');
    }
  }

  function take(message: Uint8Array): void {
    const reader = createXdrReader(message);
    const [, program, , procedure = 0, type, number, status] = Array.from({ length: 7 }, () => reader.word());
    const content = message.subarray(HEADER);
    if (type === MESSAGE && (program === PROGRAM || program === QEMU_PROGRAM))
      listener?.event(procedure, content);
    if (type !== REPLY || number !== serial) return;
    if (status === 0) awaited?.resolve(content);
    else awaited?.reject(refusal(content));
    awaited = undefined;
    ping();
  }

  const rpc: Rpc = {
    async greet(uri) {
      try {
        const kinds = createXdrReader(await rpc.call(AUTH_LIST));
        const count = kinds.word();
        if (!Array.from({ length: count }, () => kinds.word()).every((kind) => kind === 0)) return false;
        // 1: the optional URI is present; 0: no flags.
        await rpc.call(CONNECT_OPEN, joined(word(1), text(uri), word(0)));
        return true;
      } catch {
        return false;
      }
    },
    call(procedure, content = new Uint8Array(), program = PROGRAM) {
      if (lost !== undefined) return Promise.reject(lost);
      serial += 1;
      awaited = Promise.withResolvers();
      const header = [HEADER + content.length, program, VERSION, procedure, CALL, serial, 0];
      stream.send(joined(...header.map(word), content));
      watch();
      return awaited.promise;
    },
    close() {
      const end = (): void => {
        ping();
        late();
        stream.end();
      };
      const late = clock.after(CLOSING_MS, end);
      if (lost !== undefined || awaited !== undefined) end();
      else rpc.call(CONNECT_CLOSE).then(end, end);
    },
  };
  return rpc;
}

function refusal(content: Uint8Array): RpcRefused {
  const reader = createXdrReader(content);
  const code = reader.word();
  // Skip the error domain.
  reader.word();
  return new RpcRefused(code, reader.optional() ?? 'libvirt gave no reason');
}

/** Implements the Connection port: frames over a TLS socket that has completed its handshake. */
import type { TLSSocket } from 'node:tls';
import { type Address, type Connection, FRAME_LIMIT } from '#src/base/ports.ts';
import { errorCode, hostError } from './host-error.ts';

/** The send buffer limit. A peer with a larger backlog has stopped reading. */
export const SEND_LIMIT = 64 * 1024 * 1024;
/** How long queued frames may still be sent after a close. */
const FLUSH_MS = 2_000;
const KEEP_ALIVE_MS = 10_000;

const PREFIX_BYTES = 4;

interface FrameReader {
  /**
   * Consumes the next chunk of the stream and returns the completed frames in order. Returns `too-long` if a length
   * exceeds FRAME_LIMIT. The stream is then unrecoverable, and the reader must not be used again.
   */
  push(piece: Uint8Array): readonly Uint8Array[] | 'too-long';
}

/** Nothing is read before `onFrame` is called, so a peer cannot exhaust memory while there is no receiver. */
export function createConnection(socket: TLSSocket, remote: Address): Connection {
  let reason: string | undefined;
  let onClosed: ((reason: string) => void) | undefined;
  let listening = false;

  const end = (why: string): void => {
    if (reason !== undefined) return;
    reason = why;
    // Defer the callback, so that a caller is never reentered from its own send or close.
    queueMicrotask(() => onClosed?.(why));
  };
  const abort = (why: string): void => {
    end(why);
    socket.destroy();
  };

  socket.setNoDelay(true);
  socket.setKeepAlive(true, KEEP_ALIVE_MS);
  socket.on('error', (error) => abort(describe(error)));
  socket.on('end', () => abort('the peer closed the connection'));
  socket.on('close', () => end('the connection was closed'));

  return {
    remote,
    send: (frame) => {
      if (reason !== undefined) return;
      if (frame.byteLength > FRAME_LIMIT) {
        abort(`a frame of ${frame.byteLength} bytes exceeds the limit of ${FRAME_LIMIT}`);
      } else if (socket.writableLength + frame.byteLength > SEND_LIMIT) {
        abort(`the peer is not reading: more than ${SEND_LIMIT} bytes are queued`);
      } else {
        socket.write(encodeFrame(frame));
      }
    },
    onFrame: (receive) => {
      if (listening) throw new Error('onFrame may be set only once');
      listening = true;
      const reader = createFrameReader();
      socket.on('data', (piece: Buffer) => {
        if (reason !== undefined) return;
        const frames = reader.push(piece);
        if (frames === 'too-long')
          return abort(`the peer sent a frame that exceeds the limit of ${FRAME_LIMIT} bytes`);
        for (const frame of frames) {
          if (reason === undefined) receive(frame); // The receiver may have closed the connection.
        }
      });
    },
    onClose: (closed) => {
      onClosed = closed;
      const why = reason;
      if (why !== undefined) queueMicrotask(() => closed(why));
    },
    close: () => {
      if (reason !== undefined) return;
      end('closed locally');
      socket.end();
      socket.resume(); // Unread data would delay the end event.
      const timer = setTimeout(() => socket.destroy(), FLUSH_MS);
      socket.once('close', () => clearTimeout(timer));
    },
  };
}

function describe(error: Error): string {
  return errorCode(error) === 'ECONNRESET'
    ? 'the peer reset the connection'
    : hostError(error, 'use the connection').message;
}

// Framing: a four-byte big-endian length, then the content. The reader buffers at most one frame.

/** Returns the prefix and a copy of the content. The caller must check the length against FRAME_LIMIT. */
export function encodeFrame(content: Uint8Array): Buffer {
  const buffer = Buffer.allocUnsafe(PREFIX_BYTES + content.byteLength);
  buffer.writeUInt32BE(content.byteLength, 0);
  buffer.set(content, PREFIX_BYTES);
  return buffer;
}

export function createFrameReader(): FrameReader {
  const prefix = Buffer.alloc(PREFIX_BYTES);
  let prefixFilled = 0;
  // Chunks are joined once per frame, because joining after every chunk would take quadratic time.
  let pieces: Uint8Array[] = [];
  let missing = 0;

  return {
    push: (piece) => {
      const frames: Uint8Array[] = [];
      let at = 0;
      while (at < piece.byteLength || (prefixFilled === PREFIX_BYTES && missing === 0)) {
        if (prefixFilled < PREFIX_BYTES) {
          const count = Math.min(PREFIX_BYTES - prefixFilled, piece.byteLength - at);
          prefix.set(piece.subarray(at, at + count), prefixFilled);
          at += count;
          prefixFilled += count;
          if (prefixFilled < PREFIX_BYTES) break;
          missing = prefix.readUInt32BE(0);
          if (missing > FRAME_LIMIT) return 'too-long';
        }
        const count = Math.min(missing, piece.byteLength - at);
        pieces.push(piece.subarray(at, at + count));
        at += count;
        missing -= count;
        if (missing > 0) break;
        frames.push(Buffer.concat(pieces));
        pieces = [];
        prefixFilled = 0;
      }
      return frames;
    },
  };
}

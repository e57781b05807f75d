/** An established session, as the port Connection: frames over a TLS socket whose handshake is done. */
import type { TLSSocket } from 'node:tls';
import { errorCode, hostError } from './host-error.ts';
import { type Address, type Connection, FRAME_LIMIT } from './ports.ts';

/** Most bytes that may wait to be sent: a peer with more of them reads nothing any more. */
export const SEND_LIMIT = 64 * 1024 * 1024;
/** Time after a close in which queued frames may still leave. */
const FLUSH_MS = 2_000;
const KEEP_ALIVE_MS = 10_000;

const PREFIX_BYTES = 4;

interface FrameReader {
  /**
   * Takes the next piece of the stream; returns the frames it completes, in order. `too-long` when a length is over
   * FRAME_LIMIT: the stream is beyond repair and the reader must not be used again.
   */
  push(piece: Uint8Array): readonly Uint8Array[] | 'too-long';
}

/** Nothing is read before `onFrame`, so a peer cannot fill the memory while nobody listens. */
export function createConnection(socket: TLSSocket, remote: Address): Connection {
  let reason: string | undefined;
  let tell: ((reason: string) => void) | undefined;
  let listening = false;

  const end = (why: string): void => {
    if (reason !== undefined) return;
    reason = why;
    // Later, so that a caller is never called back from within its own send or close.
    queueMicrotask(() => tell?.(why));
  };
  const abort = (why: string): void => {
    end(why);
    socket.destroy();
  };

  socket.setNoDelay(true);
  socket.setKeepAlive(true, KEEP_ALIVE_MS);
  socket.on('error', (error) => abort(describe(error)));
  socket.on('end', () => abort('the other side closed the connection'));
  socket.on('close', () => end('the connection was closed'));

  return {
    remote,
    send: (frame) => {
      if (reason !== undefined) return;
      if (frame.byteLength > FRAME_LIMIT) {
        abort(`a frame of ${frame.byteLength} bytes is over the limit of ${FRAME_LIMIT}`);
      } else if (socket.writableLength + frame.byteLength > SEND_LIMIT) {
        abort(`the other side reads nothing: over ${SEND_LIMIT} bytes wait to be sent`);
      } else {
        socket.write(encodeFrame(frame));
      }
    },
    onFrame: (receive) => {
      if (listening) throw new Error('onFrame may be set only once');
      listening = true;
      const reader = createFrameReader();
      socket.on('data', (piece) => {
        if (reason !== undefined) return;
        const frames = reader.push(piece);
        if (frames === 'too-long')
          return abort(`the other side sent a frame over the limit of ${FRAME_LIMIT} bytes`);
        for (const frame of frames) {
          if (reason === undefined) receive(frame); // a receiver may close
        }
      });
    },
    onClose: (closed) => {
      tell = closed;
      const why = reason;
      if (why !== undefined) queueMicrotask(() => closed(why));
    },
    close: () => {
      if (reason !== undefined) return;
      end('closed on this side');
      socket.end();
      socket.resume(); // unread data would keep the end from being seen
      const timer = setTimeout(() => socket.destroy(), FLUSH_MS);
      socket.once('close', () => clearTimeout(timer));
    },
  };
}

function describe(error: Error): string {
  return errorCode(error) === 'ECONNRESET'
    ? 'the other side reset the connection'
    : hostError(error, 'go on with the connection').message;
}

// Cuts a byte stream into frames: four big-endian bytes of length, then the content. Holds at most one frame.

/** A frame as one buffer: prefix and a copy of the content. The caller has checked the length against FRAME_LIMIT. */
export function encodeFrame(content: Uint8Array): Buffer {
  const buffer = Buffer.allocUnsafe(PREFIX_BYTES + content.byteLength);
  buffer.writeUInt32BE(content.byteLength, 0);
  buffer.set(content, PREFIX_BYTES);
  return buffer;
}

export function createFrameReader(): FrameReader {
  const prefix = Buffer.alloc(PREFIX_BYTES);
  let prefixFilled = 0;
  // Pieces are joined once per frame: joining at every piece would cost the square of a frame's size.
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

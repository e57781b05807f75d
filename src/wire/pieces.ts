/**
 * Fragments session frames on a path that drops large packets. TCP would send a large frame in MTU-sized segments and
 * retransmit them until the peer is declared dead. Each piece is therefore sent only after the previous one has been
 * acknowledged, so that the kernel cannot coalesce them.
 *
 * A piece is a frame that starts with 0, which no protobuf message does, followed by its kind. Only peers that report
 * their MTUs (Heartbeat.mtus) support pieces.
 */
import { type Connection, FRAME_LIMIT } from '#src/base/ports.ts';

const MARK = 0;
const MORE = 1;
const LAST = 2;
const ANSWER = 3;

/** Wraps a connection. `longest` returns the maximum piece size for each frame, or undefined to send it whole. */
export function inPieces(connection: Connection, longest: () => number | undefined): Connection {
  const waiting: Uint8Array[] = [];
  let unanswered = false;
  let parts: Uint8Array[] = [];
  let length = 0;

  function next(): void {
    const piece = waiting.shift();
    unanswered = piece !== undefined;
    if (piece !== undefined) connection.send(piece);
  }

  function join(kind: number | undefined, part: Uint8Array): Uint8Array | undefined {
    parts.push(part);
    length += part.length;
    if (length > FRAME_LIMIT) connection.close();
    if (kind !== LAST) return undefined;
    const whole = Buffer.concat(parts);
    parts = [];
    length = 0;
    return whole;
  }

  return {
    remote: connection.remote,
    send(frame) {
      const limit = longest();
      // Queued pieces must arrive first.
      if (limit === undefined && !unanswered) return connection.send(frame);
      const size = limit ?? frame.length;
      for (let at = 0; at === 0 || at < frame.length; at += size) {
        const kind = at + size >= frame.length ? LAST : MORE;
        waiting.push(Buffer.concat([Buffer.of(MARK, kind), frame.subarray(at, at + size)]));
      }
      if (!unanswered) next();
    },
    onFrame(receive) {
      connection.onFrame((bytes) => {
        if (bytes[0] !== MARK) return receive(bytes);
        if (bytes[1] === ANSWER) return next();
        connection.send(Buffer.of(MARK, ANSWER));
        const whole = join(bytes[1], bytes.subarray(2));
        if (whole !== undefined) receive(whole);
      });
    },
    onClose: (closed) => connection.onClose(closed),
    close() {
      for (const piece of waiting.splice(0)) connection.send(piece);
      connection.close();
    },
  };
}

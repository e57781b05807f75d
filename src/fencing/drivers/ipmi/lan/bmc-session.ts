/**
 * An open session with a BMC, with one request at a time. A response is accepted only if it is authenticated for this
 * session, is newer than all earlier responses, and matches the command and number of the request.
 */
import type { Millis } from '#src/base/ports.ts';
import { closeSession } from './commands.ts';
import type { Link, Wait } from './link.ts';
import { decodeResponse, encodeRequest, REQUEST_NUMBERS, type Request, type Response } from './message.ts';
import type { Framing } from './rmcp.ts';

export interface BmcSession {
  /** Repeats the request until the BMC responds, so it must be idempotent. */
  ask(request: Request, wait: Wait): Promise<Response | undefined>;
  /**
   * Prepares a power command, which is never repeated automatically. Each call of the returned function sends it once,
   * always with the same request number, so that a late response to an earlier copy is accepted.
   */
  order(request: Request): (wait: Wait) => Promise<Response | undefined>;
  /** Sends Close Session before returning, and repeats it in the background if the BMC does not respond. */
  close(): void;
}

export interface SessionStart {
  readonly framing: Framing;
  /** The BMC's session id. */
  readonly id: number;
  /** The sequence number of the first datagram to the BMC. */
  readonly firstSent: number;
  /** The lowest valid sequence number of a response, if the login established one. */
  readonly firstHeard?: number;
}

const CLOSE_WITHIN: Millis = 1_000;
/** How far a sequence number may be ahead of the expected one. */
const WINDOW = 2 ** 16;

export function startSession(link: Link, { framing, id, firstSent, firstHeard }: SessionStart): BmcSession {
  let nextSent = firstSent;
  let expected = firstHeard;
  let requests = 0;
  let closed = false;

  function exchange(request: Request) {
    requests += 1;
    const number = requests % REQUEST_NUMBERS;
    const message = encodeRequest(request, number);
    return {
      send(): void {
        link.send(framing.wrap({ sequence: nextSent, message }));
        // 0 is reserved for datagrams outside a session.
        nextSent = (nextSent + 1) >>> 0 || 1;
      },
      read(packet: Buffer): Response | undefined {
        const received = framing.unwrap(packet);
        if (received === undefined) return undefined;
        if (expected !== undefined && (received.sequence - expected) >>> 0 >= WINDOW) return undefined;
        const response = decodeResponse(received.message, request, number);
        if (response !== undefined) expected = received.sequence + 1;
        return response;
      },
    };
  }

  const ask: BmcSession['ask'] = (request, wait) => {
    const { send, read } = exchange(request);
    return link.ask(send, read, wait);
  };

  return {
    ask,
    order(request) {
      const { send, read } = exchange(request);
      return (wait) => {
        const answered = link.listen(read, wait);
        if (wait.cancel?.aborted !== true) send();
        return answered;
      };
    },
    close() {
      if (closed) return;
      closed = true;
      void ask(closeSession(id), { within: CLOSE_WITHIN }).then(() => link.close());
    },
  };
}

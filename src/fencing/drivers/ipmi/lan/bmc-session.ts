/**
 * An open session with a BMC, one request at a time. A response counts only if it is authenticated for this session, is
 * newer than all that counted before, and names the command and the number of the request.
 */
import type { Millis } from '#src/host/ports.ts';
import { closeSession } from './commands.ts';
import type { Link, Wait } from './link.ts';
import { decodeResponse, encodeRequest, REQUEST_NUMBERS, type Request, type Response } from './message.ts';
import type { Framing } from './rmcp.ts';

export interface BmcSession {
  /** Repeats the request until it is answered: only for what may be done twice. */
  ask(request: Request, wait: Wait): Promise<Response | undefined>;
  /** For an order. Each call of the result sends it once, always under one number, so a late response still counts. */
  order(request: Request): (wait: Wait) => Promise<Response | undefined>;
  /** Tells the BMC before this returns, and again in the background if it does not answer. */
  close(): void;
}

export interface SessionStart {
  readonly framing: Framing;
  /** The BMC's id of the session. */
  readonly id: number;
  /** Sequence number of the first datagram to the BMC. */
  readonly firstSent: number;
  /** The lowest sequence number that a response may have, where the login has settled one. */
  readonly firstHeard?: number;
}

const CLOSE_WITHIN: Millis = 1_000;
/** How far a sequence number may be ahead of the one that is expected. */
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
        // 0 is for datagrams outside of a session.
        nextSent = (nextSent + 1) >>> 0 || 1;
      },
      read(packet: Buffer): Response | undefined {
        const heard = framing.unwrap(packet);
        if (heard === undefined) return undefined;
        if (expected !== undefined && (heard.sequence - expected) >>> 0 >= WINDOW) return undefined;
        const response = decodeResponse(heard.message, request, number);
        if (response !== undefined) expected = heard.sequence + 1;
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

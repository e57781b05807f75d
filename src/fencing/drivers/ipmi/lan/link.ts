/**
 * A UDP socket to one BMC. Requests are repeated until a response arrives, because datagrams can be lost. Every copy
 * delays a slow BMC further, so the intervals and timeouts grow with the measured response time.
 */
import { backoff } from '#src/base/backoff.ts';
import type { Address, Cancel, Clock, Datagrams, Millis } from '#src/base/ports.ts';

/** The timeout for a response. */
export interface Wait {
  readonly within: Millis;
  /** Nothing is sent once this is aborted. */
  readonly cancel?: AbortSignal | undefined;
  /** The request is not repeated. */
  readonly once?: boolean;
  /** The timeout is not extended for a slow BMC. */
  readonly exact?: boolean;
}

export interface Link {
  send(packet: Uint8Array): void;
  /**
   * Calls `send` immediately and then at increasing intervals, until `read` accepts a datagram from the BMC. Returns
   * undefined on a timeout or cancellation. Never rejects.
   */
  ask<T>(send: () => void, read: (packet: Buffer) => T | undefined, wait: Wait): Promise<T | undefined>;
  /** Like `ask`, but sends nothing. */
  listen<T>(read: (packet: Buffer) => T | undefined, wait: Wait): Promise<T | undefined>;
  /** The number of requests that were repeated. */
  readonly repeats: number;
  /** The delay before a repetition that suits the slowest response so far. */
  readonly repeatAfter: Millis;
  /**
   * Whether the BMC has sent a datagram that no listener accepted. This is not detected after a repeated request,
   * because its late responses are indistinguishable from such datagrams.
   */
  readonly puzzled: boolean;
  /** Whether this host has no route to the BMC, in which case every wait ends immediately. */
  readonly unroutable: boolean;
  close(): void;
}

const FIRST_REPEAT: Millis = 250;
export const LONGEST_PAUSE: Millis = 2_000;
const LONGEST_FIRST_REPEAT: Millis = 4_000;

interface Listener {
  readonly receive: (packet: Buffer) => boolean;
  readonly restart: () => void;
  readonly end: () => void;
}

/**
 * `bmc.host` is an IP address in canonical form. `knownRepeatAfter` is the `repeatAfter` of an earlier link. Rejects with
 * HostError if no socket can be opened.
 */
export async function openLink(
  { datagrams, clock }: { readonly datagrams: Datagrams; readonly clock: Clock },
  bmc: Address,
  knownRepeatAfter: Millis = 0,
): Promise<Link> {
  const listeners = new Set<Listener>();
  const seen = { puzzled: false, echoes: false, unroutable: false, response: false, repeats: 0 };
  let measured = FIRST_REPEAT;
  let unanswered = 0;
  let waitingSince: Millis | undefined;
  const endAll = (): void => {
    for (const { end } of listeners) end();
  };
  const socket = await datagrams.open(
    { host: bmc.host.includes(':') ? '::' : '0.0.0.0', port: 0 },
    (packet, from) => {
      if (from.host !== bmc.host || from.port !== bmc.port) return;
      const waited = clock.now() - (waitingSince ?? Infinity);
      measured = Math.min(Math.max(measured, 2 * waited), LONGEST_FIRST_REPEAT);
      waitingSince = undefined;
      seen.response = true;
      unanswered = Math.max(0, unanswered - 1);
      if ([...listeners].some(({ receive }) => receive(Buffer.from(packet)))) return;
      if (!seen.echoes) seen.puzzled = true;
      // The BMC is still responding to copies of an earlier request, so it has not reached the current one.
      if (unanswered > 0) for (const { restart } of listeners) restart();
    },
    (error) => {
      // Any other error is treated as a lost datagram.
      if (error.code !== 'ENETUNREACH') return;
      seen.unroutable = true;
      endAll();
    },
  );

  function ask<T>(
    send: () => void,
    read: (packet: Buffer) => T | undefined,
    { within, cancel, once = false, exact = false }: Wait,
  ): Promise<T | undefined> {
    const { promise, resolve } = Promise.withResolvers<T | undefined>();
    let timer: Cancel = () => {};
    let sent = 0;
    const settle = (answer: T | undefined): void => {
      timer();
      listeners.delete(listener);
      cancel?.removeEventListener('abort', listener.end);
      seen.echoes ||= sent > 1 && answer !== undefined;
      resolve(answer);
    };
    const listener: Listener = {
      receive(packet) {
        const answer = read(packet);
        if (answer !== undefined) settle(answer);
        return answer !== undefined;
      },
      restart() {
        timer();
        schedule(timeout());
      },
      end: () => settle(undefined),
    };
    const firstRepeat = (): Millis => Math.max(measured, knownRepeatAfter);
    const timeout = (): Millis =>
      seen.response && !exact ? Math.max(within, 2 * firstRepeat() - FIRST_REPEAT) : within;
    // The intervals are added up instead of reading the clock, so that a stall of this process causes no timeout.
    const schedule = (left: Millis): void => {
      const interval = Math.max(firstRepeat(), backoff(firstRepeat(), LONGEST_PAUSE, sent - 1));
      const pause = Math.min(left, interval);
      timer = clock.after(pause, () => round(left - pause));
    };
    const round = (left: Millis): void => {
      if (left <= 0 || cancel?.aborted === true) {
        settle(undefined);
        return;
      }
      sent += 1;
      schedule(left);
      if (once && sent > 1) return;
      if (sent > 1) seen.repeats += 1;
      send();
    };
    listeners.add(listener);
    cancel?.addEventListener('abort', listener.end);
    round(timeout());
    return promise;
  }

  return {
    send(packet) {
      unanswered += 1;
      waitingSince ??= clock.now();
      socket.send(packet, bmc);
    },
    ask,
    listen: (read, wait) => ask(() => {}, read, { ...wait, once: true }),
    get repeats() {
      return seen.repeats;
    },
    get repeatAfter() {
      return measured;
    },
    get puzzled() {
      return seen.puzzled;
    },
    get unroutable() {
      return seen.unroutable;
    },
    close() {
      endAll();
      socket.close();
    },
  };
}

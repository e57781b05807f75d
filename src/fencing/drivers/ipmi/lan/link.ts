/** A UDP socket to one BMC. Requests are repeated until a response arrives, because datagrams can be lost. */
import type { Address, Cancel, Clock, Datagrams, Millis } from '#src/host/ports.ts';

/** The timeout for a response. */
export interface Wait {
  readonly within: Millis;
  /** Nothing is sent once this is aborted. */
  readonly cancel?: AbortSignal | undefined;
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
const LONGEST_PAUSE: Millis = 2_000;

interface Listener {
  readonly receive: (packet: Buffer) => boolean;
  readonly end: () => void;
}

/** `bmc.host` is an IP address in canonical form. Rejects with HostError if no socket can be opened. */
export async function openLink(
  { datagrams, clock }: { readonly datagrams: Datagrams; readonly clock: Clock },
  bmc: Address,
): Promise<Link> {
  const listeners = new Set<Listener>();
  const seen = { puzzled: false, echoes: false, unroutable: false };
  const endAll = (): void => {
    for (const { end } of listeners) end();
  };
  const socket = await datagrams.open(
    { host: bmc.host.includes(':') ? '::' : '0.0.0.0', port: 0 },
    (packet, from) => {
      if (from.host !== bmc.host || from.port !== bmc.port) return;
      const isRead = [...listeners].some(({ receive }) => receive(Buffer.from(packet)));
      if (!isRead && !seen.echoes) seen.puzzled = true;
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
    { within, cancel }: Wait,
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
      end: () => settle(undefined),
    };
    // The intervals are added up instead of reading the clock, so that a stall of this process causes no timeout.
    const round = (left: Millis): void => {
      if (left <= 0 || cancel?.aborted === true) {
        settle(undefined);
        return;
      }
      const pause = Math.min(left, FIRST_REPEAT * 2 ** sent, LONGEST_PAUSE);
      timer = clock.after(pause, () => round(left - pause));
      sent += 1;
      send();
    };
    listeners.add(listener);
    cancel?.addEventListener('abort', listener.end);
    round(within);
    return promise;
  }

  return {
    send: (packet) => socket.send(packet, bmc),
    ask,
    listen: (read, wait) => ask(() => {}, read, wait),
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

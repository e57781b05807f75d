/** A UDP socket to one BMC: asks until an answer comes, as datagrams get lost. */
import type { Address, Cancel, Clock, Datagrams, Millis } from '#src/host/ports.ts';

/** How long an answer is waited for. */
export interface Wait {
  readonly within: Millis;
  /** Nothing is sent once this is aborted. */
  readonly cancel?: AbortSignal | undefined;
}

export interface Link {
  send(packet: Uint8Array): void;
  /**
   * Calls `send` at once and again after growing pauses, until `read` makes something of a datagram of the BMC. Undefined
   * when the wait is over. Never rejects.
   */
  ask<T>(send: () => void, read: (packet: Buffer) => T | undefined, wait: Wait): Promise<T | undefined>;
  /** As `ask`, without sending. */
  listen<T>(read: (packet: Buffer) => T | undefined, wait: Wait): Promise<T | undefined>;
  /**
   * Whether the BMC has sent what nobody could read. Late answers to a question that was repeated look the same, so
   * after such a question this is not told.
   */
  readonly puzzled: boolean;
  /** Whether this host has no route to the BMC; every wait ends at once then. */
  readonly unroutable: boolean;
  close(): void;
}

const FIRST_REPEAT: Millis = 250;
const LONGEST_PAUSE: Millis = 2_000;

interface Listener {
  readonly hear: (packet: Buffer) => boolean;
  readonly end: () => void;
}

/** `bmc.host` is an IP address as the kernel writes it. Rejects with HostError when there is no socket to be had. */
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
      const isRead = [...listeners].some(({ hear }) => hear(Buffer.from(packet)));
      if (!isRead && !seen.echoes) seen.puzzled = true;
    },
    (error) => {
      // Any other error is a datagram that got lost.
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
      hear(packet) {
        const answer = read(packet);
        if (answer !== undefined) settle(answer);
        return answer !== undefined;
      },
      end: () => settle(undefined),
    };
    // Pauses are added up instead of reading the clock: the time that this process stood still is no silence of the BMC.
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

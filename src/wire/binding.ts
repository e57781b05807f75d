/**
 * Binds this node's address on each link. One bound link is enough to start, because systemd-networkd and
 * NetworkManager remove the address when a cable, switch or interface fails, and redundant links exist for exactly that
 * case. Failed binds are retried, even if another program is using the port. A second picketd on this node is detected
 * earlier, through its control socket. A bound socket stays open, and the kernel resumes using it when the address
 * returns.
 */
import { type Cancel, type Clock, HostError, type Log, type Millis } from '#src/base/ports.ts';

export interface BindingDeps {
  /** The number of links. */
  readonly count: number;
  /** Binds one link. Rejects with HostError. */
  readonly open: (link: number) => Promise<{ close(): void }>;
  readonly clock: Clock;
  readonly log: Log;
}

export interface Binding {
  /** Binds all links. Rejects with HostError when no address can be bound. */
  start(): Promise<void>;
  /** The links that are not bound yet, with the reason for each. */
  readonly missing: ReadonlyMap<number, string>;
  stop(): void;
}

export const BIND_RETRY_MS: Millis = 3_000;

export function createBinding({ count, open, clock, log }: BindingDeps): Binding {
  const missing = new Map<number, string>();
  const sockets: { close(): void }[] = [];
  let timer: Cancel = () => {};
  let stopped = false;

  /** Binds one link and returns the error, if any. */
  async function bind(link: number): Promise<HostError | undefined> {
    try {
      const socket = await open(link);
      if (stopped) socket.close();
      else sockets.push(socket);
      missing.delete(link);
      return undefined;
    } catch (error) {
      if (!(error instanceof HostError)) throw error;
      missing.set(link, error.message);
      return error;
    }
  }

  function stop(): void {
    stopped = true;
    timer();
    for (const socket of sockets.splice(0)) socket.close();
  }

  async function retry(): Promise<void> {
    for (const link of [...missing.keys()]) await bind(link);
    scheduleRetry();
  }

  function scheduleRetry(): void {
    if (missing.size > 0 && !stopped) timer = clock.after(BIND_RETRY_MS, () => void retry());
  }

  return {
    async start() {
      const errors: HostError[] = [];
      for (let link = 0; link < count; link++) {
        const error = await bind(link);
        if (error !== undefined) errors.push(error);
      }
      if (sockets.length === 0 && errors[0] !== undefined) {
        stop();
        throw errors.find(({ code }) => code === 'EADDRINUSE') ?? errors[0];
      }
      for (const { message } of errors)
        log.warn({ error: message }, 'cannot bind a link; starting without it');
      scheduleRetry();
    },
    missing,
    stop,
  };
}

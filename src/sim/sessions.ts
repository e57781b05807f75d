/**
 * Simulated sessions, which deliver ordered frames between two daemons over one link. As with TCP, frames wait while
 * the link is cut, and both ends give up after BREAK_MS. Killing a daemon closes its connections, but a power loss does
 * not.
 */
import { type Address, type Connection, HostError, type Psk, type Sessions } from '#src/base/ports.ts';
import type { Timeline } from './clock.ts';
import type { Life } from './life.ts';
import { HOST_MTU, type Network } from './network.ts';

interface Listener {
  readonly node: number;
  readonly psks: () => readonly Psk[];
  readonly life: Life;
  readonly accept: (connection: Connection) => void;
}

/** Every listening address of the world. */
export type ListenerTable = Map<string, Listener>;

/** The time until TCP keepalives abort a blocked connection. */
const BREAK_MS = 15_000;
/** The retransmission interval. */
const RESEND_MS = 200;

export interface SessionWorld {
  readonly timeline: Timeline;
  readonly network: Network;
  readonly listeners: ListenerTable;
  /** Whether the host's kernel responds, which requires that it has power and is not stalled. */
  readonly answers: (node: number) => boolean;
  /** A daemon hands a frame to its kernel. */
  readonly sent?: (node: number, frame: Uint8Array) => void;
  /** The open connections. */
  readonly connections: Set<OpenConnection>;
}

export interface OpenConnection {
  readonly nodes: readonly [number, number];
  /** Closes the connection and notifies both ends. */
  reset(reason: string): void;
}

export function createSessions(world: SessionWorld, node: number, life: Life): Sessions {
  const { listeners, network, timeline } = world;
  return {
    async listen(local, psks, accept) {
      if (life.over) return new Promise(() => {});
      const key = keyOf(local);
      const place = network.find(local);
      const unbound = place && network.interfaces.errorOf(node, place.link, 'bind');
      if (unbound !== undefined) throw new HostError(unbound, `cannot bind TCP ${key}: ${unbound}`);
      if (listeners.has(key)) throw new HostError('EADDRINUSE', `${key} is in use`);
      const listener = { node, psks, life, accept };
      listeners.set(key, listener);
      const close = (): void => {
        if (listeners.get(key) === listener) listeners.delete(key);
      };
      life.onEnd(close);
      return { close };
    },
    dial(localHost, remote, psk, timeout) {
      const from = { host: localHost, port: 0 };
      const here = network.find(from);
      const there = network.find(remote);
      const reachable =
        here !== undefined &&
        there?.link === here.link &&
        world.answers(there.node) &&
        network.passes(node, there.node, here.link) &&
        network.passes(there.node, node, here.link);
      const { promise, resolve, reject } = Promise.withResolvers<Connection>();
      const fail = (code: string, message: string): void =>
        life.enter(() => reject(refusal(code, message)), 'input');
      const refused = here && network.interfaces.errorOf(node, here.link, 'connect');
      if (refused !== undefined) {
        timeline.after(network.delay(), () => fail(refused, `cannot connect to ${remote.host}: ${refused}`));
        return promise;
      }
      const timedOut = (): void => fail('ETIMEDOUT', `no response from ${remote.host}`);
      if (!reachable) {
        timeline.after(timeout, timedOut);
        return promise;
      }
      const took = 2 * network.delay();
      timeline.after(took, () => {
        if (life.over) return;
        const listener = listeners.get(keyOf(remote));
        if (listener === undefined) return fail('ECONNREFUSED', `${remote.host} refused the connection`);
        // The kernel accepts the connection, but a stalled daemon does not complete the handshake.
        if (listener.life.still || life.still) return void timeline.after(timeout - took, timedOut);
        if (!listener.psks().some((known) => samePsk(psk, known)))
          return fail('EKEY', 'the two nodes have different keys');
        const link = here.link;
        const [near, far] = connect(world, link, { node, life, peer: remote }, { ...listener, peer: from });
        resolve(near);
        listener.accept(far);
      });
      return promise;
    },
  };
}

interface End {
  readonly node: number;
  readonly life: Life;
  readonly peer: Address;
}

function connect(world: SessionWorld, link: number, a: End, b: End): readonly [Connection, Connection] {
  const { network, timeline } = world;
  const near = createEnd(a, (frame) => world.sent?.(a.node, frame));
  const far = createEnd(b, (frame) => world.sent?.(b.node, frame));
  let broken: (() => void) | undefined;
  let dead = false;

  const passes = (from: End, to: End): boolean =>
    network.passes(from.node, to.node, link) && world.answers(to.node);
  const open: OpenConnection = {
    nodes: [a.node, b.node],
    reset(reason) {
      forget();
      near.ended(reason);
      far.ended(reason);
    },
  };
  /** Watches for a path that stays blocked. */
  const checkPath = (): void => {
    const clear = passes(a, b) && passes(b, a);
    if (clear) broken?.();
    if (clear) broken = undefined;
    else broken ??= timeline.after(BREAK_MS, () => open.reset('connection timed out'));
  };
  const unwatch = network.onChange(checkPath);
  const forget = (): void => {
    dead = true;
    unwatch();
    world.connections.delete(open);
  };
  world.connections.add(open);

  const wire = (from: Side, to: Side, start: End, end: End): void => {
    let pumping = false;
    const pump = (): void => {
      pumping = true;
      timeline.after(network.delay(), () => {
        if (dead) return;
        // A host without power does not retransmit.
        if (!passes(start, end) && start.life.over && start.life.abrupt) return;
        if (!passes(start, end)) return void timeline.after(RESEND_MS, pump);
        const next = from.outbox[0];
        // A dropped large segment blocks everything behind it. TCP retransmits it for about 15 minutes.
        if (next instanceof Uint8Array && !network.fits(link, Math.min(next.length, HOST_MTU)))
          return void timeline.after(RESEND_MS, pump);
        const item = from.outbox.shift();
        if (item === 'close') {
          forget();
          return to.ended('connection closed by peer');
        }
        // The remote daemon has exited, so its kernel resets the connection.
        if (item !== undefined && end.life.over) return from.ended('connection reset by peer');
        if (item !== undefined) to.arrived(item);
        pumping = from.outbox.length > 0;
        if (pumping) pump();
      });
    };
    from.onOutbox(() => {
      if (!pumping) pump();
    });
    start.life.onEnd(() => {
      if (start.life.abrupt) return checkPath();
      from.outbox.push('close');
      if (!pumping) pump();
    });
  };
  wire(near, far, a, b);
  wire(far, near, b, a);
  return [near.connection, far.connection];
}

interface Side {
  readonly connection: Connection;
  readonly outbox: (Uint8Array | 'close')[];
  onOutbox(fn: () => void): void;
  arrived(frame: Uint8Array): void;
  ended(reason: string): void;
}

function createEnd({ life, peer }: End, sent: (frame: Uint8Array) => void): Side {
  const outbox: (Uint8Array | 'close')[] = [];
  const early: Uint8Array[] = [];
  let receive: ((frame: Uint8Array) => void) | undefined;
  let closed: ((reason: string) => void) | undefined;
  let over: string | undefined;
  let closedHere = false;
  let queued = (): void => {};

  function ended(reason: string): void {
    if (over !== undefined) return;
    over = reason;
    life.enter(() => queueMicrotask(() => closed?.(reason)), 'input');
  }

  const connection: Connection = {
    remote: peer,
    send(frame) {
      if (over !== undefined || life.over) return;
      sent(frame);
      outbox.push(frame);
      queued();
    },
    onFrame(take) {
      receive = take;
      for (const frame of early.splice(0)) take(frame);
    },
    onClose(callback) {
      closed = callback;
      const reason = over;
      if (reason !== undefined) queueMicrotask(() => callback(reason));
    },
    close() {
      if (over !== undefined || life.over) return;
      outbox.push('close');
      queued();
      closedHere = true;
      ended('connection closed locally');
    },
  };
  return {
    connection,
    outbox,
    onOutbox: (fn) => {
      queued = fn;
    },
    arrived(frame) {
      if (over !== undefined) return;
      life.enter(() => {
        if (closedHere) return;
        if (receive === undefined) early.push(frame);
        else receive(frame);
      }, 'input');
    },
    ended,
  };
}

/** Omits the stack trace, because connection attempts fail often and a trace costs more than the attempt. */
function refusal(code: string, message: string): HostError {
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = 0;
  const error = new HostError(code, message);
  Error.stackTraceLimit = stackTraceLimit;
  return error;
}

function keyOf({ host, port }: Address): string {
  return `${host} ${port}`;
}

function samePsk(a: Psk, b: Psk): boolean {
  return a.identity === b.identity && Buffer.compare(a.key, b.key) === 0;
}

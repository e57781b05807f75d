/**
 * Maintains one session per peer. Either side can send requests, which have IDs and deadlines and at most one reply.
 *
 * The node with the lower ID connects, trying the links in the order given by `routes`. A request is addressed to one
 * incarnation, and any other incarnation refuses it. A new session replaces the old one.
 */
import {
  type Address,
  type Cancel,
  type Clock,
  type Connection,
  HostError,
  type Log,
  type Millis,
  type Psk,
  type Sessions,
} from '#src/base/ports.ts';
import { createBinding } from './binding.ts';
import { decodeFrame, encodeFrame, type Frame, type Reply, type Request } from './frames.ts';
import { inPieces } from './pieces.ts';
import type { Incarnation, Member, NodeId } from './types.ts';
import { VERSION } from './version.ts';

export interface SessionPoolDeps {
  readonly self: Member;
  readonly cluster: string;
  readonly deadtime: Millis;
  /** The current cluster keys. Outgoing connections try them in order, and incoming connections may use any. */
  readonly psks: () => readonly Psk[];
  readonly listenOn: readonly Address[];
  readonly peers: readonly NodeId[];
  readonly nodeName?: ((id: NodeId) => string) | undefined;
  /** The routes to a peer, best first. Empty while no link to it is up. */
  readonly routes: (peer: NodeId) => readonly { readonly from: string; readonly to: Address }[];
  /** The maximum bytes per write on the link with that remote address, or undefined for no limit. */
  readonly longest?: (peer: NodeId, remote: Address) => number | undefined;
  /** Handles a request from a peer. Must not reject. */
  readonly handle: (from: Member, request: Request) => Promise<Reply>;
  /** A session opened or closed. */
  readonly changed: (peer: NodeId) => void;
  readonly sessions: Sessions;
  readonly clock: Clock;
  readonly log: Log;
}

export interface SessionPool {
  /** Rejects with HostError; see Binding. */
  listen(): Promise<void>;
  /** The links on which this node is not listening yet, with the reason for each. */
  readonly unbound: ReadonlyMap<number, string>;
  /** Connects to the peer if this node has the lower ID, a route exists, and no session is open. */
  connect(peer: NodeId): void;
  /** The incarnation at the other end of the open session. */
  openTo(peer: NodeId): Incarnation | undefined;
  /** The remote address of the open session. */
  remoteOf(peer: NodeId): Address | undefined;
  /** The last known reason why there is no session. */
  problem(peer: NodeId): string;
  /** Whether a request to the peer is pending. */
  asks(peer: NodeId): boolean;
  /** Sends a request. Rejects with Error if that incarnation has no session, or on disconnect or timeout. */
  request(to: Member, body: Request, timeout: Millis): Promise<Reply>;
  /** Closes the session with a peer, for example because the peer is dead. */
  drop(peer: NodeId, reason: string): void;
  /** Closes any session with a previous incarnation, which a crashed host could not have closed. */
  renewed(peer: NodeId, now: Incarnation | undefined): void;
  /** Replaces each open session once no request is in progress on it, because it would outlive a removed key. */
  renew(): void;
  isRenewing(): boolean;
  close(): void;
}

interface Session {
  readonly connection: Connection;
  readonly remote: Incarnation;
  readonly pending: Map<number, (answer: Reply | Error) => void>;
  /** The number of the peer's requests that this node is handling. */
  handling: number;
  isOutdated: boolean;
}

const MIN_STEP_TIMEOUT_MS = 2_000;
const REDIAL_MS = 250;

export function createSessionPool(deps: SessionPoolDeps): SessionPool {
  const { nodeName = (id) => `node ${id}` } = deps;
  // This limits the dial and the hello. Slow hosts have a long deadtime, and several attempts must fit into it.
  const stepTimeout = Math.max(MIN_STEP_TIMEOUT_MS, Math.round(deps.deadtime / 5));
  const open = new Map<NodeId, Session>();
  const dialing = new Set<NodeId>();
  const redials = new Map<NodeId, Cancel>();
  const problems = new Map<NodeId, string>();
  let closed = false;
  let nextId = 1;

  function send(connection: Connection, frame: Omit<Frame, 'sender' | 'from'>): void {
    connection.send(encodeFrame({ ...frame, sender: deps.self.id, from: deps.self.incarnation }));
  }

  /** Both sides send a hello first. The session opens when the peer's hello arrives. */
  function greet(raw: Connection, expected: NodeId | undefined): void {
    const connection = inPieces(raw, () =>
      session === undefined ? undefined : deps.longest?.(session.peer, raw.remote),
    );
    let session: { readonly peer: NodeId; readonly state: Session } | undefined;
    const cancelTimeout = deps.clock.after(stepTimeout, () => connection.close());
    connection.onClose((reason) => {
      cancelTimeout();
      if (session !== undefined) ended(session.peer, session.state, reason);
      else if (expected !== undefined) redialLater(expected);
    });
    connection.onFrame((bytes) => {
      const frame = decodeFrame(bytes);
      if (frame !== undefined && session !== undefined) return receive(session.peer, session.state, frame);
      if (frame === undefined || !isWelcome(frame, expected)) {
        connection.close();
        return;
      }
      cancelTimeout();
      const state = { connection, remote: frame.from, pending: new Map(), handling: 0, isOutdated: false };
      session = { peer: frame.sender, state };
      opened(frame.sender, state);
    });
    const hello = { type: 'hello', cluster: deps.cluster, version: VERSION } as const;
    send(connection, { id: 0, reply: false, to: undefined, body: hello });
  }

  function isWelcome(frame: Frame, expected: NodeId | undefined): boolean {
    const known = deps.peers.includes(frame.sender) && (expected === undefined || expected === frame.sender);
    const welcome = known && frame.body.type === 'hello' && frame.body.cluster === deps.cluster;
    if (!welcome) deps.log.warn({ sender: frame.sender }, 'refused a session from an unexpected node');
    return welcome;
  }

  function opened(peer: NodeId, session: Session): void {
    const old = open.get(peer);
    open.set(peer, session);
    problems.delete(peer);
    if (old !== undefined) old.connection.close();
    deps.log.debug({ peer, remote: session.connection.remote }, 'session open');
    deps.changed(peer);
  }

  function ended(peer: NodeId, session: Session, reason: string): void {
    for (const settle of session.pending.values())
      settle(new Error(`the session with ${nodeName(peer)} was closed: ${reason}`));
    session.pending.clear();
    if (open.get(peer) !== session) return;
    open.delete(peer);
    deps.log.debug({ peer, reason }, 'session closed');
    if (closed) return;
    deps.changed(peer);
    redialLater(peer);
  }

  function receive(peer: NodeId, session: Session, frame: Frame): void {
    const { connection, remote } = session;
    if (frame.reply) {
      const settle = session.pending.get(frame.id);
      session.pending.delete(frame.id);
      settle?.(
        frame.body.type === 'unknown'
          ? new Error(`${nodeName(peer)} sent a reply that requires a newer version of Picket`)
          : (frame.body as Reply),
      );
      return;
    }
    const answer = (body: Reply): void => send(connection, { id: frame.id, reply: true, to: remote, body });
    const { boot, count } = deps.self.incarnation;
    if (frame.to?.boot !== boot || frame.to.count !== count || frame.sender !== peer) {
      answer({ type: 'refused', reason: 'the request is addressed to another incarnation', promised: 0 });
      return;
    }
    if (frame.body.type === 'hello') {
      connection.close();
      return;
    }
    if (frame.body.type === 'unknown') {
      const reason = `Picket ${VERSION} on ${nodeName(deps.self.id)} does not support this request`;
      answer({ type: 'refused', reason, promised: 0 });
      return;
    }
    session.handling++;
    const handled = (body: Reply): void => {
      session.handling--;
      answer(body);
    };
    // Incarnations are fixed for the life of a session, so the hello identifies the sender.
    deps.handle({ id: peer, incarnation: remote }, frame.body as Request).then(handled, (error: unknown) => {
      deps.log.error({ peer, request: frame.body.type, error: String(error) }, 'failed to handle a request');
      connection.close();
    });
  }

  async function dialWithAnyKey(from: string, to: Address): Promise<Connection> {
    let refused: unknown;
    for (const psk of deps.psks()) {
      try {
        return await deps.sessions.dial(from, to, psk, stepTimeout);
      } catch (error) {
        if (!(error instanceof HostError) || error.code !== 'EKEY') throw error;
        refused ??= error;
      }
    }
    throw refused;
  }

  async function dial(peer: NodeId): Promise<void> {
    dialing.add(peer);
    for (const { from, to } of deps.routes(peer)) {
      try {
        const connection = await dialWithAnyKey(from, to);
        dialing.delete(peer);
        if (closed) connection.close();
        else greet(connection, peer);
        return;
      } catch (error) {
        deps.log.debug({ peer, to, error: String(error) }, 'could not open a session');
        if (error instanceof Error) problems.set(peer, error.message);
      }
    }
    dialing.delete(peer);
    redialLater(peer);
  }

  function redialLater(peer: NodeId): void {
    if (closed || deps.self.id > peer) return;
    redials.get(peer)?.();
    redials.set(
      peer,
      deps.clock.after(REDIAL_MS, () => connect(peer)),
    );
  }

  function connect(peer: NodeId): void {
    if (closed || deps.self.id > peer || open.has(peer) || dialing.has(peer)) return;
    if (deps.routes(peer).length === 0) return;
    redials.get(peer)?.();
    redials.delete(peer);
    void dial(peer);
  }

  function drop(peer: NodeId, reason: string): void {
    const session = open.get(peer);
    if (session === undefined) return;
    deps.log.debug({ peer, reason }, 'dropping the session');
    session.connection.close();
    ended(peer, session, reason);
  }

  function dropWhenIdle(peer: NodeId, session: Session): void {
    session.isOutdated = true;
    deps.clock.after(REDIAL_MS, () => {
      if (open.get(peer) !== session) return;
      if (session.pending.size + session.handling > 0) dropWhenIdle(peer, session);
      else drop(peer, 'the cluster key was replaced');
    });
  }

  const binding = createBinding({
    count: deps.listenOn.length,
    open: (link) =>
      deps.sessions.listen(
        deps.listenOn[link] as Address,
        deps.psks,
        (connection) => greet(connection, undefined),
        stepTimeout,
      ),
    clock: deps.clock,
    log: deps.log,
  });

  return {
    listen: binding.start,
    unbound: binding.missing,
    connect,
    openTo: (peer) => open.get(peer)?.remote,
    remoteOf: (peer) => open.get(peer)?.connection.remote,
    asks: (peer) => (open.get(peer)?.pending.size ?? 0) > 0,
    problem: (peer) =>
      problems.get(peer) ??
      (deps.self.id > peer ? 'the peer has not opened a TCP connection to this node' : 'not connected yet'),
    request(to, body, timeout) {
      const session = open.get(to.id);
      const { boot, count } = to.incarnation;
      if (session === undefined || session.remote.boot !== boot || session.remote.count !== count) {
        return Promise.reject(new Error(`no session with ${nodeName(to.id)}`));
      }
      const { promise, resolve, reject } = Promise.withResolvers<Reply>();
      const id = nextId++;
      const cancelTimeout = deps.clock.after(timeout, () => {
        session.pending.delete(id);
        reject(
          new Error(`${nodeName(to.id)} did not respond to the ${body.type} request within ${timeout} ms`),
        );
      });
      session.pending.set(id, (answer) => {
        cancelTimeout();
        if (answer instanceof Error) reject(answer);
        else resolve(answer);
      });
      send(session.connection, { id, reply: false, to: to.incarnation, body });
      return promise;
    },
    drop,
    renew() {
      for (const [peer, session] of open) dropWhenIdle(peer, session);
    },
    isRenewing: () => [...open.values()].some(({ isOutdated }) => isOutdated),
    renewed(peer, now) {
      const old = open.get(peer)?.remote;
      const same = old?.boot === now?.boot && old?.count === now?.count;
      if (old !== undefined && !same) drop(peer, 'its daemon was restarted');
    },
    close() {
      closed = true;
      for (const cancel of redials.values()) cancel();
      binding.stop();
      for (const [peer, session] of open) {
        session.connection.close();
        ended(peer, session, 'this node is shutting down');
      }
    },
  };
}

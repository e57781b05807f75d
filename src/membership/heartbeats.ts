/** Sends this node's heartbeats on every link once per keepalive, and receives the peers' heartbeats. */
import {
  type Address,
  type Cancel,
  type DatagramSocket,
  type Host,
  HostError,
  type Millis,
} from '#src/base/ports.ts';
import { COMMON_ID } from '#src/config/key-file.ts';
import { createBinding } from '#src/wire/binding.ts';
import { type decodeHeartbeat, encodeHeartbeat } from '#src/wire/heartbeat-codec.ts';
import { isOfLaterFormat, keyIdOf, SEAL_BYTES, type Sealer } from '#src/wire/seal.ts';
import type { Heartbeat } from '#src/wire/types.ts';
import { sameIncarnation } from './epoch.ts';
import type { LeaseGrants } from './lease-grants.ts';
import { createPathMtu, type PathMtu } from './path-mtu.ts';
import type { PeerView, RefusedFor, Stall } from './peer-view.ts';
import { createRefusals } from './refusals.ts';
import type { HeartbeatLink, Member, NodeId } from './types.ts';

/** Health of this node since its last heartbeat. */
export interface Health {
  /** The longest event loop stall. */
  readonly pausedMs: Millis;
  /** The number of datagrams that the kernel failed to send. */
  readonly failedSends: number;
}

export interface HeartbeatExchangeDeps extends Pick<Host, 'datagrams' | 'clock' | 'log'> {
  readonly self: Member;
  readonly links: readonly HeartbeatLink[];
  readonly nodeName?: ((id: NodeId) => string) | undefined;
  readonly keepalive: Millis;
  /** Local stalls longer than this are recorded. */
  readonly warntime: Millis;
  readonly sealer: Sealer;
  readonly readHeartbeat: typeof decodeHeartbeat;
  readonly compose: (link: number, sequence: number, health: Health) => Heartbeat;
  readonly turned: () => void;
  readonly sent: (sequence: number, at: Millis) => void;
  readonly refused: (peer: NodeId, link: number) => void;
  /** Processes an authenticated heartbeat and returns whether it was accepted. */
  readonly heard: (heartbeat: Heartbeat, link: number, at: Millis) => boolean;
  readonly answerKeeper: LeaseGrants;
  readonly keeperHeard: (peer: NodeId, link: number) => void;
  /** Called when that link to the peer appears to drop large packets. */
  readonly narrowed: (peer: NodeId, link: number) => void;
}

export interface HeartbeatExchange {
  /** Binds the links and starts sending. Rejects with HostError; see Binding. */
  start(): Promise<void>;
  /** The links that are not bound yet, with the reason for each. */
  readonly unbound: ReadonlyMap<number, string>;
  /** Sends an extra heartbeat to one peer on one link, at most once per GREET_GAP_MS. */
  greet(peer: NodeId, link: number): void;
  /** Sends a heartbeat to all peers now, because its content has changed. */
  sendNow(): void;
  /** Annotates the peers' links with rejected datagrams (for links that are down) and dropped large packets. */
  explain(peers: readonly PeerView[]): readonly PeerView[];
  /** The fingerprint of the key that authenticated the peer's last heartbeat. */
  keyOf(peer: NodeId): number | undefined;
  /** When a heartbeat to that address was last rejected with an ICMP error. */
  rejectedAt(to: Address): Millis | undefined;
  readonly paths: Pick<PathMtu, 'short' | 'width' | 'abandon' | 'isWide'>;
  stop(): void;
  /** Datagram counters and the longest local stall since startup. */
  readonly counts: {
    readonly sent: number;
    readonly received: number;
    readonly refused: number;
    readonly failed: number;
    readonly longestPause: Millis;
  };
  /** The last local stall longer than warntime, if any. */
  readonly lastStall: Stall | undefined;
}

const GREET_GAP_MS = 20;
/** The minimum interval between warnings about a link, which would otherwise repeat every keepalive. */
const WARN_GAP_MS = 60_000;

/** The bytes added to a heartbeat by the IP and UDP headers, encryption, and the padding's tag and length. */
function overheadOf({ host }: Address): number {
  return (host.includes(':') ? 40 : 20) + 8 + SEAL_BYTES + 5;
}

/** How Linux reports "administratively prohibited" for IPv4 and IPv6. */
const REJECTIONS = new Set(['EHOSTUNREACH', 'EACCES']);

export function createHeartbeatExchange(deps: HeartbeatExchangeDeps): HeartbeatExchange {
  const { clock, keepalive, links, log } = deps;
  const sockets = new Map<number, DatagramSocket>();
  const greeted = new Map<string, Millis>();
  const warned = new Map<string, Millis>();
  const sealed = new Map<NodeId, number>();
  const rejections = new Map<string, Millis>();
  const counts = { sent: 0, received: 0, refused: 0, failed: 0, longestPause: 0 };
  const refusals = createRefusals(links, log, deps.nodeName);
  let sequence = 0;
  let due = 0;
  let pausedMs = 0;
  let lastStall: { readonly for: Millis; readonly at: Millis } | undefined;
  let failedSends = 0;
  let cancel: Cancel = () => {};

  /** MTUs of this node's interfaces, as in its last heartbeat. */
  let mtus: readonly number[] = [];
  const paths = createPathMtu(
    () => mtus,
    (echo) => echo.node === deps.self.id && sameIncarnation(echo.incarnation, deps.self.incarnation),
  );

  /** Sends a heartbeat on a link, to all peers or `only` one. A nonzero `length` pads the packet to that size. */
  function send(link: number, only?: NodeId, length = 0): void {
    const socket = sockets.get(link);
    const { peers, local } = links[link] as HeartbeatLink;
    if (socket === undefined) return;
    const outgoing = deps.compose(link, sequence, { pausedMs, failedSends });
    mtus = outgoing.mtus ?? [];
    let plain = encodeHeartbeat(outgoing);
    const padding = length - overheadOf(local) - plain.length;
    if (length > 0) plain = encodeHeartbeat({ ...outgoing, padding: Math.max(1, padding) });
    const packet = deps.sealer.seal(plain);
    for (const [peer, address] of peers) {
      if (only !== undefined && only !== peer) continue;
      try {
        socket.send(packet, address);
      } catch (error) {
        // A socket's error must not stop the other links.
        failed(
          links[link] as HeartbeatLink,
          error instanceof HostError ? error : new HostError('UNKNOWN', String(error)),
        );
      }
      counts.sent++;
    }
  }

  function nextSequence(): void {
    sequence++;
    deps.sent(sequence, clock.now());
  }

  function sendAll(): void {
    nextSequence();
    for (const link of links.keys()) send(link);
    pausedMs = 0;
    failedSends = 0;
  }

  /** Sends the padded heartbeats that are due. The normal ones that follow show whether only large packets are lost. */
  function measure(): void {
    for (const [link, { peers }] of links.entries())
      for (const peer of sockets.has(link) ? peers.keys() : []) {
        const length = paths.next(peer, link);
        if (length === undefined) continue;
        nextSequence();
        paths.sent(peer, link, sequence, length);
        send(link, peer, length);
      }
  }

  function tick(): void {
    const now = clock.now();
    pausedMs = Math.max(pausedMs, Math.round(now - due));
    if (now - due > deps.warntime) lastStall = { for: now - due, at: now };
    counts.longestPause = Math.max(counts.longestPause, now - due);
    deps.turned();
    measure();
    sendAll();
    // After a stall longer than a keepalive, do not send a burst to catch up.
    due = Math.max(due + keepalive, now);
    cancel = clock.after(due - now, tick);
  }

  function receive(packet: Uint8Array, from: Address, link: number): void {
    counts.received++;
    const plain = deps.sealer.open(packet);
    const heard = plain === undefined ? undefined : deps.readHeartbeat(plain);
    if (heard === undefined) {
      if (deps.answerKeeper(packet, (reply) => sockets.get(link)?.send(reply, from, true))) {
        for (const [peer, { host }] of links[link]?.peers ?? [])
          if (host === from.host) deps.keeperHeard(peer, link);
        return;
      }
      counts.refused++;
      refusals.note(link, from, clock.now(), rejectionReason(packet, plain !== undefined));
      return;
    }
    const key = deps.sealer.sealedWith(packet);
    if (!deps.heard(heard, link, clock.now())) return;
    if (key !== undefined) sealed.set(heard.sender, key.fingerprint);
    if (paths.heard(heard, link)) deps.narrowed(heard.sender, link);
  }

  function rejectionReason(packet: Uint8Array, isOpened: boolean): RefusedFor {
    // The key is not the cause if it decrypted the packet, or if the packet has a newer format.
    if (isOpened || isOfLaterFormat(packet)) return 'later-version';
    const id = keyIdOf(packet);
    if (id === undefined || id === COMMON_ID) return 'wrong-key';
    return deps.sealer.sealedWith(packet) === undefined ? 'other-key' : 'other-name';
  }

  function failed(link: HeartbeatLink, error: HostError): void {
    const { code, message } = error;
    failedSends++;
    counts.failed++;
    const about = `${link.name} ${code}`;
    if (clock.now() - (warned.get(about) ?? -Infinity) < WARN_GAP_MS) return;
    warned.set(about, clock.now());
    log.warn({ link: link.name, code, error: message }, 'network error on a heartbeat link');
  }

  async function open(index: number): Promise<DatagramSocket> {
    const link = links[index] as HeartbeatLink;
    const receiveHere = (packet: Uint8Array, from: Address): void => receive(packet, from, index);
    const refusedBy = (by: Address): void => {
      for (const [peer, { host, port }] of link.peers)
        if (host === by.host && port === by.port) deps.refused(peer, index);
    };
    const failedHere = (error: HostError, to?: Address): void => {
      failed(link, error);
      if (to !== undefined && REJECTIONS.has(error.code))
        rejections.set(`${to.host} ${to.port}`, clock.now());
    };
    const socket = await deps.datagrams.open(link.local, receiveHere, failedHere, refusedBy);
    sockets.set(index, socket);
    return socket;
  }

  const binding = createBinding({ count: links.length, open, clock, log });

  return {
    async start() {
      await binding.start();
      due = clock.now();
      tick();
    },
    unbound: binding.missing,
    greet(peer, link) {
      const key = `${peer}/${link}`;
      const now = clock.now();
      if (now - (greeted.get(key) ?? -Infinity) < GREET_GAP_MS) return;
      greeted.set(key, now);
      nextSequence();
      send(link, peer);
    },
    sendNow: sendAll,
    explain: (peers) => paths.explain(refusals.explain(peers, clock.now())),
    keyOf: (peer) => sealed.get(peer),
    rejectedAt: ({ host, port }) => rejections.get(`${host} ${port}`),
    paths,
    stop() {
      cancel();
      binding.stop();
    },
    counts,
    get lastStall() {
      return lastStall && { for: lastStall.for, ago: clock.now() - lastStall.at };
    },
  };
}

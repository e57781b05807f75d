/** Exchanges probes through one forwarding port, and collects the evidence for judge.ts. */
import type { Clock, Millis, Tap } from '#src/base/ports.ts';
import type { PortReport, ProbeReport } from '#src/cluster/base/probe-report.ts';
import type { NodeId } from '#src/membership/types.ts';
import { decodeArpReply, decodeProbe, encodeArpProbe, encodeProbe } from '#src/wire/probe-frames.ts';
import type { PeerEvidence } from './judge.ts';
import type { Neighbor } from './neighbors.ts';
import type { ProvenPaths } from './proven-paths.ts';

export interface ProberDeps {
  readonly name: string;
  readonly mac: string;
  readonly key: string;
  readonly self: NodeId;
  readonly tap: Tap;
  readonly clock: Pick<Clock, 'now'>;
  readonly proven: ProvenPaths;
  readonly nodeName: (node: NodeId) => string;
}

export interface Prober {
  /** Reads the frames of the last round, and sends the next probes. `reports` has the last report of each member. */
  exchange(round: number, reports: ReadonlyMap<NodeId, ProbeReport>): void;
  /** Whether probes have recently passed to the node and back. */
  passes(node: NodeId): boolean;
  /** Whether a path that has worked before is losing probes, and neither host's firewall explains that. */
  isLosing(): boolean;
  /** Sends ARP probes. The next exchange reads the replies. */
  solicit(neighbors: readonly Neighbor[]): void;
  report(): PortReport;
  peers(): readonly PeerEvidence[];
}

/** The path to a peer, during one run of its reporting part. Times are monotonic. */
interface Path {
  readonly key: string;
  port: PortReport;
  /** The peer's last round, according to its probes and to its reports. */
  received: number;
  reported: number;
  receivedAt: Millis;
  reportedAt: Millis;
  passedAt: Millis;
  /** The rounds since `passedAt` in which the peer has reported further probes. A stalled peer adds none. */
  lost: number;
}

/** These are less than one, two and four regular rounds. The first two also hold for rounds that `afterPeriod` shortens. */
const [PASSED_MS, RECEIVED_MS, REPORTED_MS] = [4_000, 8_000, 19_000];
/** Spanning tree may block a switch port for 30 s after its carrier has returned. */
const SETTLING_MS: Millis = 45_000;
const LOST_ROUNDS = 2;
const NEVER = { receivedAt: -Infinity, reportedAt: -Infinity, passedAt: -Infinity };

export function createProber({ name, mac, key, self, tap, clock, proven, nodeName }: ProberDeps): Prober {
  const paths = new Map<NodeId, Path>();
  let now = clock.now();
  let settledAt = now + SETTLING_MS;
  let returnedRound = 0;
  let unreturned = 0;
  let forwards: boolean | undefined;
  let solicited: readonly Neighbor[] | undefined;
  /** The neighbors that have replied in each of the last rounds. */
  let replies: readonly (readonly Neighbor[])[] = [];

  const passes = (node: NodeId): boolean => now - (paths.get(node)?.passedAt ?? -Infinity) < PASSED_MS;

  function follow(node: NodeId, report: ProbeReport | undefined): void {
    const port = report?.ports.find((one) => one.name === name);
    if (port === undefined || report?.key !== paths.get(node)?.key) paths.delete(node);
    if (port === undefined || report === undefined) return;
    const { round } = report;
    const path = paths.get(node) ?? {
      ...NEVER,
      key: report.key,
      port,
      received: 0,
      reported: round,
      lost: 0,
    };
    paths.set(node, path);
    path.port = port;
    path.received = Math.max(path.received, round - LOST_ROUNDS);
    if (port.proven.includes(self)) proven.add(name, node);
    if (now - path.reportedAt > REPORTED_MS) path.lost = 0;
    if (round <= path.reported) return;
    path.reported = round;
    path.reportedAt = now;
    if (!passes(node) && proven.of(name).includes(node)) path.lost += 1;
  }

  function accept(frame: Uint8Array): void {
    const probe = decodeProbe(frame, mac, (node) => (node === self ? key : paths.get(node)?.key));
    if (probe?.node === self && probe.round > returnedRound) {
      returnedRound = probe.round;
      unreturned = 0;
    }
    const path = probe && paths.get(probe.node);
    if (probe === undefined || path === undefined || probe.round <= path.received) return;
    path.received = probe.round;
    path.receivedAt = now;
    if (!probe.acknowledges) return;
    path.passedAt = now;
    path.lost = 0;
    settledAt = now;
    proven.add(name, probe.node);
  }

  /** A router that is a guest of this host also replies while the uplink is dead. */
  function responders(frames: readonly Uint8Array[], neighbors: readonly Neighbor[]): readonly Neighbor[] {
    const senders = new Map(frames.map(decodeArpReply).map((reply) => [reply?.ip, reply?.mac]));
    return neighbors.filter(({ ip }) => senders.has(ip) && tap.isExternal(senders.get(ip) ?? ''));
  }

  /** A firewall may block the traffic between guests, and still pass their traffic through the uplink. */
  function checkForwarding(): void {
    const hasPassed = [...paths.values()].some(({ passedAt }) => passedAt === now);
    if (unreturned === 0) proven.add(name, self);
    else if (hasPassed && unreturned > LOST_ROUNDS)
      proven.forget((network, node) => network === name && node === self);
    const isolatesGuests = proven.of(name).length > 0 && !proven.of(name).includes(self);
    if (unreturned === 0 || hasPassed || isolatesGuests) forwards = true;
    else if (unreturned >= LOST_ROUNDS) forwards = false;
  }

  function reaches(): PortReport['reaches'] {
    if ([...paths.values()].some(({ passedAt }) => now - passedAt < RECEIVED_MS)) return 'node';
    if (replies.length === 0) return undefined;
    const kinds = replies.flat().map(({ kind }) => kind);
    return kinds.includes('neighbor') ? 'neighbor' : (kinds[0] ?? 'nothing');
  }

  return {
    exchange(round, reports) {
      now = clock.now();
      for (const node of new Set([...paths.keys(), ...reports.keys()])) follow(node, reports.get(node));
      // The bridge returns this probe through the host's firewall, normally before the write has completed.
      tap.send(encodeProbe(mac, mac, { node: self, round, acknowledges: false }, key));
      unreturned += 1;
      const frames = tap.receive();
      for (const frame of frames) accept(frame);
      replies =
        solicited === undefined ? [] : [responders(frames, solicited), ...replies].slice(0, LOST_ROUNDS);
      solicited = undefined;
      checkForwarding();
      for (const { port, receivedAt } of paths.values())
        tap.send(
          encodeProbe(
            mac,
            port.mac,
            { node: self, round, acknowledges: now - receivedAt < RECEIVED_MS },
            key,
          ),
        );
    },
    passes,
    isLosing: () => [...paths.values()].some(({ lost, port }) => lost > 0 && forwards && port.forwards),
    solicit(neighbors) {
      solicited = neighbors;
      for (const { ip } of neighbors) tap.send(encodeArpProbe(mac, ip));
    },
    report() {
      const reached = reaches();
      return {
        name,
        mac,
        isSettling: now < settledAt,
        proven: proven.of(name),
        ...(forwards !== undefined && { forwards }),
        ...(reached && { reaches: reached }),
      };
    },
    peers: () =>
      [...paths].map(([node, { port, lost }]) => ({
        ...port,
        node: nodeName(node),
        isBroken: lost >= LOST_ROUNDS && now >= settledAt && !port.isSettling,
      })),
  };
}

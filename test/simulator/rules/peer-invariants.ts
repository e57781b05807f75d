/**
 * Checks S9: no node may start or continue to consider a peer up while that peer's daemon is not running, regardless of
 * replayed or unauthenticated datagrams.
 */
import type { ClusterEvent } from '#src/api/types/status.ts';
import type { Millis } from '#src/base/ports.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import type { TestHost } from '#test/simulator/host.ts';
import type { ReportViolation } from '#test/simulator/rules/invariants.ts';

export interface PeerInvariants {
  /** The daemon of that node reported an event. */
  onEvent(node: number, event: ClusterEvent): void;
  /** Call this periodically. */
  observe(): void;
}

export interface PeerInvariantsDeps {
  readonly config: () => ClusterConfig;
  readonly hosts: readonly TestHost[];
  /** The maximum time that a packet can be in flight, including reordered packets. */
  readonly flight: () => Millis;
  readonly now: () => Millis;
  readonly report: ReportViolation;
}

/** The time allowed for draining sockets after a stall. */
const DRAIN_MS = 5_000;

export function createPeerInvariants({
  config,
  hosts,
  flight,
  now,
  report,
}: PeerInvariantsDeps): PeerInvariants {
  /** The daemon that reported a peer as up, keyed by observer and peer. */
  const up = new Map<string, TestHost['daemon']>();
  const find = (id: number): TestHost | undefined => hosts.find((one) => one.id === id);

  return {
    onEvent(node, { name, node: about }) {
      const observer = find(node);
      const peer = hosts.find((one) => one.name === about);
      if (observer === undefined || peer === undefined) return;
      const key = `${node}/${peer.id}`;
      if (name === 'peer.dead' || name === 'peer.left' || name === 'peer.unknown') up.delete(key);
      if (name !== 'peer.up') return;
      up.set(key, observer.daemon);
      const { deadtime, keepalive } = config().heartbeat;
      const silent = now() - peer.lastLife;
      // Delayed or replayed heartbeats from the peer are acceptable as long as they echo a recent heartbeat from the
      // observer.
      if (silent > deadtime + keepalive + flight() && now() - observer.lastStill > DRAIN_MS)
        report('S9', `node ${node} declared node ${peer.id} up, but its daemon has not run for ${silent} ms`);
    },
    observe() {
      const { deadtime, initdead, restartHold } = config().heartbeat;
      const longest = 2 * deadtime + initdead + restartHold + DRAIN_MS;
      for (const observer of hosts) {
        if (observer.daemon === undefined || now() - observer.lastStill <= longest) continue;
        for (const peer of hosts) {
          const silent = now() - peer.lastLife;
          if (silent <= longest || up.get(`${observer.id}/${peer.id}`) !== observer.daemon) continue;
          report(
            'S9',
            `node ${observer.id} still shows node ${peer.id} as up, but its daemon has not run for ${silent} ms`,
          );
        }
      }
    },
  };
}

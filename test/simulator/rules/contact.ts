/**
 * Tracks when the daemons were really unable to work together, for L2 and L3. Silence is measured on the datagrams that
 * the simulated network delivered, so it covers cuts, packet loss, stalls and crashes alike.
 */
import type { Millis } from '#src/base/ports.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { LEDGER } from '#src/sim/daemon-run.ts';
import { HOST_MTU, type Network } from '#src/sim/network.ts';
import type { TestHost } from '#test/simulator/host.ts';

export interface Contact extends ContactHistory {
  /** Records that a daemon sends a datagram. Call the result whenever the datagram reaches the peer's socket. */
  sent(from: number, to: number, link: number): () => void;
  /** Records a fault that keeps the node from taking part in a view although it sends heartbeats. */
  impaired(node: number): void;
  /** Records a power loss, which the peers may detect before a deadtime has passed. */
  powerLost(node: number): void;
  /** When the latest datagram that has arrived from one node at the other was sent. */
  lastHeard(from: number, to: number): Millis;
  /** Call this several times per second. */
  sample(): void;
}

/** Each time is -Infinity if the fault has never occurred. */
export interface ContactHistory {
  /** When either node last had reason to consider the other dead. This is now if the silence continues. */
  lastSilent(one: number, other: number): Millis;
  /** When either node had last received nothing from the other for a warntime. */
  lastLate(one: number, other: number): Millis;
  /** When a fault of either host, or of the sessions between them, last prevented agreement on a view. */
  lastImpaired(one: number, other: number): Millis;
  /** When the node last had no readable ledger, or had not been in a view since. */
  lastBlank(node: number): Millis;
}

export interface ContactDeps {
  readonly config: ClusterConfig;
  readonly hosts: () => readonly TestHost[];
  readonly network: Network;
  readonly now: () => Millis;
}

/** The datagrams from one node to another. All times are send times. */
interface Direction {
  /** The latest datagram that has arrived, by link. */
  readonly arrived: Millis[];
  /** The latest datagram that the peer has answered on the same link. */
  answered: Millis;
  lastSilent: Millis;
  lastLate: Millis;
  lastBlocked: Millis;
}

export function createContact({ config, hosts, network, now }: ContactDeps): Contact {
  const { keepalive, warntime, deadtime, fastDeath, links } = config.heartbeat;
  /** A daemon that has just started needs one more heartbeat than this measurement to accept its peer. */
  const longestSilence = (fastDeath ? warntime : deadtime) - keepalive;
  const directions = new Map<number, Direction>();
  const impairedAt = new Map<number, Millis>();
  const blank = new Set<number>();
  const blankAt = new Map<number, Millis>();

  function direction(from: number, to: number): Direction {
    const key = from * 256 + to;
    let found = directions.get(key);
    if (found === undefined) {
      found = {
        arrived: [],
        answered: -Infinity,
        lastSilent: -Infinity,
        lastLate: -Infinity,
        lastBlocked: -Infinity,
      };
      directions.set(key, found);
    }
    return found;
  }

  function lastSilent({ answered, lastSilent }: Direction): Millis {
    return now() - answered > longestSilence ? now() : lastSilent;
  }

  function lastLate({ arrived, lastLate }: Direction): Millis {
    return arrived.some((at) => now() - at <= warntime) ? lastLate : now();
  }

  function carriesSessions(from: number, to: number, link: number): boolean {
    const fails = (['bind', 'connect'] as const).some((call) => network.interfaces.errorOf(from, link, call));
    return (
      !fails &&
      network.fits(link, HOST_MTU) &&
      network.passes(from, to, link) &&
      network.passes(to, from, link)
    );
  }

  /** Whether heartbeats can pass in both directions although no session can. */
  function isBlocked(from: number, to: number): boolean {
    const passes = links.some((_, link) => network.passes(from, to, link) && network.passes(to, from, link));
    return passes && !links.some((_, link) => carriesSessions(from, to, link));
  }

  return {
    sent(from, to, link) {
      const [there, back] = [direction(from, to), direction(to, from)];
      const at = now();
      // A command can make a stalled daemon send a datagram, although it has not read its sockets.
      const isStalled = hosts().some(({ id, still }) => id === from && still);
      const echo = isStalled ? -Infinity : (back.arrived[link] ?? -Infinity);
      return () => {
        there.lastLate = lastLate(there);
        there.arrived[link] = Math.max(there.arrived[link] ?? at, at);
        back.lastSilent = lastSilent(back);
        back.answered = Math.max(back.answered, echo);
      };
    },
    impaired: (node) => void impairedAt.set(node, now()),
    powerLost(node) {
      for (const { id } of config.nodes) direction(id, node).lastSilent = now();
    },
    sample() {
      for (const { id, disk, hasClusterKey, daemon } of hosts()) {
        if (disk.writes !== 'ok' || disk.room !== Infinity || !hasClusterKey) impairedAt.set(id, now());
        if (!disk.files.has(LEDGER) || disk.damaged.has(LEDGER)) blank.add(id);
        else if (daemon?.activeView !== undefined) blank.delete(id);
        if (blank.has(id)) blankAt.set(id, now());
      }
      if (network.interfaces.fine && network.hostMtu === undefined) return;
      for (const { id: from } of config.nodes)
        for (const { id: to } of config.nodes)
          if (from !== to && isBlocked(from, to)) direction(from, to).lastBlocked = now();
    },
    lastHeard: (from, to) => direction(from, to).arrived.reduce((a, b) => Math.max(a, b), -Infinity),
    lastBlank: (node) => blankAt.get(node) ?? -Infinity,
    lastSilent: (one, other) =>
      Math.max(lastSilent(direction(one, other)), lastSilent(direction(other, one))),
    lastLate: (one, other) => Math.max(lastLate(direction(one, other)), lastLate(direction(other, one))),
    lastImpaired: (one, other) =>
      Math.max(
        ...[one, other].map((id) => impairedAt.get(id) ?? -Infinity),
        direction(one, other).lastBlocked,
        direction(other, one).lastBlocked,
      ),
  };
}

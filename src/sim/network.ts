/**
 * The simulated network, which models connectivity, delay and packet loss on each link. Datagrams and sessions are
 * built on top of it.
 */
import type { Address, Millis } from '#src/base/ports.ts';
import type { NodeConfig } from '#src/config/model.ts';
import type { Timeline } from './clock.ts';
import { createInterfaces, type Interfaces } from './interfaces.ts';
import type { Dice } from './random.ts';

/** A node's end of a link. */
export interface Place {
  readonly link: number;
  readonly node: number;
}

export interface Weather {
  /** The fractions of datagrams that are lost, duplicated, and delayed enough to be reordered. */
  readonly lost: number;
  readonly doubled: number;
  readonly late: number;
}

export interface Network {
  /** Returns the node and link of an address, or undefined if it is unassigned. */
  find(address: Address): Place | undefined;
  /** Cuts the cable; both ways unless `oneWay`, and on all links unless one is named. True if that changed anything. */
  cut(from: number, to: number, options?: { readonly link?: number; readonly oneWay?: boolean }): boolean;
  /** Repairs every cable. True if one was cut. */
  heal(): boolean;
  /** The hosts' interfaces. Call `hostChanged` after changing them. */
  readonly interfaces: Interfaces;
  /** Sets a link's MTU, above which packets are silently dropped. Returns true if that changed anything. */
  setMtu(link: number, bytes: number): boolean;
  /** The MTU that interfaces report. Undefined until a link's MTU is changed, which disables path measurement. */
  readonly hostMtu: number | undefined;
  /** Whether a packet or session segment of that size fits through the link. */
  fits(link: number, bytes: number): boolean;
  /** Whether a small packet can currently pass between the nodes, ignoring random loss. */
  passes(from: number, to: number, link: number): boolean;
  /** Sets the rates of loss, duplication and reordering. Returns true if that changed anything. */
  setWeather(weather: Weather): boolean;
  /** Sets the maximum packet delay. Returns true if that changed anything. */
  setLatency(most: Millis): boolean;
  /** Whether every datagram that `passes` arrives, and does so promptly. */
  readonly isReliable: boolean;
  /** The maximum time that a packet can be in flight, including reordered packets. */
  readonly longestFlight: Millis;
  /** Transmits one datagram, calling `arrived` zero, one or two times. */
  carry(from: number, to: number, link: number, arrived: () => void): void;
  /** Draws a random packet delay. */
  delay(): Millis;
  /** Signals that a host has lost or regained power, stalled or resumed. */
  hostChanged(): void;
  /** Registers a listener for changes in connectivity. */
  onChange(changed: () => void): () => void;
}

export const PORT = 694;
const MIN_DELAY_MS = 0.1;
export const MAX_PACKET_DELAY_MS = 1;
/** The default MTU of a link, which lets any datagram pass. */
export const WHOLE_MTU = 65_535;
/** The MTU of the hosts' interfaces, which limits the size of TCP segments. */
export const HOST_MTU = 1_500;
const MIN_LATE_MS = 20;
const MAX_LATE_MS = 2_000;
export const FAIR: Weather = { lost: 0, doubled: 0, late: 0 };

export function createNetwork(timeline: Timeline, dice: Dice, nodes: readonly NodeConfig[]): Network {
  const places = new Map<string, Place>();
  for (const { id, addresses } of nodes)
    for (const [link, { ip, port }] of addresses.entries())
      places.set(`${ip} ${port}`, { link, node: id }).set(ip, { link, node: id });
  const links = nodes[0]?.addresses.length ?? 0;
  const cuts = new Set<number>();
  const mtus = new Map<number, number>();
  const interfaces = createInterfaces();
  const listeners = new Set<() => void>();
  let weather = FAIR;
  let maxDelay = MAX_PACKET_DELAY_MS;
  let slowest = MAX_PACKET_DELAY_MS;

  const key = (from: number, to: number, link: number): number => (from * 256 + to) * 256 + link;
  const passes = (from: number, to: number, link: number): boolean =>
    !cuts.has(key(from, to, link)) && (interfaces.fine || interfaces.lets(from, to, link));
  const delay = (): Millis => dice.between(MIN_DELAY_MS, maxDelay);
  const notifyAll = (): void => {
    for (const changed of [...listeners]) changed();
  };

  return {
    find: ({ host, port }) => places.get(`${host} ${port}`) ?? places.get(host),
    cut(from, to, options = {}) {
      const before = cuts.size;
      for (let link = 0; link < links; link++) {
        if (options.link !== undefined && options.link !== link) continue;
        cuts.add(key(from, to, link));
        if (options.oneWay !== true) cuts.add(key(to, from, link));
      }
      notifyAll();
      return cuts.size > before;
    },
    heal() {
      const any = cuts.size > 0;
      cuts.clear();
      notifyAll();
      return any;
    },
    interfaces,
    setMtu(link, bytes) {
      const before = mtus.get(link) ?? WHOLE_MTU;
      mtus.set(link, bytes);
      notifyAll();
      return before !== bytes;
    },
    get hostMtu() {
      return mtus.size === 0 ? undefined : HOST_MTU;
    },
    fits: (link, bytes) => mtus.size === 0 || bytes <= (mtus.get(link) ?? WHOLE_MTU),
    passes,
    setWeather(now) {
      const { lost, doubled, late } = weather;
      weather = now;
      return lost !== now.lost || doubled !== now.doubled || late !== now.late;
    },
    setLatency(most) {
      const before = maxDelay;
      maxDelay = Math.max(most, MIN_DELAY_MS);
      slowest = Math.max(slowest, maxDelay);
      return before !== maxDelay;
    },
    get isReliable() {
      return weather.lost === 0 && weather.late === 0 && maxDelay <= MIN_LATE_MS && interfaces.fine;
    },
    get longestFlight() {
      return slowest + MAX_LATE_MS;
    },
    carry(from, to, link, arrived) {
      if ((cuts.size > 0 || !interfaces.fine) && !passes(from, to, link)) return;
      if (weather === FAIR) return timeline.post(delay(), arrived);
      if (dice.chance(weather.lost)) return;
      for (let copy = 0; copy < (dice.chance(weather.doubled) ? 2 : 1); copy++) {
        const more = dice.chance(weather.late) ? dice.between(MIN_LATE_MS, MAX_LATE_MS) : 0;
        timeline.post(delay() + more, arrived);
      }
    },
    delay,
    hostChanged: notifyAll,
    onChange(changed) {
      listeners.add(changed);
      return () => listeners.delete(changed);
    },
  };
}

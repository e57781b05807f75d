/** The connectivity and delay of each simulated link. Datagrams and sessions are built on top of it. */
import type { Address, Millis } from '#src/base/ports.ts';
import type { NodeConfig } from '#src/config/model.ts';
import type { Timeline } from './clock.ts';
import { Interfaces } from './interfaces.ts';
import type { Dice } from './random.ts';

/** A node's end of a link. */
export interface Place {
  readonly link: number;
  readonly node: number;
}

export interface NetworkParts {
  readonly timeline: Timeline;
  readonly dice: Dice;
  readonly nodes: readonly NodeConfig[];
}

export const PORT = 694;
/** The MTU of the hosts' interfaces, which limits the size of TCP segments. */
export const HOST_MTU = 1_500;
export const MIN_PACKET_DELAY_MS = 0.1;
export const MAX_PACKET_DELAY_MS = 1;

export class Network {
  /** The hosts' interfaces. Call `hostChanged` after changing them. */
  readonly interfaces: Interfaces = new Interfaces();
  /** The MTU that interfaces report. Without one, paths are not measured. */
  hostMtu: number | undefined;
  protected readonly parts: NetworkParts;
  protected maxDelay: Millis = MAX_PACKET_DELAY_MS;
  readonly #places = new Map<string, Place>();
  readonly #listeners = new Set<() => void>();

  constructor(parts: NetworkParts) {
    this.parts = parts;
    for (const { id, addresses } of parts.nodes)
      for (const [link, { ip, port }] of addresses.entries())
        this.#places.set(`${ip} ${port}`, { link, node: id }).set(ip, { link, node: id });
  }

  /** Returns the node and link of an address, or undefined if it is unassigned. */
  find({ host, port }: Address): Place | undefined {
    return this.#places.get(`${host} ${port}`) ?? this.#places.get(host);
  }

  /** Whether a packet or session segment of that size fits through the link. */
  fits(_link: number, _bytes: number): boolean {
    return true;
  }

  /** Whether a small packet can currently pass between the nodes, ignoring random loss. */
  passes(from: number, to: number, link: number): boolean {
    return this.interfaces.fine || this.interfaces.lets(from, to, link);
  }

  /** Transmits one datagram. */
  carry(from: number, to: number, link: number, arrived: () => void): void {
    if (this.passes(from, to, link)) this.parts.timeline.post(this.delay(), arrived);
  }

  /** Draws a random packet delay. */
  delay(): Millis {
    return this.parts.dice.between(MIN_PACKET_DELAY_MS, this.maxDelay);
  }

  /** Signals that a host has lost or regained power, stalled or resumed. */
  hostChanged(): void {
    for (const changed of [...this.#listeners]) changed();
  }

  /** Registers a listener for changes in connectivity. */
  onChange(changed: () => void): () => void {
    this.#listeners.add(changed);
    return () => this.#listeners.delete(changed);
  }
}

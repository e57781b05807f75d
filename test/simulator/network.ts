/** Adds to the simulated network cut cables, small MTUs, packet loss, and arbitrary errors from socket calls. */
import type { Millis } from '#src/base/ports.ts';
import { Interfaces, type SocketCall } from '#src/sim/interfaces.ts';
import { HOST_MTU, MAX_PACKET_DELAY_MS, MIN_PACKET_DELAY_MS, Network } from '#src/sim/network.ts';

export interface Weather {
  /** The fractions of datagrams that are lost, duplicated, and delayed enough to be reordered. */
  readonly lost: number;
  readonly doubled: number;
  readonly late: number;
}

/** The default MTU of a link, which lets any datagram pass. */
export const WHOLE_MTU = 65_535;
export const FAIR: Weather = { lost: 0, doubled: 0, late: 0 };
const MIN_LATE_MS = 20;
const MAX_LATE_MS = 2_000;

function cableOf(from: number, to: number, link: number): number {
  return (from * 256 + to) * 256 + link;
}

class TestInterfaces extends Interfaces {
  readonly #errors = new Map<string, string>();

  override get fine(): boolean {
    return super.fine && this.#errors.size === 0;
  }

  /** Makes a call fail with the error code, or work again with `ok`. Returns true if that changed anything. */
  answer(node: number, link: number, call: SocketCall, error: string): boolean {
    const key = `${node} ${link} ${call}`;
    const before = this.#errors.get(key) ?? 'ok';
    if (error === 'ok') this.#errors.delete(key);
    else this.#errors.set(key, error);
    return before !== error;
  }

  override errorOf(node: number, link: number, call: SocketCall): string | undefined {
    return super.errorOf(node, link, call) ?? this.#errors.get(`${node} ${link} ${call}`);
  }

  repair(): void {
    this.modes.clear();
    this.#errors.clear();
  }
}

export class TestNetwork extends Network {
  override readonly interfaces: TestInterfaces = new TestInterfaces();
  readonly #cuts = new Set<number>();
  readonly #mtus = new Map<number, number>();
  #weather = FAIR;
  #slowest: Millis = MAX_PACKET_DELAY_MS;

  /** Whether every datagram that `passes` arrives, and does so promptly. */
  get isReliable(): boolean {
    const { lost, late } = this.#weather;
    return lost === 0 && late === 0 && this.maxDelay <= MIN_LATE_MS && this.interfaces.fine;
  }

  /** The maximum time that a packet can be in flight, including reordered packets. */
  get longestFlight(): Millis {
    return this.#slowest + MAX_LATE_MS;
  }

  /** Cuts the cable; both ways unless `oneWay`, and on all links unless one is named. True if that changed anything. */
  cut(
    from: number,
    to: number,
    options: { readonly link?: number; readonly oneWay?: boolean } = {},
  ): boolean {
    const before = this.#cuts.size;
    for (const link of this.parts.nodes[0]?.addresses.keys() ?? []) {
      if (options.link !== undefined && options.link !== link) continue;
      this.#cuts.add(cableOf(from, to, link));
      if (options.oneWay !== true) this.#cuts.add(cableOf(to, from, link));
    }
    this.hostChanged();
    return this.#cuts.size > before;
  }

  /** Repairs every cable. True if one was cut. */
  heal(): boolean {
    const any = this.#cuts.size > 0;
    this.#cuts.clear();
    this.hostChanged();
    return any;
  }

  /** Sets a link's MTU, above which packets are silently dropped. Returns true if that changed anything. */
  setMtu(link: number, bytes: number): boolean {
    const before = this.#mtus.get(link) ?? WHOLE_MTU;
    this.#mtus.set(link, bytes);
    this.hostMtu = HOST_MTU;
    this.hostChanged();
    return before !== bytes;
  }

  /** Sets the rates of loss, duplication and reordering. Returns true if that changed anything. */
  setWeather(now: Weather): boolean {
    const { lost, doubled, late } = this.#weather;
    this.#weather = now;
    return lost !== now.lost || doubled !== now.doubled || late !== now.late;
  }

  /** Sets the maximum packet delay. Returns true if that changed anything. */
  setLatency(most: Millis): boolean {
    const before = this.maxDelay;
    this.maxDelay = Math.max(most, MIN_PACKET_DELAY_MS);
    this.#slowest = Math.max(this.#slowest, this.maxDelay);
    return before !== this.maxDelay;
  }

  override fits(link: number, bytes: number): boolean {
    return this.#mtus.size === 0 || bytes <= (this.#mtus.get(link) ?? WHOLE_MTU);
  }

  override passes(from: number, to: number, link: number): boolean {
    return !this.#cuts.has(cableOf(from, to, link)) && super.passes(from, to, link);
  }

  /** Calls `arrived` zero, one or two times. */
  override carry(from: number, to: number, link: number, arrived: () => void): void {
    const { dice, timeline } = this.parts;
    const weather = this.#weather;
    if (weather === FAIR) {
      super.carry(from, to, link, arrived);
      return;
    }
    if (!this.passes(from, to, link) || dice.chance(weather.lost)) return;
    for (let copy = 0; copy < (dice.chance(weather.doubled) ? 2 : 1); copy++) {
      const more = dice.chance(weather.late) ? dice.between(MIN_LATE_MS, MAX_LATE_MS) : 0;
      timeline.post(this.delay() + more, arrived);
    }
  }
}

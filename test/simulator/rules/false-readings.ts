/**
 * Decides when a false "off" from a fence device excuses violations of S1 and S2. It does so only if the node that read
 * it could not have noticed the error by pinging the host, receiving its heartbeats, or seeing the device restart.
 */
import type { Millis } from '#src/base/ports.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import type { Timeline } from '#src/sim/clock.ts';
import type { SimHost } from '#src/sim/host.ts';
import type { Place } from '#src/sim/network.ts';
import type { TestNetwork } from '#test/simulator/network.ts';
import { answersPing } from '#test/simulator/ping-target.ts';
import type { Invariants } from '#test/simulator/rules/invariants.ts';

export interface FalseReadings {
  /** The node's device may report a false "off" from now on. */
  watch(target: number): void;
  /** Records a datagram sent by that node. */
  sent(from: number, to: Place): void;
  /** An agent on `by` has read "off" although the target has power. `isFence`: it follows a power-off command. */
  read(by: number, target: number, isFence: boolean): void;
  powerLost(target: number): void;
}

export interface FalseReadingsDeps {
  readonly config: ClusterConfig;
  readonly timeline: Timeline;
  readonly network: TestNetwork;
  readonly host: (id: number) => SimHost;
  readonly invariants: Pick<Invariants, 'excuse' | 'nodeProven'>;
}

interface Reading {
  readonly target: number;
  /** The reader and, for a fence on behalf of a coordinator, that coordinator. */
  readonly observers: readonly number[];
  at: Millis;
}

const SAMPLE_EVERY: Millis = 100;
/** A host that is unreachable this close to a reading, before or after, appears to have just lost power. */
const CLOSE: Millis = 1_500;

export function createFalseReadings(deps: FalseReadingsDeps): FalseReadings {
  const { config, timeline, network, host, invariants } = deps;
  const { keepalive, links } = config.heartbeat;
  const watched = new Set<number>();
  const heardAt = new Map<string, Millis>();
  const hiddenAt = new Map<string, Millis>();
  let readings: Reading[] = [];
  const ago = (times: Map<string, Millis>, by: number, target: number): Millis =>
    timeline.now - (times.get(`${by}>${target}`) ?? -Infinity);

  function sample(): void {
    for (const target of watched)
      for (const { id: by } of config.nodes) {
        const isHeard = ago(heardAt, by, target) < 1.5 * keepalive;
        if (!isHeard && !links.some((_, link) => answersPing(network, by, host(target), link)))
          hiddenAt.set(`${by}>${target}`, timeline.now);
      }
    // A stalled reader checks the host when it resumes.
    for (const reading of readings)
      if (reading.observers.some((id) => host(id).still)) reading.at = timeline.now;
    const checking = CLOSE + 2 * keepalive;
    readings = readings.filter(({ at, observers }) => timeline.now - at < observers.length * checking);
    for (const { target, observers, at } of readings)
      if (observers.every((by) => ago(hiddenAt, by, target) <= timeline.now - at + CLOSE))
        invariants.excuse(target);
  }

  function keepSampling(): void {
    sample();
    timeline.after(SAMPLE_EVERY, keepSampling);
  }

  return {
    watch(target) {
      if (watched.size === 0) timeline.after(0, keepSampling);
      watched.add(target);
    },
    sent(from, { node, link }) {
      if (watched.has(from) && network.isReliable && network.passes(from, node, link))
        heardAt.set(`${node}>${from}`, timeline.now);
    },
    read(by, target, isFence) {
      const coordinator = isFence ? (host(by).daemon?.activeView?.epoch.proposer ?? by) : by;
      readings.push({ target, observers: [...new Set([by, coordinator])], at: timeline.now });
      sample();
    },
    powerLost(target) {
      // The host has now really lost power, soon enough for the false reading to be accepted as proof.
      if (readings.some((reading) => reading.target === target)) invariants.nodeProven(target);
      readings = readings.filter((reading) => reading.target !== target);
    },
  };
}

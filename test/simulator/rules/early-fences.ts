/**
 * Tracks when a running host really appeared dead, which is the only justification for fencing it before the deadtime
 * (L2). Its kernel must have been unreachable, and either its BMC timer was not fed or its device read a false off.
 * A real power loss is recorded in contact.ts.
 */
import type { Millis } from '#src/base/ports.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import type { Network } from '#src/sim/network.ts';
import type { TestHost } from '#test/simulator/host.ts';
import { answersPing } from '#test/simulator/ping-target.ts';
import type { Contact } from './contact.ts';

export interface EarlyFences {
  /** When the target last appeared dead to `by`, or -Infinity. */
  lastEvidence(by: number, target: number): Millis;
  readFalseOff(by: number, target: number): void;
  /** Returns true for the first power-off command to a node that has been silent for less than the deadtime. */
  fired(by: number, target: number): boolean;
  /** Call this at least every SAMPLED_WITHIN ms. */
  sample(): void;
}

export interface EarlyFencesDeps {
  readonly config: ClusterConfig;
  readonly network: Network;
  readonly host: (id: number) => TestHost;
  readonly contact: Pick<Contact, 'lastHeard'>;
  readonly now: () => Millis;
}

const SAMPLED_WITHIN: Millis = 100;
/** A probe and a BMC reading are not simultaneous, so a kernel that has been reachable only this long may be missed. */
const PROBE_MS: Millis = 1_000;

export function createEarlyFences({ config, network, host, contact, now }: EarlyFencesDeps): EarlyFences {
  const { keepalive, deadtime, links, fastFailover = false } = config.heartbeat;
  // The limit is restated here, so that a wrong limit in the daemon is detected.
  const unfedLimit = Math.min(Math.max(3 * keepalive, 1_500), Math.max(deadtime / 2, 2 * keepalive));
  const unreachableAt = new Map<number, Millis>();
  const evidenceAt = new Map<number, Millis>();
  const counted = new Map<number, Millis>();
  const key = (by: number, target: number): number => by * 256 + target;

  function observe(by: number, target: number, appearsDead: boolean): void {
    const pair = key(by, target);
    if (!links.some((_, link) => answersPing(network, by, host(target), link)))
      unreachableAt.set(pair, now());
    if (appearsDead && now() - (unreachableAt.get(pair) ?? -Infinity) <= PROBE_MS)
      evidenceAt.set(pair, now());
  }

  return {
    lastEvidence: (by, target) => evidenceAt.get(key(by, target)) ?? -Infinity,
    readFalseOff(by, target) {
      if (fastFailover) observe(by, target, true);
    },
    fired(by, target) {
      const heardAt = contact.lastHeard(target, by);
      const silentFor = now() - heardAt;
      const isEarly = fastFailover && silentFor >= 2 * keepalive && silentFor < deadtime - keepalive;
      if (!isEarly || counted.get(target) === heardAt) return false;
      counted.set(target, heardAt);
      return true;
    },
    sample() {
      if (!fastFailover) return;
      for (const { id: target } of config.nodes) {
        const isUnfed = host(target).bmcWatchdog.unfedFor() + SAMPLED_WITHIN >= unfedLimit;
        for (const { id: by } of config.nodes) if (by !== target) observe(by, target, isUnfed);
      }
    },
  };
}

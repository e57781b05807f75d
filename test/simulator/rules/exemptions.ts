/** Ends the exemption of a node that was falsely reported off, once Picket has had time to contain its services. */
import type { Millis } from '#src/base/ports.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import type { SimHost } from '#src/sim/host.ts';
import type { Invariants } from '#test/simulator/rules/invariants.ts';
import type { TestServices } from '#test/simulator/services.ts';
import type { Contact } from './contact.ts';
import type { Exempt } from './counts.ts';

export interface Exemptions {
  /** Call this several times per second. */
  sample(): void;
  /** Whether the node was falsely reported off, and has neither lost power nor been in a common view since. */
  isMisreported(node: number): boolean;
}

export interface ExemptionsDeps {
  readonly config: ClusterConfig;
  readonly hosts: readonly SimHost[];
  readonly contact: Pick<Contact, 'lastHeard'>;
  readonly invariants: Pick<Invariants, 'excused' | 'endExcuse' | 'where'>;
  readonly services: Pick<TestServices, 'manners'>;
  readonly hasQuorum: (node: number) => boolean;
  readonly now: () => Millis;
  readonly exempt: Exempt;
}

/** The time for the heartbeats to arrive, and for a chain of dependent services to stop. */
const CONTAIN_MS: Millis = 5_000;
/** The timeout of a simulated stop, which may still be hanging after its fault was repaired, and its retry. */
const STOP_MS: Millis = 25_000;

export function createExemptions(deps: ExemptionsDeps): Exemptions {
  const { config, hosts, contact, invariants, now } = deps;
  /** For each misreported node, its number of power losses at that time. */
  const misreported = new Map<number, number>();
  const deadlines = new Map<number, Millis>();

  const isHeard = (from: number, to: number): boolean =>
    now() - contact.lastHeard(from, to) <= 2 * config.heartbeat.keepalive;

  /** Whether the node exchanges heartbeats with all nodes that have quorum, of which there must be one. */
  function isInContact(node: number): boolean {
    const others = hosts.filter(({ id }) => id !== node && deps.hasQuorum(id));
    return others.length > 0 && others.every(({ id }) => isHeard(id, node) && isHeard(node, id));
  }

  function hasFaultyStop(node: number): boolean {
    return config.services.some(
      ({ id }) =>
        invariants.where(id).includes(node) && (deps.services.manners(id, node).stop ?? 'ok') !== 'ok',
    );
  }

  function follow({ id, losses }: SimHost): void {
    deps.exempt('false-off');
    misreported.set(id, losses);
    let deadline = deadlines.get(id) ?? now() + CONTAIN_MS;
    if (hasFaultyStop(id)) deadline = now() + STOP_MS + CONTAIN_MS;
    else if (!isInContact(id)) deadline = Math.max(deadline, now() + CONTAIN_MS);
    deadlines.set(id, deadline);
    if (now() >= deadline) invariants.endExcuse(id);
  }

  return {
    sample() {
      for (const host of hosts) {
        const { id, losses, daemon } = host;
        if (invariants.excused.has(id)) {
          follow(host);
          continue;
        }
        deadlines.delete(id);
        const hasRejoined = (): boolean =>
          (daemon?.activeView?.members.length ?? 0) > 1 && deps.hasQuorum(id);
        if (misreported.get(id) !== losses || hasRejoined()) misreported.delete(id);
      }
    },
    isMisreported: (node) => misreported.has(node),
  };
}

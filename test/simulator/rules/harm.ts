/**
 * The part of L2 and L3 that compares Picket with hosts that have no cluster. A fence, a reset or a stop may end a working
 * guest only if an operator requested that, or at one of the prices below, each of which is counted.
 */
import type { Millis } from '#src/base/ports.ts';
import { mayRunOn } from '#src/config/services/may-run.ts';
import type { TestHost } from '#test/simulator/host.ts';
import type { ReportViolation } from '#test/simulator/rules/invariants.ts';
import type { World } from '../world-type.ts';
import type { Exemption } from './counts.ts';
import { canStore, isManaged, works } from './pair-history.ts';
import type { Requests } from './requests.ts';

export interface HarmJudge {
  /** Call this several times per second. */
  sample(): void;
  /** A fence device or the watchdog is about to end everything on the node. */
  fenced(node: number, by: number): void;
  reset(node: number): void;
  stopBegins(service: string, node: number): void;
}

export interface HarmJudgeDeps {
  readonly world: World;
  /** On other clusters than the reference pair, only the reset of a host without a daemon is judged. */
  readonly isPair: boolean;
  readonly requests: Pick<Requests, 'isFenceRequested' | 'isInStandby' | 'lastEvacuation' | 'hasLeft'>;
  /** See Exemptions. */
  readonly isMisreported: (node: number) => boolean;
  readonly report: ReportViolation;
}

/** A node is `awaited` while a guest is down or suspended, and another host could run that guest. */
type Fact = 'unmanaged' | 'isolated' | 'silent' | 'faulty disk' | 'awaited';

/** A guest that has completed no write for this long no longer works. */
const SUSPENDED_MS: Millis = 30_000;
/** The time for a change to be detected and to reach the decision about a fence. */
const FENCE_MS: Millis = 10_000;
/** A reset or a stop can follow its cause by a lease, the grace period without quorum, and the watchdog's timeout. */
const RESET_MS: Millis = 25_000;

export function createHarmJudge({ world, isPair, requests, report, ...deps }: HarmJudgeDeps): HarmJudge {
  const { config, hosts, host, where, drbd, network, history } = world;
  // A third host must not make an outcome worse than the pair's, so the pair's majority is sufficient.
  const voters = isPair ? config.nodes.slice(0, 2) : config.nodes;
  const resetMs = Math.max(RESET_MS, (config.watchdog?.lease ?? 0) + 3 * (config.watchdog?.timeout ?? 0));
  const guests = config.services.map((service) => ({
    service,
    device: drbd.devices.find(({ services }) => services.includes(service.id)),
    written: 0,
    workedAt: -Infinity,
    /** The host on which the guest runs, or waits to be resumed after a migration. */
    node: undefined as number | undefined,
    /** While the guest waits, the number of power losses in the cluster when it last ran. */
    losses: 0,
    isWaiting: false,
  }));
  type Guest = (typeof guests)[number];
  /** When each fact was last true of each node. */
  const facts = new Map(hosts.map(({ id }) => [id, new Map<Fact, Millis>()]));
  const held = (fact: Fact, node: number, within: Millis): boolean =>
    world.now - (facts.get(node)?.get(fact) ?? -Infinity) <= within;

  function hears(node: number, peer: TestHost): boolean {
    const isLinked = config.heartbeat.links.some(
      (_, link) => network.passes(node, peer.id, link) && network.passes(peer.id, node, link),
    );
    // On other clusters, the daemon of an idle host may never have started a keeper.
    const hasProcess = isPair || peer.daemon !== undefined || guests.some(({ node }) => node === peer.id);
    return isLinked && hasProcess && peer.answers && peer.hasClusterKey && !requests.hasLeft(peer.id);
  }

  /** Whether the host and the daemons, keepers and witness that it hears are a majority. */
  function hasMajority(self: TestHost): boolean {
    if (!isPair && !(network.isReliable && self.hasClusterKey)) return false;
    const sum = (nodes: typeof voters): number => nodes.reduce((all, { votes }) => all + votes, 0);
    const heard = sum(voters.filter(({ id }) => id === self.id || hears(self.id, host(id))));
    return 2 * heard + Number(history.hasWitness(self.id)) > sum(voters);
  }

  /** Whether the guest is down, suspended or without its network, and a host other than `node` could run it. */
  function waitsFor(node: number, { service, device, workedAt }: Guest): boolean {
    const canRun = (peer: TestHost): boolean => {
      if (peer.id === node || !works(peer) || !mayRunOn(service, config, peer.id)) return false;
      if (!isPair) return true;
      if (requests.isInStandby(peer.id) && !where(service.id).includes(peer.id)) return false;
      const copy = device?.sides[peer.id - 1];
      return device === undefined || (copy?.disk === 'UpToDate' && copy.data >= device.written);
    };
    const isDown =
      workedAt < world.now || !where(service.id).some((id) => world.bridges.reaches(service.id, id));
    return isDown && hosts.some(canRun);
  }

  function hasFaultyDisk(self: TestHost): boolean {
    const isDead = drbd.devices.some(({ sides }) => sides[self.id - 1]?.disk === 'Inconsistent');
    return isDead || !canStore(self) || drbd.disks.speed(self.id) !== 'ok';
  }

  function priceOfWait(node: number, within: Millis): Exemption | undefined {
    if (!held('awaited', node, within)) return undefined;
    if (held('unmanaged', node, within)) return 'lost-daemon';
    return held('faulty disk', node, within) ? 'storage-fence' : undefined;
  }

  function priceOfSilence(node: number): Exemption | undefined {
    if (held('silent', node, FENCE_MS)) return 'isolated-host';
    return config.watchdog === undefined && world.now - host(node).lastStill <= FENCE_MS
      ? 'no-keeper'
      : undefined;
  }

  /** A host that is not isolated is reset if its peer fences it by timeout, and withholds the lease. */
  function priceOfSelfFence(node: number): Exemption | undefined {
    const isIsolated = held('isolated', node, resetMs) && !history.mustBeIndependent(node);
    return isIsolated ? 'isolated-host' : priceOfWait(node, resetMs);
  }

  function judge(
    rule: string,
    action: string,
    node: number,
    ended: readonly Guest[],
    price?: Exemption,
  ): void {
    // A suspended guest can still resume. Unlike a fence, a reset or a stop does not let another host take it over.
    const within = isPair && rule === 'L3' ? Infinity : SUSPENDED_MS;
    const guest = ended.find((one) => one.node === node && world.now - one.workedAt <= within);
    if (guest === undefined || !host(node).answers) return;
    // After a false report of off, another host is taking the guests over.
    if (requests.isFenceRequested(node) || deps.isMisreported(node)) return;
    if (price !== undefined) world.exempt(price);
    else
      report(rule, `harm: ${action} ends ${guest.service.id} on node ${node}, although that helps no guest`);
  }

  function follow(guest: Guest, losses: number): void {
    const { service, device } = guest;
    const [running] = where(service.id);
    const [waiting] =
      running === undefined && losses === guest.losses ? world.services.copiesOf(service.id) : [];
    const node = running ?? waiting;
    if (
      isPair &&
      guest.isWaiting &&
      node === undefined &&
      losses === guest.losses &&
      guest.node !== undefined
    )
      judge('L3', 'a failed migration', guest.node, [guest], priceOfSelfFence(guest.node));
    const writes = device === undefined || device.written > guest.written;
    if (running !== undefined && host(running).answers && writes) guest.workedAt = world.now;
    else if (node === undefined) guest.workedAt = -Infinity;
    if (running !== undefined) guest.losses = losses;
    Object.assign(guest, { node, isWaiting: waiting !== undefined, written: device?.written ?? 0 });
  }

  return {
    sample() {
      if (!isPair && config.watchdog?.lease === undefined) return;
      const losses = hosts.reduce((sum, one) => sum + one.losses, 0);
      for (const guest of guests) follow(guest, losses);
      for (const self of hosts) {
        const record = (fact: Fact, holds: boolean): unknown =>
          holds && facts.get(self.id)?.set(fact, world.now);
        record('unmanaged', !isManaged(self));
        record('isolated', !hasMajority(self));
        record('silent', !self.answers || !hosts.some((peer) => peer !== self && hears(self.id, peer)));
        record('faulty disk', hasFaultyDisk(self));
        record(
          'awaited',
          guests.some((guest) => waitsFor(self.id, guest)),
        );
      }
    },
    fenced(node, by) {
      if (isPair)
        judge(
          'L2',
          `a fence by node ${by}`,
          node,
          guests,
          priceOfSilence(node) ?? priceOfWait(node, FENCE_MS),
        );
    },
    reset(node) {
      if (isPair || held('unmanaged', node, resetMs))
        judge('L3', 'a reset', node, guests, priceOfSelfFence(node));
    },
    stopBegins(id, node) {
      if (!isPair || requests.lastEvacuation(node) >= world.now - FENCE_MS) return;
      const stopped = guests.filter(({ service }) => service.id === id);
      judge('L3', 'a stop', node, stopped, priceOfSelfFence(node));
    },
  };
}

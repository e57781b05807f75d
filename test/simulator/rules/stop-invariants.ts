/**
 * Checks L3: a healthy service is stopped only for a reason that the simulated world has recorded. What a daemon claims
 * is never sufficient. A reason applies only to the current run of the service, so an old one excuses no later stop.
 */
import type { Millis } from '#src/base/ports.ts';
import type { ClusterConfig, ServiceConfig } from '#src/config/model.ts';
import { startOrder } from '#src/config/resources/order.ts';
import { withInherited } from '#src/config/services/inherited.ts';
import { commonApartGroup } from '#src/config/services/keep-apart.ts';
import { mayRunOn } from '#src/config/services/may-run.ts';
import { FAILURE_TIMEOUT } from '#src/resources/rules/failed-starts.ts';
import type { TestHost } from '#test/simulator/host.ts';
import type { Invariants } from '#test/simulator/rules/invariants.ts';
import type { ContactHistory } from './contact.ts';
import type { Exempt } from './counts.ts';
import type { Requests } from './requests.ts';

export interface StopInvariants {
  /** A start begins a new run of the service on that node. */
  began(service: string, node: number): void;
  /** A migration begins a new run too. A justified stop that it has overtaken on the source may continue on the target. */
  migrated(service: string, from: number, to: number): void;
  /** An operation has failed, or the service was started or moved without Picket. */
  failed(service: string, node: number): void;
  /** A monitor has found a resource of the service running. */
  seenRunning(service: string, node: number): void;
  /**
   * A monitor has not returned. That is a reason only if cluster.xml sets a limit, or if no monitor has confirmed the
   * outcome of the start or migration.
   */
  timedOut(service: string, node: number): void;
  /** A daemon has read another version of cluster.xml. */
  configured(config: ClusterConfig): void;
  /** Call this several times per second. */
  sample(): void;
  /** An agent is called to stop a service that is migrating, and must wait for the migration. */
  stopWaits(service: string, node: number): void;
  /** An agent begins to stop a service whose resources are all active. */
  stopBegins(service: string, node: number): void;
  /** The node's watchdog is about to reset it. */
  watchdogExpired(node: number): void;
}

export interface StopInvariantsDeps {
  readonly config: ClusterConfig;
  readonly hosts: () => readonly TestHost[];
  readonly now: () => Millis;
  readonly invariants: Pick<Invariants, 'where' | 'report' | 'excused'>;
  readonly contact: ContactHistory;
  readonly exempt: Exempt;
  readonly requests: Pick<
    Requests,
    'lastStop' | 'lastMove' | 'isTurnedOff' | 'lastEvacuation' | 'isFenceRequested'
  >;
  /** Whether the node's active view has quorum. */
  readonly hasQuorum: (node: number) => boolean;
  /** Whether only a reset can recover the node's kernel. */
  readonly needsReset: (node: number) => boolean;
  /** See FailedStops.lastReason. */
  readonly lastFailedStop: (node: number) => Millis;
  readonly reachesWitness: (node: number) => boolean;
  readonly reachesPingTarget: (node: number) => boolean;
}

/** A start that was already decided may begin this long after the reason to stop it arose. */
const IN_FLIGHT_MS = 10_000;
/** How long a stop that has been decided may wait for a slow agent. */
const STOP_MS = 20_000;
/** How many deadtimes a node may need to regain quorum after a fault. */
const DEADTIMES_TO_RECOVER = 3;

export function createStopInvariants(deps: StopInvariantsDeps): StopInvariants {
  const { config, hosts, now, contact, requests } = deps;
  const { where, report } = deps.invariants;
  const { deadtime, keepalive } = config.heartbeat;
  const versions = [config];
  /** When each fact was last true. */
  const facts = new Map<string, Millis>();
  const record = (fact: string): void => void facts.set(fact, now());
  const last = (fact: string): Millis => facts.get(fact) ?? -Infinity;
  /** For each service that a failure disables, the nodes on which it failed and that have seen no start since. */
  const disabledOn = new Map(
    config.services.flatMap(({ id, recovery }) =>
      recovery.endsWith('disable') ? [[id, new Set<number>()]] : [],
    ),
  );

  const yielders = new Map(
    config.services
      .flatMap(({ yieldsTo = [] }) => yieldsTo)
      .map((id) => [id, config.services.flatMap((one) => (one.yieldsTo?.includes(id) ? one.id : []))]),
  );

  function isInView(node: number, member: number): boolean {
    const view = hosts().find(({ id }) => id === node)?.daemon?.activeView;
    return view?.members.some(({ id }) => id === member) === true;
  }

  /** Whether a fault that is more recent than `since` can have cost the node its quorum. */
  function wasCutOff(node: number, since: Millis): boolean {
    if (Math.max(last(`absent ${node}`), contact.lastImpaired(node, node), contact.lastBlank(node)) >= since)
      return true;
    const isApart = (id: number): boolean =>
      id !== node && Math.max(contact.lastSilent(node, id), contact.lastImpaired(node, id)) >= since;
    // The majority may follow a live peer that this node cannot reach.
    if (hosts().some(({ id, lastLife }) => isApart(id) && lastLife >= since)) return true;
    // One of two nodes keeps its quorum, even across a quick restart of its daemon.
    if (config.quorum.twoNode) return false;
    const sum = (nodes: ClusterConfig['nodes']): number => nodes.reduce((all, { votes }) => all + votes, 0);
    const witness = config.quorum.witness?.votes ?? 0;
    const hasLeft = (id: number): boolean =>
      id !== node && requests.lastEvacuation(id) >= since && !isInView(node, id);
    // A node cannot join the view while it is out of contact with any of its members.
    const isExcluded = (id: number): boolean =>
      id !== node &&
      !isInView(node, id) &&
      config.nodes.some((member) => isInView(node, member.id) && contact.lastSilent(member.id, id) >= since);
    const present = sum(config.nodes.filter(({ id }) => !isApart(id) && !hasLeft(id) && !isExcluded(id)));
    const expected = Math.max(config.quorum.expectedVotes, sum(config.nodes) + witness);
    if (witness === 1 && config.nodes.length > 2 && 2 * present > expected - witness) return false;
    return 2 * (present + (last(`no witness ${node}`) >= since ? 0 : witness)) <= expected;
  }

  function mustStopWithoutQuorum(node: number): boolean {
    const { noQuorumPolicy, noQuorumGrace } = config.quorum;
    const lostAt = last(`quorum ${node}`);
    // A daemon may consider its quorum lost a keepalive before the world does.
    if (noQuorumPolicy === 'freeze' || now() - lostAt < noQuorumGrace - keepalive) return false;
    return wasCutOff(node, lostAt - DEADTIMES_TO_RECOVER * deadtime);
  }

  function isReconfigured(id: string): boolean {
    const definition = ({ services, domains, nodes, health, quorum }: ClusterConfig): string => {
      const service = services.find((one) => one.id === id);
      const related = services.filter((one) => service !== undefined && areRelated(service, one));
      const domain = domains.find(({ name }) => name === service?.domain);
      return JSON.stringify([service, related, domain, nodes.map((node) => node.id), health, quorum]);
    };
    return versions.some((version) => version !== config && definition(version) !== definition(config));
  }

  function failsBack({ domain: name, autoFailback }: ServiceConfig, node: number, since: Millis): boolean {
    const domain = config.domains.find((one) => one.name === name);
    if (domain === undefined || domain.nofailback || autoFailback === 'off') return false;
    const priority = (id: number): number =>
      domain.members.find((one) => one.node === id)?.priority ?? Infinity;
    return hosts().some(({ id, lastLife }) => lastLife >= since && priority(id) < priority(node));
  }

  function isUnhealthy(service: ServiceConfig, node: number, since: Millis): boolean {
    const { needs } = withInherited(config.services, service);
    // Only ping checks are part of the world. A test supplies the other kinds.
    const checks = config.health.filter(({ name }) => needs.includes(name));
    return checks.some(
      ({ kind, interval }) => kind !== 'ping' || last(`no ping ${node}`) >= since - interval,
    );
  }

  /** Whether nothing since `since` can have kept the service off the node, and no service would have to yield there. */
  function isFree(service: ServiceConfig, node: number, from: number, since: Millis): boolean {
    // Dependencies, disks and memory can exclude a node for reasons that this check does not follow.
    const isSimple =
      service.depend.length === 0 && service.keepTogether === undefined && config.overcommit === undefined;
    if (!isSimple || startOrder(service).some(({ type }) => type === 'drbd')) return false;
    const trouble = [
      ...[`absent ${node}`, `apart ${from} ${node}`].map(last),
      ...[requests.lastEvacuation(node), deps.lastFailedStop(node), contact.lastImpaired(node, node)],
      contact.lastSilent(from, node),
      // A failed migration is recorded on its source.
      ...hosts().map(({ id }) => last(`faulty ${service.id} ${id}`) + FAILURE_TIMEOUT),
    ];
    return (
      mayRunOn(service, config, node) &&
      trouble.every((at) => at < since) &&
      !isUnhealthy(service, node, since) &&
      config.services.every(
        (other) =>
          other === service ||
          !(conflicts(service, other) || yields(config, service, other) || yields(config, other, service)) ||
          last(`active ${other.id} ${node}`) < since,
      )
    );
  }

  /** Whether the important service is on the node, was sent there, or must have a new node and has no free one. */
  function needsNode(service: ServiceConfig, node: number, after: Millis, seen: Set<string>): boolean {
    const { id } = service;
    const since = now() - STOP_MS - IN_FLIGHT_MS;
    if (!mayRunOn(service, config, node)) return false;
    if (last(`active ${id} ${node}`) >= after || requests.lastMove(id) >= since) return true;
    if (requests.isTurnedOff(id, since)) return false;
    const isSettledOn = (owner: number): boolean =>
      last(`began ${id} ${owner}`) < since &&
      last(`absent ${owner}`) < since &&
      !hasReason(id, owner, last(`began ${id} ${owner}`), new Set(seen), false);
    if (where(id).some(isSettledOn)) return false;
    return !hosts().some(
      (host) => host.id !== node && !where(id).includes(host.id) && isFree(service, host.id, node, since),
    );
  }

  /** `seen` holds the services whose reasons are already being examined. */
  function hasReason(
    id: string,
    node: number,
    after: Millis,
    seen: Set<string>,
    mayFailBack = true,
  ): boolean {
    const service = config.services.find((one) => one.id === id);
    if (service === undefined || isReconfigured(id) || deps.needsReset(node)) return true;
    seen.add(id);
    const since = after - IN_FLIGHT_MS;
    if (Math.max(requests.lastStop(id), requests.lastEvacuation(node)) >= since) return true;
    if (deps.lastFailedStop(node) >= now() - STOP_MS) return true;
    if (Math.max(last(`failed ${id} ${node}`), last(`duplicate ${id}`)) >= after) return true;
    if (last(`no quorum ${node}`) >= Math.max(after, now() - STOP_MS)) {
      deps.exempt('isolated-host');
      return true;
    }
    // The service was started in the absence of a node that had disabled it, and that node has now joined.
    if ([...(disabledOn.get(id) ?? [])].some((other) => isInView(node, other))) return true;
    if ((mayFailBack && failsBack(service, node, since)) || isUnhealthy(service, node, since)) return true;
    // An evacuation that fails for one service moves its dependencies back with it.
    const mayMoveBack = config.nodes.some((from) => requests.lastEvacuation(from.id) >= since);
    return config.services.some((other) => {
      if (seen.has(other.id)) return false;
      const isHere = where(other.id).includes(node);
      if (conflicts(service, other) && last(`active ${other.id} ${node}`) >= after) return true;
      if (yields(config, service, other) && needsNode(other, node, after, seen)) return true;
      // A dependency moves to a free node for a dependent that has yielded.
      const isFetched = follows(other, service, node) && where(other.id).length === 0;
      const important = isFetched ? config.services.filter((one) => yields(config, other, one)) : [];
      if (important.some((one) => needsNode(one, node, since, seen))) return true;
      if (!follows(service, other, node) && !(mayMoveBack && follows(other, service, node))) return false;
      return !isHere || hasReason(other.id, node, after, seen);
    });
  }

  function began(service: string, node: number): void {
    record(`began ${service} ${node}`);
    // A copy that was started manually or has failed may be unknown to Picket.
    for (const other of yielders.get(service) ?? [])
      if (
        where(other).includes(node) &&
        last(`faulty ${other} ${node}`) < last(`began ${other} ${node}`) &&
        deps.invariants.excused.size === 0
      )
        report(
          'order',
          `${service} starts on node ${node} although ${other}, which yields to it, is active there`,
        );
    const nodes = disabledOn.get(service);
    for (const other of nodes ?? []) if (other === node || isInView(node, other)) nodes?.delete(other);
  }

  return {
    began,
    migrated(service, from, to) {
      began(service, to);
      if (last(`stopping ${service} ${from}`) > last(`began ${service} ${from}`))
        record(`failed ${service} ${to}`);
    },
    failed(service, node) {
      record(`failed ${service} ${node}`);
      // A probe also fails on a node that has never run the service.
      if (facts.has(`began ${service} ${node}`)) record(`faulty ${service} ${node}`);
      disabledOn.get(service)?.add(node);
    },
    seenRunning: (service, node) => record(`seen ${service} ${node}`),
    timedOut(id, node) {
      const resources = config.services.flatMap((service) => (service.id === id ? startOrder(service) : []));
      const hasLimit = resources.some(
        ({ maxFailures, actions }) =>
          maxFailures > 0 || actions.some(({ name, timeout }) => name === 'monitor' && timeout !== undefined),
      );
      if (hasLimit || last(`seen ${id} ${node}`) < last(`began ${id} ${node}`))
        record(`failed ${id} ${node}`);
    },
    configured: (version) => void versions.push(version),
    sample() {
      for (const { id, lastLife, daemon } of hosts()) {
        if (now() - lastLife > deadtime / 2) record(`absent ${id}`);
        for (const other of yielders.size === 0 ? [] : hosts())
          if (daemon?.activeView !== undefined && !isInView(id, other.id)) record(`apart ${id} ${other.id}`);
        if (!deps.reachesPingTarget(id)) record(`no ping ${id}`);
        if (!deps.reachesWitness(id)) record(`no witness ${id}`);
        if (deps.hasQuorum(id)) record(`quorum ${id}`);
        else if (mustStopWithoutQuorum(id)) record(`no quorum ${id}`);
      }
      for (const { id } of config.services) {
        const nodes = where(id);
        if (nodes.length > 1) record(`duplicate ${id}`);
        for (const node of nodes) record(`active ${id} ${node}`);
      }
    },
    stopWaits(service, node) {
      if (hasReason(service, node, last(`began ${service} ${node}`), new Set()))
        record(`stopping ${service} ${node}`);
    },
    stopBegins(service, node) {
      // A stop that is interrupted may be repeated after its reason has ended.
      if (hasReason(service, node, last(`began ${service} ${node}`), new Set()))
        record(`failed ${service} ${node}`);
      // After a false "off", the cluster acts on a state that is not the real one.
      else if (deps.invariants.excused.size > 0) deps.exempt('false-off');
      else
        report(
          'L3',
          `${service} is being stopped on node ${node} although it is healthy and nothing requires that`,
        );
    },
    watchdogExpired(node) {
      const running = config.services.find(({ id }) => where(id).includes(node));
      const host = hosts().find(({ id }) => id === node);
      // A node that an operator is fencing has been removed from the view, and may lose its quorum with it.
      if (running === undefined || host === undefined || requests.isFenceRequested(node)) return;
      const since =
        Math.min(
          now() - (config.watchdog?.timeout ?? 0) - (config.watchdog?.lease ?? 0),
          last(`quorum ${node}`),
        ) -
        DEADTIMES_TO_RECOVER * deadtime;
      // harm.ts judges a host without a daemon, unless cluster.xml makes the daemon feed the watchdog itself.
      if (host.daemon === undefined || host.lastStill >= since) return;
      if (wasCutOff(node, since)) deps.exempt('isolated-host');
      else
        report(
          'L3',
          `the watchdog resets node ${node} with ${running.id} although the node is healthy and in contact`,
        );
    },
  };
}

/** Whether `service` must stop on the node when `other` does. */
function follows(service: ServiceConfig, other: ServiceConfig, node: number): boolean {
  if (service.keepTogether !== undefined && service.keepTogether === other.keepTogether) return true;
  const isNeeded = service.depend.some((id) => id === other.id || id === other.instanceOf);
  return service.dependMode === 'hard' && isNeeded && (other.only ?? node) === node;
}

export function yields({ services }: ClusterConfig, service: ServiceConfig, other: ServiceConfig): boolean {
  return withInherited(services, service).yieldsTo.includes(other.id);
}

/** Whether the two services may not share a node. */
export function conflicts(one: ServiceConfig, other: ServiceConfig): boolean {
  if (commonApartGroup(one, other) !== undefined) return true;
  if (one.keepTogether !== undefined && one.keepTogether === other.keepTogether) return false;
  const isInstance = one.instanceOf !== undefined || other.instanceOf !== undefined;
  return !isInstance && (one.exclusive === 1 || other.exclusive === 1);
}

function areRelated(service: ServiceConfig, other: ServiceConfig): boolean {
  return conflicts(service, other) || follows(service, other, other.only ?? 0);
}

/**
 * Reports link state changes and link faults, once two consecutive checks, one keepalive apart, have the same result.
 * The checks run only while the heartbeats show that something is wrong.
 */
import type { Millis } from '#src/base/ports.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { createTask, type Monitor, type NextRound } from '#src/cluster/base/monitor.ts';
import { condition } from '#src/conditions/catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { ClusterConfig, NodeAddress } from '#src/config/model.ts';
import { isHeard, OVERDUE } from '#src/membership/peer-machine.ts';
import type { NodeId } from '#src/membership/types.ts';
import type { Heartbeat } from '#src/wire/types.ts';
import { type LinkFault, linkFaults } from './link-faults.ts';

export interface LinkWatch extends Monitor {
  /** The links on which this node cannot receive anything, with the reason. */
  deaf(): ReadonlyMap<number, string>;
}

/** The last reported state, and the state at the last check. */
interface Debounced<T> {
  value: T;
  seen: T;
}

/** A recovery needs two checks after the last sign of a fault. */
const LAST_CHECKS = 3;
const NOTIFY_MS: Millis = 5_000;

export function linkAddress({ nodes }: ClusterConfig, node: NodeId, link: number): NodeAddress | undefined {
  return nodes.find(({ id }) => id === node)?.addresses[link];
}

/** `suspect` is called every NOTIFY_MS while reporting/links may find a fault, and once afterward. */
export function createLinkWatch(deps: NodeContext, suspect: () => void): LinkWatch {
  const { clock, config, membership } = deps;
  const up = new Map<string, Debounced<boolean>>();
  const faults = new Map<string, Debounced<string>>();
  /** The warning for each link whose fault has been reported. */
  const warnings = new Map<string, Condition>();
  /** The fault in each link's last event, which is not repeated if only the state of the other links changes. */
  const reported = new Map<string, string>();
  /** Links whose fault was reported, and which have carried no heartbeats since. */
  const unproven = new Set<string>();
  const task = createTask(clock, check);
  let checksLeft = LAST_CHECKS;
  /** When each peer's last heartbeat arrived on each link. */
  const arrivals = new Map<NodeId, Millis[]>();
  let failedSends = 0;
  let suspectAt: Millis = -Infinity;
  let notifiedAt: Millis = -Infinity;

  function carrier(link: number): boolean | undefined {
    const own = linkAddress(config(), deps.self, link);
    return own && deps.ports.network.carrier(own.ip);
  }

  /** Whether the state is unchanged since the last check and has not been reported yet. */
  function isNew<T>(all: Map<string, Debounced<T>>, key: string, value: T, first: T): boolean {
    const debounced = all.getOrInsert(key, { value: first, seen: first });
    const lasts = debounced.seen === value && debounced.value !== value;
    if (lasts) debounced.value = value;
    debounced.seen = value;
    return lasts;
  }

  function conditionOf({ link, text, trouble }: LinkFault): Condition {
    const { self, peer, ends, unplugged } = trouble;
    const index = config().heartbeat.links.indexOf(link);
    const address = (id: NodeId): string => linkAddress(config(), id, index)?.ip ?? '';
    const since = warnings.get(link)?.since ?? deps.clock.wall();
    const facts = { link, description: text, since, node: deps.nodeName(self) };
    if (trouble.unbound) return condition('link.unbound', facts);
    const nodes = [...new Set([self, peer, ...ends])].map(deps.nodeName);
    const [first] = unplugged;
    if (first !== undefined) {
      const node = deps.nodeName(unplugged.at(-1) ?? first);
      return condition('link.no-carrier', {
        ...facts,
        node,
        nodes,
        host: deps.nodeName(first),
        address: address(first),
      });
    }
    const code = trouble.narrow ? 'link.mtu' : trouble.oneWay ? 'link.one-way' : 'link.down';
    const port = linkAddress(config(), peer, index)?.port ?? 0;
    return condition(code, { ...facts, nodes, from: address(self), to: address(peer), port });
  }

  function warn(fault: LinkFault): void {
    const { link, text, what } = fault;
    const isReported = warnings.has(link) && reported.get(link) === what;
    reported.set(link, what);
    warnings.set(link, conditionOf(fault));
    unproven.add(link);
    if (!isReported) deps.emit({ name: 'link.fault', message: text, data: { link } });
  }

  function check(): NextRound {
    const { links, keepalive } = config().heartbeat;
    // A peer whose daemon is restarting is down on all links, and its wait already explains that.
    const peers = membership()
      .peers()
      .filter(({ id }) => membership().held(id) === undefined);
    for (const { id, state, links: seen } of peers) {
      // The peer.dead event already covers a dead peer.
      if (!isHeard(state)) continue;
      for (const [index, link] of links.entries()) {
        const isUp = seen[index]?.up === true;
        if (!isNew(up, `${id} ${link}`, isUp, true)) continue;
        const node = deps.nodeName(id);
        const why = isUp ? '' : `: ${seen[index]?.reason}`;
        const message = `link ${link} to ${node} is ${isUp ? 'up' : 'down'}${why}`;
        deps.emit({ name: isUp ? 'link.up' : 'link.down', node, message, data: { link } });
      }
    }
    const found = linkFaults({
      self: deps.self,
      nodeName: deps.nodeName,
      links,
      peers,
      carrier,
      unbound: membership().unbound,
    });
    for (const [index, link] of links.entries()) {
      const fault = found.find((one) => one.link === link);
      if (isNew(faults, link, fault?.text ?? '', '')) {
        if (fault === undefined) warnings.delete(link);
        else warn(fault);
      }
      // A fault also disappears when the peer dies, which does not mean that the link is repaired.
      const isUp = fault === undefined && peers.some((peer) => peer.links[index]?.up === true);
      if (isUp && !warnings.has(link) && unproven.delete(link))
        deps.emit({ name: 'link.ok', message: `link ${link} has recovered`, data: { link } });
    }
    const isQuiet = found.length + unproven.size === 0 && peers.every(({ state }) => state !== 'late');
    checksLeft = isQuiet ? checksLeft - 1 : LAST_CHECKS;
    return checksLeft > 0 ? keepalive : undefined;
  }

  function resume(): void {
    // Sessions leave a silent link sooner if it is known to have no carrier.
    if (checksLeft === 0) void deps.ports.network.refresh();
    checksLeft = LAST_CHECKS;
    // The heartbeats on the other links may be about to arrive.
    task.wake(config().heartbeat.keepalive);
  }

  /** Whether another link to the sender is silent, or this link has a fault at either end. */
  function isImpaired({ sender, link, echoes }: Heartbeat): boolean {
    const { nodes, heartbeat } = config();
    const times = arrivals.getOrInsertComputed(sender, () => heartbeat.links.map(() => -Infinity));
    times[link] = clock.now();
    return (
      clock.now() - Math.min(...times) > OVERDUE * heartbeat.keepalive ||
      echoes.filter((echo) => echo.up).length < nodes.length - 1 ||
      membership().shortPath(sender, link) !== undefined
    );
  }

  return {
    start: task.start,
    peerChanged: resume,
    heard(heartbeat) {
      const { failed } = membership().traffic;
      const hasFault = isImpaired(heartbeat);
      if (hasFault) resume();
      if (hasFault || heartbeat.blocked?.length || failed > failedSends) suspectAt = clock.now();
      failedSends = failed;
      if (suspectAt < notifiedAt || clock.now() - notifiedAt < NOTIFY_MS) return;
      notifiedAt = clock.now();
      suspect();
    },
    stop: task.stop,
    warnings: () => [...warnings.values()],
    deaf: () =>
      new Map(
        config().heartbeat.links.flatMap((_, link) => {
          const why = membership().unbound.get(link) ?? (carrier(link) === false ? 'no carrier' : undefined);
          return why === undefined ? [] : [[link, why] as const];
        }),
      ),
  };
}

/**
 * Reports link state changes and link faults, once two consecutive checks, one keepalive apart, have the same result.
 */

import type { NodeContext } from '#src/cluster/base/context.ts';
import { condition } from '#src/conditions/catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { NodeAddress } from '#src/config/model.ts';
import type { Cancel, Millis } from '#src/host/ports.ts';
import { isHeard } from '#src/membership/peer-machine.ts';
import type { PeerView } from '#src/membership/peer-view.ts';
import type { NodeId } from '#src/membership/types.ts';
import { type LinkFault, linkFaults } from './link-faults.ts';

export interface LinkWatchDeps extends Pick<NodeContext, 'clock' | 'nodeName' | 'emit'> {
  readonly self: NodeId;
  readonly links: () => readonly string[];
  readonly peers: () => readonly PeerView[];
  /** Why this node cannot use a link yet, by link. */
  readonly unbound: () => ReadonlyMap<number, string>;
  /** See LinkFaultInput. */
  readonly carrier: (link: number) => boolean | undefined;
  readonly address: (id: NodeId, link: number) => NodeAddress | undefined;
  readonly every: () => Millis;
}

export interface LinkWatch {
  start(): void;
  /** One warning for each faulty link. */
  warnings(): readonly Condition[];
  stop(): void;
}

/** The last reported state, and the state at the last check. */
interface Debounced<T> {
  value: T;
  seen: T;
}

export function createLinkWatch(deps: LinkWatchDeps): LinkWatch {
  const up = new Map<NodeId, Map<string, Debounced<boolean>>>();
  const faults = new Map<string, Debounced<string>>();
  /** The warning for each link whose fault has been reported. */
  const warnings = new Map<string, Condition>();
  /** The fault in each link's last event, which is not repeated if only the state of the other links changes. */
  const reported = new Map<string, string>();
  /** Links whose fault was reported, and which have carried no heartbeats since. */
  const unproven = new Set<string>();
  let timer: Cancel = () => {};
  let stopped = false;
  /** Whether the last check found no fault and none is reported. */
  let quiet = true;

  /** Whether the state is unchanged since the last check and has not been reported yet. */
  function isNew<T>(all: Map<string, Debounced<T>>, key: string, value: T, first: T): boolean {
    const debounced = all.get(key) ?? { value: first, seen: first };
    const lasts = debounced.seen === value && debounced.value !== value;
    if (lasts) debounced.value = value;
    debounced.seen = value;
    all.set(key, debounced);
    return lasts;
  }

  function upOf(peer: NodeId): Map<string, Debounced<boolean>> {
    const known = up.get(peer) ?? new Map<string, Debounced<boolean>>();
    up.set(peer, known);
    return known;
  }

  function conditionOf({ link, text, trouble }: LinkFault): Condition {
    const { self, peer, ends, unplugged } = trouble;
    const index = deps.links().indexOf(link);
    const address = (id: NodeId): string => deps.address(id, index)?.ip ?? '';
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
    const port = deps.address(peer, index)?.port ?? 0;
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

  function check(): void {
    if (stopped) return;
    timer = deps.clock.after(deps.every(), check);
    const links = deps.links();
    const peers = deps.peers();
    for (const { id, state, links: seen } of peers) {
      // The peer.dead event already covers a dead peer.
      if (!isHeard(state)) continue;
      const debounced = upOf(id);
      for (let index = 0; index < links.length; index++) {
        const link = links[index] as string;
        const isUp = seen[index]?.up === true;
        if (!isNew(debounced, link, isUp, true)) continue;
        const node = deps.nodeName(id);
        const why = isUp ? '' : `: ${seen[index]?.reason}`;
        const message = `link ${link} to ${node} is ${isUp ? 'up' : 'down'}${why}`;
        deps.emit({ name: isUp ? 'link.up' : 'link.down', node, message, data: { link } });
      }
    }
    const found = linkFaults({ ...deps, links, peers, unbound: deps.unbound() });
    if (found.length === 0 && quiet) return;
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
    quiet = found.length === 0 && unproven.size === 0;
  }

  return {
    start: check,
    warnings: () => [...warnings.values()],
    stop() {
      stopped = true;
      timer();
    },
  };
}

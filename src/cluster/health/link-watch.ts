/** Tells of links that go down and come up, and names the fault, once it has lasted for two looks a keepalive apart. */

import type { NodeContext } from '#src/cluster/base/context.ts';
import { condition } from '#src/conditions/catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { Cancel, Millis } from '#src/host/ports.ts';
import { isHeard } from '#src/membership/peer-machine.ts';
import type { PeerView } from '#src/membership/peer-view.ts';
import type { NodeId } from '#src/membership/types.ts';
import { type LinkFault, linkFaults } from './link-faults.ts';

export interface LinkWatchDeps extends Pick<NodeContext, 'clock' | 'nodeName' | 'emit'> {
  readonly self: NodeId;
  readonly links: () => readonly string[];
  readonly peers: () => readonly PeerView[];
  /** Why this node can't use a link yet, by link. */
  readonly unbound: () => ReadonlyMap<number, string>;
  /** See LinkFaultInput. */
  readonly carrier: (link: number) => boolean | undefined;
  /** IP address of a node on that link. */
  readonly address: (id: NodeId, link: number) => string;
  readonly every: () => Millis;
}

export interface LinkWatch {
  start(): void;
  /** One for each link that has a fault. */
  warnings(): readonly Condition[];
  stop(): void;
}

/** State that was reported last, and the one seen at the last look. */
interface Told<T> {
  value: T;
  seen: T;
}

export function createLinkWatch(deps: LinkWatchDeps): LinkWatch {
  const up = new Map<NodeId, Map<string, Told<boolean>>>();
  const faults = new Map<string, Told<string>>();
  /** Of each link whose fault is reported. */
  const warnings = new Map<string, Condition>();
  /** Links whose fault was reported, and which have carried no heartbeats since. */
  const unproven = new Set<string>();
  let timer: Cancel = () => {};
  let stopped = false;
  /** Whether no fault was seen at the last look, and none is reported. */
  let quiet = true;

  /** Whether the state is the same as at the last look, and has not been reported. */
  function isNew<T>(all: Map<string, Told<T>>, key: string, value: T, first: T): boolean {
    const told = all.get(key) ?? { value: first, seen: first };
    const lasts = told.seen === value && told.value !== value;
    if (lasts) told.value = value;
    told.seen = value;
    all.set(key, told);
    return lasts;
  }

  function upOf(peer: NodeId): Map<string, Told<boolean>> {
    const known = up.get(peer) ?? new Map<string, Told<boolean>>();
    up.set(peer, known);
    return known;
  }

  function conditionOf({ link, text, trouble }: LinkFault): Condition {
    const { self, peer, ends, unplugged } = trouble;
    const address = (id: NodeId): string => deps.address(id, deps.links().indexOf(link));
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
    return condition(code, { ...facts, nodes, from: address(self), to: address(peer) });
  }

  function warn(fault: LinkFault): void {
    const { link, text } = fault;
    warnings.set(link, conditionOf(fault));
    unproven.add(link);
    deps.emit({ name: 'link.fault', message: text, data: { link } });
  }

  function look(): void {
    if (stopped) return;
    timer = deps.clock.after(deps.every(), look);
    const links = deps.links();
    const peers = deps.peers();
    for (const { id, state, links: seen } of peers) {
      // For a dead peer, the event peer.dead says it all.
      if (!isHeard(state)) continue;
      const told = upOf(id);
      for (let index = 0; index < links.length; index++) {
        const link = links[index] as string;
        const isUp = seen[index]?.up === true;
        if (!isNew(told, link, isUp, true)) continue;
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
      // A fault also ends with the death of the peer, which mends nothing.
      const isUp = fault === undefined && peers.some((peer) => peer.links[index]?.up === true);
      if (isUp && !warnings.has(link) && unproven.delete(link))
        deps.emit({ name: 'link.ok', message: `link ${link} is fine again`, data: { link } });
    }
    quiet = found.length === 0 && unproven.size === 0;
  }

  return {
    start: look,
    warnings: () => [...warnings.values()],
    stop() {
      stopped = true;
      timer();
    },
  };
}

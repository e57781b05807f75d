/**
 * Detects that a peer has lost only its daemon, so that its services presumably still work. The evidence is a request from
 * its keeper, or its kernel's reports of a closed port. Those reports do not identify the boot, so they count only if the
 * host has not been silent for a deadtime. A stall of this daemon is not such a silence. The result can delay a fence, but
 * proves nothing.
 */
import type { Clock, Millis } from '#src/base/ports.ts';
import type { Heartbeat } from '#src/wire/types.ts';
import { MISSED_KEEPALIVES } from './peer-machine.ts';
import type { NodeId } from './types.ts';

export interface MissingDaemons {
  heard(heartbeat: Heartbeat): void;
  portClosed(peer: NodeId): void;
  keeperHeard(peer: NodeId, boot: string): void;
  /** Records any sign of the host on that link. */
  responded(peer: NodeId, link: number): void;
  /** The links without such a sign for a deadtime. */
  silentLinks(peer: NodeId): readonly number[];
  /** The boot whose keeper is sending requests, if any. A keeper does so only after that boot has been in a view. */
  keeperBoot(peer: NodeId): string | undefined;
  /** Whether that boot is still running, and its daemon is down or has only just returned. */
  includes(peer: NodeId, boot: string | undefined): boolean;
}

interface Signs {
  readonly boot: string;
  readonly aliveAt: Millis;
  /** When the daemon was last found missing. */
  readonly missingAt: Millis;
}

export function createMissingDaemons(
  {
    keepalive,
    deadtime,
    initdead,
    links,
  }: Readonly<Record<'keepalive' | 'deadtime' | 'initdead', Millis>> & { readonly links: readonly unknown[] },
  clock: Clock,
  /** See StallCheck.observedTime. */
  now: () => Millis,
  /** The peer's boot, if it was running when this host last had a daemon. */
  inheritedBoot: (peer: NodeId) => string | undefined,
): MissingDaemons {
  const peers = new Map<NodeId, Signs>();
  const keepers = new Map<NodeId, string>();
  const daemons = new Map<NodeId, { readonly last: Heartbeat; readonly heardAt: Millis }>();
  /** Since when each daemon has been leaving without a view. One that resumes after a stall may still rejoin to leave. */
  const leavingAlone = new Map<NodeId, Millis>();
  const respondedAt = new Map<string, Millis>();
  const began = now();

  function current(peer: NodeId): Signs | undefined {
    const signs = peers.get(peer);
    return signs !== undefined && now() - signs.aliveAt < deadtime ? signs : undefined;
  }

  const missing = (peer: NodeId, boot: string): void =>
    void peers.set(peer, { boot, aliveAt: now(), missingAt: now() });

  function includes(peer: NodeId, boot: string | undefined): boolean {
    const isStopping = now() - (leavingAlone.get(peer) ?? Infinity) >= deadtime;
    if (isStopping || hasGivenUp(daemons.get(peer)?.last)) return false;
    const signs = current(peer);
    // A daemon that has returned gets as long to rejoin as at startup.
    return signs !== undefined && signs.boot === boot && now() - signs.missingAt < 2 * initdead;
  }

  return {
    heard(last) {
      const { sender, unwritable } = last;
      const { boot, count } = last.incarnation;
      const before = current(sender)?.boot === boot ? current(sender) : undefined;
      // A daemon that keeps crashing may restart too quickly for a report of a closed port.
      const hasRestarted = before !== undefined && daemons.get(sender)?.last.incarnation.count !== count;
      daemons.set(sender, { last, heardAt: clock.now() });
      if (last.state !== 'leaving' || last.view !== undefined) leavingAlone.delete(sender);
      else if (!leavingAlone.has(sender)) leavingAlone.set(sender, now());
      const cannotRejoin = unwritable === true && includes(sender, boot);
      if (hasRestarted || cannotRejoin) missing(sender, boot);
      else peers.set(sender, { boot, aliveAt: now(), missingAt: before?.missingAt ?? -Infinity });
    },
    portClosed(peer) {
      const boot = current(peer)?.boot ?? (now() - began < deadtime ? inheritedBoot(peer) : undefined);
      if (boot !== undefined) missing(peer, boot);
    },
    keeperHeard(peer, boot) {
      keepers.set(peer, boot);
      // A keeper also sends requests next to a daemon that receives nothing, and is about to stop its services.
      // This uses the real time, so that a request that was queued during a stall delays the fence immediately.
      const hasDaemon =
        clock.now() - (daemons.get(peer)?.heardAt ?? -Infinity) < MISSED_KEEPALIVES * keepalive;
      if (!hasDaemon || includes(peer, boot)) missing(peer, boot);
    },
    responded: (peer, link) => void respondedAt.set(`${peer} ${link}`, now()),
    silentLinks: (peer) =>
      [...links.keys()].filter((link) => now() - (respondedAt.get(`${peer} ${link}`) ?? began) >= deadtime),
    keeperBoot: (peer) => (current(peer)?.boot === keepers.get(peer) ? keepers.get(peer) : undefined),
    includes,
  };
}

/** Whether the daemon reported that its services no longer work. */
function hasGivenUp(last: Heartbeat | undefined): boolean {
  return last?.state === 'left' || last?.contained === true || last?.servesNothing === true;
}

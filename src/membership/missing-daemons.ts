/**
 * Detects that a peer has lost only its daemon, so that its services presumably still work. The evidence is a request from
 * its keeper, or its kernel's reports of a closed port. Those reports do not identify the boot, so they count only if the
 * host has not been silent for a deadtime. The result can delay a fence, but proves nothing.
 */
import type { Millis } from '#src/host/ports.ts';
import type { Heartbeat } from '#src/wire/types.ts';
import type { NodeId } from './types.ts';

export interface MissingDaemons {
  heard(heartbeat: Pick<Heartbeat, 'sender' | 'incarnation'>): void;
  portClosed(peer: NodeId): void;
  keeperHeard(peer: NodeId, boot: string): void;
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
  { deadtime, initdead }: Readonly<Record<'deadtime' | 'initdead', Millis>>,
  now: () => Millis,
  /** The peer's boot, if the previous daemon knew a moment ago that it was running. */
  inheritedBoot: (peer: NodeId) => string | undefined,
): MissingDaemons {
  const peers = new Map<NodeId, Signs>();
  const keepers = new Map<NodeId, string>();
  const began = now();

  function current(peer: NodeId): Signs | undefined {
    const signs = peers.get(peer);
    return signs !== undefined && now() - signs.aliveAt < deadtime ? signs : undefined;
  }

  const missing = (peer: NodeId, boot: string): void =>
    void peers.set(peer, { boot, aliveAt: now(), missingAt: now() });

  return {
    heard({ sender, incarnation: { boot } }) {
      const before = current(sender);
      peers.set(sender, {
        boot,
        aliveAt: now(),
        missingAt: before?.boot === boot ? before.missingAt : -Infinity,
      });
    },
    portClosed(peer) {
      const boot = current(peer)?.boot ?? (now() - began < deadtime ? inheritedBoot(peer) : undefined);
      if (boot !== undefined) missing(peer, boot);
    },
    keeperHeard(peer, boot) {
      keepers.set(peer, boot);
      missing(peer, boot);
    },
    keeperBoot: (peer) => (current(peer)?.boot === keepers.get(peer) ? keepers.get(peer) : undefined),
    includes(peer, boot) {
      const signs = current(peer);
      // A daemon that has returned gets as long to rejoin as at startup.
      return signs !== undefined && signs.boot === boot && now() - signs.missingAt < 2 * initdead;
    },
  };
}

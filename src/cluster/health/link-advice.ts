/** Where to look when a link has a fault, and the command that shows whether it is mended. Pure. */
import { type Advice, advise } from '#src/conditions/advise.ts';
import type { Step } from '#src/conditions/step.ts';
import type { NodeId } from '#src/membership/types.ts';

export interface LinkTrouble {
  readonly self: NodeId;
  readonly peer: NodeId;
  /** Nodes whose interface has no carrier. */
  readonly unplugged: readonly NodeId[];
  /** This node can't use its own address. */
  readonly unbound: boolean;
  /** Heartbeats pass, and longer packets do not. */
  readonly narrow: boolean;
}

/** Payload of the longest ping that fits into a packet of 1500 bytes. */
const LONG_PING = '1472';

export function linkAdvice(
  { self, peer, unplugged, unbound, narrow }: LinkTrouble,
  nodeName: (id: NodeId) => string,
  address: (id: NodeId) => string,
): Advice {
  const on = nodeName(self);
  if (unbound) {
    const look: Step = { command: ['ip', '-brief', 'address'], on };
    return advise`which addresses ${on} has: ${look}`;
  }
  const [first] = unplugged;
  if (first !== undefined) {
    const there = nodeName(first);
    const what = `the cable or the switch port of ${there}`;
    const look: Step = {
      command: ['ip', 'address', 'show', 'to', address(first)],
      on: there,
      condition: { kind: 'repaired', what: `${what} is mended` },
    };
    return advise`look at ${what}; to check for "state UP", on ${there}: ${look}`;
  }
  const long = narrow ? ['-M', 'do', '-s', LONG_PING] : [];
  const what = narrow ? 'the MTU of the switch' : 'the switch, or a firewall on either node';
  const ping: Step = {
    command: ['ping', '-c', '3', ...long, '-I', address(self), address(peer)],
    on,
    condition: { kind: 'repaired', what: `${what} is mended` },
  };
  return advise`look at ${what}; to check, on ${on}: ${ping}`;
}

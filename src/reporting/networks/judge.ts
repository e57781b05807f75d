/** Decides whether this host is the reason why probes do not pass through a network. Every node judges only itself. */
import type { PortReport, ProbeFinding } from '#src/cluster/base/probe-report.ts';

type Evidence = Pick<PortReport, 'forwards' | 'reaches' | 'isSettling'>;

interface OwnEvidence extends Evidence {
  readonly hasWorked: boolean;
  /** Whether the firewall's rules have no exception that could apply to the guests. */
  readonly dropsEverything: boolean;
}

export interface PeerEvidence extends Evidence {
  readonly node: string;
  /** The path has worked before, and both nodes are known to send probes, but these do not pass in both directions. */
  readonly isBroken: boolean;
}

export type Verdict = Omit<ProbeFinding, 'name'>;

/** A switch that has lost its own uplink may still connect a host to a fence device, but not to the clients. */
const STRENGTH = { nothing: 0, device: 1, neighbor: 2, node: 3 } as const;
const FILTERED = "the host's firewall drops bridged packets";
const SELECTIVE = "the host's firewall drops the probes";

/** Returns undefined if there is no fault, and `previous` while the evidence is incomplete. */
export function judge(
  own: OwnEvidence,
  peers: readonly PeerEvidence[],
  previous: Verdict | undefined,
): Verdict | undefined {
  if (own.forwards === undefined) return previous;
  if (!own.forwards) {
    if (own.hasWorked && own.dropsEverything) return { kind: 'filtered', why: FILTERED };
    const why = own.dropsEverything ? FILTERED : SELECTIVE;
    // Any other filter is probably deliberate if every host has it.
    const open = peers.find(({ forwards }) => forwards);
    if (open === undefined) return { kind: 'unchecked', why };
    return { kind: 'doubtful', why: `${why}, unlike that of ${open.node}` };
  }
  if (!own.hasWorked) return { kind: 'unchecked', why: 'no probe has been exchanged with another node yet' };
  const suspects = peers.filter(({ isBroken, forwards }) => isBroken && forwards);
  const strength = STRENGTH[own.reaches ?? 'nothing'];
  // A restart of either node's reporter does not repair the path.
  const isSettling = own.reaches !== 'node' && [own, ...peers].some((one) => one.isSettling);
  if (suspects.length === 0 && isSettling && previous?.kind !== 'filtered') return previous;
  // A card does not recover because the peer has left.
  if (suspects.length === 0) return previous?.kind === 'silent' && strength === 0 ? previous : undefined;
  if ([own, ...suspects].some(({ reaches }) => reaches === undefined)) return previous;
  const rivals = suspects.filter(({ reaches = 'nothing' }) => STRENGTH[reaches] >= strength);
  if (rivals.length === 0) return undefined;
  const connected = rivals.find(({ reaches = 'nothing' }) => STRENGTH[reaches] > strength);
  if (strength < STRENGTH.neighbor && connected !== undefined)
    return { kind: 'silent', why: `it has carrier, but reaches no other host, while ${connected.node} does` };
  const names = rivals.map(({ node }) => node).join(', ');
  return { kind: 'doubtful', why: `probes to or from ${names} are lost, and either host may be the cause` };
}

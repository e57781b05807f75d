/** What the probes of the guests' networks (reporting/networks) report to the other members and to the core. */
import { flag, type Infer, list, number, object, oneOf, optional, text } from '#src/api/types/schema.ts';
import { strict } from './validation.ts';

/** The observations of a node's port on one bridge. */
export type PortReport = Infer<typeof PortReport>;
const PortReport = object({
  name: text(),
  mac: text(),
  /** The port is new, and the switch may not forward its frames yet. */
  isSettling: flag(),
  /** Whether the bridge returns the port's own probes. Absent until that is known. */
  forwards: optional(flag()),
  /** The best response from the network, where `device` is a fence device. Absent until that is known. */
  reaches: optional(strict(oneOf(['nothing', 'device', 'neighbor', 'node']))),
  /** The nodes with which probes have ever been exchanged. */
  proven: list(number()),
});

export type ProbeReport = Infer<typeof ProbeReport>;
export const ProbeReport = object({
  /** This authenticates the node's probes until its reporting part restarts. */
  key: text(),
  round: number(),
  ports: list(PortReport),
});

/** A network that works has no finding. */
export type ProbeFinding = Infer<typeof ProbeFinding>;
export const ProbeFinding = object({
  name: text(),
  /**
   * This host is at fault with `filtered` (its firewall) and `silent` (its uplink), and may be with `doubtful`.
   * With `pending`, the first probes have no result yet.
   */
  kind: strict(oneOf(['filtered', 'silent', 'doubtful', 'unchecked', 'pending'])),
  why: text(),
});

/** Re-exports the agreement types, which are defined in src/wire because they are sent between nodes. */
import type { Address } from '#src/base/ports.ts';
import type { NodeId } from '#src/wire/types.ts';

export type {
  Epoch,
  Incarnation,
  Ledger,
  LedgerRecord,
  Member,
  NodeId,
  NodeRecord,
  NodeStanding,
  ServiceReport,
  Stamp,
  View,
} from '#src/wire/types.ts';

/** A heartbeat link with the addresses of this node and its peers. */

export interface HeartbeatLink {
  readonly name: string;
  readonly local: Address;
  readonly peers: ReadonlyMap<NodeId, Address>;
}

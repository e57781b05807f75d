/** The dependencies that the components of a node share. Each component picks the ones that it needs. */

import type { Clock, Log } from '#src/base/ports.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import type { Membership } from '#src/membership/membership.ts';
import type { Epoch, Ledger, NodeId } from '#src/membership/types.ts';
import type { ClusterRpc } from './cluster-rpc.ts';
import type { EventFields } from './event-log.ts';
import type { NodeDeps } from './node-deps.ts';
import type { Publisher } from './publisher.ts';

export interface NodeContext {
  readonly self: NodeId;
  /** The boot ID of this host. */
  readonly boot: string;
  readonly ports: NodeDeps['ports'] & { readonly log: Log };
  readonly clock: Clock;
  readonly log: Log;
  /** The active configuration. It changes while the daemon runs. */
  readonly config: () => ClusterConfig;
  /** Membership and RPC call back into the components, so a component must not use them during its construction. */
  readonly membership: () => Membership;
  readonly rpc: () => ClusterRpc;
  readonly ledger: () => Ledger;
  /** The epoch of the active view; undefined while there is none. */
  readonly epoch: () => Epoch | undefined;
  readonly sendReport: ClusterRpc['sendReport'];
  readonly publisher: Publisher;
  readonly nodeName: (id: NodeId) => string;
  readonly emit: (event: EventFields) => void;
  /** Resolves at the next change of the ledger, or after one keepalive interval. */
  readonly nextChange: () => Promise<void>;
}

/** Everything that a node is created with. */

import type { AgentRegistry, ManagedUnits } from '#src/agents/agent.ts';
import type { GatherReport } from '#src/api/types/report.ts';
import type { KeyProblem } from '#src/config/key-file.ts';
import type { ClusterConfig, NodeConfig } from '#src/config/model.ts';
import type { AgentCatalog } from '#src/fencing/agents/catalog.ts';
import type { ReadBmcTimer } from '#src/fencing/bmc-watchdog.ts';
import type { Drbd, Host } from '#src/host/ports.ts';
import type { MembershipDeps } from '#src/membership/membership-types.ts';
import type { Incarnation } from '#src/membership/types.ts';
import type { HostFacts } from '#src/preflight/host-facts.ts';
import type { ClusterKeys } from '#src/wire/keys.ts';
import type { ConfigurationSource, HostCheck } from './configuration.ts';
import type { EventLog } from './event-log.ts';

export interface NodeDeps
  extends Pick<MembershipDeps, 'keys' | 'makeSealer' | 'readHeartbeat' | 'store' | 'initial' | 'log'> {
  readonly version: string;
  readonly self: NodeConfig;
  readonly incarnation: Incarnation;
  readonly config: ClusterConfig;
  readonly agents: AgentRegistry;
  readonly catalog: AgentCatalog;
  /** How the watchdog timer of another node's BMC is read; the default is its fence driver. */
  readonly readBmcTimer?: ReadBmcTimer;
  readonly events: EventLog;
  readonly runFolder: string;
  /** Folder for data about guests that survives a reboot; absent where nothing is kept. */
  readonly guestsFolder?: string;
  /** File for the times when DRBD was in step; absent where nothing of that is stored. */
  readonly inSyncPath?: string;
  /** Folder where the firmware identifies this machine (DMI); absent: Linux's own. */
  readonly dmiFolder?: string;
  readonly drbd?: Drbd;
  /** The optional ports are absent on hosts that lack them or do not need them. */
  readonly ports: MembershipDeps['ports'] &
    Pick<Host, 'commands' | 'files'> &
    Partial<Pick<Host, 'webhooks' | 'lockManager' | 'watchdogs'>>;
  /** Ends this daemon and starts it again, after pending answers are sent; absent where that is impossible. */
  readonly restart?: () => void;
  /** Leaves the cluster and reboots the host, after pending answers are sent; absent where that is impossible. */
  readonly reboot?: () => void;
  /** Source of cluster.xml: the first version and the way to others. `config` is the first as the daemon uses it. */
  readonly configuration: ConfigurationSource;
  readonly checkHost?: HostCheck;
  /** Looks how this host is, for `picket doctor`; absent where nobody can tell. Never rejects, and never hangs. */
  readonly lookAtHost?: () => Promise<HostFacts>;
  /** Gathers this host's part of `picket report`; absent where that can't be done. */
  readonly gatherReport?: GatherReport;
  /** Makes systemd refuse manual starts of these units; absent if the daemon is not the host's own picket.service. */
  readonly guardUnits?: (units: ManagedUnits) => void;
  /** Reads the key file again; absent where the keys never change. */
  readonly rereadKeys?: () => Promise<ClusterKeys | KeyProblem>;
}

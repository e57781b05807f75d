/** The dependencies that a node is created with. */
import type { HostFacts } from '#src/api/types/host-facts.ts';
import type { DrbdModel, Host, HostNetwork } from '#src/base/ports.ts';
import type { AgentRegistry, ManagedUnits } from '#src/config/agent.ts';
import type { KeyProblem } from '#src/config/key-file.ts';
import type { ClusterConfig, NodeConfig } from '#src/config/model.ts';
import type { AgentCatalog } from '#src/fencing/agents/catalog.ts';
import type { ReadBmcTimer } from '#src/fencing/bmc-watchdog.ts';
import type { GuestInterface } from '#src/libvirt/guest-interfaces.ts';
import type { MembershipDeps } from '#src/membership/membership-types.ts';
import type { Incarnation } from '#src/membership/types.ts';
import type { NodeMemory } from '#src/resources/rules/memory.ts';
import type { ClusterKeys } from '#src/wire/keys.ts';
import type { Configuration, ConfigurationSource } from './configuration.ts';
import type { EventLog } from './event-log.ts';

export interface NetworkedGuest {
  readonly name: string;
  readonly service: string;
  readonly interfaces: readonly GuestInterface[];
}

export interface GuestNetworks {
  /** All managed guests, as last read from their definitions. */
  known(): readonly NetworkedGuest[];
  /** The listener is called whenever the result of `known` has changed. */
  onChange(listener: () => void): void;
  /** Queries the interfaces of a guest that runs on this host. Undefined if libvirt does not respond. Never rejects. */
  current(guest: string): Promise<readonly GuestInterface[] | undefined>;
}

export interface NodeDeps
  extends Pick<MembershipDeps, 'keys' | 'makeSealer' | 'readHeartbeat' | 'store' | 'initial' | 'log'> {
  readonly version: string;
  readonly self: NodeConfig;
  readonly incarnation: Incarnation;
  readonly config: ClusterConfig;
  readonly agents: AgentRegistry;
  readonly catalog: AgentCatalog;
  /** Reads the watchdog timer of another node's BMC. Defaults to that node's fence driver. */
  readonly readBmcTimer?: ReadBmcTimer;
  readonly events: EventLog;
  readonly runDirectory: string;
  /** Directory for persistent guest data; absent if none is stored. */
  readonly guestsDirectory?: string;
  /** File that records when DRBD was last in sync; absent if this is not stored. */
  readonly inSyncPath?: string;
  /** The file of drbd/survival.ts. */
  readonly survivalPath?: string;
  /** File that records the last watchdog drill; absent if such drills are unsupported. */
  readonly watchdogTestPath?: string;
  /** Directory with the firmware's machine identification (DMI). Defaults to the standard Linux location. */
  readonly dmiDirectory?: string;
  readonly drbd: DrbdModel;
  /** See LocalDeps. */
  readonly cpus?: number;
  /** Returns the memory figures of a simulated host. By default, they are read from the kernel and libvirt. */
  readonly measureMemory?: (config: ClusterConfig) => NodeMemory;
  /** The guests' networks on a simulated host. By default, they are read from libvirt. */
  readonly guestNetworks?: GuestNetworks;
  /** The optional ports are absent on hosts that lack them or do not need them. */
  readonly ports: MembershipDeps['ports'] &
    Pick<Host, 'commands' | 'files' | 'https'> & { readonly network: HostNetwork } & Partial<
      Pick<Host, 'probes' | 'lockManager' | 'watchdogs' | 'localBmc'>
    >;
  /** Restarts this daemon after pending responses are sent; absent if unsupported. */
  readonly restart?: () => void;
  /** Returns the keys that a new daemon would use with that active version and file, or why it could not start. */
  readonly checkStart?: (active: Configuration, file?: Configuration) => Promise<ClusterKeys | string>;
  /** Leaves the cluster and reboots the host after pending responses are sent; absent if unsupported. */
  readonly reboot?: (byWatchdog: boolean) => void;
  /** Exits this daemon at the end of a cluster shutdown, and optionally powers off the host. */
  readonly exit?: (poweroff: boolean) => void;
  readonly canPowerOff?: boolean;
  /**
   * Provides the initial cluster.xml and access to other versions. `config` above is the initial version in the form
   * that the daemon uses.
   */
  readonly configuration: ConfigurationSource;
  /** False on a simulated host that has nothing to check for a new cluster.xml. */
  readonly hasHostChecks?: boolean;
  /** The slowest recent write to the state directory, for `picket doctor`. */
  readonly slowestWrite?: () => HostFacts['slowest'];
  /** After repeated crashes, the monitors that only give advice do not run. */
  readonly isCoreOnly?: boolean;
  /** Selects the exceptions that a guard (guard.ts) contains. The default is all of them. */
  readonly mayContain?: (error: unknown) => boolean;
  /** Whether other machines may use the network to that host; absent if unsupported. Never rejects or hangs. */
  readonly isSharedNetwork?: (host: string) => Promise<boolean>;
  /** Makes systemd refuse manual starts of these units; absent if the daemon is not the host's own picket.service. */
  readonly guardUnits?: (units: ManagedUnits) => void;
  /** Rereads the key file; absent if the keys never change. */
  readonly rereadKeys?: () => Promise<ClusterKeys | KeyProblem>;
}

/**
 * The external events that can affect a simulated cluster: operator actions, and faults in power, cables, devices,
 * disks and clocks. A scenario is a list of timed actions, read from a file or generated from a seed.
 */

import type { RestrictVerb, ServiceVerb } from '#src/api/types/commands.ts';
import type { Millis } from '#src/base/ports.ts';
import type { InterfaceMode, SocketCall } from '#src/sim/interfaces.ts';
import type { DiskMode } from '#test/simulator/disk.ts';
import type { Errno } from '#test/simulator/errnos.ts';
import type { Manner } from '#test/simulator/guests.ts';
import type { KeyFile } from '#test/simulator/key-files.ts';
import type { KernelVersion } from '#test/simulator/lock-manager.ts';
import type { WorkingResets } from '#test/simulator/watchdog.ts';

/** A node ID. */
type At = number;

/** How a fence device behaves from now on. */
export type DeviceMode =
  | 'ok'
  /** Responds after seconds instead of fractions of a second. */
  | 'slow'
  | 'fails'
  | 'hangs'
  | 'wrong-password'
  /** Reports success but does not switch the power. Its status is accurate. */
  | 'does-nothing'
  /** After a power-off, acknowledges power-on commands but discards them for a while. */
  | 'drops-on'
  /** After a power-off, rejects power-on commands for a while. */
  | 'refuses-on'
  /** Switches the power correctly, but its status always reads on. */
  | 'reads-on'
  /** Reports success but switches seconds later, as many BMCs do. Its status is accurate. */
  | 'late'
  /** Does not switch the power, and its status always reads off. See false-readings.ts for excused violations. */
  | 'lies'
  /** A restarting BMC, which stops responding, then behaves like `lies` for 25 s, and then recovers. */
  | 'restarts'
  /** Shares its host's power supply, so without mains power it cannot respond or power the host on. */
  | 'shares-power';

export type Action =
  /** Power and daemons. */
  | { readonly kind: 'power-on' | 'power-off'; readonly node: At }
  /** The host loses power and boots again immediately. */
  | { readonly kind: 'reset'; readonly node: At }
  /** SIGKILL. With `restart` systemd starts the daemon after RestartSec, else it stays down until `start-daemon`. */
  | { readonly kind: 'kill-daemon'; readonly node: At; readonly restart: boolean }
  | { readonly kind: 'start-daemon'; readonly node: At }
  /** `systemctl restart picket`, which leaves services running. */
  | { readonly kind: 'restart-daemon'; readonly node: At }
  /** `systemctl stop picket`: the node leaves. */
  | { readonly kind: 'leave'; readonly node: At }
  /** The whole host stalls, including its services. Overdue timers fire when it resumes. */
  | { readonly kind: 'pause'; readonly node: At; readonly ms: Millis }
  /** Only the daemon stalls, as after SIGSTOP. */
  | { readonly kind: 'stop-daemon'; readonly node: At; readonly ms: Millis }
  /** Whether the node's next daemon applies `fast_failover`. It does not yet during a rolling restart. */
  | { readonly kind: 'fast-failover'; readonly node: At; readonly on: boolean }
  /** The deadtime of the node's next daemon, as during a rolling restart. */
  | { readonly kind: 'deadtime'; readonly node: At; readonly ms: Millis }
  /** Cuts the cables between two nodes, on all links unless `link` names one. */
  | {
      readonly kind: 'cut';
      readonly from: At;
      readonly to: At;
      readonly oneWay: boolean;
      readonly link?: number;
    }
  /** Cuts a node off from all others, on all links unless `link` names one. */
  | { readonly kind: 'isolate'; readonly node: At; readonly link?: number }
  /** Isolates a node for `down` and heals the network for `up`, repeatedly. */
  | {
      readonly kind: 'flap';
      readonly node: At;
      readonly down: Millis;
      readonly up: Millis;
      readonly times: number;
    }
  /** Partitions the network into groups. A node in no group is isolated. */
  | { readonly kind: 'split'; readonly groups: readonly (readonly At[])[] }
  | { readonly kind: 'heal' }
  /** Sets the state of a host's interface on a link. `heal` does not reset it. */
  | { readonly kind: 'interface'; readonly node: At; readonly link: number; readonly mode: InterfaceMode }
  /** Deletes the host's bridges, and recreates them after `ms` without the guests' ports. */
  | { readonly kind: 'restart-network'; readonly node: At; readonly ms: Millis }
  /** A socket call that fails with `error` on that link, on any socket, until it is `ok` again. */
  | {
      readonly kind: 'socket';
      readonly node: At;
      readonly link: number;
      readonly call: SocketCall;
      readonly error: Errno | 'ok';
    }
  /** Sets a link's MTU. Larger packets are dropped, as in a tunnel, so heartbeats may pass while sessions hang. */
  | { readonly kind: 'mtu'; readonly link: number; readonly bytes: number }
  /** Replaces a node's key file, effective at the next daemon start. */
  | { readonly kind: 'key'; readonly node: At; readonly file: KeyFile }
  /** The host boots a fresh installation with an empty disk and its own key file. */
  | { readonly kind: 'reinstall'; readonly node: At }
  /** The fractions (0..1) of datagrams that are lost, duplicated and reordered. */
  | { readonly kind: 'loss'; readonly lost: number; readonly doubled: number; readonly late: number }
  /** Sets the maximum packet delay. */
  | { readonly kind: 'latency'; readonly ms: Millis }
  | { readonly kind: 'watchdog-resets'; readonly node: At; readonly by: WorkingResets }
  /** The node's watchdog has never had a drill. This must precede the node's boot. */
  | { readonly kind: 'watchdog-untested'; readonly node: At }
  /** Sets how long each write to the node's watchdog and each close takes. */
  | { readonly kind: 'watchdog-latency'; readonly node: At; readonly ms: Millis }
  /** Sets the resolution of the countdown in the node's BMC, and the fraction by which its clock runs fast or slow. */
  | {
      readonly kind: 'watchdog-clock';
      readonly node: At;
      readonly tick: Millis;
      readonly drift: number;
      readonly isFast: boolean;
    }
  /** Sets how long the node's BMC takes for each command from its host. Its network interface keeps working. */
  | { readonly kind: 'ipmi-latency'; readonly node: At; readonly ms: Millis }
  /** The node's BMC loses its watchdog timer until the next feeding, as it does when it restarts. */
  | { readonly kind: 'watchdog-lost'; readonly node: At }
  /** All sessions of the node break now; new ones may be opened. */
  | { readonly kind: 'break-sessions'; readonly node: At }
  /** Replays datagrams that this node sent in earlier runs of its daemon, or in this one, to their receivers. */
  | { readonly kind: 'replay'; readonly node: At }
  /** Sends this node datagrams forged without the key. */
  | { readonly kind: 'unauthenticated-peer'; readonly node: At }
  /** Makes the ping target or the witness reachable or unreachable from `node`, or by default from all nodes. */
  | { readonly kind: 'ping-target' | 'witness'; readonly up: boolean; readonly node?: At }
  // Fence devices, disks and clocks.
  /** `ms` is the delay of a `late` device. */
  | { readonly kind: 'device'; readonly node: At; readonly mode: DeviceMode; readonly ms?: Millis }
  /** Whether `by` can reach the device of `node`. */
  | { readonly kind: 'device-path'; readonly node: At; readonly by: At; readonly up: boolean }
  | { readonly kind: 'disk'; readonly node: At; readonly mode: DiskMode }
  /** `tear` makes the next power loss leave a partial write. `corrupt` flips bits in the ledger immediately. */
  | { readonly kind: 'tear' | 'corrupt'; readonly node: At }
  /** Sets the memory that a host has for managed guests. See memory.ts. */
  | { readonly kind: 'memory'; readonly node: At; readonly mebibytes: number }
  /** The wall clock jumps by that much. */
  | { readonly kind: 'clock'; readonly node: At; readonly by: Millis }
  // Services, named as in cluster.xml, such as `service:web`.
  /** Crashes all resources of a running service, or only `resource`. */
  | { readonly kind: 'crash'; readonly service: string; readonly resource?: string }
  /** Runs `picket guest backup` on the node for the guest that has the name of the service. See backups.ts. */
  | {
      readonly kind: 'backup';
      readonly service: string;
      readonly node: At;
      /** The command is part of a schedule that is due now and once a day. */
      readonly scheduled: boolean;
      readonly outcome: 'succeeds' | 'fails' | 'is-killed';
      readonly ms: Millis;
    }
  /** An operator migrates a guest to `target` without Picket (`virsh migrate`). */
  | { readonly kind: 'manual-migration'; readonly service: string; readonly target: At }
  /** An operator starts the service, or only `resource`, on a node without Picket (`systemctl start`). */
  | { readonly kind: 'manual-start'; readonly service: string; readonly node: At; readonly resource?: string }
  | {
      readonly kind: 'behave';
      readonly service: string;
      readonly node: At;
      readonly operation: 'start' | 'stop' | 'monitor' | 'migrate';
      readonly manner: Manner;
    }
  /** Removes or restores the service's unit on a node. Without it, a start there or a migration there fails. */
  | { readonly kind: 'unit'; readonly service: string; readonly node: At; readonly missing: boolean }
  /** A disk under DRBD fails and is detached, or an operator replaces and attaches it. Only an in-sync copy can fail. */
  | { readonly kind: 'drbd-disk'; readonly resource: string; readonly node: At; readonly dead: boolean }
  /** The backing device of a disconnected Secondary becomes unavailable, or an operator reattaches it with its data. */
  | { readonly kind: 'drbd-backing'; readonly resource: string; readonly node: At; readonly missing: boolean }
  /** Whether `drbdadm outdate` fails on the node, so that its peer has to fence it, like a node with an earlier release. */
  | { readonly kind: 'drbd-outdate'; readonly node: At; readonly fails: boolean }
  /** The time that DRBD needs to detect a lost peer, which depends on its `ping-int`. */
  | { readonly kind: 'drbd-timeout'; readonly ms: Millis }
  /** Operator commands, sent to the daemon on `node`. */
  | {
      readonly kind: 'operator';
      readonly node: At;
      readonly verb: ServiceVerb;
      readonly service: string;
      readonly target?: At;
    }
  | { readonly kind: 'standby'; readonly node: At; readonly on: boolean; readonly target: At }
  | {
      readonly kind: 'restrict';
      readonly node: At;
      readonly verb: Exclude<RestrictVerb, 'standby' | 'online' | 'reboot'>;
    }
  | { readonly kind: 'shutdown'; readonly node: At; readonly poweroff: boolean; readonly within?: Millis }
  | { readonly kind: 'cancel-shutdown'; readonly node: At }
  | { readonly kind: 'reboot'; readonly node: At; readonly target: At }
  | { readonly kind: 'reboot-all'; readonly node: At }
  /** See rolling-changes.ts. */
  | { readonly kind: 'config-edit'; readonly node: At }
  | { readonly kind: 'key-rotate'; readonly node: At }
  /** The operator accepts restarts of the services that cannot migrate. */
  | { readonly kind: 'watchdog-drill'; readonly node: At; readonly target: At }
  | { readonly kind: 'drill'; readonly node: At; readonly target: At }
  | { readonly kind: 'fence'; readonly node: At; readonly target: At; readonly action: 'off' | 'reboot' }
  /** An operator chooses this node's copy of a DRBD resource as the current data. */
  | { readonly kind: 'use-data'; readonly node: At; readonly resource: string }
  /** Installs a kernel version on a node; see LockWorld.install. */
  | { readonly kind: 'kernel'; readonly node: At; readonly version: KernelVersion }
  /** An operator runs the commands that this node's status proposes for a DRBD split brain. */
  | { readonly kind: 'resolve-split-brain'; readonly node: At }
  /** An operator mounts or unmounts a cluster file system that Picket does not manage. */
  | { readonly kind: 'mount' | 'unmount'; readonly node: At; readonly resource: string }
  /** An operator reads the node's status and runs one of the suggested commands, or `command`. See advice.ts. */
  | { readonly kind: 'follow-advice'; readonly node: At; readonly command?: string }
  /** An operator checks that the target is off and confirms it only if that is true. */
  | { readonly kind: 'confirm-down'; readonly node: At; readonly target: At }
  /** An operator confirms without checking, for scenarios in which Picket must refuse. */
  | { readonly kind: 'confirm-blindly'; readonly node: At; readonly target: At };

/** An action and its time. */
export interface Planned {
  /** Milliseconds since the start. */
  readonly at: Millis;
  readonly what: Action;
}

/** A cluster and its planned actions. */
export interface Simulation {
  /** cluster.xml, as text. Fence devices use the agent `fence_sim`, resources the type `sim`. */
  readonly xml: string;
  /** The seed for everything that the plan leaves open, such as delays and packet loss. */
  readonly seed: number;
  /** In chronological order. */
  readonly plan: readonly Planned[];
  /** Duration of the scenario. */
  readonly length: Millis;
}

/**
 * All that can happen to a simulated cluster from outside: faults of power, cables, devices, disks and clocks, and what
 * operators do. A list of actions with times is a scenario; scenarios come from scenario files and from seeds. Data
 * only.
 */

import type { RestrictVerb, ServiceVerb } from '#src/api/types/commands.ts';
import type { Millis } from '#src/host/ports.ts';
import type { Errno, InterfaceMode, SocketCall } from './interfaces.ts';
import type { KeyFile } from './key-files.ts';
import type { KernelVersion } from './lock-manager.ts';

/** Id of a node. */
type At = number;

/** How a fence device behaves from now on. */
export type DeviceMode =
  | 'ok'
  /** Answers after seconds instead of fractions of a second. */
  | 'slow'
  | 'fails'
  | 'hangs'
  | 'wrong-password'
  /** Reports success, but switches nothing. Its status is true. */
  | 'does-nothing'
  /** Switches as told, but its status always reads on. */
  | 'reads-on'
  /** Reports success, but switches seconds later, as many BMCs do. Its status is true. */
  | 'late'
  /** Switches nothing, and its status always reads off. See false-readings.ts for what that excuses. */
  | 'lies'
  /** A BMC that restarts: it is silent for a while, then behaves like `lies` for 25 s, and then works again. */
  | 'restarts'
  /** Shares the power supply of its host: without mains it does not answer (and can't switch on). */
  | 'shares-power';

export type DiskMode = 'ok' | 'slow' | 'fails' | 'hangs' | 'full';
/**
 * How an operation goes. `post-copy`: a migrated guest goes on at the target before all of its memory is there.
 * `no-cancel`: as under Xen, a migration takes long, nobody can cancel it, and both hosts say nothing of the guest.
 * `torn`: the target receives the whole guest, but its reply is lost, so the source resumes.
 * `withdrawn`, of a monitor: the kernel has given the file system up, and only a reset of the host mends that.
 */
export type Manner = 'ok' | 'fail' | 'hang' | 'slow' | 'post-copy' | 'no-cancel' | 'torn' | 'withdrawn';

export type Action =
  /** Power and daemons. */
  | { readonly kind: 'power-on' | 'power-off'; readonly node: At }
  /** The host loses its power and boots again at once. */
  | { readonly kind: 'reset'; readonly node: At }
  /** SIGKILL. With `restart` systemd starts the daemon after RestartSec, else it stays down until `start-daemon`. */
  | { readonly kind: 'kill-daemon'; readonly node: At; readonly restart: boolean }
  | { readonly kind: 'start-daemon'; readonly node: At }
  /** `systemctl restart picket`: services go on. */
  | { readonly kind: 'restart-daemon'; readonly node: At }
  /** `systemctl stop picket`: the node leaves. */
  | { readonly kind: 'leave'; readonly node: At }
  /** The whole host stands still (services too) and wakes up late: its timers fire then. */
  | { readonly kind: 'pause'; readonly node: At; readonly ms: Millis }
  /** Only the daemon stands still, as after SIGSTOP. */
  | { readonly kind: 'stop-daemon'; readonly node: At; readonly ms: Millis }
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
  /** Nodes of different groups do not hear each other; a node in no group is alone. */
  | { readonly kind: 'split'; readonly groups: readonly (readonly At[])[] }
  | { readonly kind: 'heal' }
  /** A host's interface on a link. `heal` leaves it as it is. */
  | { readonly kind: 'interface'; readonly node: At; readonly link: number; readonly mode: InterfaceMode }
  /** A socket call that fails with `error` on that link, on any socket, until it is `ok` again. */
  | {
      readonly kind: 'socket';
      readonly node: At;
      readonly link: number;
      readonly call: SocketCall;
      readonly error: Errno | 'ok';
    }
  /** MTU of a link: longer packets get lost, as behind a tunnel. Heartbeats pass, long segments of sessions don't. */
  | { readonly kind: 'mtu'; readonly link: number; readonly bytes: number }
  /** Key file of a node, used from the next start of its daemon on. */
  | { readonly kind: 'key'; readonly node: At; readonly file: KeyFile }
  /** The host boots with a new system: nothing of before is on its disk, and it has a key file of its own. */
  | { readonly kind: 'reinstall'; readonly node: At }
  /** Fractions 0..1 of the datagrams that vanish, come twice, come late (out of order). */
  | { readonly kind: 'loss'; readonly lost: number; readonly doubled: number; readonly late: number }
  /** Longest time that a packet takes. */
  | { readonly kind: 'latency'; readonly ms: Millis }
  /** All sessions of the node break now; new ones may be opened. */
  | { readonly kind: 'break-sessions'; readonly node: At }
  /** Replays datagrams that this node sent in earlier runs of its daemon, or in this one, to their receivers. */
  | { readonly kind: 'replay'; readonly node: At }
  /** Sends datagrams of somebody without the key to this node. */
  | { readonly kind: 'unauthenticated-peer'; readonly node: At }
  /** Brings the ping target or the witness in reach of `node`, or out of it; without `node`, of all nodes. */
  | { readonly kind: 'ping-target' | 'witness'; readonly up: boolean; readonly node?: At }
  /** Fence devices, disks, clocks. */
  /** `ms`: delay of a device that is `late`. */
  | { readonly kind: 'device'; readonly node: At; readonly mode: DeviceMode; readonly ms?: Millis }
  /** Whether `by` can reach the device of `node`. */
  | { readonly kind: 'device-path'; readonly node: At; readonly by: At; readonly up: boolean }
  | { readonly kind: 'disk'; readonly node: At; readonly mode: DiskMode }
  /** `tear`: the next loss of power leaves a part of what was being written. `corrupt`: bits of the ledger flip now. */
  | { readonly kind: 'tear' | 'corrupt'; readonly node: At }
  /** The wall clock jumps by that much. */
  | { readonly kind: 'clock'; readonly node: At; readonly by: Millis }
  /** Services. Names as in cluster.xml: `service:web`. */
  /** Everything of a running service dies, or only `resource`. */
  | { readonly kind: 'crash'; readonly service: string; readonly resource?: string }
  /** Somebody migrates a guest to `target` without Picket (`virsh migrate`). */
  | { readonly kind: 'by-hand'; readonly service: string; readonly target: At }
  /** An operator starts the service, or only `resource`, on a node without Picket (`systemctl start`). */
  | { readonly kind: 'manual-start'; readonly service: string; readonly node: At; readonly resource?: string }
  | {
      readonly kind: 'behave';
      readonly service: string;
      readonly node: At;
      readonly operation: 'start' | 'stop' | 'monitor' | 'migrate';
      readonly manner: Manner;
    }
  /** Commands of operators, given to the daemon of `node`. */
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
  | { readonly kind: 'reboot'; readonly node: At; readonly target: At }
  | { readonly kind: 'fence'; readonly node: At; readonly target: At; readonly action: 'off' | 'reboot' }
  /** An operator decides that this node's copy of a DRBD resource counts. */
  | { readonly kind: 'use-data'; readonly node: At; readonly resource: string }
  /** The kernel of a node; see LockWorld.install. */
  | { readonly kind: 'kernel'; readonly node: At; readonly version: KernelVersion }
  /** An operator runs the commands that this node's status proposes for a DRBD split brain. */
  | { readonly kind: 'resolve-split-brain'; readonly node: At }
  /** An operator mounts a cluster file system of which Picket knows nothing, or unmounts it. */
  | { readonly kind: 'mount' | 'unmount'; readonly node: At; readonly resource: string }
  /** An operator reads the status there, and follows one of the commands it proposes to the letter; see advice.ts. */
  | { readonly kind: 'follow-advice'; readonly node: At }
  /** An operator confirms that the target is off after a look: done only if that is true. */
  | { readonly kind: 'confirm-down'; readonly node: At; readonly target: At }
  /** An operator confirms without a look. For scenarios in which Picket knows better, and has to refuse. */
  | { readonly kind: 'confirm-blindly'; readonly node: At; readonly target: At };

/** An action and its time. */
export interface Planned {
  /** ms since the beginning. */
  readonly at: Millis;
  readonly what: Action;
}

/** A cluster and what happens to it. */
export interface Simulation {
  /** cluster.xml, as text. Fence devices use the agent `fence_sim`, resources the type `sim`. */
  readonly xml: string;
  /** Seed for all that the plan leaves open: delays, losses, luck. */
  readonly seed: number;
  /** Actions in the order of time. */
  readonly plan: readonly Planned[];
  /** Duration of the scenario. */
  readonly length: Millis;
}

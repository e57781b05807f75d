/** The events that event-forms.ts parses. Nodes and links are identified by number. */
import type { ServiceVerb } from '#src/api/types/commands.ts';
import type { Millis } from '#src/base/ports.ts';

export type Happening =
  /**
   * `power-off`: the host is off, but its fence device still responds. `unplug`: both lose power. `crash`: the host
   * stops running but remains powered on. `hang`: the host stalls.
   */
  | { readonly kind: 'power-off' | 'unplug' | 'power-on' | 'crash' | 'hang' | 'wake'; readonly node: number }
  /** `daemon-dies`: systemd restarts picketd. `daemon-ends`: it stays down. `leave`: `systemctl stop picket`. */
  | { readonly kind: 'daemon-dies' | 'daemon-ends' | 'daemon-starts' | 'leave'; readonly node: number }
  /** picketd stalls until `wake`, while its host and its services keep running. */
  | { readonly kind: 'daemon-hangs'; readonly node: number }
  /** Affects the node's cable, or the link's switch if `node` is absent. Affects all links if `link` is absent. */
  | { readonly kind: 'cut' | 'repair'; readonly link?: number; readonly node?: number }
  /** `data-disk`: the disk under all DRBD devices of the host. `system-disk`: the disk with Picket's state. */
  | { readonly kind: 'data-disk-fails' | 'data-disk-works'; readonly node: number }
  | {
      readonly kind: 'system-disk-full' | 'system-disk-read-only' | 'system-disk-works';
      readonly node: number;
    }
  /** The guests' bridge is deleted and recreated. */
  | { readonly kind: 'network-restarts'; readonly node: number }
  | { readonly kind: 'device-fails' | 'device-works'; readonly device: string }
  | { readonly kind: 'fence-fails' | 'fence-works'; readonly node: number }
  /** Affects all ping targets if `address` is absent. */
  | { readonly kind: 'ping-silent' | 'ping-answers'; readonly address?: string }
  | { readonly kind: 'witness-silent' | 'witness-answers' }
  /** A `<health>` check on one node, or on all nodes if `node` is absent. */
  | { readonly kind: 'check-fails' | 'check-passes'; readonly check: string; readonly node?: number }
  | { readonly kind: 'service-fails'; readonly service: string }
  /** A lasting fault on one node or all nodes. With `no-start`, a service running there also fails immediately. */
  | {
      readonly kind: 'no-start' | 'no-stop' | 'starts-again';
      readonly service: string;
      readonly node?: number;
    }
  /** Operator commands. */
  | { readonly kind: 'command'; readonly verb: ServiceVerb; readonly service: string; readonly node?: number }
  | { readonly kind: 'standby' | 'online' | 'reboot' | 'fence'; readonly node: number };

export interface PlannedEvent {
  /** Milliseconds since the start. */
  readonly at: Millis;
  /** The original input without the time. */
  readonly text: string;
  readonly what: Happening;
}

/** What can happen to a cluster that is played: data, as the forms of event-forms.ts read it. Nodes and links by their numbers. */
import type { ServiceVerb } from '#src/api/types/commands.ts';
import type { Millis } from '#src/host/ports.ts';

export type Happening =
  /**
   * `power-off`: the host is switched off, its fence device still answers. `unplug`: both are without power. `crash`: nothing
   * runs any more, with the power on. `hang`: everything stands still.
   */
  | { readonly kind: 'power-off' | 'unplug' | 'power-on' | 'crash' | 'hang' | 'wake'; readonly node: number }
  /** picketd alone; `end` for good, `die` until systemd starts it again, `leave`: `systemctl stop picket`. */
  | { readonly kind: 'daemon-dies' | 'daemon-ends' | 'daemon-starts' | 'leave'; readonly node: number }
  /** The cable of a node, or without one the whole switch of that link; without a link, all of them. */
  | { readonly kind: 'cut' | 'mend'; readonly link?: number; readonly node?: number }
  | { readonly kind: 'device-fails' | 'device-works'; readonly device: string }
  | { readonly kind: 'fence-fails' | 'fence-works'; readonly node: number }
  /** Ping targets; without an address, all of them. */
  | { readonly kind: 'ping-silent' | 'ping-answers'; readonly address?: string }
  | { readonly kind: 'witness-silent' | 'witness-answers' }
  /** A `<health>` check of a node; without a node, of all. */
  | { readonly kind: 'check-fails' | 'check-passes'; readonly check: string; readonly node?: number }
  | { readonly kind: 'service-fails'; readonly service: string }
  /** From now on, on that node or on all. Where it runs there, it fails at once. */
  | {
      readonly kind: 'no-start' | 'no-stop' | 'starts-again';
      readonly service: string;
      readonly node?: number;
    }
  /** Commands of an operator. */
  | { readonly kind: 'command'; readonly verb: ServiceVerb; readonly service: string; readonly node?: number }
  | { readonly kind: 'standby' | 'online' | 'reboot' | 'fence'; readonly node: number };

export interface PlannedEvent {
  /** ms since the beginning. */
  readonly at: Millis;
  /** As it was typed, without the time. */
  readonly text: string;
  readonly what: Happening;
}

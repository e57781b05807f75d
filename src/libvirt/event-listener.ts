/**
 * Detects guests that die, with one event subscription per libvirt URI, which is renewed if it ends. `virsh event` needs
 * 20 MiB, so it runs only if libvirt's socket cannot be used.
 */
import { backoff } from '#src/base/backoff.ts';
import type { Cancel, Clock, Commands, Log, Millis } from '#src/base/ports.ts';
import { BY_GUEST, LIFECYCLE, subscribe } from './domain-events.ts';
import { VIRSH_ENVIRONMENT } from './virsh.ts';

export type Listener = () => void;

export interface EventListener {
  /** `listener` is called when that guest may have died, and when events may have been missed. */
  add(guest: string, listener: Listener): void;
  remove(guest: string, listener: Listener): void;
  /** Whether the last run of a watched guest has ended in a shutdown that the guest initiated. False if unknown. */
  hasPoweredOff(guest: string): boolean;
}

export interface EventListenerPorts {
  readonly clock: Clock;
  readonly commands: Pick<Commands, 'follow' | 'dial'>;
}

const FIRST_PAUSE_MS: Millis = 500;
const LONGEST_PAUSE_MS: Millis = 30_000;
/** Time for a new subscription to take effect. All guests are then checked for events that were missed. */
const SUBSCRIBE_MS: Millis = 1_000;
/** The retry delay is reset once a connection has lasted this long. */
const STEADY_MS: Millis = 10_000;

/** Runs until the last listener is removed, then calls `empty`. The object cannot be reused afterward. */
export function createEventListener(
  { clock, commands }: EventListenerPorts,
  log: Log,
  uri: string,
  empty: () => void,
): EventListener {
  const listeners = new Map<string, Set<Listener>>();
  const poweredOff = new Set<string>();
  let restarts = 0;
  let warned = false;
  let stop: Cancel = () => {};

  function listen(): void {
    const begun = clock.now();
    const ended = (how: string): void => {
      settled();
      poweredOff.clear();
      notifyAll();
      if (clock.now() - begun >= STEADY_MS) restarts = 0;
      if (!warned) log.warn({ how }, 'libvirt event stream ended; relying on periodic monitors');
      warned = true;
      stop = clock.after(backoff(FIRST_PAUSE_MS, LONGEST_PAUSE_MS, restarts++), listen);
    };
    let end: Cancel = subscribe({ clock, commands }, uri, LIFECYCLE, {
      event: handle,
      ended,
      unavailable() {
        const args = ['--quiet', '--connect', uri, 'event', '--event', 'lifecycle', '--loop', '--timestamp'];
        const program = { file: 'virsh', args, env: VIRSH_ENVIRONMENT };
        end = commands.follow(program, (line) => handle(parseEvent(line)), ended);
      },
    });
    const settled = clock.after(SUBSCRIBE_MS, () => {
      if (warned) log.info({}, 'libvirt event stream restored');
      warned = false;
      notifyAll();
    });
    stop = () => {
      settled();
      end();
    };
  }

  function notifyAll(): void {
    for (const all of listeners.values()) call(all);
  }

  function handle(event: GuestEvent | undefined): void {
    const own = event && listeners.get(event.guest);
    if (event === undefined || own === undefined) return;
    if (event.what === 'Shutdown' && event.detail === BY_GUEST) poweredOff.add(event.guest);
    else if (event.what === 'Shutdown' || event.what === 'Started') poweredOff.delete(event.guest);
    if (isAlarming(event)) call(own);
  }

  listen();
  return {
    add(guest, listener) {
      listeners.set(guest, new Set([...(listeners.get(guest) ?? []), listener]));
    },
    hasPoweredOff: (guest) => poweredOff.has(guest),
    remove(guest, listener) {
      const own = listeners.get(guest);
      own?.delete(listener);
      if (own?.size === 0) {
        listeners.delete(guest);
        poweredOff.delete(guest);
      }
      if (listeners.size > 0) return;
      stop();
      empty();
    },
  };
}

function call(listeners: ReadonlySet<Listener>): void {
  for (const listener of [...listeners]) listener();
}

export interface GuestEvent {
  readonly guest: string;
  /** `Stopped`, `Crashed`, `Suspended` ... */
  readonly what: string;
  readonly detail: string;
}

/**
 * Parses a line from `virsh event --timestamp`, such as `DATE: event 'lifecycle' for domain 't1': Stopped Failed`.
 * Returns undefined for other lines. Older versions of virsh do not quote the name.
 */
export function parseEvent(line: string): GuestEvent | undefined {
  const match = /event 'lifecycle' for domain (?:'(.+)'|(\S+)): (\w+)(?: (.*))?$/.exec(line.trim());
  const guest = match?.[1] ?? match?.[2];
  return guest === undefined ? undefined : { guest, what: match?.[3] ?? '', detail: match?.[4] ?? '' };
}

/** Whether the guest may have died or been paused. A monitor must determine the actual state. */
export function isAlarming({ what }: Pick<GuestEvent, 'what'>): boolean {
  return ['Stopped', 'Crashed', 'Suspended', 'PMSuspended', 'Undefined'].includes(what);
}

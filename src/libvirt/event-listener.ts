/** Reports guests that die: one `virsh event` for all guests of a libvirt, started again when it ends. */
import type { Cancel, Clock, Commands, Log, Millis } from '#src/host/ports.ts';
import { VIRSH_ENVIRONMENT } from './virsh.ts';

export type Listener = () => void;

export interface EventListener {
  /** `listener` is called when that guest may have died, and when events may have been missed. */
  add(guest: string, listener: Listener): void;
  remove(guest: string, listener: Listener): void;
}

export interface EventListenerPorts {
  readonly clock: Clock;
  readonly commands: Pick<Commands, 'follow'>;
}

const FIRST_PAUSE_MS: Millis = 500;
const LONGEST_PAUSE_MS: Millis = 30_000;
/** Longest time until a new virsh receives events; what happened meanwhile is found by a look. */
const DEAF_MS: Millis = 1_000;
/** Time after which a connection is proven, so that the pauses between tries begin short again. */
const STEADY_MS: Millis = 10_000;

/** Listens until its last listener has left; `empty` is called then, and it is not used again. */
export function createEventListener(
  { clock, commands }: EventListenerPorts,
  log: Log,
  uri: string,
  empty: () => void,
): EventListener {
  const listeners = new Map<string, Set<Listener>>();
  let pauseNext = FIRST_PAUSE_MS;
  let told = false;
  let stop: Cancel = () => {};

  function listen(): void {
    const begun = clock.now();
    const end = commands.follow(
      {
        file: 'virsh',
        args: ['--quiet', '--connect', uri, 'event', '--event', 'lifecycle', '--loop', '--timestamp'],
        env: VIRSH_ENVIRONMENT,
      },
      hear,
      (how) => {
        settled();
        tellAll();
        if (clock.now() - begun >= STEADY_MS) pauseNext = FIRST_PAUSE_MS;
        if (!told)
          log.warn({ how }, 'libvirt tells no events any more; guests are looked at by their intervals');
        told = true;
        stop = clock.after(pauseNext, listen);
        pauseNext = Math.min(2 * pauseNext, LONGEST_PAUSE_MS);
      },
    );
    const settled = clock.after(DEAF_MS, () => {
      if (told) log.info({}, 'libvirt tells events again');
      told = false;
      tellAll();
    });
    stop = () => {
      settled();
      end();
    };
  }

  function tellAll(): void {
    for (const all of listeners.values()) call(all);
  }

  function hear(line: string): void {
    const event = parseEvent(line);
    if (event !== undefined && isAlarming(event)) call(listeners.get(event.guest) ?? new Set());
  }

  listen();
  return {
    add(guest, listener) {
      listeners.set(guest, new Set([...(listeners.get(guest) ?? []), listener]));
    },
    remove(guest, listener) {
      const own = listeners.get(guest);
      own?.delete(listener);
      if (own?.size === 0) listeners.delete(guest);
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
 * Events of a guest from `virsh event --timestamp`: `DATE: event 'lifecycle' for domain 't1': Stopped Failed`. Event in a
 * line of virsh; undefined for other lines. Older virsh writes the name without quotes.
 */
export function parseEvent(line: string): GuestEvent | undefined {
  const match = /event 'lifecycle' for domain (?:'(.+)'|(\S+)): (\w+)(?: (.*))?$/.exec(line.trim());
  const guest = match?.[1] ?? match?.[2];
  return guest === undefined ? undefined : { guest, what: match?.[3] ?? '', detail: match?.[4] ?? '' };
}

/** Whether the guest may have died, or stands still. Only a look tells what follows from that. */
export function isAlarming({ what }: GuestEvent): boolean {
  return ['Stopped', 'Crashed', 'Suspended', 'PMSuspended', 'Undefined'].includes(what);
}

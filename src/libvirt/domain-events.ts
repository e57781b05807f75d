/** Receives the events of all guests from the socket of the local libvirt daemon. */
import type { Cancel } from '#src/base/ports.ts';
import { type DaemonPorts, SOCKETS } from './daemon-socket.ts';
import { readDomain } from './requests.ts';
import { openRpc, type Rpc } from './rpc.ts';
import { createXdrReader, joined, word, type XdrReader } from './xdr.ts';

export interface EventKind<Event> {
  readonly register: (rpc: Rpc) => Promise<unknown>;
  readonly procedure: number;
  read(guest: string, reader: XdrReader): Event;
}

export interface Subscriber<Event> {
  event(event: Event): void;
  /** The subscription was established and has ended. */
  ended(how: string): void;
  /** The subscription could not be established. */
  unavailable(): void;
}

/** The detail of a `Shutdown` that the guest has initiated, as opposed to a signal to QEMU. */
export const BY_GUEST = 'Finished after guest request';
/** VIR_DOMAIN_EVENT_SHUTDOWN_GUEST. */
const SHUTDOWN_GUEST = 1;

const REGISTER_CALLBACK = 316;
/** The optional domain to filter by is absent. */
export const ALL_GUESTS = word(0);
/** virDomainEventType. */
const EVENTS = [
  'Defined',
  'Undefined',
  'Started',
  'Suspended',
  'Resumed',
  'Stopped',
  'Shutdown',
  'PMSuspended',
  'Crashed',
];

/** `what` and `detail` are the texts that virsh prints. `detail` is empty unless it is `BY_GUEST`. */
export const LIFECYCLE: EventKind<Readonly<Record<'guest' | 'what' | 'detail', string>>> = {
  register: (rpc) => rpc.call(REGISTER_CALLBACK, joined(word(0), ALL_GUESTS)),
  procedure: 318,
  read(guest, reader) {
    const what = EVENTS[reader.word()] ?? '';
    return { guest, what, detail: what === 'Shutdown' && reader.word() === SHUTDOWN_GUEST ? BY_GUEST : '' };
  },
};

/** The subscriber is never called synchronously, or after the subscription is canceled. */
export function subscribe<Event>(
  { clock, commands }: DaemonPorts,
  uri: string,
  kind: EventKind<Event>,
  subscriber: Subscriber<Event>,
): Cancel {
  let rpc: Rpc | undefined;
  let isSubscribed = false;
  let isCanceled = false;

  function event(procedure: number, content: Uint8Array): void {
    if (procedure !== kind.procedure || isCanceled) return;
    const reader = createXdrReader(content);
    // Skip the callback ID.
    reader.word();
    subscriber.event(kind.read(readDomain(reader), reader));
  }

  async function register(path: string): Promise<boolean> {
    let lostBy: string | undefined;
    const lost = (how: string): void => {
      lostBy = how;
      if (isSubscribed && !isCanceled) subscriber.ended(how);
    };
    rpc = openRpc(commands.dial, clock, path, { event, lost });
    const reply = (await rpc.greet(uri)) && (await kind.register(rpc).catch(() => false));
    isSubscribed = reply !== false && lostBy === undefined;
    if (!isSubscribed) rpc.close();
    return isSubscribed;
  }

  async function begin(): Promise<void> {
    for (const path of SOCKETS[uri] ?? []) if (isCanceled || (await register(path))) return;
  }

  void begin().then(() => {
    if (!isSubscribed && !isCanceled) subscriber.unavailable();
  });
  return () => {
    isCanceled = true;
    rpc?.close();
  };
}

/** Receives the lifecycle events of all guests from the socket of the local libvirt daemon. */
import type { Cancel } from '#src/host/ports.ts';
import { type DaemonPorts, SOCKETS } from './daemon-socket.ts';
import { readDomain } from './requests.ts';
import { openRpc, type Rpc } from './rpc.ts';
import { createXdrReader, joined, word } from './xdr.ts';

export interface Subscriber {
  /** `what` and `detail` are the texts that virsh prints. `detail` is empty unless it is `BY_GUEST`. */
  event(event: { readonly guest: string; readonly what: string; readonly detail: string }): void;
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
const LIFECYCLE_EVENT = 318;
/** The lifecycle event ID, and no domain to filter by. */
const ALL_GUESTS = joined(word(0), word(0));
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

/** The subscriber is never called synchronously, or after the subscription is canceled. */
export function subscribe({ clock, commands }: DaemonPorts, uri: string, subscriber: Subscriber): Cancel {
  let rpc: Rpc | undefined;
  let isSubscribed = false;
  let isCanceled = false;

  function event(procedure: number, content: Uint8Array): void {
    if (procedure !== LIFECYCLE_EVENT || isCanceled) return;
    const reader = createXdrReader(content);
    // Skip the callback ID.
    reader.word();
    const guest = readDomain(reader);
    const what = EVENTS[reader.word()] ?? '';
    const detail = what === 'Shutdown' && reader.word() === SHUTDOWN_GUEST ? BY_GUEST : '';
    subscriber.event({ guest, what, detail });
  }

  async function register(path: string): Promise<boolean> {
    let lostBy: string | undefined;
    const lost = (how: string): void => {
      lostBy = how;
      if (isSubscribed && !isCanceled) subscriber.ended(how);
    };
    rpc = openRpc(commands.dial, clock, path, { event, lost });
    const reply =
      (await rpc.greet(uri)) && (await rpc.call(REGISTER_CALLBACK, ALL_GUESTS).catch(() => false));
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

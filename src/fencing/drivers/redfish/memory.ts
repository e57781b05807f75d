/** Remembers, per daemon, the resources of each BMC and the state of each account. */
import type { Datagrams, HttpsConnection, Millis } from '#src/base/ports.ts';
import { perDaemon } from '#src/fencing/drivers/per-daemon.ts';
import type { RedfishSettings } from './settings.ts';

export interface Session {
  readonly token: string;
  readonly location: string | undefined;
}

/** What has been opened on the BMC and not yet closed. */
export interface Held {
  connection?: HttpsConnection | undefined;
  /** When the connection was last used, or else first kept. Undefined while it is new. */
  usedAt?: Millis | undefined;
  session?: Session | undefined;
}

export interface Learned {
  system?: { readonly path: string; readonly reset: string } | undefined;
  /** The last system that was discovered. It is kept after a 404, so that no other machine takes its place. */
  machine?: { readonly path: string; readonly uuid: string | undefined };
  /** The chassis that contains only this system, or null. `hasPowerState` is set once it has reported one. */
  chassis?: { readonly path: string; hasPowerState: boolean } | null;
  /** Whether an "off" after a server error has been reported as an outage since the system last read on. */
  hasReportedOutage?: boolean;
  sessionsPath?: string | undefined;
  /** The IP address of the last connection. */
  address?: string;
  /** The paths that the BMC serves only with a trailing slash. */
  readonly slashed: Set<string>;
  /** The duration of the last TLS handshake. */
  handshakeMs: Millis;
  /** The duration of the last GET request. */
  responseMs: Millis;
  /** Whether the BMC closed the connection after its last response. */
  closesConnections?: boolean;
  /** What stays open between calls. Concurrent calls share the session, but only one has the connection. */
  readonly kept: Held;
  /** One entry for each reason to expect a fence. The connection and the session are kept while there is any. */
  readonly holds: Set<object>;
  /** Whether the session is kept for the sensors. */
  readsSensors?: boolean;
  /** A connection that is being opened in advance. It is in `kept` by the time this resolves. */
  connecting?: Promise<unknown> | undefined;
}

export interface Account {
  scheme: 'basic' | 'session';
  /** The password that the BMC has accepted and has not rejected since. */
  accepted?: string | undefined;
  /** Whether a login was rejected, so that Basic has to be tried again after the next successful session. */
  wasRejected: boolean;
  /** The number of calls in progress. */
  calls: number;
  /** Stops the reading of sensors. */
  interrupt?: () => void;
}

const learned = perDaemon(
  (): Learned => ({ slashed: new Set(), handshakeMs: 0, responseMs: 0, kept: {}, holds: new Set() }),
);
const accounts = perDaemon((): Account => ({ scheme: 'basic', wasRejected: false, calls: 0 }));

/** The key includes all settings, so that a connection is never used under a different certificate or account. */
export function recall(datagrams: Datagrams, settings: RedfishSettings): Learned {
  return learned(datagrams, JSON.stringify(settings));
}

export function accountOf(datagrams: Datagrams, { host, port, user }: RedfishSettings): Account {
  return accounts(datagrams, JSON.stringify([host, port, user]));
}

/** The connection to picket-web. Opens a session with the link's token, streams updates, and reconnects automatically. */
import type { Live, RichText, SessionView } from '#src/views/web/model.ts';

/** Schedules the callback, and returns a function that cancels it. */
export type Timer = (delay: number, callback: () => void) => () => void;

export interface ConnectionState {
  readonly session: SessionView | undefined;
  readonly live: Live | undefined;
  /** False after a connection attempt has failed. It is true during the first attempt. */
  readonly connected: boolean;
  /** Why the browser has no valid link. */
  readonly denied: string | undefined;
  /** The token for continuing on another node. It is empty after a reload, and undefined for a local link. */
  readonly token: string | undefined;
}

export type Reply<T> =
  | { readonly ok: true; readonly body: T }
  | { readonly ok: false; readonly status: number; readonly error: string; readonly text: RichText };

const RETRY_MS = 2_000;
/** Longer than any interval between two updates. */
const SILENCE_MS = 30_000;

export function createConnection(
  after: Timer,
  changed: (state: ConnectionState) => void,
): { begin(token: string): Promise<void> } {
  let state: ConnectionState = {
    session: undefined,
    live: undefined,
    connected: true,
    denied: undefined,
    token: undefined,
  };
  let source: EventSource | undefined;
  let cancel = (): void => {};

  function update(change: Partial<ConnectionState>): void {
    state = { ...state, ...change };
    changed(state);
  }

  /** `token` is empty if the cookie is already set. */
  async function begin(token: string): Promise<void> {
    source?.close();
    cancel();
    // A request to a dead host can hang, and the last state must not look current in the meantime.
    const answered = after(RETRY_MS, () => state.live && update({ connected: false }));
    const reply = await request<SessionView>('/session', token === '' ? undefined : { token });
    answered();
    if (!reply.ok && reply.status === 401) {
      // The server does not reveal its name without a valid link, but this page may already know it.
      const denied = reply.error.replace('this host', state.live?.view?.node ?? 'this host');
      return update({ session: undefined, live: undefined, denied, token: undefined });
    }
    if (!reply.ok) return retry(token, reply.status === 503 ? reply.text : undefined);
    const { local } = reply.body;
    update({
      session: reply.body,
      denied: undefined,
      token: local ? undefined : token || (state.token ?? ''),
    });
    listen();
  }

  /** `problem` is the reason why the server cannot verify the link. */
  function retry(token: string, problem?: RichText): void {
    source?.close();
    cancel();
    if (problem === undefined) update({ connected: false });
    else receive({ problem, view: null, orders: [], lastEvent: 0 });
    cancel = after(RETRY_MS, () => void begin(token));
  }

  /** The last known state stays visible while the server reports only a problem. */
  function receive(live: Live): void {
    const { problem, view } = live;
    const isKept = problem !== null && view === null && state.live !== undefined;
    update({
      connected: true,
      denied: undefined,
      live: isKept ? { ...(state.live as Live), problem } : live,
    });
  }

  function listen(): void {
    // Reopening the session reveals whether the link has expired or picket-web is down.
    const lost = (): void => retry('');
    source = new EventSource('/live');
    source.onerror = lost;
    source.onmessage = ({ data }) => {
      cancel();
      cancel = after(SILENCE_MS, lost);
      // The server ends the stream of a revoked link, which must not look like an outage.
      if (source !== undefined) source.onerror = () => void begin('');
      receive(JSON.parse(data));
    };
    cancel = after(SILENCE_MS, lost);
  }

  return { begin };
}

/** Sends a GET request, or a POST if there is a body. Never rejects. */
export async function request<T>(path: string, body?: object): Promise<Reply<T>> {
  const post = {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(body),
  };
  try {
    const response = await fetch(path, body === undefined ? {} : post);
    const document = await response.json();
    if (response.ok) return { ok: true, body: document };
    return {
      ok: false,
      status: response.status,
      error: document.detail,
      text: document.text ?? [document.detail],
    };
  } catch {
    const error = 'picket-web is not responding';
    return { ok: false, status: 0, error, text: [error] };
  }
}

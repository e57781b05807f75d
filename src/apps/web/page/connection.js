/**
 * The connection to picket-web. Opens a session with the link's token, streams updates, and reconnects automatically.
 */

/** @import { Live, SessionView } from '../../../views/web/model.ts' */

/**
 * @typedef {{ now(): number, after(delay: number, fn: () => void): () => void }} Clock
 * @typedef {object} Handlers
 * @property {(live: Live) => void} live
 * @property {(now: boolean) => void} connected
 * @property {(session: SessionView) => void} session
 * @property {(why: string) => void} noLink
 */

const RETRY_MS = 2_000;
/** Longer than any interval between two updates. */
const SILENCE_MS = 30_000;

/** @param {Clock} clock @param {Handlers} handlers */
export function createConnection(clock, handlers) {
  /** @type {EventSource | undefined} */
  let source;
  let cancel = () => {};

  /** @param {string} token The link's token; empty if the cookie is already set. */
  async function begin(token) {
    source?.close();
    cancel();
    const asked = await ask('/session', token === '' ? undefined : { token }).catch(() => undefined);
    if (asked === undefined) return retry(token);
    if (asked.status === 401) return handlers.noLink(asked.body.detail);
    if (asked.status !== 200) return retry(token);
    handlers.session(asked.body);
    listen();
  }

  /** @param {string} token */
  function retry(token) {
    handlers.connected(false);
    cancel = clock.after(RETRY_MS, () => void begin(token));
  }

  function listen() {
    source = new EventSource('/live');
    const lost = () => {
      source?.close();
      retry('');
    };
    const alive = () => {
      cancel();
      cancel = clock.after(SILENCE_MS, lost);
    };
    source.onopen = () => handlers.connected(true);
    source.onmessage = ({ data }) => {
      alive();
      handlers.live(JSON.parse(data));
    };
    // Reopening the session reveals whether the link has expired or picket-web is down.
    source.onerror = lost;
    alive();
  }

  return { begin };
}

/**
 * Sends a GET request, or a POST if there is a body. Rejects if the server does not respond.
 *
 * @param {string} path
 * @param {object} [body]
 */
export async function ask(path, body) {
  const options =
    body === undefined
      ? {}
      : { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) };
  const response = await fetch(path, options);
  return { status: response.status, body: await response.json() };
}

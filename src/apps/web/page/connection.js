/** The way to picket-web: opens a session with the link's token, then hears what changes. Comes back by itself. */

/** @import { Live, SessionView } from '../../../views/web/model.ts' */

/**
 * @typedef {{ now(): number, after(delay: number, fn: () => void): () => void }} Clock
 * @typedef {object} Ears
 * @property {(live: Live) => void} live
 * @property {(now: boolean) => void} connected
 * @property {(session: SessionView) => void} session
 * @property {(why: string) => void} noLink
 */

const AGAIN_MS = 2_000;
/** Longer than any pause between two answers. */
const SILENCE_MS = 30_000;

/** @param {Clock} clock @param {Ears} ears */
export function createConnection(clock, ears) {
  /** @type {EventSource | undefined} */
  let source;
  let cancel = () => {};

  /** @param {string} token Of the link; empty where there is a cookie already. */
  async function begin(token) {
    source?.close();
    cancel();
    const asked = await ask('/session', token === '' ? undefined : { token }).catch(() => undefined);
    if (asked === undefined) return again(token);
    if (asked.status === 401) return ears.noLink(asked.body.detail);
    if (asked.status !== 200) return again(token);
    ears.session(asked.body);
    listen();
  }

  /** @param {string} token */
  function again(token) {
    ears.connected(false);
    cancel = clock.after(AGAIN_MS, () => void begin(token));
  }

  function listen() {
    source = new EventSource('/live');
    const lost = () => {
      source?.close();
      again('');
    };
    const alive = () => {
      cancel();
      cancel = clock.after(SILENCE_MS, lost);
    };
    source.onopen = () => ears.connected(true);
    source.onmessage = ({ data }) => {
      alive();
      ears.live(JSON.parse(data));
    };
    // Whether the link has expired or picket-web is away shows when the session is asked for again.
    source.onerror = lost;
    alive();
  }

  return { begin };
}

/**
 * Rejects when nobody answers. With a body it is a POST.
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

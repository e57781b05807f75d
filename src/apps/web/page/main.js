/** The page's entry point, and the only file that uses the browser's clock and address bar. */

import { createCommandSender } from './commands.js';
import { createConnection } from './connection.js';
import { draw } from './dom.js';
import { gone, noLink } from './notices.js';
import { pagePart, spokenOf } from './page.js';
import { createPanel } from './panel.js';

/** @import { Live, SessionView } from '../../../views/web/model.ts' */

const clock = {
  now: () => performance.now(),
  /** @param {number} delay @param {() => void} fn */
  after(delay, fn) {
    const timer = setTimeout(fn, delay);
    return () => clearTimeout(timer);
  },
};

const page = /** @type {HTMLElement} */ (document.getElementById('page'));
const spoken = /** @type {HTMLElement} */ (document.getElementById('spoken'));
const icon = /** @type {HTMLLinkElement} */ (document.getElementById('icon'));

/** @type {Live | undefined} */
let live;
/** @type {SessionView | undefined} */
let session;
/** Becomes false when a connection attempt fails. It is true during the first attempt. */
let connected = true;

const sender = createCommandSender(() => session);
const panel = createPanel(sender);

function show() {
  if (session === undefined) return;
  const title = live?.view?.cluster ?? 'Picket';
  const tone = !connected || live?.problem ? 'plain' : (live?.view?.tone ?? 'plain');
  const verdict = connected ? (live?.problem ? 'no response' : (live?.view?.verdict ?? '')) : 'no connection';
  document.title = verdict === 'OK' || verdict === '' ? title : `${verdict}: ${title}`;
  if (!icon.href.endsWith(`/${tone}.svg`)) icon.href = `/${tone}.svg`;
  const open = { sender, session, about: panel.open, show };
  draw(page, connected ? null : gone(live), live === undefined ? null : pagePart(live, open, connected));
  const text = spokenOf(live, connected);
  if (spoken.textContent !== text) spoken.textContent = text;
}

const connection = createConnection(clock, {
  live(next) {
    live = next;
    show();
    panel.refresh(next);
  },
  connected(now) {
    connected = now;
    show();
  },
  session(found) {
    session = found;
    show();
  },
  noLink(why) {
    session = undefined;
    document.title = 'Picket';
    draw(page, noLink(why));
  },
});

/** Removes the link's token from the address bar and the browser history before anything else happens. */
function takeToken() {
  const token = location.hash.slice(1);
  if (token !== '') history.replaceState(null, '', location.pathname);
  return token;
}

addEventListener('hashchange', () => void connection.begin(takeToken()));
await connection.begin(takeToken());

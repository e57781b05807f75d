/** The page's entry point, and the only file that uses the browser's timers. */
import { render } from 'preact';
import { App } from './app.tsx';
import { createConnection, type Timer } from './connection.ts';

const after: Timer = (delay, callback) => {
  const timer = setTimeout(callback, delay);
  return () => clearTimeout(timer);
};

const root = document.getElementById('page') as HTMLElement;
const connection = createConnection(after, (state) => render(<App {...state} />, root));

/** Removes the link's token from the address bar and the browser history before anything else happens. */
function takeToken(): string {
  const token = location.hash.slice(1);
  if (token !== '') history.replaceState(null, '', location.pathname + location.search);
  return token;
}

addEventListener('hashchange', () => void connection.begin(takeToken()));
await connection.begin(takeToken());

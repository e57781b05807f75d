/** The frame of the page: the navigation, the notices, and the view that the URL selects. */
import type { VNode } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import type { DoctorView, PageView, SessionView, WhatIfView } from '#src/views/web/model.ts';
import { Orders, useCommands } from './components/commands.tsx';
import type { ConnectionState } from './connection.ts';
import { PageContext } from './context.ts';
import { NoLink, Outage } from './notices.tsx';
import { useTask } from './requests.ts';
import { Link, useLocation } from './router.tsx';
import { Events } from './views/events.tsx';
import { Fencing } from './views/fencing.tsx';
import { Node } from './views/node.tsx';
import { Nodes } from './views/nodes.tsx';
import { Overview } from './views/overview.tsx';
import { Service } from './views/service.tsx';
import { serviceId } from './views/service-list.ts';
import { Services } from './views/services.tsx';
import { Storage } from './views/storage.tsx';
import { WhatIf } from './views/what-if.tsx';

interface Section {
  readonly path: string;
  readonly label: string;
  readonly View: () => VNode;
  /** The items whose failures are counted next to the label. */
  readonly items?: (view: PageView) => readonly { readonly tone: string }[];
}

const OVERVIEW: Section = { path: '', label: 'Overview', View: Overview };
const SECTIONS: readonly Section[] = [
  OVERVIEW,
  { path: 'services', label: 'Services', View: Services, items: ({ services }) => services },
  { path: 'nodes', label: 'Nodes', View: Nodes, items: ({ nodes }) => nodes },
  {
    path: 'storage',
    label: 'Storage',
    View: Storage,
    items: ({ replicas }) => replicas.map(({ state }) => state),
  },
  {
    path: 'fencing',
    label: 'Fencing',
    View: Fencing,
    items: ({ nodes }) => nodes.map(({ fencing }) => fencing),
  },
  { path: 'events', label: 'Events', View: Events },
  { path: 'what-if', label: 'What if', View: WhatIf },
];

export function App({ session, live, connected, denied, token }: ConnectionState): VNode {
  const { pathname } = useLocation();
  const [, path = '', encoded = ''] = pathname.split('/');
  const section = SECTIONS.find((one) => one.path === path) ?? OVERVIEW;
  const name = decoded(encoded);
  const [run, dialog] = useCommands();
  const doctor = useTask<DoctorView>('/exam');
  const simulation = useTask<WhatIfView>('/what-if');
  const view = live?.view ?? undefined;
  const isStale = !connected || Boolean(live?.problem);
  const verdict = isStale
    ? { text: connected ? 'No response' : 'No connection', tone: 'bad' }
    : { text: view?.verdict ?? '', tone: view?.tone ?? 'plain' };
  showTitle(
    `${verdict.text === 'OK' || view === undefined ? '' : `${verdict.text}: `}${name || section.label} · ${view?.cluster ?? 'Picket'}`,
    verdict.tone,
  );
  useFocusOnNavigation(pathname);

  if (denied !== undefined) return <NoLink reason={denied} />;
  if (live === undefined || view === undefined || session === undefined)
    return (
      <main class="message">
        <h1>Picket</h1>
        {isStale ? (
          <Outage live={live} connected={connected} token={token} session={session} />
        ) : (
          <p>Connecting…</p>
        )}
      </main>
    );
  const mayRun = session.right === 'command' && !isStale;
  return (
    <PageContext.Provider
      value={{ view, lastEvent: live.lastEvent, isStale, run: mayRun ? run : undefined, doctor, simulation }}
    >
      <header>
        <p class="cluster">{view.cluster}</p>
        <Link href="/" class={`badge ${verdict.tone}`}>
          {verdict.text}
        </Link>
        <Navigation view={view} current={section} />
        <Source view={view} session={session} />
        {/* Times are omitted from the announcement, because they change every second. */}
        <p class="unseen" role="status">
          {verdict.text}
          {!isStale && `: ${view.reasons[0]?.replaceAll(/ \([^)]*\)|\d\d:\d\d:\d\d/g, '')}`}
        </p>
      </header>
      <main class={isStale ? 'stale' : ''}>
        <Outage live={live} connected={connected} token={token} session={session} />
        {name === '' ? (
          <section.View />
        ) : path === 'nodes' ? (
          <Node key={name} name={name} />
        ) : (
          <Service key={name} id={serviceId(name, view.services)} />
        )}
        <Orders orders={live.orders} />
      </main>
      {dialog}
    </PageContext.Provider>
  );
}

function Navigation({ view, current }: { readonly view: PageView; readonly current: Section }): VNode {
  return (
    <nav aria-label="Views">
      {SECTIONS.map((section) => {
        const failures = section.items?.(view).filter(({ tone }) => tone === 'bad').length ?? 0;
        return (
          <Link key={section.path} href={`/${section.path}`} current={section === current}>
            {section.label}
            {failures > 0 && (
              <span class="count">
                {failures}
                <span class="unseen"> with problems</span>
              </span>
            )}
          </Link>
        );
      })}
    </nav>
  );
}

function Source({ view, session }: { readonly view: PageView; readonly session: SessionView }): VNode {
  return (
    <p class="source" title={`The link of ${session.who} is valid until ${session.until}`}>
      {session.right === 'look' && 'Read-only · '}
      {view.node} at {view.clock}
    </p>
  );
}

function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

/** The title and the icon show the verdict in a background tab too. */
function showTitle(title: string, tone: string): void {
  if (document.title !== title) document.title = title;
  const icon = document.getElementById('icon');
  if (icon?.getAttribute('href') !== `/${tone}.svg`) icon?.setAttribute('href', `/${tone}.svg`);
}

/** Moves the focus to the heading of a new view, so that a screen reader announces it. */
function useFocusOnNavigation(path: string): void {
  const previous = useRef(path);
  useEffect(() => {
    if (previous.current === path) return;
    previous.current = path;
    scrollTo(0, 0);
    document.querySelector('h1')?.focus({ preventScroll: true });
  }, [path]);
}

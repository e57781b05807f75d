/** Assembles the site: one picketd watcher shared by all browsers, the command handler, and the web server. */
import type { ControlClient } from '#src/api/client.ts';
import { failoverDetails, filterEvents } from '#src/views/web/events.ts';
import { failoversOf } from '#src/views/web/failovers.ts';
import type { Live } from '#src/views/web/model.ts';
import { pageView } from '#src/views/web/page-view.ts';
import { richTextOf } from '#src/views/web/rich-text.ts';
import { describeSubject } from './about.ts';
import type { Access } from './access.ts';
import { createLinkVerifier } from './cluster-links.ts';
import { createDetailSource } from './details.ts';
import { createDoctor } from './doctor.ts';
import { createLiveStreams } from './live-streams.ts';
import { createCommandHandler } from './orders/handler.ts';
import { recordActivity } from './record-activity.ts';
import { serveWeb, type WebOptions, type WebServer } from './server.ts';
import { createSessions } from './sessions.ts';
import { createWatcher } from './watcher.ts';

export interface SiteOptions
  extends Omit<WebOptions, 'audience' | 'commandHandler' | 'queries' | 'doctor' | 'sessions' | 'started'> {
  readonly access: Access;
  /** Client for queries. It uses the public socket, which is not served by the heartbeat thread. */
  readonly reader: ControlClient;
  readonly commander: ControlClient;
}

/** Rejects with HostError if the address cannot be bound. */
export function openSite({ reader, commander, access, ...options }: SiteOptions): Promise<WebServer> {
  const { clock } = options;
  const details = createDetailSource(commander, clock, () => audience.show());
  const watcher = createWatcher(reader, clock, details);
  const commandHandler = createCommandHandler(
    commander,
    clock,
    () => details.current.config?.services ?? [],
    watcher.hurry,
  );
  const live = (): Live => {
    const { status, events, error } = watcher.seen;
    return {
      problem: error === undefined ? null : richTextOf(error.message, error.steps),
      view: status === undefined ? null : pageView(status, events, details.current),
      orders: commandHandler.view(events),
      lastEvent: events.at(-1)?.sequence ?? 0,
    };
  };
  const audience = createLiveStreams(watcher, live, clock);
  return serveWeb({
    ...options,
    sessions: createSessions(access, createLinkVerifier(commander, clock), options.place, clock),
    started: (pass, line) => recordActivity(commander, options.log, pass, 'command', line),
    audience,
    commandHandler,
    doctor: createDoctor(commander, clock),
    queries: {
      '/about': ({ name = '' }) => describeSubject(reader, name, watcher.seen.status, details.current.config),
      '/guest': ({ name = '' }) => details.guest(name),
      '/disks': () => details.disks(),
      '/history': (filter) => filterEvents(watcher.seen.events, filter, clock.wall()),
      '/story': ({ id = '' }) => {
        const { status, events } = watcher.seen;
        return failoverDetails(
          events,
          id,
          status && failoversOf(status, events).find((one) => one.id === id)?.at,
        );
      },
    },
  });
}

/** Assembles the site: one picketd watcher shared by all browsers, the command handler, and the web server. */
import type { ControlClient } from '#src/api/client.ts';
import { describeSubject } from './about.ts';
import { createDoctor } from './doctor.ts';
import { createLiveStreams, timelineOf } from './live-streams.ts';
import { createCommandHandler } from './orders/handler.ts';
import { serveWeb, type WebOptions, type WebServer } from './server.ts';
import { createWatcher } from './watcher.ts';

export interface SiteOptions
  extends Omit<WebOptions, 'audience' | 'commandHandler' | 'about' | 'timeline' | 'doctor'> {
  /** Client for queries. It uses the public socket, which is not served by the heartbeat thread. */
  readonly reader: ControlClient;
  readonly commander: ControlClient;
}

/** Rejects with HostError if the address cannot be bound. */
export function openSite({ reader, commander, ...options }: SiteOptions): Promise<WebServer> {
  const { clock } = options;
  const watcher = createWatcher(reader, clock);
  const commandHandler = createCommandHandler(commander, clock, () => {
    audience.show();
    watcher.hurry();
  });
  const audience = createLiveStreams(watcher, commandHandler, clock);
  return serveWeb({
    ...options,
    audience,
    commandHandler,
    about: (name) => describeSubject(reader, name, watcher.seen.status),
    doctor: createDoctor(commander, clock),
    timeline: (failover) => timelineOf(watcher.seen, failover),
  });
}

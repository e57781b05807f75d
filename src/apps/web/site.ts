/** Assembles the site: one picketd watcher shared by all browsers, the command handler, and the web server. */
import type { ControlClient } from '#src/api/client.ts';
import { describeSubject } from './about.ts';
import { createExam } from './exam.ts';
import { createLiveStreams, storyOf } from './live-streams.ts';
import { createDesk } from './orders/desk.ts';
import { serveWeb, type WebOptions, type WebServer } from './server.ts';
import { createWatcher } from './watcher.ts';

export interface SiteOptions extends Omit<WebOptions, 'audience' | 'desk' | 'about' | 'story' | 'exam'> {
  /** Client for queries. It uses the public socket, which is not served by the heartbeat thread. */
  readonly reader: ControlClient;
  readonly commander: ControlClient;
}

/** Rejects with HostError if the address cannot be bound. */
export function openSite({ reader, commander, ...options }: SiteOptions): Promise<WebServer> {
  const { clock } = options;
  const watcher = createWatcher(reader, clock);
  const desk = createDesk(commander, clock, () => {
    audience.show();
    watcher.hurry();
  });
  const audience = createLiveStreams(watcher, desk, clock);
  return serveWeb({
    ...options,
    audience,
    desk,
    about: (name) => describeSubject(reader, name, watcher.seen.status),
    exam: createExam(commander, clock),
    story: (failover) => storyOf(watcher.seen, failover),
  });
}

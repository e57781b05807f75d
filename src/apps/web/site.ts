/** Puts the parts together: one look at picketd for all browsers, commands, and the server in front of both. */
import type { ControlClient } from '#src/api/client.ts';
import { lookAbout } from './about.ts';
import { createAudience, storyOf } from './audience.ts';
import { createExam } from './exam.ts';
import { createDesk } from './orders/desk.ts';
import { serveWeb, type WebOptions, type WebServer } from './server.ts';
import { createWatcher } from './watcher.ts';

export interface SiteOptions extends Omit<WebOptions, 'audience' | 'desk' | 'about' | 'story' | 'exam'> {
  /** Asks questions: at the socket for everybody, which another thread than that of the heartbeats serves. */
  readonly reader: ControlClient;
  readonly commander: ControlClient;
}

/** Rejects with HostError when the address can't be used. */
export function openSite({ reader, commander, ...options }: SiteOptions): Promise<WebServer> {
  const { clock } = options;
  const watcher = createWatcher(reader, clock);
  const desk = createDesk(commander, clock, () => {
    audience.show();
    watcher.hurry();
  });
  const audience = createAudience(watcher, desk, clock);
  return serveWeb({
    ...options,
    audience,
    desk,
    about: (name) => lookAbout(reader, name, watcher.seen.status),
    exam: createExam(commander, clock),
    story: (failover) => storyOf(watcher.seen, failover),
  });
}

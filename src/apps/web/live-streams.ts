/** The connected browsers. Each receives the full page state when it connects, and again after every change. */
import type { ServerResponse } from 'node:http';
import type { Cancel, Clock, Millis } from '#src/host/ports.ts';
import type { Live } from '#src/views/web/model.ts';
import type { Watcher } from './watcher.ts';

export interface LiveStreams {
  /** Streams to `response` until either side closes it, or until the time `until` (wall-clock ms). */
  join(response: ServerResponse, until: Millis): void;
  /** Sends the current state without polling picketd. */
  show(): void;
  size(): number;
  /** Closes all streams. */
  close(): void;
}

/** Bytes that may be buffered for a slow browser before it is disconnected. It reconnects automatically. */
const BACKLOG_LIMIT = 4 * 1024 * 1024;

/** `live` builds the current state. */
export function createLiveStreams(watcher: Watcher, live: () => Live, clock: Clock): LiveStreams {
  const open = new Map<ServerResponse, Cancel>();
  let leave: (() => void) | undefined;
  const show = (): void => {
    if (open.size === 0) return;
    // The message is built once for all browsers.
    const text = message(live());
    for (const response of open.keys()) {
      response.write(text);
      if (response.writableLength > BACKLOG_LIMIT) response.destroy();
    }
  };
  return {
    join(response, until) {
      response.writeHead(200, { 'content-type': 'text/event-stream', 'cache-control': 'no-store' });
      response.write(message(live()));
      open.set(
        response,
        clock.after(until - clock.wall(), () => response.end()),
      );
      leave ??= watcher.watch(show);
      response.on('close', () => {
        open.get(response)?.();
        open.delete(response);
        if (open.size > 0) return;
        leave?.();
        leave = undefined;
      });
    },
    show,
    size: () => open.size,
    close() {
      for (const response of open.keys()) response.end();
    },
  };
}

function message(live: Live): string {
  return `data: ${JSON.stringify(live)}\n\n`;
}

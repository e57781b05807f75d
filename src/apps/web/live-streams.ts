/** The connected browsers. Each receives the full page state when it connects, and again after every change. */
import type { ServerResponse } from 'node:http';
import type { Cancel, Clock, Millis } from '#src/host/ports.ts';
import { clockTime } from '#src/views/times.ts';
import type { EventView, Live } from '#src/views/web/model.ts';
import { pageView } from '#src/views/web/page-view.ts';
import { richTextOf } from '#src/views/web/rich-text.ts';
import type { CommandHandler } from './orders/handler.ts';
import type { Seen, Watcher } from './watcher.ts';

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
const EVENTS_SHOWN = 100;

export function createLiveStreams(
  watcher: Watcher,
  commandHandler: CommandHandler,
  clock: Clock,
): LiveStreams {
  const open = new Map<ServerResponse, Cancel>();
  let leave: (() => void) | undefined;
  const show = (): void => {
    if (open.size === 0) return;
    // The message is built once for all browsers.
    const text = message(watcher.seen, commandHandler);
    for (const response of open.keys()) {
      response.write(text);
      if (response.writableLength > BACKLOG_LIMIT) response.destroy();
    }
  };
  return {
    join(response, until) {
      response.writeHead(200, { 'content-type': 'text/event-stream', 'cache-control': 'no-store' });
      response.write(message(watcher.seen, commandHandler));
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

function message(seen: Seen, commandHandler: CommandHandler): string {
  const { status, events, error } = seen;
  const live: Live = {
    problem: error === undefined ? null : richTextOf(error.message, error.steps),
    view: status === undefined ? null : pageView(status, events),
    orders: commandHandler.view(events),
    events: events
      .slice(-EVENTS_SHOWN)
      .reverse()
      .map((event): EventView => {
        const { sequence, name, message: text, at } = event;
        return { sequence, time: clockTime(at, events.at(-1)?.at ?? at), name, message: text };
      }),
  };
  return `data: ${JSON.stringify(live)}\n\n`;
}

/** Returns the events of one failover, with times relative to the first. */
export function timelineOf({ events }: Seen, failover: string): readonly EventView[] {
  const own = events.filter((event) => event.failover === failover);
  const begin = own[0]?.at ?? 0;
  return own.map(({ sequence, at, name, message: text }) => {
    return { sequence, time: `+${((at - begin) / 1_000).toFixed(3)} s`, name, message: text };
  });
}

/**
 * Streams cluster events as server-sent events, starting with the stored ones. A comment every 15 s serves as a
 * keepalive for both sides. A client that stops reading is dropped, so it never blocks the daemon.
 */
import type { ServerResponse } from 'node:http';
import type { ClusterEvent } from '#src/api/types/status.ts';
import type { Cancel, Clock, Millis } from '#src/base/ports.ts';
import type { Turns } from '#src/base/time-slices.ts';
import { limitUnread } from './http-limits.ts';
import type { ReadControl } from './operations.ts';

/** The interval between keepalive comments. A client may assume that the daemon is dead after missing three. */
export const KEEPALIVE: Millis = 15_000;
/** A client that is further behind is dropped. It can resume with Last-Event-ID. */
export const MAX_UNSENT_EVENTS = 10_000;

export interface StreamDeps {
  readonly control: Pick<ReadControl, 'events' | 'onEvent'>;
  readonly clock: Clock;
  readonly inTurn: Turns;
}

export interface EventStream {
  /** Resolves when the stored events have been written. Never rejects. */
  readonly caughtUp: Promise<void>;
  end(): void;
}

/**
 * Writes events from `control` to `response` until either side closes. With `after`, stored events with a greater
 * sequence number are sent first.
 */
export function streamEvents(
  response: ServerResponse,
  { control, clock, inTurn }: StreamDeps,
  after: number | undefined,
): EventStream {
  let cancel: Cancel = () => {};
  let last = after ?? 0;
  /** All streams share these objects. An event is encoded only when its client can receive it. */
  const unsent: ClusterEvent[] = [];
  let isCatchingUp = after !== undefined;
  let isScheduled = false;

  function write(text: string): void {
    if (text === '' || response.writableEnded || response.destroyed) return;
    response.write(Buffer.from(text));
    limitUnread(response);
  }

  function send(events: readonly ClusterEvent[]): void {
    let text = '';
    for (const event of events) {
      if (event.sequence <= last) continue;
      last = event.sequence;
      text += `id: ${event.sequence}\nevent: ${event.name}\ndata: ${JSON.stringify(event)}\n\n`;
    }
    write(text);
  }

  function flush(): void {
    if (isCatchingUp || isScheduled || response.writableNeedDrain || unsent.length === 0) return;
    isScheduled = true;
    void inTurn(() => {
      isScheduled = false;
      send(unsent.splice(0));
    });
  }

  async function catchUp(sequence: number): Promise<void> {
    const stored = await control.events(sequence);
    await inTurn(() => send(stored));
    isCatchingUp = false;
    flush();
  }

  function beat(): void {
    cancel = clock.after(KEEPALIVE, () => {
      if (!response.writableNeedDrain) write(': alive\n\n');
      beat();
    });
  }

  response.writeHead(200, { 'content-type': 'text/event-stream', 'cache-control': 'no-store' });
  write(': picket events\n\n');
  const unsubscribe = control.onEvent((event) => {
    if (unsent.push(event) > MAX_UNSENT_EVENTS) response.destroy();
    else flush();
  });
  beat();
  response.on('drain', flush);
  response.on('close', () => {
    cancel();
    unsubscribe();
    unsent.length = 0;
  });
  return {
    caughtUp: after === undefined ? Promise.resolve() : catchUp(after).catch(() => void response.destroy()),
    end() {
      if (!isCatchingUp) send(unsent.splice(0));
      response.end();
    },
  };
}

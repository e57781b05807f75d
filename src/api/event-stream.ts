/**
 * Streams cluster events as server-sent events, starting with the stored ones. A comment every 15 s serves as a
 * keepalive for both sides. A client that stops reading is dropped, so it never blocks the daemon.
 */
import type { ServerResponse } from 'node:http';
import type { ClusterEvent } from '#src/api/types/status.ts';
import type { Cancel, Clock, Millis } from '#src/host/ports.ts';
import type { ReadControl } from './operations.ts';

/** The interval between keepalive comments. A client may assume that the daemon is dead after missing three. */
export const KEEPALIVE: Millis = 15_000;
/** A slow client is dropped when this many bytes are buffered. It can resume with Last-Event-ID. */
const BACKLOG_LIMIT = 4 * 1024 * 1024;

/**
 * Writes events from `control` to `response` until either side closes. With `after`, stored events with a greater
 * sequence number are sent first. The returned function ends the stream.
 */
export function streamEvents(
  response: ServerResponse,
  control: Pick<ReadControl, 'events' | 'onEvent'>,
  clock: Clock,
  after: number | undefined,
): () => void {
  let cancel: Cancel = () => {};
  let last = after ?? 0;
  const write = (text: string): void => {
    response.write(text);
    if (response.writableLength > BACKLOG_LIMIT) response.destroy();
  };
  const send = (event: ClusterEvent): void => {
    if (event.sequence <= last) return;
    last = event.sequence;
    write(`id: ${event.sequence}\nevent: ${event.name}\ndata: ${JSON.stringify(event)}\n\n`);
  };
  // Events that occur while the stored ones are being sent are queued to preserve the order.
  let early: ClusterEvent[] | undefined = after === undefined ? undefined : [];
  const catchUp = async (sequence: number): Promise<void> => {
    for (const event of await control.events(sequence)) send(event);
    for (const event of early ?? []) send(event);
    early = undefined;
  };
  const beat = (): void => {
    cancel = clock.after(KEEPALIVE, () => {
      write(': alive\n\n');
      beat();
    });
  };

  response.writeHead(200, { 'content-type': 'text/event-stream', 'cache-control': 'no-store' });
  write(': picket events\n\n');
  const unsubscribe = control.onEvent((event) => (early === undefined ? send(event) : early.push(event)));
  if (after !== undefined) catchUp(after).catch(() => response.destroy());
  beat();
  response.on('close', () => {
    cancel();
    unsubscribe();
  });
  return () => response.end();
}

/** The connected browsers. Each receives the full page state when it connects, and again after every change. */
import type { ServerResponse } from 'node:http';
import type { Clock, Millis } from '#src/base/ports.ts';
import type { Live } from '#src/views/web/model.ts';
import { richTextOf } from '#src/views/web/rich-text.ts';
import type { Verdict } from './cluster-links.ts';
import type { Watcher } from './watcher.ts';

export interface LiveStreams {
  /** Streams to `response` until either side closes it, or until `check` reports that its link is no longer valid. */
  join(response: ServerResponse, check: () => Promise<Verdict>): void;
  /** Sends the current state without polling picketd. */
  show(): void;
  size(): number;
  /** Closes all streams. */
  close(): void;
}

interface Stream {
  readonly check: () => Promise<Verdict>;
  /** While its link cannot be verified, a stream receives only the reason. */
  isSuspended: boolean;
}

/** Bytes that may be buffered for a slow browser before it is disconnected. It reconnects automatically. */
const BACKLOG_LIMIT = 4 * 1024 * 1024;
const CHECK_INTERVAL: Millis = 1_000;

/** `live` builds the current state. */
export function createLiveStreams(watcher: Watcher, live: () => Live, clock: Clock): LiveStreams {
  const open = new Map<ServerResponse, Stream>();
  let leave: (() => void) | undefined;
  let isChecking = false;

  const show = (): void => {
    if (open.size === 0) return;
    // The message is built once, so that the backlogs of all browsers share its memory.
    const data = message(live());
    for (const [response, { isSuspended }] of open) if (!isSuspended) send(response, data);
  };

  async function checkLink([response, stream]: readonly [ServerResponse, Stream]): Promise<void> {
    const verdict = await stream.check();
    if (verdict.kind === 'invalid') return void response.end();
    if (verdict.kind === 'unverified') {
      const { detail, steps } = verdict.problem;
      send(response, message({ problem: richTextOf(detail, steps), view: null, orders: [], lastEvent: 0 }));
    } else if (stream.isSuspended) send(response, message(live()));
    stream.isSuspended = verdict.kind === 'unverified';
  }

  function scheduleCheck(): void {
    if (open.size === 0 || isChecking) return;
    isChecking = true;
    clock.after(CHECK_INTERVAL, () => {
      void Promise.all([...open].map(checkLink)).then(() => {
        isChecking = false;
        scheduleCheck();
      });
    });
  }

  return {
    join(response, check) {
      // The browser may have disconnected while its link was being verified.
      if (response.destroyed) return;
      response.writeHead(200, { 'content-type': 'text/event-stream', 'cache-control': 'no-store' });
      response.write(message(live()));
      open.set(response, { check, isSuspended: false });
      scheduleCheck();
      leave ??= watcher.watch(show);
      response.on('close', () => {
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

function send(response: ServerResponse, data: Buffer): void {
  if (response.writableEnded) return;
  response.write(data);
  if (response.writableLength > BACKLOG_LIMIT) response.destroy();
}

function message(live: Live): Buffer {
  return Buffer.from(`data: ${JSON.stringify(live)}\n\n`);
}

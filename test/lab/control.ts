/** A test client for the daemon's control socket: status, events, and waits with a deadline. */

import { readFileSync } from 'node:fs';
import { get } from 'node:http';
import type { ClusterEvent, StatusDocument } from '#src/api/types/status.ts';
import { missedDeadline } from '#test/runner/deadline.ts';

/** Rejects if the daemon does not respond within 5 s. */
export function getStatus(socketPath: string): Promise<StatusDocument> {
  return new Promise((resolve, reject) => {
    const request = get({ socketPath, path: '/v1/status', timeout: 5_000 }, (response) => {
      let body = '';
      response.on('data', (data: Buffer) => {
        body += data.toString();
      });
      response.on('error', reject);
      response.on('end', () => {
        if (response.statusCode !== 200) reject(new Error(`status ${response.statusCode}: ${body}`));
        else resolve(JSON.parse(body) as StatusDocument);
      });
    });
    request.on('timeout', () => request.destroy(missedDeadline(new Error('no answer within 5 s'))));
    request.on('error', reject);
  });
}

export interface Events {
  /** All events so far, oldest first. */
  readonly seen: readonly ClusterEvent[];
  /** Resolves with the first matching event, past or future. Rejects with all events after `deadline` ms. */
  wait(what: string, fits: (event: ClusterEvent) => boolean, deadline?: number): Promise<ClusterEvent>;
  close(): void;
}

const RETRY_MS = 20;

/** The first event after the third start has the number 3 * PER_START + 1. Version 0.1.0 begins with 1 each time. */
const PER_START = 1_000_000_000;

/**
 * Follows a daemon's events from the first one. With its `state` directory, events from earlier runs are skipped. The first
 * connection is retried until the socket exists. After that, the stream ends when the daemon dies, and `seen` is kept.
 */
export function followEvents(socketPath: string, state?: string): Events {
  const seen: ClusterEvent[] = [];
  const watchers = new Set<() => void>();
  let last = 0;
  let closed = false;
  let close = (): void => {};
  const connect = (): void => {
    const request = get({ socketPath, path: `/v1/events/stream?after=${last}` }, (response) => {
      let buffer = '';
      // The daemon increments its start counter before it creates the socket.
      const start = state === undefined ? 0 : Number(readFileSync(`${state}/starts`, 'utf8')) * PER_START;
      response.setEncoding('utf8');
      response.on('data', (data: string) => {
        buffer += data;
        const blocks = buffer.split('\n\n');
        buffer = blocks.pop() ?? '';
        for (const block of blocks) {
          const text = block
            .split('\n')
            .filter((line) => line.startsWith('data:'))
            .map((line) => line.slice(5));
          if (text.length === 0) continue;
          const event = JSON.parse(text.join('\n')) as ClusterEvent;
          last = Math.max(last, event.sequence);
          if (event.sequence > start || event.sequence < PER_START) seen.push(event);
        }
        for (const watcher of watchers) watcher();
      });
      response.on('error', () => {});
    });
    request.on('error', () => {
      if (!closed && seen.length === 0) setTimeout(connect, RETRY_MS);
    });
    close = () => request.destroy();
  };
  connect();
  return {
    seen,
    wait(what, fits, deadline = 30_000) {
      return new Promise((resolve, reject) => {
        const check = (): void => {
          const event = seen.find(fits);
          if (event === undefined) return;
          finish();
          resolve(event);
        };
        const timer = setTimeout(() => {
          finish();
          const lines = seen.map(
            (event) =>
              `${event.at} ${event.name} ${event.node ?? ''} ${event.service ?? ''} ${event.message}`,
          );
          reject(
            missedDeadline(new Error(`${what}: not within ${deadline} ms; events:\n${lines.join('\n')}`)),
          );
        }, deadline);
        const finish = (): void => {
          clearTimeout(timer);
          watchers.delete(check);
        };
        watchers.add(check);
        check();
      });
    },
    close() {
      closed = true;
      close();
    },
  };
}

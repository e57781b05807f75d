/**
 * The files that persist a node's events across daemon restarts: the current file PATH, the previous file PATH.1, and
 * PATH.failovers, which holds the failover events that were retained at the last rotation.
 */
import * as v from 'valibot';
import type { ClusterEvent } from '#src/api/types/status.ts';
import { type Clock, type Files, type Millis, pause } from '#src/base/ports.ts';
import { KEPT } from './event-history.ts';

export const previousFile = (path: string): string => `${path}.1`;
export const failoverFile = (path: string): string => `${path}.failovers`;

/**
 * How many characters are parsed before yielding to the event loop. The same thread sends heartbeats, so it must not be
 * blocked for more than a few milliseconds.
 */
const SLICE = 32 * 1024;
const NO_DELAY: Millis = 0;
/** A larger sequence number indicates a corrupt file. Commands accept sequence numbers of up to 15 digits. */
const HIGHEST_SEQUENCE = 1e15;

const EVENT: v.GenericSchema = v.looseObject({
  sequence: v.pipe(v.number(), v.integer(), v.gtValue(0), v.ltValue(HIGHEST_SEQUENCE)),
  at: v.pipe(v.number(), v.finite()),
  ...v.entriesFromList(['name', 'message'], v.string()),
  ...v.entriesFromList(['node', 'service', 'failover'], v.optional(v.string())),
});
/** The start of every line. It cannot occur inside a string, where quotes are escaped. */
const LINE_PREFIX = '{"sequence":';
/** Among older events, only failover events and the missed heartbeats that preceded them are retained. */
const FAILOVER_EVENT = /"failover":|"name":"peer\./;

/**
 * Reads the events of earlier runs, oldest first and with increasing sequence numbers: older failover events, followed
 * by all recent events. Invalid lines are skipped, because a crash can truncate a line. Never rejects: an unreadable
 * file is reported to `unreadable`, and the other files are still used.
 */
export async function readEvents(
  files: Files,
  path: string,
  clock: Clock,
  unreadable: (error: unknown) => void,
): Promise<readonly ClusterEvent[]> {
  const [now, before, failovers] = await Promise.all(
    [path, previousFile(path), failoverFile(path)].map((file) =>
      files.read(file).catch((error: unknown) => {
        unreadable(error);
        return undefined;
      }),
    ),
  );
  const newestFirst: ClusterEvent[] = [];
  let read = 0;
  const take = async (bytes: Uint8Array | undefined, wanted: (event: ClusterEvent) => boolean) => {
    for (const line of linesFromEnd(bytes)) {
      read += line.length;
      if (read > SLICE) {
        read = 0;
        await pause(clock, NO_DELAY);
      }
      if (newestFirst.length >= KEPT && !FAILOVER_EVENT.test(line)) continue;
      const event = parseEvent(line);
      if (event !== undefined && wanted(event)) newestFirst.push(event);
    }
  };
  await take(now, () => true);
  await take(before, () => true);
  // Most failover events are also in the other files.
  const known = new Set(newestFirst.map(identity));
  await take(failovers, (event) => !known.has(identity(event)));
  return numbered(newestFirst.reverse());
}

/** Identifies an event without using its sequence number, because events from version 0.1.0 are renumbered. */
function identity({ at, message }: ClusterEvent): string {
  return `${at} ${message}`;
}

/** Makes the sequence numbers increase. Version 0.1.0 restarted the numbering at each daemon start. */
function numbered(events: readonly ClusterEvent[]): readonly ClusterEvent[] {
  let last = 0;
  return events.map((event) => {
    const sequence = Math.max(event.sequence, last + 1);
    last = sequence;
    return sequence === event.sequence ? event : { ...event, sequence };
  });
}

function* linesFromEnd(bytes: Uint8Array = new Uint8Array()): Generator<string> {
  const text = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  for (let end = text.length; end > 0;) {
    const start = text.lastIndexOf('\n', end - 1) + 1;
    if (start < end) yield text.toString('utf8', start, end);
    end = start - 1;
  }
}

function parseEvent(line: string): ClusterEvent | undefined {
  try {
    const found: unknown = JSON.parse(line);
    return v.is(EVENT, found) ? (found as ClusterEvent) : undefined;
  } catch {
    // If a crash truncated a line, the next run appended its first event to that line.
    const whole = line.lastIndexOf(LINE_PREFIX);
    return whole > 0 ? parseEvent(line.slice(whole)) : undefined;
  }
}

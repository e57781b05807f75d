/**
 * The files in which a node's events outlive the daemon: PATH, the one before it as PATH.1, and PATH.failovers with
 * what was remembered of failovers when the last file was begun.
 */

import type { ClusterEvent } from '#src/api/types/status.ts';
import { type Clock, type Files, type Millis, pause } from '#src/host/ports.ts';
import { KEPT } from './event-history.ts';

export const previousFile = (path: string): string => `${path}.1`;
export const failoverFile = (path: string): string => `${path}.failovers`;

/** Characters that are read in one go: a few milliseconds, as the thread that reads sends the heartbeats, too. */
const SLICE = 32 * 1024;
const AT_ONCE: Millis = 0;
/** A number beyond this is damage: commands take up to 15 digits. */
const HIGHEST_SEQUENCE = 1e15;
/** How each line begins. Within a text its quotes are escaped. */
const BEGINNING = '{"sequence":';
/** Of older events only those of failovers are remembered, and the silence before them. */
const OF_FAILOVERS = /"failover":|"name":"peer\./;

/**
 * Events that earlier runs have left, oldest first, with growing numbers: all of the last ones, and before them those of
 * failovers. What is no event is passed over: a crash may tear a line. Never rejects: a file that can't be read is
 * `unreadable`, and the others count.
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
        await pause(clock, AT_ONCE);
      }
      if (newestFirst.length >= KEPT && !OF_FAILOVERS.test(line)) continue;
      const event = parseEvent(line);
      if (event !== undefined && wanted(event)) newestFirst.push(event);
    }
  };
  await take(now, () => true);
  await take(before, () => true);
  // Most of them are in the other files as well.
  const known = new Set(newestFirst.map(identity));
  await take(failovers, (event) => !known.has(identity(event)));
  return numbered(newestFirst.reverse());
}

/** The sequence does not count: events of version 0.1.0 get another one. */
function identity({ at, message }: ClusterEvent): string {
  return `${at} ${message}`;
}

/** Version 0.1.0 began to count anew at each start. */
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
  for (let end = text.length; end > 0; ) {
    const start = text.lastIndexOf('\n', end - 1) + 1;
    if (start < end) yield text.toString('utf8', start, end);
    end = start - 1;
  }
}

function parseEvent(line: string): ClusterEvent | undefined {
  try {
    const found: unknown = JSON.parse(line);
    return isEvent(found) ? found : undefined;
  } catch {
    // After a line that a crash has torn, the next run went on where it ended.
    const whole = line.lastIndexOf(BEGINNING);
    return whole > 0 ? parseEvent(line.slice(whole)) : undefined;
  }
}

function isEvent(value: unknown): value is ClusterEvent {
  if (typeof value !== 'object' || value === null) return false;
  const { sequence, at, name, message, node, service, failover } = value as Record<string, unknown>;
  const isText = (field: unknown): boolean => typeof field === 'string';
  return (
    Number.isSafeInteger(sequence) &&
    (sequence as number) > 0 &&
    (sequence as number) < HIGHEST_SEQUENCE &&
    Number.isFinite(at) &&
    [name, message].every(isText) &&
    [node, service, failover].every((field) => field === undefined || isText(field))
  );
}

/** The last events of this node: kept in memory for the API, appended to a bounded file, logged. */

import type { ClusterEvent } from '#src/api/types/status.ts';
import { EVENTS, type EventName, type EventScope } from '#src/conditions/events/catalogue.ts';
import type { DataField } from '#src/conditions/events/fields.ts';
import { type Cancel, type Host, type Millis, pause } from '#src/host/ports.ts';
import { failoverFile, previousFile, readEvents } from './event-files.ts';
import { createEventHistory } from './event-history.ts';

export interface EventFields extends Omit<ClusterEvent, 'sequence' | 'at' | 'clockStep'> {
  readonly name: EventName;
  readonly data?: { readonly [Field in DataField]?: unknown };
}

export interface EventLog {
  emit(event: EventFields, scope?: EventScope): void;
  /** The events of this run have a higher sequence. */
  readonly earlier: number;
  /** Kept events with a higher sequence, oldest first. */
  after(sequence: number): readonly ClusterEvent[];
  /** The same with those of earlier runs, as soon as they are read; a disk that hangs is not waited for. */
  recalled(after: number): readonly ClusterEvent[] | Promise<readonly ClusterEvent[]>;
  onEvent(listener: (event: ClusterEvent, scope: EventScope) => void): () => void;
  /** Writes what is not in the file yet. Never rejects, and does not wait for a disk that hangs. */
  flush(): Promise<void>;
}

/** Delay before an event is written to the file: in a failover it would slow down every fsync of the ledger. */
const WRITE_AFTER_MS = 1_000;
/** Events that wait for the file: a disk that hangs must not fill the memory. */
const MOST_WAITING = 20_000;
/** How long anybody waits for a disk that does not answer. */
const PATIENCE: Millis = 2_000;
/**
 * Each start of the daemon counts from a number of its own. So the numbers grow before the file has been read, and where
 * it can't be read.
 */
const PER_START = 1_000_000_000;
/** The clock differs from the time that has passed by more than rounding: somebody has set it. */
const LEAST_STEP: Millis = 100;
/** Size at which a new file is begun; the old one stays beside it. */
const FILE_LIMIT_BYTES = 4 * 1024 * 1024;

export interface EventLogDeps extends Pick<Host, 'clock' | 'files' | 'log'> {
  readonly path: string;
  /** Number of this start of the daemon; absent: nothing was there before. */
  readonly start?: number;
}

/** Begins to read what earlier runs have left; nothing waits for that. */
export function createEventLog({ clock, files, log, path, start = 0 }: EventLogDeps): EventLog {
  const history = createEventHistory();
  const listeners = new Set<(event: ClusterEvent, scope: EventScope) => void>();
  let sequence = start * PER_START;
  let earlier = sequence;
  let waiting: string[] = [];
  let writing: Promise<void> | undefined;
  let due: Cancel | undefined;
  let failing = false;
  let size: number | undefined;
  let wallAhead: Millis | undefined;

  async function recall(): Promise<void> {
    const events = await readEvents(files, path, clock, (error) => {
      log.warn({ error }, 'the events of before this start can not be read from their file');
    });
    history.addEarlier(events);
    const last = events.at(-1)?.sequence ?? 0;
    // The count of starts may have been lost.
    if (last > sequence) earlier = sequence = last;
    recalling = undefined;
  }

  async function write(): Promise<void> {
    // A file that is still being read must not be renamed.
    await recalling;
    while (waiting.length > 0) {
      const text = waiting.join('');
      waiting = [];
      try {
        size ??= (await files.stat(path))?.size ?? 0;
        if (size > FILE_LIMIT_BYTES) await beginFile();
        await files.append(path, Buffer.from(text), { sync: false });
        size += text.length;
        failing = false;
      } catch (error) {
        complain(error);
        // Somebody may have removed the file.
        size = undefined;
      }
    }
  }

  /** The file before the last one goes: what it has of failovers is kept in a file of its own. */
  async function beginFile(): Promise<void> {
    const failovers = history.after(0).filter(({ failover }) => failover !== undefined);
    const text = failovers.map((event) => `${JSON.stringify(event)}\n`).join('');
    await files.writeDurably(failoverFile(path), Buffer.from(text)).catch(complain);
    await files.rename(path, previousFile(path));
    size = 0;
  }

  function complain(error: unknown): void {
    // The log has the event, too; a full disk must not stop a failover.
    if (!failing) log.warn({ error }, 'events can not be written to their file; they are in this log only');
    failing = true;
  }

  function writeAll(): Promise<void> {
    due?.();
    due = undefined;
    writing ??= write().finally(() => {
      writing = undefined;
    });
    return writing;
  }

  function clockStep(at: Millis): Millis {
    const ahead = at - clock.now();
    const step = ahead - (wallAhead ?? ahead);
    wallAhead = ahead;
    return Math.abs(step) > LEAST_STEP ? Math.round(step) : 0;
  }

  let recalling: Promise<void> | undefined = recall();

  return {
    emit(fields, scope = 'node') {
      const at = clock.wall();
      const step = clockStep(at);
      const event = { sequence: ++sequence, at, ...(step !== 0 && { clockStep: step }), ...fields };
      history.add(event);
      const { name, message, ...rest } = fields;
      if (EVENTS.get(name)?.level === 'warning') log.warn({ event: name, ...rest }, message);
      else log.info({ event: name, ...rest }, message);
      waiting.push(`${JSON.stringify(event)}\n`);
      if (waiting.length > MOST_WAITING) waiting.shift();
      due ??= clock.after(WRITE_AFTER_MS, () => void writeAll());
      for (const listener of listeners) listener(event, scope);
    },
    flush: () => Promise.race([writeAll(), pause(clock, PATIENCE)]),
    get earlier() {
      return earlier;
    },
    after: history.after,
    recalled(last) {
      if (recalling === undefined) return history.after(last);
      return Promise.race([recalling, pause(clock, PATIENCE)]).then(() => history.after(last));
    },
    onEvent(listener) {
      listeners.add(listener);
      return () => listeners.delete(listener);
    },
  };
}

/** This node's recent events. They are kept in memory for the API, appended to a size-limited file, and logged. */
import type { ClusterEvent } from '#src/api/types/status.ts';
import { type Cancel, type Host, type Millis, waitAtMost } from '#src/base/ports.ts';
import { EVENTS, type EventName, type EventScope } from '#src/conditions/events/catalog.ts';
import type { DataField } from '#src/conditions/events/fields.ts';
import { failoverFile, previousFile, readEvents } from './event-files.ts';
import { createEventHistory } from './event-history.ts';

export interface EventFields extends Omit<ClusterEvent, 'sequence' | 'at' | 'clockStep'> {
  readonly name: EventName;
  readonly data?: { readonly [Field in DataField]?: unknown };
}

export interface EventLog {
  emit(event: EventFields, scope?: EventScope): void;
  /** All events of the current daemon run have a higher sequence number than this. */
  readonly earlier: number;
  /** Returns retained events with a higher sequence number, oldest first. */
  after(sequence: number): readonly ClusterEvent[];
  /** Like `after`, but includes earlier runs once their events are loaded. Does not wait for a hung disk. */
  recalled(after: number): readonly ClusterEvent[] | Promise<readonly ClusterEvent[]>;
  onEvent(listener: (event: ClusterEvent, scope: EventScope) => void): () => void;
  /** Writes pending events to the file. Never rejects, and does not wait for a hung disk. */
  flush(): Promise<void>;
}

/** Writes are delayed because during a failover they would slow down every fsync of the ledger. */
const WRITE_AFTER_MS = 1_000;
/** Limit on unwritten events, so that a hung disk cannot exhaust memory. */
const MAX_PENDING = 20_000;
/** Maximum wait for an unresponsive disk. */
const DISK_TIMEOUT: Millis = 2_000;
/**
 * Each daemon start has its own range of sequence numbers. The numbers therefore increase even before the file has been
 * read, or if it is unreadable.
 */
const PER_START = 1_000_000_000;
/** If wall-clock time and monotonic time diverge by more than this, the clock was set. Less may be rounding. */
const MIN_CLOCK_STEP: Millis = 100;
/** Size at which the file is rotated. The previous file is kept. */
const FILE_LIMIT_BYTES = 4 * 1024 * 1024;

export interface EventLogDeps extends Pick<Host, 'clock' | 'files' | 'log'> {
  readonly path: string;
  /** The daemon's start counter; absent if there were no earlier runs. */
  readonly start?: number;
}

/** Starts loading the events of earlier runs in the background. */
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
      log.warn({ error }, 'cannot read earlier events from the event file');
    });
    history.addEarlier(events);
    const last = events.at(-1)?.sequence ?? 0;
    // If the start counter was lost, earlier events have higher numbers, so the numbering continues after them.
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
        if (size > FILE_LIMIT_BYTES) await rotate();
        await files.append(path, Buffer.from(text), { sync: false });
        size += text.length;
        failing = false;
      } catch (error) {
        logWriteError(error);
        // The file may have been removed.
        size = undefined;
      }
    }
  }

  /** Rotation discards the previous file, so failover events are first saved to a separate file. */
  async function rotate(): Promise<void> {
    const failovers = history.after(0).filter(({ failover }) => failover !== undefined);
    const text = failovers.map((event) => `${JSON.stringify(event)}\n`).join('');
    await files.writeDurably(failoverFile(path), Buffer.from(text)).catch(logWriteError);
    await files.rename(path, previousFile(path));
    size = 0;
  }

  function logWriteError(error: unknown): void {
    // The event is also in the log, and a full disk must not block a failover.
    if (!failing) log.warn({ error }, 'cannot write to the event file; events are recorded only in this log');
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
    return Math.abs(step) > MIN_CLOCK_STEP ? Math.round(step) : 0;
  }

  let recalling: Promise<void> | undefined = recall();

  return {
    emit(fields, scope = 'node') {
      const at = clock.wall();
      const step = clockStep(at);
      const event = { sequence: ++sequence, at, ...(step !== 0 && { clockStep: step }), ...fields };
      history.add(event);
      const { name, message, parts: _, ...rest } = fields;
      if (EVENTS.get(name)?.level === 'warning') log.warn({ event: name, ...rest }, message);
      else log.info({ event: name, ...rest }, message);
      waiting.push(`${JSON.stringify(event)}\n`);
      if (waiting.length > MAX_PENDING) waiting.shift();
      due ??= clock.after(WRITE_AFTER_MS, () => void writeAll());
      for (const listener of listeners) listener(event, scope);
    },
    flush: () => waitAtMost(clock, DISK_TIMEOUT, writeAll()),
    get earlier() {
      return earlier;
    },
    after: history.after,
    recalled(last) {
      if (recalling === undefined) return history.after(last);
      return waitAtMost(clock, DISK_TIMEOUT, recalling).then(() => history.after(last));
    },
    onEvent(listener) {
      listeners.add(listener);
      return () => listeners.delete(listener);
    },
  };
}

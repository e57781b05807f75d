/**
 * Writes log lines without blocking. While the destination is stalled, such as journald or a file on a hung disk, lines
 * are buffered in memory up to a limit, and further lines are dropped. Write errors never stop the program.
 */
import { fstatSync, writeFile, writeFileSync } from 'node:fs';
import { Socket } from 'node:net';

interface LogSink {
  write(line: string): void;
}

/** Receives the number of dropped lines when the destination accepts output again. */
type ReportDropped = (lines: number) => void;

const MAX_BUFFERED = 8 * 1024 * 1024;
/** The time that a flush gives the thread pool to begin a pending write. The kernel then keeps the writes in order. */
const PENDING_WRITE_MS = 100;

const flushes: (() => void)[] = [];

export function openLogSink(fd: number, report: ReportDropped): LogSink {
  const found = fstatSync(fd);
  return found.isFIFO() || found.isSocket() ? streamSink(fd, report) : fileSink(fd, report);
}

/** Writes the lines that are buffered for files and terminals. It blocks, and runs automatically on exit. */
export function flushLogs(): void {
  for (const flush of flushes) flush();
}

/** Unless the reader is stalled, each line is written before the call returns, so SIGKILL loses nothing. */
function streamSink(fd: number, report: ReportDropped): LogSink {
  const stream = new Socket({ fd, readable: false, writable: true }).unref();
  let dropped = 0;
  stream.on('error', () => {});
  stream.on('drain', () => {
    const lines = dropped;
    dropped = 0;
    if (lines > 0) report(lines);
  });
  return {
    write(line) {
      if (stream.writableLength >= MAX_BUFFERED) dropped += 1;
      else stream.write(line);
    },
  };
}

/**
 * Files have no non-blocking mode, so this uses the thread pool. Only one write is pending at a time, which keeps the
 * order and leaves the other threads to the ledger. pino's asynchronous destination is not used, because its flush
 * retries indefinitely on a full disk.
 */
function fileSink(fd: number, report: ReportDropped): LogSink {
  const queue: string[] = [];
  let buffered = 0;
  let dropped = 0;
  let state: 'idle' | 'scheduled' | 'writing' = 'idle';

  function writeQueue(): void {
    const lines = queue.splice(0);
    state = lines.length === 0 ? 'idle' : 'writing';
    if (state === 'idle') return;
    const text = lines.join('');
    writeFile(fd, text, (error) => {
      buffered -= text.length;
      if (error === null) reportDropped();
      else dropped += lines.length;
      writeQueue();
    });
  }

  function reportDropped(): void {
    const lines = dropped;
    dropped = 0;
    if (lines > 0) report(lines);
    // The report itself is dropped if the buffer is still full.
    if (dropped > 0) dropped = lines;
  }

  function flush(): void {
    if (state === 'writing') Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, PENDING_WRITE_MS);
    if (queue.length === 0) return;
    const text = queue.splice(0).join('');
    buffered -= text.length;
    try {
      writeFileSync(fd, text);
    } catch {
      // The error cannot be logged.
    }
  }

  if (flushes.push(flush) === 1) process.on('exit', flushLogs);
  return {
    write(line) {
      if (buffered >= MAX_BUFFERED) dropped += 1;
      else {
        queue.push(line);
        buffered += line.length;
      }
      if (state !== 'idle') return;
      state = 'scheduled';
      setImmediate(writeQueue);
    },
  };
}

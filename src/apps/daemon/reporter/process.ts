/**
 * Starts picket-reporter, and kills it if it hangs or leaks. A thread would not do, because V8 aborts the whole process
 * if a single allocation exceeds a thread's heap limit.
 */
import type { Host, LocalStream, Millis } from '#src/base/ports.ts';
import { createLoop } from '#src/cluster/base/monitor.ts';
import { type Culprit, PART_NAMES } from '#src/cluster/reporter/contract.ts';
import { programFile } from '#src/host/installation.ts';
import type { DaemonOptions } from '../options.ts';
import {
  type Batch,
  BUILD,
  blameFile,
  frame,
  HEAP_LIMIT_MIB,
  MEMORY_LIMIT_BYTES,
  OUT_OF_MEMORY,
  readFrames,
  socketFile,
  type ToCore,
} from './protocol.ts';

export type ProcessPorts = Pick<Host, 'clock' | 'commands' | 'files'>;

export interface ProcessHandlers {
  /** The process can take a batch. */
  ready(): void;
  receive(message: ToCore): void;
  /** Called once, and last. */
  ended(culprit: Culprit, cause: string): void;
}

export interface ReporterProcess {
  isReady(): boolean;
  /** Does nothing unless the process can take a batch. */
  send(batch: () => Batch): void;
  kill(cause: string): void;
}

/** The last line of standard error is reported as the cause, and Node.js would end it with its own version. */
const LOADER = `import(require('node:url').pathToFileURL(process.argv[1])).catch((error) => {
  console.error('cannot start', process.argv[1] + ':', String(error));
  process.exit(1);
})`;
const TICK_MS: Millis = 2_000;
/** The limits count ticks instead of time, so that a stall of the whole host is no fault of the reporter. */
const HANG_TICKS = 5;
/** For the start, and for a reporter that keeps waiting for a CPU. */
const MAX_TICKS = 30;
/** An endless loop that logs or sends requests would otherwise keep the core busy. */
const MESSAGES_PER_TICK = 2_000;

export function startProcess(
  { clock, commands, files }: ProcessPorts,
  { config, state, run }: DaemonOptions,
  handlers: ProcessHandlers,
): ReporterProcess {
  let connection: { readonly pid: string; readonly stream: LocalStream } | undefined;
  let isBusy = true;
  let isEnded = false;
  let silentTicks = 0;
  /** Samples of the total time that the reporter has waited for a CPU, taken since its last response. */
  let cpuWaits: Millis[] = [];
  let allowance = MESSAGES_PER_TICK;

  const read = async (path: string): Promise<string> =>
    new TextDecoder().decode(await files.read(path).catch(() => undefined));

  function kill(cause: string, sender?: Culprit): void {
    if (isEnded) return;
    isEnded = true;
    loop.stop();
    stop();
    connection?.stream.end();
    void read(blameFile(run)).then((text) => {
      const part = connection && PART_NAMES.find((name) => name === text.trim());
      handlers.ended(sender ?? part ?? 'reporter', cause);
    });
  }

  /** No message may crash the core. */
  function guarded(work: () => void, culprit?: Culprit): void {
    try {
      if (!isEnded) work();
    } catch (error) {
      kill(String(error), culprit);
    }
  }

  function send(batch: () => Batch): void {
    if (isBusy) return;
    isBusy = true;
    guarded(() => connection?.stream.send(frame(batch())), 'reporter');
  }

  function ready(): void {
    isBusy = false;
    silentTicks = 0;
    cpuWaits = [];
    handlers.ready();
  }

  const receive = readFrames<ToCore>((message) => {
    if (isEnded) return;
    if ((message.kind === 'request' || message.kind === 'log') && --allowance < 0)
      return kill('too many requests', message.kind === 'request' ? message.part : undefined);
    handlers.receive(message);
    if (message.kind === 'done') ready();
  });

  function connect(pid: string): void {
    if (connection !== undefined) return;
    // A closed connection is followed by an exit, which has the better explanation, or is detected as a hang.
    connection = {
      pid,
      stream: commands.dial(
        socketFile(run),
        (bytes) => guarded(() => receive(bytes)),
        () => {},
      ),
    };
    ready();
  }

  /** The reporter cannot check its own memory during an endless loop. */
  async function checkMemory(pid: string): Promise<void> {
    const kib = /^VmRSS:\s*(\d+)/m.exec(await read(`/proc/${pid}/status`))?.[1];
    if (Number(kib) * 1024 > MEMORY_LIMIT_BYTES) kill(OUT_OF_MEMORY);
  }

  async function sampleCpuWait(pid: string): Promise<void> {
    const samples = cpuWaits;
    const nanoseconds = /^\d+ (\d+)/.exec(await read(`/proc/${pid}/schedstat`))?.[1];
    if (nanoseconds !== undefined) samples.push(Number(nanoseconds) / 1e6);
  }

  function allowedTicks(): number {
    const waited = (cpuWaits.at(-1) ?? 0) - (cpuWaits[0] ?? 0);
    return connection ? Math.min(HANG_TICKS + Math.round(waited / TICK_MS), MAX_TICKS) : MAX_TICKS;
  }

  function tick(): Millis {
    allowance = MESSAGES_PER_TICK;
    if (!isBusy) send(() => ({ messages: [] }));
    else if (++silentTicks >= allowedTicks()) kill(`no response for ${(silentTicks * TICK_MS) / 1_000} s`);
    // A hung disk can block the thread pool, so the ticks do not wait for the result.
    else if (connection !== undefined)
      void Promise.all([checkMemory(connection.pid), sampleCpuWait(connection.pid)]);
    return TICK_MS;
  }

  const { NOTIFY_SOCKET: _, ...env } = process.env as Record<string, string>;
  const args = [
    ...process.execArgv,
    `--max-old-space-size=${HEAP_LIMIT_MIB}`,
    '--single-threaded-gc',
    `--eval=${LOADER}`,
    programFile('daemon/picket-reporter'),
    BUILD,
    config,
    state,
    run,
  ];
  // V8 aborts at the heap limit, and the shell around the process reports that signal as 134.
  const stop = commands.follow({ file: process.execPath, args, env }, connect, (how) =>
    kill(how.startsWith('exit code 134') ? OUT_OF_MEMORY : how),
  );
  const loop = createLoop(clock, tick, TICK_MS);
  loop.start();
  return { isReady: () => !isBusy, send, kill };
}

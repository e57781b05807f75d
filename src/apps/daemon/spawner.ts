/**
 * Creates the daemon's child processes from a separate thread. The forking thread blocks until the child has executed
 * its program, which takes long on a stalled disk or under memory pressure. Heartbeats must continue during that time.
 */
import { Worker } from 'node:worker_threads';
import { HostError, type ProcessId } from '#src/base/ports.ts';
import { programFile } from '#src/host/installation.ts';
import { reap } from '#src/host/posix-spawn.ts';
import { type Exit, MissingProgramError, type Spawn, type SpawnSpec } from '#src/host/spawn.ts';

/** Without `stdout`, the output is reported line by line. */
export type ThreadSpec = Omit<SpawnSpec, 'stdout' | 'cancel'> & { readonly stdout: number | undefined };

export type SpawnRequest = { readonly id: number } & (
  | { readonly kind: 'spawn'; readonly spec: ThreadSpec }
  | { readonly kind: 'cancel' | 'close-input' }
);

export type SpawnReport =
  /** With `mustReap`, no exit is reported, because only the main thread receives SIGCHLD. */
  | { readonly kind: 'started'; readonly process: ProcessId; readonly mustReap?: true }
  | {
      readonly kind: 'not-started';
      readonly code: string;
      readonly message: string;
      readonly missing: boolean;
    }
  | { readonly kind: 'line'; readonly text: string }
  | { readonly kind: 'exited'; readonly exit: Exit };

/**
 * The thread keeps this process running. Its errors are not handled, because the exits of its children would be lost.
 * The daemon then crashes, and the next one adopts the services.
 */
export function createSpawner(): Spawn {
  const thread = new Worker(programFile('daemon/spawn-thread'));
  const listeners = new Map<number, (report: SpawnReport) => void>();
  const send = (request: SpawnRequest): void => thread.postMessage(request);
  /** The request for each PID. */
  const unreaped = new Map<number, number>();
  let lastId = 0;

  function receive(id: number, report: SpawnReport): void {
    listeners.get(id)?.(report);
    if (report.kind === 'exited' || report.kind === 'not-started') listeners.delete(id);
    if (report.kind === 'started' && report.mustReap) collect(report.process.pid, id);
  }

  function collect(pid: number, id: number): void {
    const exit = reap(pid);
    if (exit === undefined) return void unreaped.set(pid, id);
    unreaped.delete(pid);
    receive(id, { kind: 'exited', exit });
  }

  thread.on('message', ([id, report]: [number, SpawnReport]) => receive(id, report));
  process.on('SIGCHLD', () => {
    for (const [pid, id] of unreaped) collect(pid, id);
  });

  return ({ file, args, env, input, stdout, stderr, cancel }) =>
    new Promise((resolve, reject) => {
      const id = ++lastId;
      const exit = Promise.withResolvers<Exit>();
      const closeInput = (): void => send({ id, kind: 'close-input' });
      const fd = typeof stdout === 'number' ? stdout : undefined;
      const spec = { file, args, env, stdout: fd, stderr, ...(input !== undefined && { input }) };
      send({ id, kind: 'spawn', spec });
      const withdraw = (): void => send({ id, kind: 'cancel' });
      cancel?.addEventListener('abort', withdraw);
      listeners.set(id, (report) => {
        cancel?.removeEventListener('abort', withdraw);
        if (report.kind === 'started')
          resolve({ process: report.process, exit: exit.promise, unref: () => {}, closeInput });
        else if (report.kind === 'not-started')
          reject(new (report.missing ? MissingProgramError : HostError)(report.code, report.message));
        else if (report.kind === 'exited') exit.resolve(report.exit);
        else if (typeof stdout !== 'number') stdout.lines(report.text);
      });
    });
}

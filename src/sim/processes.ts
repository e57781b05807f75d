/**
 * The processes on a simulated host. Like real ones, they outlive the daemon that started them and end on power loss.
 * Each program is a function that runs in simulated time.
 */
import type { Cancel, Command, CommandOutcome, Commands, ProcessId } from '#src/base/ports.ts';
import { HostError } from '#src/base/ports.ts';
import type { Timeline } from './clock.ts';
import type { Life } from './life.ts';
import type { StallGate } from './stall-gate.ts';

/** A program schedules work with `run.after` and ends with `run.exit`. Killing it drops its scheduled work. */
export type Program = (run: Run) => void;

export interface Run {
  readonly command: Command;
  after(delay: number, fn: () => void): void;
  exit(code: number, stdout?: string, stderr?: string): void;
  /** Registers a callback for when the program is killed. */
  onKill(fn: () => void): void;
}

export interface Processes {
  /** Starts a program; undefined when the host does not have it. */
  spawn(command: Command, ended: (outcome: CommandOutcome) => void): ProcessId | undefined;
  kill(process: ProcessId): boolean;
  alive(process: ProcessId): boolean;
  /** Terminates all processes without notifying their callers. */
  powerLost(): void;
  /** Simulates /proc: the PIDs, and the two files per process that the daemon reads. */
  list(): readonly string[];
  read(path: string): Uint8Array | undefined;
}

interface Living {
  readonly id: ProcessId;
  readonly command: Command;
  end(outcome: CommandOutcome | undefined): void;
}

/** Programs stall while `host` is stalled. */
export function createProcesses(
  timeline: Timeline,
  programs: ReadonlyMap<string, Program>,
  host?: StallGate,
): Processes {
  const pass = host === undefined ? (fn: () => void) => fn() : (fn: () => void) => host.pass(fn);
  const living = new Map<number, Living>();
  let lastPid = 1000;

  function spawn(command: Command, ended: (outcome: CommandOutcome) => void): ProcessId | undefined {
    const program = programs.get(command.file);
    if (program === undefined) return undefined;
    const id = { pid: ++lastPid, startTicks: Math.floor(timeline.now / 10) };
    const killed: (() => void)[] = [];
    let over = false;
    living.set(id.pid, {
      id,
      command,
      end(outcome) {
        over = true;
        living.delete(id.pid);
        if (outcome?.kind !== 'exited') for (const fn of killed) fn();
        if (outcome !== undefined) ended(outcome);
      },
    });
    const later = (delay: number, fn: () => void): void => {
      timeline.after(delay, () =>
        pass(() => {
          if (!over) fn();
        }),
      );
    };
    // The program starts only after the caller has received its ID.
    later(0, () =>
      program({
        command,
        after: later,
        exit: (code, stdout = '', stderr = '') =>
          living.get(id.pid)?.end({ kind: 'exited', code, stdout, stderr }),
        onKill: (fn) => killed.push(fn),
      }),
    );
    return id;
  }

  function find({ pid, startTicks }: ProcessId): Living | undefined {
    const found = living.get(pid);
    return found?.id.startTicks === startTicks ? found : undefined;
  }

  return {
    spawn,
    kill(process) {
      const found = find(process);
      found?.end({ kind: 'signalled', signal: 'SIGTERM', stdout: '', stderr: '' });
      return found !== undefined;
    },
    alive: (process) => find(process) !== undefined,
    powerLost() {
      for (const one of [...living.values()]) one.end(undefined);
    },
    list: () => [...living.keys()].map(String),
    read(path) {
      if (path === '/proc/uptime') return text(`${(timeline.now / 1_000).toFixed(2)} 0.00`);
      const match = /^\/proc\/(\d+)\/(environ|stat)$/.exec(path);
      const one = match === null ? undefined : living.get(Number(match[1]));
      if (match === null || one === undefined) return undefined;
      const { pid, startTicks } = one.id;
      if (match[2] === 'stat')
        return text(`${pid} (program) S 1 ${pid} ${pid}${' 0'.repeat(15)} ${startTicks} 0`);
      return text(
        Object.entries(one.command.env)
          .map(([key, value]) => `${key}=${value}\0`)
          .join(''),
      );
    },
  };
}

/** Runs a program that reports line by line; undefined when the host has none of that name. */
export type Follow = (file: string, line: (text: string) => void) => Cancel | undefined;

/** The Commands port of one run of the daemon over the host's programs. */
export function createCommands(
  timeline: Timeline,
  processes: Processes,
  life: Life,
  follow: Follow = () => undefined,
): Commands {
  /** Listeners must be removed, because Node keeps a signal with listeners alive along with their closures. */
  const listening = new Set<() => void>();
  life.onEnd(() => {
    for (const leave of listening) leave();
  });
  return {
    run(command, cancel) {
      const { promise, resolve } = Promise.withResolvers<CommandOutcome>();
      if (cancel?.aborted === true) return Promise.resolve({ kind: 'cancelled', stdout: '', stderr: '' });
      let over = false;
      const cancelled = (): void => stop('cancelled');
      const leave = (): void => {
        listening.delete(leave);
        cancel?.removeEventListener('abort', cancelled);
      };
      let late: Cancel = () => {};
      const end = (outcome: CommandOutcome): void => {
        over = true;
        late();
        leave();
        life.enter(() => resolve(outcome), 'input');
      };
      const id = processes.spawn(command, (outcome) => {
        if (!over) end(outcome);
      });
      if (id === undefined)
        return Promise.resolve({ kind: 'not-started', reason: 'no such program', missing: true });
      command.started?.(id);
      const stop = (kind: 'timed-out' | 'cancelled'): void => {
        if (over || life.over) return;
        end({ kind, stdout: '', stderr: '' });
        processes.kill(id);
      };
      late = timeline.after(command.timeout, () => life.enter(() => stop('timed-out')));
      cancel?.addEventListener('abort', cancelled);
      listening.add(leave);
      return promise;
    },
    follow(program, line, ended) {
      const followed = follow(program.file, (text) => life.enter(() => line(text)));
      if (followed !== undefined) return followed;
      return timeline.after(0, () => life.enter(() => ended('a simulated host cannot follow this program')));
    },
    dial(_path, _hear, ended) {
      const end = timeline.after(0, () =>
        life.enter(() => ended('a simulated host has no listening sockets')),
      );
      return { send: () => {}, end };
    },
    connect: () => Promise.resolve(new HostError('ENOSYS', 'a simulated host cannot connect to guests')),
    launch: () => Promise.reject(new HostError('ENOSYS', 'a simulated host cannot launch programs')),
    alive: (process) => processes.alive(process),
    groupAlive: (process) => processes.alive(process),
    signalGroup: (process) => processes.kill(process),
  };
}

function text(content: string): Uint8Array {
  return new TextEncoder().encode(content);
}

/** A scripted libvirt in virtual time, which records virsh calls and returns prepared replies. */
import { createVmAgent } from '#src/agents/vm/vm.ts';
import { type Clock, type Commands, type Millis, pause } from '#src/base/ports.ts';
import type { Operation } from '#src/config/agent.ts';
import type { DaemonOutcome } from '#src/libvirt/daemon-socket.ts';
import { createTimeline } from '#src/sim/clock.ts';
import { ports } from '#test/agents/fixture.ts';
import { SILENT } from '#test/host/silent-log.ts';
import { virshPorts } from '#test/libvirt/ports.ts';

/**
 * Standard output, an error, a timeout (`late`), or a slow success (`takes`). `code` is libvirt's error number, which
 * only the local libvirt reports.
 */
export type Reply =
  | string
  | { readonly error: string; readonly code?: number }
  | { readonly late: true }
  | { readonly takes: Millis };

/** Replies by virsh command or program. Each is used once, and the last repeats. Functions run at call time. */
export type Script = Readonly<Record<string, readonly (Reply | ((now: Millis, line: string) => Reply))[]>>;

export const LATE = { late: true } as const;
export const SILENCE = { error: 'failed to connect to the hypervisor' } as const;

/** The duration of one virsh call. */
const CALL_MS = 20;

function durationOf(reply: Reply, timeout: Millis): Millis {
  if (typeof reply === 'string' || 'error' in reply) return CALL_MS;
  return 'takes' in reply ? Math.min(reply.takes, timeout) : timeout;
}

export interface ScriptedLibvirt {
  readonly agent: ReturnType<typeof createVmAgent>;
  readonly operation: Operation;
  /** The arguments of each call, starting with the virsh command. */
  readonly calls: string[];
  /** Advances the clock until the promise settles. */
  during<T>(work: Promise<T>): Promise<T>;
  advance(duration: Millis): Promise<unknown>;
  now(): Millis;
}

export function scriptLibvirt(
  script: Script,
  attributes: Readonly<Record<string, string>> = {},
  fields: Partial<Operation> = {},
): ScriptedLibvirt {
  const timeline = createTimeline();
  const clock: Clock = {
    now: () => timeline.now,
    wall: () => timeline.now,
    after: (delay, fn) => timeline.after(delay, fn),
  };
  const calls: string[] = [];
  const left = new Map(Object.entries(script).map(([verb, answers]) => [verb, [...answers]]));

  async function run(
    { file, args, timeout }: Parameters<Commands['run']>[0],
    cancel?: AbortSignal,
  ): Promise<DaemonOutcome> {
    // [sh -c SCRIPT virsh] --quiet --connect URI VERB ..., or another program.
    const argv = args.includes('--connect') ? args.slice(args.indexOf('--connect') + 2) : [file, ...args];
    const [verb = ''] = argv;
    const line = argv.join(' ');
    calls.push(line);
    const answers = left.get(verb) ?? [''];
    const next = (answers.length > 1 ? answers.shift() : answers[0]) ?? '';
    const answer = typeof next === 'function' ? next(timeline.now, line) : next;
    await pause(clock, durationOf(answer, timeout), cancel);
    if (cancel?.aborted === true) return { kind: 'cancelled', stdout: '', stderr: '' };
    if (typeof answer === 'string') return { kind: 'exited', code: 0, stdout: answer, stderr: '' };
    if ('takes' in answer && answer.takes < timeout)
      return { kind: 'exited', code: 0, stdout: '', stderr: '' };
    if (!('error' in answer)) return { kind: 'timed-out', stdout: '', stderr: '' };
    const refused = { kind: 'exited', code: 1, stdout: '', stderr: `error: ${answer.error}\n` } as const;
    return answer.code === undefined ? refused : { ...refused, refusal: answer.code };
  }

  const launch: Commands['launch'] = async () => ({ pid: 0, startTicks: 0 });
  const notes = new Map<string, Uint8Array>();
  const files = {
    ...ports.files,
    makeDirectory: async () => undefined,
    writeDurably: async (path: string, data: Uint8Array) => void notes.set(path, data),
    remove: async (path: string) => void notes.delete(path),
    stat: async (path: string) =>
      notes.has(path) ? { size: 0, mode: 0o600, uid: 0, kind: 'file' as const } : undefined,
    list: async () => ['1'],
    read: async (path: string) =>
      path.startsWith('/nowhere/') ? notes.get(path) : new TextEncoder().encode('libvirtd'),
  };
  const operation: Operation = {
    resource: { type: 'vm', name: 'g', attributes: { hypervisor: 'qemu', ...attributes } },
    service: 'vm:g',
    nodeName: 'n1',
    clusterName: 'lab',
    runDirectory: '/nowhere',
    ports: { clock, files, commands: { ...ports.commands, ...virshPorts(run).commands, launch } },
    log: SILENT,
    timeout: 165_000,
    cancel: new AbortController().signal,
    started: () => {},
    ...fields,
  };
  return {
    agent: createVmAgent(),
    operation,
    calls,
    async during(work) {
      let over = false;
      const end = (): void => {
        over = true;
      };
      work.then(end, end);
      while (!over) await timeline.run(10, () => {});
      return work;
    },
    advance: (duration) => timeline.run(duration, () => {}),
    now: () => timeline.now,
  };
}

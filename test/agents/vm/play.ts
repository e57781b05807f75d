/** A libvirt of a test's making: what virsh is called with, what it answers and when, in virtual time. */
import type { Operation } from '#src/agents/agent.ts';
import { createVmAgent } from '#src/agents/vm/vm.ts';
import { type Clock, type Commands, type Millis, pause } from '#src/host/ports.ts';
import type { DaemonOutcome } from '#src/libvirt/daemon-socket.ts';
import { createTimeline } from '#src/sim/clock.ts';
import { ports } from '#test/agents/bed.ts';
import { SILENT } from '#test/host/silent-log.ts';
import { virshPorts } from '#test/libvirt/ports.ts';

/**
 * Text of stdout, an error, or (`late`) none within the time that it is given. `code`: libvirt's own number of the error, which
 * only the libvirt of this host tells.
 */
export type Reply = string | { readonly error: string; readonly code?: number } | { readonly late: true };

/** By virsh's verb, or the name of another program. Each answer is used once; the last one stays. A function is asked at the moment of the call. */
export type Script = Readonly<Record<string, readonly (Reply | ((now: Millis, line: string) => Reply))[]>>;

export const LATE = { late: true } as const;
export const SILENCE = { error: 'failed to connect to the hypervisor' } as const;

/** Of one call of virsh. */
const CALL_MS = 20;

export interface Play {
  readonly agent: ReturnType<typeof createVmAgent>;
  readonly operation: Operation;
  /** Each call's arguments, from the verb on. */
  readonly calls: string[];
  /** Lets time pass until it has settled. */
  during<T>(work: Promise<T>): Promise<T>;
  now(): Millis;
}

export function play(
  script: Script,
  attributes: Readonly<Record<string, string>> = {},
  fields: Partial<Operation> = {},
): Play {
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
    const words = args.includes('--connect') ? args.slice(args.indexOf('--connect') + 2) : [file, ...args];
    const [verb = ''] = words;
    const line = words.join(' ');
    calls.push(line);
    const answers = left.get(verb) ?? [''];
    const next = (answers.length > 1 ? answers.shift() : answers[0]) ?? '';
    const answer = typeof next === 'function' ? next(timeline.now, line) : next;
    const isLate = typeof answer === 'object' && 'late' in answer;
    await pause(clock, isLate ? timeout : CALL_MS, cancel);
    if (cancel?.aborted === true) return { kind: 'cancelled', stdout: '', stderr: '' };
    if (typeof answer === 'string') return { kind: 'exited', code: 0, stdout: answer, stderr: '' };
    if ('late' in answer) return { kind: 'timed-out', stdout: '', stderr: '' };
    const refused = { kind: 'exited', code: 1, stdout: '', stderr: `error: ${answer.error}\n` } as const;
    return answer.code === undefined ? refused : { ...refused, refusal: answer.code };
  }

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
    ports: { clock, files, commands: { ...ports.commands, ...virshPorts(run).commands } },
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
    now: () => timeline.now,
  };
}

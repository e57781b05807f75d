/**
 * Simulates the kernels' lock managers and the file systems (`simfs`) that use them, and checks their rules. A file
 * system must not continue while mounted on a node that is unknown to the others (S2) or with differing member lists
 * (S4). Continuing without replaying the journal of a dead or withdrawn node loses acknowledged writes (S6).
 */
import {
  type Cancel,
  HostError,
  type LockManager,
  type LockspaceEvent,
  type Millis,
} from '#src/base/ports.ts';
import type { Timeline } from '#src/sim/clock.ts';
import type { Life } from '#src/sim/life.ts';
import type { Program, Run } from '#src/sim/processes.ts';
import type { Dice } from '#src/sim/random.ts';
import type { ReportViolation } from '#test/simulator/rules/invariants.ts';

export const MOUNT_PROGRAM = 'sim_mount';

/**
 * From 6.19 on, a withdrawn GFS2 leaves its lockspace with a dirty journal, and the kernel can be asked to replay such
 * a journal.
 */
export type KernelVersion = '6.1' | '6.19';

export interface LockWorld {
  /** The lock manager of a host, as one run of its daemon sees it. */
  port(node: number, life: Life): LockManager;
  /** Wraps the `service` program to mount a file system before a start and unmount it after a stop. */
  program(node: number, service: Program): Program;
  /** Whether the service's start is continuing after its mount. That start was already checked when it began. */
  isContinuingStart(service: string, node: number): boolean;
  /** `done` receives whether the mount succeeded. */
  mount(node: number, name: string, done: (ok: boolean) => void): void;
  unmount(node: number, name: string, done: () => void): void;
  /** The file system that `service` has mounted there withdraws. */
  withdraw(node: number, service: string): void;
  /**
   * Takes effect at the next boot, or immediately if the node has mounted nothing yet. Returns whether the version
   * differs.
   */
  install(node: number, version: KernelVersion): boolean;
  powerLost(node: number): void;
  /** Describes a file system that is still blocked after everything has been repaired, if any. */
  wrong(): string | undefined;
}

export interface LockParts {
  readonly timeline: Timeline;
  readonly dice: Dice;
  readonly nodes: readonly number[];
  readonly report: ReportViolation;
  /** Whether a fence device has reported a false result, which excuses violations. */
  readonly excused: () => boolean;
  /** Called when a mount begins for that service. */
  readonly begins?: ((service: string, node: number) => void) | undefined;
}

interface Lockspace {
  phase: 'joining' | 'in' | 'leaving';
  runs: boolean;
  /** `settle` was called while no process was waiting, so the next wait returns immediately. */
  isAnswered?: true;
  /** The members configured in the kernel, each with its peer entry at that time. */
  members: ReadonlyMap<number, object | undefined>;
  /** The processes waiting for a join or leave. A killed mount is removed. */
  readonly waiting: Set<(ok: boolean) => void>;
}

interface Kernel {
  version: KernelVersion;
  readonly peers: Map<number, object>;
  readonly lockspaces: Map<string, Lockspace>;
  readonly events: LockspaceEvent[];
  readonly listeners: Set<(event: LockspaceEvent) => void>;
  /** Whether a program holds the lockspaces. */
  held: boolean;
}

const RETRY_MS: Millis = 200;
/** The probability that killing the daemon also kills the rest of its unit, as `systemctl kill` does. */
const KILLED_TOO = 0.25;
const CALL: readonly [Millis, Millis] = [1, 20];

export function createLockWorld({ timeline, dice, nodes, report, excused, begins }: LockParts): LockWorld {
  let mounted: string | undefined;
  const kernels = new Map(nodes.map((node) => [node, newKernel('6.1')]));
  const installed = new Map<number, KernelVersion>();
  /** The file system of each service that was started. */
  const fileSystems = new Map<string, string>();
  /** Nodes that withdrew or died with the file system mounted, and whose journals have not been replayed. */
  const journals = new Map<string, Set<number>>();
  const kernelOf = (node: number): Kernel => kernels.get(node) as Kernel;
  const dirty = (name: string): Set<number> => journals.getOrInsertComputed(name, () => new Set());

  function emit(node: number, lockspace: string, joins: boolean, withdrawn?: true): void {
    const { events, listeners } = kernelOf(node);
    const event = { lockspace, joins, number: events.length + 1, ...(withdrawn && { withdrawn }) };
    events.push(event);
    for (const listener of [...listeners]) listener(event);
  }

  function mount(node: number, name: string, done: (ok: boolean) => void): void {
    const { lockspaces, peers } = kernelOf(node);
    const known = lockspaces.get(name);
    // The kernel refuses until it has an address of its own, so agents wait for that.
    if (!peers.has(node)) {
      timeline.after(RETRY_MS, () => mount(node, name, done));
      return;
    }
    if (known !== undefined && known.phase !== 'joining') {
      done(known.phase === 'in');
      return;
    }
    const lockspace = known ?? newLockspace();
    lockspace.waiting.add(done);
    if (known !== undefined) return;
    lockspaces.set(name, lockspace);
    emit(node, name, true);
  }

  function unmount(node: number, name: string, done: () => void): void {
    const lockspace = kernelOf(node).lockspaces.get(name);
    if (lockspace === undefined || lockspace.phase === 'joining') {
      done();
      return;
    }
    lockspace.waiting.add(done);
    if (lockspace.phase === 'in') leave(node, name, lockspace);
  }

  function leave(node: number, name: string, lockspace: Lockspace, withdrawn?: true): void {
    const { held } = kernelOf(node);
    lockspace.phase = 'leaving';
    // Without a program that holds the lockspaces, the kernel sends no event and does not wait.
    if (held) emit(node, name, false, withdrawn);
    if (!held || lockspace.isAnswered) settle(node, name, 'left');
  }

  function withdraw(node: number, service: string): void {
    const { version, lockspaces } = kernelOf(node);
    const name = fileSystems.get(service) ?? '';
    const lockspace = lockspaces.get(name);
    if (version === '6.1' || lockspace?.phase !== 'in') return;
    dirty(name).add(node);
    leave(node, name, lockspace, true);
  }

  function settle(node: number, name: string, how: 'joined' | 'left' | 'refused'): void {
    const { lockspaces } = kernelOf(node);
    const lockspace = lockspaces.get(name);
    if (lockspace?.phase === 'in') lockspace.isAnswered = true;
    // A mount continues only once its lockspace has been started.
    if (
      lockspace === undefined ||
      lockspace.phase === 'in' ||
      (lockspace.phase === 'joining' && how === 'left')
    )
      return;
    const waiting = [...lockspace.waiting];
    lockspace.waiting.clear();
    const isIn = lockspace.phase === 'joining' && how === 'joined';
    if (isIn) lockspace.phase = 'in';
    else lockspaces.delete(name);
    for (const done of waiting) done(how !== 'refused');
    // The kernel rolls back a mount that was killed while waiting.
    if (isIn && waiting.length === 0) unmount(node, name, () => {});
  }

  /** Checks the members against every other node that is using the lockspace or could do so at any moment. */
  function checkMembers(node: number, name: string, members: readonly number[]): void {
    for (const [other, { lockspaces }] of kernels) {
      const there = lockspaces.get(name);
      // A leaving node has unmounted the file system and is only waiting for the other nodes to be notified.
      if (other === node || there?.phase !== 'in' || !there.runs || excused()) continue;
      if (!members.includes(other))
        report('S2', `${name} continues on node ${node} without node ${other}, which has it mounted`);
      else if (
        ![...there.members.keys()].every((id) => members.includes(id)) ||
        there.members.size !== members.length
      )
        report('S4', `${name} has different members on nodes ${node} and ${other}`);
    }
  }

  /** Replays the journals of `flagged` nodes and those the kernel considers dead. The first mount replays all. */
  function recover(node: number, name: string, gone: readonly number[], flagged: readonly number[]): void {
    const before = find(node, name).members;
    const isFirst = [...kernels.values()].every(({ lockspaces }) => lockspaces.get(name)?.phase !== 'in');
    if (isFirst) dirty(name).clear();
    for (const id of gone) if (before.get(id) !== kernelOf(node).peers.get(id)) dirty(name).delete(id);
    if (kernelOf(node).version !== '6.1') for (const id of flagged) dirty(name).delete(id);
    const lost = gone.filter((id) => dirty(name).has(id));
    if (lost.length > 0 && !excused())
      report('S6', `${name} continues on node ${node} without the journal of node ${lost.join(', ')}`);
  }

  function release(kernel: Kernel): void {
    kernel.held = false;
    for (const lockspace of kernel.lockspaces.values()) lockspace.runs = false;
  }

  function find(node: number, name: string): Lockspace {
    const found = kernelOf(node).lockspaces.get(name);
    if (found === undefined) throw new HostError('ENOENT', `there is no lockspace ${name}`);
    return found;
  }

  return {
    port(node, life) {
      const call = <T>(work: () => T): Promise<T> => {
        const { promise, resolve, reject } = Promise.withResolvers<T>();
        if (life.over) return promise;
        const kernel = kernelOf(node);
        timeline.after(dice.between(...CALL), () => {
          if (kernelOf(node) !== kernel) return;
          // A call that started before the daemon exited still completes, but its result is dropped.
          try {
            const result = work();
            life.enter(() => resolve(result), 'input');
          } catch (error) {
            life.enter(() => reject(error), 'input');
          }
        });
        return promise;
      };
      return {
        isDlmControldInUse: async () => false,
        begin: () => call(() => undefined),
        async follow(_directory, onEvent) {
          const kernel = kernelOf(node);
          const { events, listeners, held } = kernel;
          const listener = (event: LockspaceEvent): void => life.enter(() => onEvent(event), 'input');
          for (const event of events) listener(event);
          listeners.add(listener);
          kernel.held = true;
          const end: Cancel = () => void listeners.delete(listener);
          life.onEnd(() => {
            end();
            if (dice.chance(KILLED_TOO)) release(kernel);
          });
          return { held, end };
        },
        lockspaces: () =>
          call(
            () =>
              new Map(
                [...kernelOf(node).lockspaces].map(([name, { members }]) => [name, [...members.keys()]]),
              ),
          ),
        peers: () => call(() => [...kernelOf(node).peers.keys()]),
        addPeer: ({ id }) => call(() => void kernelOf(node).peers.set(id, {})),
        removePeer: (id) => call(() => void kernelOf(node).peers.delete(id)),
        stop: (name) =>
          call(() => {
            find(node, name).runs = false;
          }),
        start: (name, members, fresh, clean = []) =>
          call(() => {
            const lockspace = find(node, name);
            // The kernel ignores such a start without an error, and keeps its old members.
            if (lockspace.runs)
              return report('S4', `${name} was not stopped before its start on node ${node}`);
            const before = lockspace.members;
            const { peers } = kernelOf(node);
            const gone = [...before.keys()].filter((id) => !members.includes(id) || fresh.includes(id));
            // The kernel ignores the flag of a member that is added again.
            const flagged = gone.filter((id) => !clean.includes(id) && !members.includes(id));
            recover(node, name, gone, flagged);
            lockspace.members = new Map(members.map((id) => [id, peers.get(id)]));
            lockspace.runs = true;
            checkMembers(node, name, members);
          }),
        replaysOnLeave: async () => kernelOf(node).version !== '6.1',
        settle: (name, how) => call(() => settle(node, name, how)),
      };
    },
    program: (node, service) => (run) => {
      const [op = '', id = '', name = ''] = run.command.args;
      if (op === 'start') {
        fileSystems.set(id, name);
        begins?.(id, node);
        mountFirst(node, name, run, service);
      } else if (op !== 'stop') service(run);
      else
        service({
          ...run,
          exit(code, stdout, stderr) {
            if (code !== 0) run.exit(code, stdout, stderr);
            else unmount(node, name, () => run.exit(0));
          },
        });
    },
    isContinuingStart: (service, node) => mounted === `${service}@${node}`,
    mount,
    unmount,
    withdraw,
    install(node, version) {
      const before = installed.get(node) ?? '6.1';
      installed.set(node, version);
      if (kernelOf(node).events.length === 0) kernelOf(node).version = version;
      return before !== version;
    },
    powerLost(node) {
      for (const [name, { phase, members }] of kernelOf(node).lockspaces)
        if (phase === 'in' && members.size > 0) dirty(name).add(node);
      kernels.set(node, newKernel(installed.get(node) ?? '6.1'));
    },
    wrong() {
      for (const [node, { lockspaces }] of kernels)
        for (const [name, { phase, runs }] of lockspaces)
          if (phase !== 'in' || !runs) return `${name} is blocked on node ${node}`;
      return undefined;
    },
  };

  function mountFirst(node: number, name: string, run: Run, service: Program): void {
    let isKilled = false;
    const done = (ok: boolean): void => {
      if (isKilled) return;
      mounted = `${run.command.args[1]}@${node}`;
      if (ok) service(run);
      else run.exit(1, '', `mount: ${name}: refused by the lock manager`);
      mounted = undefined;
    };
    run.onKill(() => {
      isKilled = true;
      kernelOf(node).lockspaces.get(name)?.waiting.delete(done);
    });
    mount(node, name, done);
  }
}

function newKernel(version: KernelVersion): Kernel {
  return { version, peers: new Map(), lockspaces: new Map(), events: [], listeners: new Set(), held: false };
}

function newLockspace(): Lockspace {
  return { phase: 'joining', runs: false, members: new Map(), waiting: new Set() };
}

/**
 * The lockspaces of this node: tells the coordinator which its kernel has, who wants to join or leave, and has the kernel do what the
 * coordinator says. One order at a time, and only from the coordinator of the active view.
 */

import type { NodeContext } from '#src/cluster/base/context.ts';
import { condition } from '#src/conditions/catalog.ts';
import { picket } from '#src/conditions/picket.ts';
import { commandLine } from '#src/conditions/step.ts';
import type { Condition } from '#src/conditions/types.ts';
import {
  type Cancel,
  type Files,
  HostError,
  type LockManager,
  type LockspaceEvent,
  type Millis,
} from '#src/host/ports.ts';
import { sameEpoch } from '#src/membership/epoch.ts';
import type { Epoch, NodeId } from '#src/membership/types.ts';
import { type Answering, createLockspaceNotes, type LockspaceNotes, NO_NOTES } from './notes.ts';
import type { LockspaceAnswer, LockspaceOrder } from './orders.ts';
import type { Lockspace } from './plan.ts';

export interface LockspaceKeeperDeps extends Pick<NodeContext, 'clock' | 'log' | 'config'> {
  readonly self: NodeId;
  /** Boot id of this host. */
  readonly boot: string;
  /** Whether anything in cluster.xml needs the lock manager. */
  readonly isNeeded: () => boolean;
  readonly lockManager: LockManager;
  readonly files: Files;
  readonly runFolder: string;
  readonly epoch: () => Epoch | undefined;
  /** See StallCheck.confirmed. */
  readonly confirmed: () => Promise<void> | undefined;
  /** Called when somebody here joins or leaves. */
  readonly changed: () => void;
}

export interface LockspaceKeeper {
  /** Takes over what an earlier daemon had, once cluster.xml needs the lock manager. Never rejects. */
  follow(): Promise<void>;
  /** Obeys the coordinator. Never rejects. */
  answer(order: LockspaceOrder): Promise<LockspaceAnswer>;
  /** Whether somebody here waits to join or to leave. */
  isAwaited(): boolean;
  /** Names of the lockspaces that were started here and not left since. */
  names(): readonly string[];
  /** Whether this kernel may have any, also before that is known. */
  mayHaveAny(): boolean;
  warnings(): readonly Condition[];
  stop(): void;
}

/** Longest wait of a mount: it can't be killed, so it has to fail before whoever started it gives up. */
const JOIN_MS: Millis = 50_000;
/** Longest wait of an unmount, which can't be killed either. */
const LEAVE_MS: Millis = 10_000;
const AGAIN_MS: Millis = 5_000;
/** dlm_controld is there to stay, and each look starts programs. */
const FOREIGN_MS: Millis = 60_000;

export function createLockspaceKeeper(deps: LockspaceKeeperDeps): LockspaceKeeper {
  const { lockManager, clock, log } = deps;
  const file = createLockspaceNotes(deps.files, `${deps.runFolder}/lockspaces.json`, deps.boot);
  /** The last event of each lockspace. */
  const events = new Map<string, LockspaceEvent>();
  /** Withdrawals that are not in the notes yet. */
  const unnoted = new Set<string>();
  /** Lockspaces that the kernel may have started although the notes lack them. It would silently ignore another start without a stop. */
  const halfStarted = new Set<string>();
  let notes: LockspaceNotes = NO_NOTES;
  /** Whether it is known what an earlier daemon noted, or that nothing here is Picket's. */
  let isRead = false;
  let hasNoNotes = false;
  let problem: string | undefined;
  /** `again`: it did not work, and is tried again later. */
  let state: 'off' | 'begins' | 'on' | 'again' | 'over' = 'off';
  /** Whether dlm_controld leads the lock manager: what it has there is not Picket's. */
  let isForeign = false;
  let unfollow: Cancel = () => {};
  let last: Promise<unknown> = Promise.resolve();

  /** Runs one after the other: the kernel and the notes have to agree when the next one looks. */
  function inTurn<T>(work: () => Promise<T>): Promise<T> {
    const done = last.then(work);
    last = done.catch(() => undefined);
    return done;
  }

  /** Also ends whoever else uses the lock manager, in the order in which the host shuts down. */
  function reboot(): string {
    const own = deps.config().nodes.find(({ id }) => id === deps.self);
    return commandLine(picket('reboot', own?.name ?? String(deps.self)));
  }

  async function note(change: Partial<LockspaceNotes>): Promise<void> {
    const next = { ...notes, withdrawn: withdrawn(), ...change };
    const added = [...unnoted];
    await file.write(next);
    notes = next;
    for (const name of added) unnoted.delete(name);
  }

  function withdrawn(): readonly string[] {
    return [...new Set([...notes.withdrawn, ...unnoted])];
  }

  /** Names of the lockspaces in which other nodes may still count this node as a member. */
  function names(): readonly string[] {
    return [...new Set([...Object.keys(notes.started), ...withdrawn()])];
  }

  /**
   * While no program holds the lockspaces, the kernel leaves one without an event. On a kernel where a withdrawal leaves the
   * lockspace, that may have been one.
   */
  async function noteVanished(found: ReadonlyMap<string, unknown>): Promise<void> {
    for (const name of Object.keys(notes.started)) {
      if (found.has(name) || phaseOf(name) === 'leaving') continue;
      if (await lockManager.replaysOnLeave(name)) unnoted.add(name);
      const { [name]: _, ...started } = notes.started;
      await note({ started });
    }
  }

  function phaseOf(lockspace: string): Lockspace['phase'] {
    if (withdrawn().includes(lockspace)) return 'withdrawn';
    const event = events.get(lockspace);
    if (event === undefined || !isPending(event)) return 'in';
    return event.joins ? 'joining' : 'leaving';
  }

  async function begin(): Promise<void> {
    const known = await file.read();
    hasNoNotes = known === undefined;
    const [peers, lockspaces] = [await lockManager.peers(), await lockManager.lockspaces()];
    const isUsed = peers.length > 0 || [...lockspaces.values()].some((told) => told.length > 0);
    isForeign = await lockManager.isLedByOthers();
    if (isForeign) isRead = true;
    if (isForeign || (known === undefined && isUsed))
      throw new HostError(
        'EBUSY',
        `the lock manager is in use already, and not by Picket: systemctl disable dlm corosync, then ${reboot()}`,
      );
    notes = known ?? NO_NOTES;
    isRead = true;
    await lockManager.begin(deps.config().name);
    if (notes.answering !== undefined) await tellKernel(notes.answering);
    await noteVanished(lockspaces);
    for (const [name, members] of lockspaces) if (members.length > 0) halfStarted.add(name);
    const isUnclear = notes.taking === true;
    await note({ taking: true });
    // Who began to join before anybody listened is not told of.
    const early = [...lockspaces].flatMap(([lockspace, told]) => (told.length === 0 ? [lockspace] : []));
    const { held, end } = await lockManager.follow(deps.runFolder, told, (how) => {
      log.warn(
        { reason: how },
        'the program that holds the lockspaces has ended: they stand still until they are started anew',
      );
      again();
    });
    unfollow = end;
    const started = held && !isUnclear ? notes.started : allStopped(notes.started);
    await note({ started, taking: false });
    // Until the kernel has an address of its own, it refuses every mount.
    await introduce(deps.self, deps.boot);
    for (const lockspace of early) if (!events.has(lockspace)) told({ lockspace, joins: true, number: 1 });
  }

  function again(): void {
    unfollow();
    if (state === 'over') return;
    state = 'again';
    clock.after(isForeign ? FOREIGN_MS : AGAIN_MS, () => {
      if (state === 'again') state = 'off';
      void follow();
    });
  }

  async function follow(): Promise<void> {
    if (state !== 'off' || !deps.isNeeded()) return;
    state = 'begins';
    try {
      await inTurn(begin);
      problem = undefined;
      if (state === 'begins') state = 'on';
      deps.changed();
    } catch (error) {
      if (!(error instanceof HostError)) throw error;
      problem = error.message;
      again();
    }
  }

  function told(event: LockspaceEvent): void {
    events.set(event.lockspace, event);
    if (!isPending(event)) return;
    if (event.withdrawn) unnoted.add(event.lockspace);
    deps.changed();
    clock.after(event.joins ? JOIN_MS : LEAVE_MS, () => void inTurn(() => giveUp(event)).catch(complain));
  }

  function isPending({ lockspace, number }: LockspaceEvent): boolean {
    return number > (notes.settled[lockspace] ?? 0);
  }

  /** Nobody leads the lockspace. Who wants to leave it has no lock there any more, and needs nobody's consent; a withdrawal stays in the notes. */
  async function giveUp(event: LockspaceEvent): Promise<void> {
    const { lockspace, joins } = event;
    if (state === 'over' || events.get(lockspace) !== event || !isPending(event)) return;
    if (!joins) return settle(lockspace, 'left');
    log.warn({ lockspace }, 'the lockspace can not be joined in time: its mount fails');
    await settle(lockspace, 'refused');
  }

  /** Noted first: a node that had joined, and was taken for one that joins, would lose its locks on the others. */
  async function settle(lockspace: string, how: Answering['how']): Promise<void> {
    const event = events.get(lockspace);
    // An unmount that has waited too long is over by itself, and a mount may have begun before the order for the unmount is here.
    if (event === undefined || !isPending(event) || event.joins === (how === 'left')) return;
    const answering = { lockspace, how };
    await note({ settled: { ...notes.settled, [lockspace]: event.number }, answering });
    await tellKernel(answering);
  }

  /**
   * The next daemon repeats an answer that may be missing, without which a mount waits for ever. One that is given twice counts for the
   * next wait, too: that is an unmount, which needs nobody's consent.
   */
  async function tellKernel({ lockspace, how }: Answering): Promise<void> {
    await lockManager.settle(lockspace, how);
    const { [lockspace]: _, ...others } = notes.started;
    await note({ answering: undefined, ...(how !== 'joined' && { started: others }) });
  }

  async function look(): Promise<readonly Lockspace[]> {
    const found = await lockManager.lockspaces();
    await noteVanished(found);
    const replaying = new Set<string>();
    for (const name of found.keys()) if (await lockManager.replaysOnLeave(name)) replaying.add(name);
    return [...new Set([...found.keys(), ...withdrawn()])].flatMap((name): readonly Lockspace[] => {
      // A withdrawal hides a new mount: the kernels replay nothing for a member that is removed and added in the same start.
      const phase = phaseOf(name);
      if (phase === 'joining' || phase === 'withdrawn')
        return [{ name, phase, round: undefined, members: [], stopped: false }];
      const started = notes.started[name];
      if (started !== undefined)
        return [{ name, phase, ...started, replays: replaying.has(name), clean: phase === 'leaving' }];
      // Somebody has just begun to join, and is about to say so.
      if (found.get(name)?.length === 0) return [];
      throw new HostError('ENOENT', `nobody knows who else has the lockspace ${name}: ${reboot()}`);
    });
  }

  async function stop({ lockspaces, boots }: Extract<LockspaceOrder, { step: 'stop' }>): Promise<void> {
    const had = lockspaces.filter((name) => notes.started[name] !== undefined);
    const stopped = had.map((name) => [name, { ...notes.started[name], stopped: true }] as const);
    await note({
      started: { ...notes.started, ...Object.fromEntries(stopped) } as LockspaceNotes['started'],
    });
    const mayRun = (name: string): boolean =>
      had.includes(name) || (halfStarted.has(name) && phaseOf(name) === 'joining');
    await Promise.all(lockspaces.filter(mayRun).map((name) => lockManager.stop(name)));
    // Before any of them goes on: a kernel refuses a node that it does not know, and is asked again 5 s later.
    for (const [id, boot] of boots) await introduce(id, boot);
  }

  async function start(order: Extract<LockspaceOrder, { step: 'start' }>): Promise<void> {
    const { round, off } = order;
    for (const id of off) await forget(id);
    for (const { name, members, fresh, left, clean = [] } of order.lockspaces) {
      if (left.includes(deps.self)) await leave(name);
      else if (members.includes(deps.self)) {
        if (phaseOf(name) === 'withdrawn') throw new HostError('EBUSY', `GFS2 has withdrawn from ${name}`);
        halfStarted.add(name);
        await lockManager.start(name, members, fresh, clean);
        await note({ started: { ...notes.started, [name]: { round, members, stopped: false } } });
        halfStarted.delete(name);
        if (fresh.includes(deps.self)) await settle(name, 'joined');
      }
    }
  }

  async function leave(name: string): Promise<void> {
    await settle(name, 'left');
    if (phaseOf(name) === 'withdrawn')
      await note({ withdrawn: withdrawn().filter((other) => other !== name) });
  }

  async function forget(id: NodeId): Promise<void> {
    if (notes.peers[id] === undefined && !(await lockManager.peers()).includes(id)) return;
    const { [id]: _, ...peers } = notes.peers;
    await note({ peers });
    await lockManager.removePeer(id);
  }

  /** A node that has booted since is a new one: what it had before has to be recovered. */
  async function introduce(id: NodeId, boot: string): Promise<void> {
    if (notes.peers[id] === boot) return;
    const node = deps.config().nodes.find((one) => one.id === id);
    const address = node?.addresses[0]?.ip;
    if (address === undefined) throw new HostError('ENOENT', `node ${id} has no address in cluster.xml`);
    await forget(id);
    await lockManager.addPeer({ id, address, own: id === deps.self });
    await note({ peers: { ...notes.peers, [id]: boot } });
  }

  async function obey(order: LockspaceOrder): Promise<LockspaceAnswer> {
    // Also what has waited here for its turn: another coordinator may have decided since.
    await deps.confirmed();
    if (!sameEpoch(deps.epoch(), order.epoch)) return { problem: 'that view is over' };
    if (state === 'off') return { lockspaces: [] };
    if (state !== 'on') return without();
    if (order.step === 'stop') await stop(order);
    if (order.step === 'start') await start(order);
    return { lockspaces: await look() };
  }

  /** Answer of a node whose lock manager Picket does not lead, or not yet. */
  async function without(): Promise<LockspaceAnswer> {
    // After a withdrawal, only the notes show that other nodes must still wait for this one.
    const isNoted = isRead ? names().length > 0 : !hasNoNotes;
    if (!isNoted && (await lockManager.lockspaces()).size === 0) return { lockspaces: [] };
    return {
      problem: problem ?? 'it is about to take its lockspaces over',
      ...(isForeign && { foreign: true }),
    };
  }

  function complain(error: unknown): void {
    if (!(error instanceof HostError)) throw error;
    log.warn({ error: error.message }, "the kernel's lock manager does not do what it is told");
  }

  return {
    follow,
    answer: (order) =>
      inTurn(() => obey(order)).catch((error: unknown) => {
        if (!(error instanceof HostError)) throw error;
        return { problem: error.message };
      }),
    isAwaited: () => state === 'on' && ([...events.values()].some(isPending) || withdrawn().length > 0),
    names,
    mayHaveAny: () => (isRead ? names().length > 0 : deps.isNeeded()),
    warnings: () =>
      problem === undefined ? [] : [condition('lockspace.manager-failed', { cause: problem })],
    stop() {
      state = 'over';
      unfollow();
    },
  };
}

function allStopped(started: LockspaceNotes['started']): LockspaceNotes['started'] {
  return Object.fromEntries(Object.entries(started).map(([name, one]) => [name, { ...one, stopped: true }]));
}

/**
 * Manages the lockspaces of this node. It reports the kernel's lockspaces and pending joins and leaves to the
 * coordinator, and executes commands one at a time, accepting them only from the coordinator of the active view.
 */
import {
  type Cancel,
  type Files,
  HostError,
  type LockManager,
  type LockspaceEvent,
  type Millis,
} from '#src/base/ports.ts';
import { createQueue } from '#src/base/queue.ts';
import type { Lockspace, LockspaceAnswer, LockspaceOrder } from '#src/cluster/base/call-schemas.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { condition } from '#src/conditions/catalog.ts';
import { picket } from '#src/conditions/picket.ts';
import { commandLine } from '#src/conditions/step.ts';
import type { Condition } from '#src/conditions/types.ts';
import { sameEpoch } from '#src/membership/epoch.ts';
import type { NodeId } from '#src/membership/types.ts';
import { type Answering, type LockspaceNotes, NO_NOTES, readNotes, writeNotes } from './notes.ts';

export interface LockspaceKeeperDeps
  extends Pick<NodeContext, 'clock' | 'log' | 'config' | 'self' | 'boot' | 'epoch'> {
  /** Whether anything in cluster.xml needs the lock manager. */
  readonly isNeeded: () => boolean;
  readonly lockManager: LockManager;
  readonly files: Files;
  readonly runDirectory: string;
  /** See StallCheck.confirmed. */
  readonly confirmed: () => Promise<void> | undefined;
  /** Called when a local mount or unmount needs to join or leave a lockspace. */
  readonly changed: () => void;
}

export interface LockspaceKeeper {
  /** Takes over the state of an earlier daemon, as soon as cluster.xml needs the lock manager. Never rejects. */
  follow(): Promise<void>;
  /** Executes a command from the coordinator. Never rejects. */
  answer(order: LockspaceOrder): Promise<LockspaceAnswer>;
  /** Whether a local join or leave is pending. */
  isAwaited(): boolean;
  /** The names of the lockspaces that were started here and have not been left since. */
  names(): readonly string[];
  /** Whether this kernel may have a lockspace, including while that is still unknown. */
  mayHaveAny(): boolean;
  warnings(): readonly Condition[];
  stop(): void;
}

/** The timeout for a mount. A mount cannot be killed, so it must fail before its caller gives up. */
const JOIN_MS: Millis = 50_000;
/** The timeout for an unmount, which cannot be killed either. */
const LEAVE_MS: Millis = 10_000;
const RETRY_MS: Millis = 5_000;
/** A long interval, because dlm_controld is unlikely to go away and each check starts programs. */
const FOREIGN_MS: Millis = 60_000;

export function createLockspaceKeeper(deps: LockspaceKeeperDeps): LockspaceKeeper {
  const { lockManager, clock, log } = deps;
  const path = `${deps.runDirectory}/lockspaces.json`;
  /** The last event of each lockspace. */
  const events = new Map<string, LockspaceEvent>();
  /** Lockspaces from which GFS2 has withdrawn, and which the notes (notes.ts) do not list as withdrawn yet. */
  const unnoted = new Set<string>();
  /**
   * Lockspaces that the kernel may have started although the notes do not list them. They must be stopped before the
   * next start, because the kernel silently ignores a second start.
   */
  const halfStarted = new Set<string>();
  let notes: LockspaceNotes = NO_NOTES;
  /** Whether the earlier daemon's notes have been read, or another program is known to control the lock manager. */
  let isRead = false;
  let hasNoNotes = false;
  let problem: string | undefined;
  /** `again` means that initialization failed and will be retried. */
  let state: 'off' | 'begins' | 'on' | 'again' | 'over' = 'off';
  /** Whether dlm_controld controls the lock manager, in which case its lockspaces are not Picket's. */
  let isForeign = false;
  let unfollow: Cancel = () => {};
  /** Serializes the work, because the kernel and the notes must agree before the next operation reads them. */
  const enqueue = createQueue();

  /** The suggested reboot also stops any other user of the lock manager, in the host's normal shutdown order. */
  function reboot(): string {
    const own = deps.config().nodes.find(({ id }) => id === deps.self);
    return commandLine(picket('reboot', own?.name ?? String(deps.self)));
  }

  async function note(change: Partial<LockspaceNotes>): Promise<void> {
    const next = { ...notes, withdrawn: withdrawn(), ...change };
    const added = [...unnoted];
    await writeNotes(deps.files, path, { ...next, boot: deps.boot });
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
   * Records the lockspaces that have disappeared from the kernel. While no process holds the lockspaces open, the
   * kernel leaves them without sending an event. On a kernel that also leaves a lockspace when GFS2 withdraws, the two
   * cases look the same, so the lockspace must be treated as withdrawn.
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
    const known = await readNotes(deps.files, path, deps.boot);
    hasNoNotes = known === undefined;
    const [peers, lockspaces] = [await lockManager.peers(), await lockManager.lockspaces()];
    const isUsed = peers.length > 0 || [...lockspaces.values()].some((members) => members.length > 0);
    isForeign = await lockManager.isDlmControldInUse();
    if (isForeign) isRead = true;
    if (isForeign || (known === undefined && isUsed))
      throw new HostError(
        'EBUSY',
        `the lock manager is already in use by another program. Run systemctl disable dlm corosync, then ${reboot()}`,
      );
    notes = known ?? NO_NOTES;
    isRead = true;
    await lockManager.begin(deps.config().name);
    if (notes.answering !== undefined) await answerKernel(notes.answering);
    await noteVanished(lockspaces);
    for (const [name, members] of lockspaces) if (members.length > 0) halfStarted.add(name);
    const isUnclear = notes.taking === true;
    await note({ taking: true });
    // There is no event for a join that began before the listener started.
    const early = [...lockspaces].flatMap(([lockspace, members]) =>
      members.length === 0 ? [lockspace] : [],
    );
    const { held, end } = await lockManager.follow(deps.runDirectory, onEvent, (how) => {
      log.warn(
        { reason: how },
        'the process that holds the lockspaces has exited; they are blocked until they are restarted',
      );
      retryLater();
    });
    unfollow = end;
    const started = held && !isUnclear ? notes.started : allStopped(notes.started);
    await note({ started, taking: false });
    // The kernel refuses every mount until it has its own address.
    await introduce(deps.self, deps.boot);
    for (const lockspace of early) if (!events.has(lockspace)) onEvent({ lockspace, joins: true, number: 1 });
  }

  function retryLater(): void {
    unfollow();
    if (state === 'over') return;
    state = 'again';
    clock.after(isForeign ? FOREIGN_MS : RETRY_MS, () => {
      if (state === 'again') state = 'off';
      void follow();
    });
  }

  async function follow(): Promise<void> {
    if (state !== 'off' || !deps.isNeeded()) return;
    state = 'begins';
    try {
      await enqueue(begin);
      problem = undefined;
      if (state === 'begins') state = 'on';
      deps.changed();
    } catch (error) {
      if (!(error instanceof HostError)) throw error;
      problem = error.message;
      retryLater();
    }
  }

  function onEvent(event: LockspaceEvent): void {
    events.set(event.lockspace, event);
    if (!isPending(event)) return;
    if (event.withdrawn) unnoted.add(event.lockspace);
    deps.changed();
    clock.after(event.joins ? JOIN_MS : LEAVE_MS, () => void enqueue(() => giveUp(event)).catch(logFailure));
  }

  function isPending({ lockspace, number }: LockspaceEvent): boolean {
    return number > (notes.settled[lockspace] ?? 0);
  }

  /**
   * Handles a join or leave that has timed out. A join is refused. A leave proceeds without the coordinator, because
   * the node holds no locks. A withdrawal stays in the notes.
   */
  async function giveUp(event: LockspaceEvent): Promise<void> {
    const { lockspace, joins } = event;
    if (state === 'over' || events.get(lockspace) !== event || !isPending(event)) return;
    if (!joins) return settle(lockspace, 'left');
    log.warn({ lockspace }, 'timed out joining the lockspace; the mount will fail');
    await settle(lockspace, 'refused');
  }

  /**
   * Answers the kernel's pending join or leave. The note is written first: if a node that has joined were later
   * mistaken for one that is still joining, the other nodes would discard its locks.
   */
  async function settle(lockspace: string, how: Answering['how']): Promise<void> {
    const event = events.get(lockspace);
    // An unmount may have timed out, and a new mount may have begun before the command for the unmount arrives.
    if (event === undefined || !isPending(event) || event.joins === (how === 'left')) return;
    const answering = { lockspace, how };
    await note({ settled: { ...notes.settled, [lockspace]: event.number }, answering });
    await answerKernel(answering);
  }

  /**
   * Sends the answer to the kernel. The next daemon repeats an answer that may have been lost, because a mount would
   * otherwise wait forever. A duplicate answer also ends the kernel's next wait. That is harmless, because the next
   * wait is for an unmount, which may proceed without the coordinator.
   */
  async function answerKernel({ lockspace, how }: Answering): Promise<void> {
    await lockManager.settle(lockspace, how);
    const { [lockspace]: _, ...others } = notes.started;
    await note({ answering: undefined, ...(how !== 'joined' && { started: others }) });
  }

  async function inspect(): Promise<readonly Lockspace[]> {
    const found = await lockManager.lockspaces();
    await noteVanished(found);
    const replaying = new Set<string>();
    for (const name of found.keys()) if (await lockManager.replaysOnLeave(name)) replaying.add(name);
    return [...new Set([...found.keys(), ...withdrawn()])].flatMap((name): readonly Lockspace[] => {
      // A withdrawn lockspace is reported as withdrawn even if it is being mounted again, because no journal is
      // replayed for a member that is removed and added in the same start.
      const phase = phaseOf(name);
      if (phase === 'joining' || phase === 'withdrawn')
        return [{ name, phase, round: undefined, members: [], stopped: false }];
      const started = notes.started[name];
      if (started !== undefined)
        return [{ name, phase, ...started, replays: replaying.has(name), clean: phase === 'leaving' }];
      // A join has just begun, and its event is about to arrive.
      if (found.get(name)?.length === 0) return [];
      throw new HostError('ENOENT', `the other members of lockspace ${name} are unknown. Run: ${reboot()}`);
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
    // This must precede any start, because a kernel rejects an unknown node, which then retries only after 5 s.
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

  /** A node that has rebooted is added as a new peer, so that its earlier state is recovered. */
  async function introduce(id: NodeId, boot: string): Promise<void> {
    if (notes.peers[id] === boot) return;
    const node = deps.config().nodes.find((one) => one.id === id);
    const address = node?.addresses[0]?.ip;
    if (address === undefined) throw new HostError('ENOENT', `node ${id} has no address in cluster.xml`);
    await forget(id);
    await lockManager.addPeer({ id, address, own: id === deps.self });
    await note({ peers: { ...notes.peers, [id]: boot } });
  }

  async function execute(order: LockspaceOrder): Promise<LockspaceAnswer> {
    // The check is repeated after the wait in the queue, because another coordinator may have taken over.
    await deps.confirmed();
    if (!sameEpoch(deps.epoch(), order.epoch)) return { problem: 'that view has ended' };
    if (state === 'off') return { lockspaces: [] };
    if (state !== 'on') return inactiveAnswer();
    if (order.step === 'stop') await stop(order);
    if (order.step === 'start') await start(order);
    return { lockspaces: await inspect() };
  }

  /** The reply of a node whose lock manager is not, or not yet, under Picket's control. */
  async function inactiveAnswer(): Promise<LockspaceAnswer> {
    // After a withdrawal, only the notes show that other nodes must still wait for this one.
    const isNoted = isRead ? names().length > 0 : !hasNoNotes;
    if (!isNoted && (await lockManager.lockspaces()).size === 0) return { lockspaces: [] };
    return {
      problem: problem ?? 'it has not taken over its lockspaces yet',
      ...(isForeign && { foreign: true }),
    };
  }

  function logFailure(error: unknown): void {
    if (!(error instanceof HostError)) throw error;
    log.warn({ error: error.message }, "the kernel's lock manager failed to execute a command");
  }

  return {
    follow,
    answer: (order) =>
      enqueue(() => execute(order)).catch((error: unknown) => {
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

/**
 * Simulated guests, which are services of type `simguest` that support live migration. As with libvirt, a migration
 * continues between the hosts independently of its caller. An incomplete copy on the target disappears a few seconds
 * after its source is lost. A complete copy remains, even if the source never gets the confirmation and resumes.
 */

import type { Activity } from './activity.ts';
import type { Timeline } from './clock.ts';
import type { Run } from './processes.ts';
import type { Dice } from './random.ts';

/**
 * The behavior of an operation. `post-copy`: the guest resumes on the target before all of its memory has arrived.
 * `no-cancel`: as under Xen, the migration is slow and cannot be canceled, and neither host reports the guest's state.
 * `torn`: the target receives the whole guest, but its reply is lost, so the source resumes.
 * `withdrawn` (monitor only): the kernel has withdrawn the file system, and only a host reset recovers it.
 */
export type Manner =
  'ok' | 'fail' | 'hang' | 'slow' | 'post-copy' | 'no-cancel' | 'torn' | 'withdrawn' | 'locked';

/** A host as a migration sees it. */
export interface GuestHost {
  readonly id: number;
  readonly name: string;
  readonly powered: boolean;
  /** Whether the whole host is stalled. */
  readonly paused: boolean;
}

export interface GuestParts {
  readonly timeline: Timeline;
  readonly dice: Dice;
  readonly activity: Activity;
  readonly hosts: () => readonly GuestHost[];
  /** Whether one host reaches the other now. */
  readonly reaches: (from: number, to: number) => boolean;
  /** Starts the guest on the target, regardless of its state on the source. */
  readonly runOn: (guest: Guest, to: number) => void;
  /** Stops the guest on its node. */
  readonly die: (guest: Guest) => void;
  /** Whether the disks of a guest can be written on that node. */
  readonly hasDisks: (service: string, node: number) => boolean;
  /** Whether the I/O of one of these disks is suspended. */
  readonly isSuspended: (service: string, node: number) => boolean;
  readonly witness: GuestWitness;
}

export interface GuestWitness {
  /** The guest runs on the target from now on. */
  switched?(service: string, from: number, to: number): void;
  /** The migration lost one of its hosts, or the network between them. */
  torn?(service: string): void;
}

export interface Guests {
  /** A copy of the guest is on the node but does not run: it is being migrated there, or was left behind. */
  hasCopy(service: string, node: number): boolean;
  /** Nodes on which a complete copy waits to be resumed. */
  waitingOn(service: string): readonly number[];
  isOnItsWay(service: string): boolean;
  /** Whether the guest is locked by a migration to or from the node that cannot be canceled. */
  isBusy(service: string, node: number): boolean;
  /** The guest runs elsewhere, and needs the memory that is still on this node. */
  isNeeded(service: string, node: number): boolean;
  /** Why the guest's migration from the node cannot be canceled, if it cannot. */
  cancelObjection(service: string, node: number): string | undefined;
  /** The guest's last migration from the node succeeded, and the node has not booted since. */
  hasLeft(service: string, node: number): boolean;
  /** With `paused`, the guest waits on the target until it is resumed. */
  migrate(run: Run, guest: Guest, target: string, manner: Manner, paused: boolean): void;
  /** Starts or ends the process on the target that resumes the guest without a daemon (agents/vm/handover-guard.ts). */
  setGuard(service: string, node: number, isRunning: boolean): void;
  /** Resumes a complete copy on that node, if there is one. */
  resume(service: string, node: number): void;
  /** Aborts the migration from the guest's node. */
  abort(run: Run, guest: Guest): void;
  /** Removes the guest, including any copy, from that node. */
  ended(service: string, node: number): void;
  powerLost(node: number): void;
}

/** A resource of a service, on a node. */
export interface Guest {
  readonly service: string;
  readonly resource: string;
  readonly node: number;
}

interface Job {
  readonly guest: Guest;
  readonly to: number;
  readonly manner: Manner;
  readonly paused: boolean;
  /** Completes the command that started the migration, if it is still running. */
  readonly exit: (code: number, message: string) => void;
  over: boolean;
  /** The guest has switched to post-copy. Its memory is on both hosts, so losing either one loses the guest. */
  split: boolean;
}

/** A guest on a node that does not execute it. */
interface Copy {
  /** The source of the copy, set once all memory has arrived. */
  readonly of?: Guest;
  /** The source has run since, so this memory no longer matches the disks. */
  readonly stale?: boolean;
}

const SHORTEST_MS = 300;
const LONGEST_MS = 4_000;
const SLOW_MS = 8_000;
/** Longer than the caller's timeout. */
const NO_CANCEL_MS = 45_000;
/** The time from the switch to post-copy until all memory has arrived. */
const FOLLOWS_MS = 45_000;
/** How long a copy outlives its source (measured with libvirt). */
const ORPHAN_MS = 6_700;
/** The time until a source detects that its target is gone. */
const KEEPALIVE_MS = 1_000;
const STALL_POLL_MS = 200;
/** The time that the guard leaves to the daemons, and the interval of its attempts. */
const GUARD_MS = 2_000;
/** The time that the guard leaves to the daemons before it destroys a stale copy. */
const DISCARD_MS = 20_000;
/** The probability that a cut happens during the switchover, so that the source is unaware of a complete target. */
const SPLIT_SWITCH = 0.5;

export function createGuests(parts: GuestParts): Guests {
  const { timeline, dice, activity, witness } = parts;
  const jobs = new Map<string, Job>();
  const copies = new Map<string, Copy>();
  const left = new Set<string>();
  const guards = new Set<string>();
  const keyOf = (service: string, node: number): string => `${service}@${node}`;

  function host(id: number): GuestHost | undefined {
    return parts.hosts().find((one) => one.id === id);
  }

  function end(job: Job, code: number, message: string): void {
    job.over = true;
    jobs.delete(job.guest.service);
    job.exit(code, message);
  }

  function runOn(guest: Guest, to: number): void {
    copies.delete(keyOf(guest.service, to));
    parts.runOn(guest, to);
    witness.switched?.(guest.service, guest.node, to);
  }

  /** The target can run the guest. A post-copy migration cannot wait there paused. */
  function arrive({ guest, to, paused, manner }: Job, stale: boolean): void {
    if (paused && manner !== 'post-copy') copies.set(keyOf(guest.service, to), { of: guest, stale });
    else runOn(guest, to);
  }

  function resume(service: string, node: number): void {
    const copy = copies.get(keyOf(service, node));
    if (copy?.of === undefined) return;
    if (copy.stale)
      activity.report?.(
        'S6',
        `${service} is resumed on node ${node} with memory that is older than its disks`,
      );
    runOn(copy.of, node);
  }

  /** The guard needs the source's libvirt to resume the copy, or to destroy a stale one. */
  function guardHandover({ service, resource, node: from }: Guest, to: number): void {
    const key = keyOf(service, to);
    const copy = copies.get(key);
    const isAwaited = (): boolean => guards.has(key) && copies.get(key) === copy;
    const attempt = (): void => {
      if (!isAwaited()) return;
      const isStalled = [from, to].some((id) => host(id)?.paused === true);
      if (isStalled || !parts.reaches(from, to) || !parts.reaches(to, from))
        timeline.after(GUARD_MS, attempt);
      else if (left.has(keyOf(service, from))) resume(service, to);
      else if (activity.isActive(service, from, resource))
        timeline.after(DISCARD_MS, () => void (isAwaited() && copies.delete(key)));
    };
    timeline.after(GUARD_MS, attempt);
  }

  /** Loses a guest during post-copy. Its remains on both hosts can never run again. */
  function lose(job: Job): void {
    const { guest, to } = job;
    if (activity.isActive(guest.service, to, guest.resource)) parts.die({ ...guest, node: to });
    copies.set(keyOf(guest.service, to), {});
    end(job, 1, 'post-copy migration failed');
  }

  /** Ends a post-copy migration, which succeeds only if the hosts are still connected (`together`). */
  function endSplit(job: Job, together: boolean): void {
    const { service, resource, node } = job.guest;
    if (together) {
      copies.delete(keyOf(service, node));
      activity.proven?.(service, node, resource);
      end(job, 0, '');
    } else lose(job);
  }

  /** Aborts a migration. The guest keeps running on the source, and the copy on the target is removed. */
  function abortJob(job: Job, message: string): void {
    if (job.split) {
      lose(job);
      return;
    }
    copies.delete(keyOf(job.guest.service, job.to));
    end(job, 1, message);
  }

  function leaveOrphan({ guest, to }: Job): void {
    const key = keyOf(guest.service, to);
    const copy = copies.get(key);
    timeline.after(ORPHAN_MS, () => {
      if (copies.get(key) === copy) copies.delete(key);
    });
  }

  /** The source gets no reply from the target. It resumes the guest, unless it has switched to post-copy. */
  function tear(job: Job): void {
    const { guest, manner } = job;
    if (manner !== 'torn' && !dice.chance(SPLIT_SWITCH)) leaveOrphan(job);
    else if (manner !== 'post-copy') {
      arrive(job, true);
      if (job.paused) guardHandover(guest, job.to);
    } else {
      parts.die(guest);
      copies.set(keyOf(guest.service, guest.node), {});
      arrive(job, false);
    }
    end(job, 1, 'No route to host');
  }

  function finish(job: Job): void {
    if (job.over) return;
    const { service, resource, node: from } = job.guest;
    const ends = [host(from), host(job.to)];
    const together = parts.reaches(from, job.to) && parts.reaches(job.to, from);
    // QEMU flushes the guest's disks before the switchover.
    const isFlushing = together && !job.split && parts.isSuspended(service, from);
    if (isFlushing || ends.some((one) => one?.paused === true)) {
      timeline.after(STALL_POLL_MS, () => finish(job));
      return;
    }
    if (!together) witness.torn?.(service);
    if (job.split) {
      endSplit(job, together);
      return;
    }
    if (!together || job.manner === 'torn') {
      tear(job);
      return;
    }
    if (job.manner === 'fail') {
      abortJob(job, 'internal error: qemu unexpectedly closed the monitor');
      return;
    }
    const waits = job.paused && job.manner !== 'post-copy';
    if (waits) arrive(job, false);
    parts.die(job.guest);
    if (!waits) arrive(job, false);
    if (job.manner === 'post-copy') {
      job.split = true;
      copies.set(keyOf(service, from), {});
      timeline.after(FOLLOWS_MS, () => finish(job));
      return;
    }
    activity.proven?.(service, from, resource);
    left.add(keyOf(service, from));
    if (waits) guardHandover(job.guest, job.to);
    end(job, 0, '');
  }

  return {
    hasCopy: (service, node) => copies.has(keyOf(service, node)),
    waitingOn: (service) =>
      parts.hosts().flatMap(({ id }) => (copies.get(keyOf(service, id))?.of === undefined ? [] : [id])),
    isOnItsWay: (service) => jobs.has(service),
    isBusy(service, node) {
      const job = jobs.get(service);
      return job?.manner === 'no-cancel' && (job.guest.node === node || job.to === node);
    },
    isNeeded(service, node) {
      const job = jobs.get(service);
      return job?.split === true && job.guest.node === node;
    },
    cancelObjection(service, node) {
      const job = jobs.get(service);
      if (job?.manner === 'no-cancel') return 'the hypervisor cannot abort a migration';
      if (job?.split === true) return 'it has switched to post-copy';
      return activity.where(service).includes(node) ? undefined : 'the guest has already left the source';
    },
    hasLeft: (service, node) => left.has(keyOf(service, node)),
    setGuard: (service, node, isRunning) => void guards[isRunning ? 'add' : 'delete'](keyOf(service, node)),
    resume,
    migrate(run, guest, target, manner, paused) {
      const { service, resource, node } = guest;
      left.delete(keyOf(service, node));
      const to = parts.hosts().find(({ name }) => name === target);
      run.after(dice.between(20, 100), () => {
        const refusal = refuse(guest, to);
        if (refusal !== undefined || to === undefined) return run.exit(1, '', refusal ?? 'unknown host');
        activity.comes?.(service, node, to.id, resource);
        copies.set(keyOf(service, to.id), {});
        const exit: Job['exit'] = (code, message) => run.exit(code, '', message);
        const job: Job = { guest, to: to.id, manner, paused, exit, over: false, split: false };
        jobs.set(service, job);
        if (manner === 'hang') return;
        const takes = dice.between(SHORTEST_MS, LONGEST_MS) + (manner === 'slow' ? SLOW_MS : 0);
        const more = manner === 'no-cancel' ? dice.between(0, NO_CANCEL_MS) : 0;
        timeline.after(takes + more, () => finish(job));
      });
    },
    abort(run, { service, node }) {
      const job = jobs.get(service);
      // A migration cannot be aborted after the switch to post-copy.
      const isLate = job?.split === true || job?.manner === 'no-cancel';
      if (job?.guest.node === node && !isLate) abortJob(job, 'operation aborted: canceled by client');
      run.after(dice.between(5, 30), () => run.exit(0));
    },
    ended(service, node) {
      const job = jobs.get(service);
      if (job !== undefined && (job.guest.node === node || job.to === node))
        abortJob(job, 'operation failed');
      copies.delete(keyOf(service, node));
      guards.delete(keyOf(service, node));
    },
    powerLost(node) {
      for (const job of [...jobs.values()]) {
        const { service, node: from } = job.guest;
        if (from !== node && job.to !== node) continue;
        witness.torn?.(service);
        if (job.split) {
          lose(job);
          continue;
        }
        job.over = true;
        jobs.delete(service);
        if (from === node) leaveOrphan(job);
        else timeline.after(KEEPALIVE_MS, () => job.exit(1, 'End of file while reading data'));
      }
      for (const known of [copies, left, guards])
        for (const key of known.keys()) if (key.endsWith(`@${node}`)) known.delete(key);
    },
  };

  function refuse({ service, resource, node }: Guest, to: GuestHost | undefined): string | undefined {
    if (!activity.isActive(service, node, resource)) return 'Domain not found';
    if (jobs.has(service)) return 'another migration job is already running for domain';
    if (to === undefined || !to.powered || to.paused || !parts.reaches(node, to.id))
      return 'unable to connect to server: No route to host';
    if (!parts.hasDisks(service, to.id)) return 'Could not open the disk: Read-only file system';
    if (copies.has(keyOf(service, to.id)) || activity.isActive(service, to.id, resource))
      return 'domain is already active there';
    return undefined;
  }
}

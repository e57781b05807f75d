/**
 * Guests of a simulated world: services of the type `simguest`, which can go to another host while they run. As with
 * libvirt, a migration that has begun continues between the hosts, whoever asked for it. An incomplete copy on the target
 * vanishes some seconds after its source was lost. A complete one stays, even if the source never learns that and resumes.
 */

import type { Manner } from './action.ts';
import type { Timeline } from './clock.ts';
import type { Invariants } from './invariants.ts';
import type { Run } from './processes.ts';
import type { Dice } from './random.ts';

/** A host as a migration sees it. */
export interface GuestHost {
  readonly id: number;
  readonly name: string;
  readonly powered: boolean;
  /** The whole host stands still. */
  readonly paused: boolean;
}

export interface GuestParts {
  readonly timeline: Timeline;
  readonly dice: Dice;
  readonly invariants: Invariants;
  readonly hosts: () => readonly GuestHost[];
  /** Whether one host reaches the other now. */
  readonly reaches: (from: number, to: number) => boolean;
  /** The guest runs on the other node from now on, whatever becomes of it on its own. */
  readonly runOn: (guest: Guest, to: number) => void;
  /** The guest does not run on its node any more. */
  readonly die: (guest: Guest) => void;
  /** Whether the disks of a guest can be written on that node. */
  readonly hasDisks: (service: string, node: number) => boolean;
  readonly witness: GuestWitness;
}

export interface GuestWitness {
  /** The guest runs on the target from now on. */
  switched(service: string, from: number, to: number): void;
  /** The migration lost one of its hosts, or the network between them. */
  torn(service: string): void;
}

export interface Guests {
  /** A copy of the guest is on the node but does not run: it is being migrated there, or was left behind. */
  hasCopy(service: string, node: number): boolean;
  /** Nodes on which a complete copy waits to be resumed. */
  waitingOn(service: string): readonly number[];
  isOnItsWay(service: string): boolean;
  /** The guest leaves or reaches the node by a migration that can't be cancelled, and nothing can be done with it. */
  isBusy(service: string, node: number): boolean;
  /** The guest runs elsewhere, and needs the memory that is still on this node. */
  isNeeded(service: string, node: number): boolean;
  /** The guest's last migration from the node succeeded, and the node has not booted since. */
  hasLeft(service: string, node: number): boolean;
  /** `paused`: the guest is to wait on the target until it is resumed. */
  migrate(run: Run, guest: Guest, target: string, manner: Manner, paused: boolean): void;
  /** Resumes a complete copy on that node, if there is one. */
  resume(service: string, node: number): void;
  /** Aborts the migration from the guest's node. */
  abort(run: Run, guest: Guest): void;
  /** The guest was ended on that node, copies included. */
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
  /** Ends the command that began the migration, which may be gone. */
  readonly exit: (code: number, words: string) => void;
  over: boolean;
  /** The guest was switched by post-copy, and its memory is on both hosts: it is lost with either. */
  split: boolean;
}

/** A guest on a node that does not execute it. */
interface Copy {
  /** Set when all memory has arrived: where it came from. */
  readonly of?: Guest;
  /** The source has run since, so this memory no longer matches the disks. */
  readonly stale?: boolean;
}

const SHORTEST_MS = 300;
const LONGEST_MS = 4_000;
const SLOW_MS = 8_000;
/** More than whoever asked for the migration may wait. */
const NO_CANCEL_MS = 45_000;
/** Time from the switch by post-copy until all memory has followed. */
const FOLLOWS_MS = 45_000;
/** How long a copy outlives its source (measured with libvirt). */
const CORPSE_MS = 6_700;
/** Time until a source notices that its target is gone. */
const KEEPALIVE_MS = 1_000;
const STILL_MS = 200;
/** Chance that a cut comes at the very moment of the switch: the target is complete, and the source does not know. */
const SPLIT_SWITCH = 0.5;

export function createGuests(parts: GuestParts): Guests {
  const { timeline, dice, invariants, witness } = parts;
  const jobs = new Map<string, Job>();
  const copies = new Map<string, Copy>();
  const left = new Set<string>();
  const keyOf = (service: string, node: number): string => `${service}@${node}`;

  function host(id: number): GuestHost | undefined {
    return parts.hosts().find((one) => one.id === id);
  }

  function end(job: Job, code: number, words: string): void {
    job.over = true;
    jobs.delete(job.guest.service);
    job.exit(code, words);
  }

  function runOn(guest: Guest, to: number): void {
    copies.delete(keyOf(guest.service, to));
    parts.runOn(guest, to);
    witness.switched(guest.service, guest.node, to);
  }

  /** The target has all it needs. Post-copy cannot wait there paused. */
  function arrive({ guest, to, paused, manner }: Job, stale: boolean): void {
    if (paused && manner !== 'post-copy') copies.set(keyOf(guest.service, to), { of: guest, stale });
    else runOn(guest, to);
  }

  /** Ends a guest during post-copy: what is left of it on both hosts never runs again. */
  function lose(job: Job): void {
    const { guest, to } = job;
    if (invariants.isActive(guest.service, to, guest.resource)) parts.die({ ...guest, node: to });
    copies.set(keyOf(guest.service, to), {});
    end(job, 1, 'post-copy migration failed');
  }

  /** Ends a migration by post-copy: all memory has come, or, unless `together`, the rest never will. */
  function endSplit(job: Job, together: boolean): void {
    const { service, resource, node } = job.guest;
    if (together) {
      copies.delete(keyOf(service, node));
      invariants.proven(service, node, resource);
      end(job, 0, '');
    } else lose(job);
  }

  /** Ends a migration early: the guest goes on at the source, and the copy on the target is removed. */
  function breakOff(job: Job, words: string): void {
    if (job.split) {
      lose(job);
      return;
    }
    copies.delete(keyOf(job.guest.service, job.to));
    end(job, 1, words);
  }

  function leaveCorpse({ guest, to }: Job): void {
    const key = keyOf(guest.service, to);
    const copy = copies.get(key);
    timeline.after(CORPSE_MS, () => {
      if (copies.get(key) === copy) copies.delete(key);
    });
  }

  /** The source gets no reply from the target. It resumes the guest, unless it has switched to post-copy. */
  function tear(job: Job): void {
    const { guest, manner } = job;
    if (manner !== 'torn' && !dice.chance(SPLIT_SWITCH)) leaveCorpse(job);
    else if (manner !== 'post-copy') arrive(job, true);
    else {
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
    if (ends.some((one) => one?.paused === true)) {
      timeline.after(STILL_MS, () => finish(job));
      return;
    }
    const together = parts.reaches(from, job.to) && parts.reaches(job.to, from);
    if (!together) witness.torn(service);
    if (job.split) {
      endSplit(job, together);
      return;
    }
    if (!together || job.manner === 'torn') {
      tear(job);
      return;
    }
    if (job.manner === 'fail') {
      breakOff(job, 'internal error: qemu unexpectedly closed the monitor');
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
    invariants.proven(service, from, resource);
    left.add(keyOf(service, from));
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
    hasLeft: (service, node) => left.has(keyOf(service, node)),
    resume(service, node) {
      const copy = copies.get(keyOf(service, node));
      if (copy?.of === undefined) return;
      if (copy.stale)
        invariants.report(
          'S6',
          `${service} is resumed on node ${node} with memory that is older than its disks`,
        );
      runOn(copy.of, node);
    },
    migrate(run, guest, target, manner, paused) {
      const { service, resource, node } = guest;
      left.delete(keyOf(service, node));
      const to = parts.hosts().find(({ name }) => name === target);
      run.after(dice.between(20, 100), () => {
        const refusal = refuse(guest, to);
        if (refusal !== undefined || to === undefined) return run.exit(1, '', refusal ?? 'unknown host');
        invariants.comes(service, node, to.id, resource);
        copies.set(keyOf(service, to.id), {});
        const exit: Job['exit'] = (code, words) => run.exit(code, '', words);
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
      // After a switch by post-copy there is no way back.
      const isLate = job?.split === true || job?.manner === 'no-cancel';
      if (job?.guest.node === node && !isLate) breakOff(job, 'operation aborted: canceled by client');
      run.after(dice.between(5, 30), () => run.exit(0));
    },
    ended(service, node) {
      const job = jobs.get(service);
      if (job !== undefined && (job.guest.node === node || job.to === node))
        breakOff(job, 'operation failed');
      copies.delete(keyOf(service, node));
    },
    powerLost(node) {
      for (const job of [...jobs.values()]) {
        const { service, node: from } = job.guest;
        if (from !== node && job.to !== node) continue;
        witness.torn(service);
        if (job.split) {
          lose(job);
          continue;
        }
        job.over = true;
        jobs.delete(service);
        if (from === node) leaveCorpse(job);
        else timeline.after(KEEPALIVE_MS, () => job.exit(1, 'End of file while reading data'));
      }
      for (const known of [copies, left])
        for (const key of known.keys()) if (key.endsWith(`@${node}`)) known.delete(key);
    },
  };

  function refuse({ service, resource, node }: Guest, to: GuestHost | undefined): string | undefined {
    if (!invariants.isActive(service, node, resource)) return 'Domain not found';
    if (jobs.has(service)) return 'another migration job is already running for domain';
    if (to === undefined || !to.powered || to.paused || !parts.reaches(node, to.id))
      return 'unable to connect to server: No route to host';
    if (!parts.hasDisks(service, to.id)) return 'Could not open the disk: Read-only file system';
    if (copies.has(keyOf(service, to.id)) || invariants.isActive(service, to.id, resource))
      return 'domain is already active there';
    return undefined;
  }
}

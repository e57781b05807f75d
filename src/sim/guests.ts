/**
 * Simulated guests that support live migration. As with libvirt, a migration continues between the hosts independently
 * of its caller. An incomplete copy on the target disappears a few seconds after its source is lost. A complete copy
 * remains, even if the source never gets the confirmation and resumes.
 */

import type { Millis } from '#src/base/ports.ts';
import type { Activity } from './activity.ts';
import type { Timeline } from './clock.ts';
import type { SimHost } from './host.ts';
import type { Run } from './processes.ts';
import type { Dice } from './random.ts';

export interface GuestParts {
  readonly timeline: Timeline;
  readonly dice: Dice;
  readonly activity: Activity;
  readonly hosts: () => readonly SimHost[];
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
}

/** A resource of a service, on a node. */
export interface Guest {
  readonly service: string;
  readonly resource: string;
  readonly node: number;
}

export interface Job {
  readonly guest: Guest;
  readonly to: number;
  /** The command that started the migration, which may have been killed since. */
  readonly run: Run;
}

/** A guest on a node that does not execute it. */
export interface Copy {
  /** The source of the copy, set once all memory has arrived. */
  readonly of?: Guest;
}

/** QEMU's error for a device that is Secondary. */
export const READ_ONLY = 'Could not open the disk: Read-only file system';
const SHORTEST_MS = 300;
const LONGEST_MS = 4_000;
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

export function keyOf(service: string, node: number): string {
  return `${service}@${node}`;
}

export function involves({ guest, to }: Job, node: number): boolean {
  return guest.node === node || to === node;
}

export class Guests {
  protected readonly parts: GuestParts;
  protected readonly jobs = new Map<string, Job>();
  protected readonly copies = new Map<string, Copy>();
  protected readonly left = new Set<string>();
  readonly #guards = new Set<string>();

  constructor(parts: GuestParts) {
    this.parts = parts;
  }

  /** A copy of the guest is on the node but does not run: it is being migrated there, or was left behind. */
  hasCopy(service: string, node: number): boolean {
    return this.copies.has(keyOf(service, node));
  }

  /** Nodes on which a complete copy waits to be resumed. */
  waitingOn(service: string): readonly number[] {
    return this.parts.hosts().flatMap(({ id }) => (this.copies.get(keyOf(service, id))?.of ? id : []));
  }

  /** Whether the guest is locked by a migration to or from the node that cannot be canceled. */
  isBusy(_service: string, _node: number): boolean {
    return false;
  }

  /** Whether the copy on the node is still receiving memory. */
  isArriving(service: string, _node: number): boolean {
    return this.jobs.has(service);
  }

  /** Why the guest's migration from the node cannot be canceled, if it cannot. */
  cancelObjection(service: string, node: number): string | undefined {
    const isHere = this.parts.activity.where(service).includes(node);
    return isHere ? undefined : 'the guest has already left the source';
  }

  /** The guest's last migration from the node succeeded, and the node has not booted since. */
  hasLeft(service: string, node: number): boolean {
    return this.left.has(keyOf(service, node));
  }

  /** Starts or ends the process on the target that resumes the guest without a daemon (agents/vm/handover-guard.ts). */
  setGuard(service: string, node: number, isRunning: boolean): void {
    this.#guards[isRunning ? 'add' : 'delete'](keyOf(service, node));
  }

  /** Resumes a complete copy on that node, if there is one. */
  resume(service: string, node: number): void {
    const source = this.copies.get(keyOf(service, node))?.of;
    if (source !== undefined) this.runOn(source, node);
  }

  /** The guest waits on the target until it is resumed. */
  migrate(run: Run, guest: Guest, target: string): void {
    const { dice, hosts } = this.parts;
    this.left.delete(keyOf(guest.service, guest.node));
    const to = hosts().find(({ name }) => name === target);
    run.after(dice.between(20, 100), () => {
      const refusal = this.#refuse(guest, to);
      if (refusal !== undefined || to === undefined) return run.exit(1, '', refusal);
      const job = { guest, to: to.id, run };
      this.copies.set(keyOf(guest.service, to.id), {});
      this.jobs.set(guest.service, job);
      this.transfer(job);
    });
  }

  /** Aborts the migration from the guest's node. */
  abort(run: Run, { service, node }: Guest): void {
    const job = this.jobs.get(service);
    if (job?.guest.node === node) this.cancel(job);
    run.after(this.parts.dice.between(5, 30), () => run.exit(0));
  }

  /** Removes the guest, including any copy, from that node. */
  ended(service: string, node: number): void {
    const job = this.jobs.get(service);
    if (job !== undefined && involves(job, node)) this.fail(job, 'operation failed');
    this.copies.delete(keyOf(service, node));
    this.#guards.delete(keyOf(service, node));
  }

  powerLost(node: number): void {
    for (const job of [...this.jobs.values()]) if (involves(job, node)) this.interrupt(job, node);
    for (const known of [this.copies, this.left, this.#guards])
      for (const key of known.keys()) if (key.endsWith(`@${node}`)) known.delete(key);
  }

  protected runOn(guest: Guest, to: number): void {
    this.copies.delete(keyOf(guest.service, to));
    this.parts.runOn(guest, to);
  }

  protected transfer(job: Job): void {
    this.parts.timeline.after(this.transferTime(job), () => this.finish(job));
  }

  protected transferTime(_job: Job): Millis {
    return this.parts.dice.between(SHORTEST_MS, LONGEST_MS);
  }

  protected finish(job: Job): void {
    const { guest, to } = job;
    if (this.jobs.get(guest.service) !== job) return;
    const isConnected = this.#areConnected(guest.node, to);
    if ((isConnected && this.isFlushing(job)) || this.#isStalled(guest.node, to))
      this.parts.timeline.after(STALL_POLL_MS, () => this.finish(job));
    else this.switchOver(job, isConnected);
  }

  /** QEMU flushes the guest's disks before the switchover. */
  protected isFlushing({ guest }: Job): boolean {
    return this.parts.isSuspended(guest.service, guest.node);
  }

  protected switchOver(job: Job, isConnected: boolean): void {
    const { guest, to } = job;
    if (!isConnected) {
      this.tear(job, this.parts.dice.chance(SPLIT_SWITCH));
      return;
    }
    this.copies.set(keyOf(guest.service, to), { of: guest });
    this.parts.die(guest);
    this.left.add(keyOf(guest.service, guest.node));
    this.#guardHandover(job);
    this.end(job, 0, '');
  }

  /** The source gets no reply from the target, and resumes the guest. */
  protected tear(job: Job, isComplete: boolean): void {
    if (isComplete) this.leaveCompleteCopy(job);
    else this.#leaveOrphan(job);
    this.end(job, 1, 'No route to host');
  }

  protected leaveCompleteCopy(job: Job): void {
    this.copies.set(keyOf(job.guest.service, job.to), { of: job.guest });
    this.#guardHandover(job);
  }

  protected cancel(job: Job): void {
    this.fail(job, 'operation aborted: canceled by client');
  }

  /** The guest keeps running on the source, and the copy on the target is removed. */
  protected fail(job: Job, message: string): void {
    this.copies.delete(keyOf(job.guest.service, job.to));
    this.end(job, 1, message);
  }

  /** One host of the migration has lost power. */
  protected interrupt(job: Job, node: number): void {
    this.jobs.delete(job.guest.service);
    if (job.guest.node === node) this.#leaveOrphan(job);
    else this.parts.timeline.after(KEEPALIVE_MS, () => job.run.exit(1, '', 'End of file while reading data'));
  }

  protected end({ guest, run }: Job, code: number, message: string): void {
    this.jobs.delete(guest.service);
    run.exit(code, '', message);
  }

  #areConnected(from: number, to: number): boolean {
    return this.parts.reaches(from, to) && this.parts.reaches(to, from);
  }

  #isStalled(...nodes: readonly number[]): boolean {
    return this.parts.hosts().some(({ id, paused }) => paused && nodes.includes(id));
  }

  /** The guard needs the source's libvirt to resume the copy, or to destroy a stale one. */
  #guardHandover({ guest: { service, resource, node: from }, to }: Job): void {
    const { timeline, activity } = this.parts;
    const key = keyOf(service, to);
    const copy = this.copies.get(key);
    const isAwaited = (): boolean => this.#guards.has(key) && this.copies.get(key) === copy;
    const attempt = (): void => {
      if (!isAwaited()) return;
      if (this.#isStalled(from, to) || !this.#areConnected(from, to)) timeline.after(GUARD_MS, attempt);
      else if (this.hasLeft(service, from)) this.resume(service, to);
      else if (activity.isActive(service, from, resource))
        timeline.after(DISCARD_MS, () => void (isAwaited() && this.copies.delete(key)));
    };
    timeline.after(GUARD_MS, attempt);
  }

  #leaveOrphan({ guest, to }: Job): void {
    const key = keyOf(guest.service, to);
    const copy = this.copies.get(key);
    this.parts.timeline.after(ORPHAN_MS, () => {
      if (this.copies.get(key) === copy) this.copies.delete(key);
    });
  }

  #refuse({ service, resource, node }: Guest, to: SimHost | undefined): string | undefined {
    const { activity, reaches, hasDisks } = this.parts;
    if (!activity.isActive(service, node, resource)) return 'Domain not found';
    if (this.jobs.has(service)) return 'another migration job is already running for domain';
    if (to === undefined || !to.powered || to.paused || !reaches(node, to.id))
      return 'unable to connect to server: No route to host';
    if (!hasDisks(service, to.id)) return READ_ONLY;
    if (this.hasCopy(service, to.id) || activity.isActive(service, to.id, resource))
      return 'domain is already active there';
    return undefined;
  }
}

/** Adds to the simulated guests the migrations that fail, use post-copy, or cannot be canceled. */
import type { Millis } from '#src/base/ports.ts';
import {
  type Copy,
  type Guest,
  type GuestParts,
  Guests,
  involves,
  type Job,
  keyOf,
} from '#src/sim/guests.ts';
import type { Run } from '#src/sim/processes.ts';
import type { Invariants } from './rules/invariants.ts';

/**
 * The behavior of an operation. `post-copy`: the guest resumes on the target before all of its memory has arrived.
 * `no-cancel`: as under Xen, the migration is slow and cannot be canceled, and neither host reports the guest's state.
 * `torn`: the target receives the whole guest, but its reply is lost, so the source resumes.
 * `withdrawn` (monitor only): the kernel has withdrawn the file system, and only a host reset recovers it.
 */
export type Manner =
  'ok' | 'fail' | 'hang' | 'slow' | 'post-copy' | 'no-cancel' | 'torn' | 'withdrawn' | 'locked';

export interface TestGuestParts extends GuestParts {
  readonly activity: Invariants;
  /** Whether a disk of the guest hangs on the node. */
  readonly isHung: (service: string, node: number) => boolean;
  /** The guest runs on the target from now on. */
  readonly switched: (service: string, from: number, to: number) => void;
  /** The migration lost one of its hosts, or the network between them. */
  readonly torn: () => void;
}

const SLOW_MS = 8_000;
/** Longer than the caller's timeout. */
const NO_CANCEL_MS = 45_000;
/** The time from the switch to post-copy until all memory has arrived. */
const FOLLOWS_MS = 45_000;

export class TestGuests extends Guests {
  declare protected readonly parts: TestGuestParts;
  readonly #manners = new WeakMap<Run, Manner>();
  /** The migrations that have switched to post-copy. The memory is on both hosts, so losing either one loses the guest. */
  readonly #split = new WeakSet<Job>();
  /** The copies whose source has run since, so that their memory no longer matches the disks. */
  readonly #stale = new WeakSet<Copy>();

  constructor(parts: TestGuestParts) {
    super(parts);
  }

  /** Sets the behavior of the migration that this command is about to start. */
  setManner(run: Run, manner: Manner): void {
    this.#manners.set(run, manner);
  }

  isOnItsWay(service: string): boolean {
    return this.jobs.has(service);
  }

  override isBusy(service: string, node: number): boolean {
    const job = this.jobs.get(service);
    return job !== undefined && this.#mannerOf(job) === 'no-cancel' && involves(job, node);
  }

  /** The guest runs elsewhere, and needs the memory that is still on this node. */
  isNeeded(service: string, node: number): boolean {
    const job = this.jobs.get(service);
    return job?.guest.node === node && this.#split.has(job);
  }

  override isArriving(service: string, node: number): boolean {
    return super.isArriving(service, node) && !this.isNeeded(service, node);
  }

  override cancelObjection(service: string, node: number): string | undefined {
    const job = this.jobs.get(service);
    return (job && this.#objectionTo(job)) ?? super.cancelObjection(service, node);
  }

  override resume(service: string, node: number): void {
    const copy = this.copies.get(keyOf(service, node));
    if (copy !== undefined && this.#stale.has(copy))
      this.parts.activity.report(
        'S6',
        `${service} is resumed on node ${node} with memory that is older than its disks`,
      );
    super.resume(service, node);
  }

  protected override runOn(guest: Guest, to: number): void {
    super.runOn(guest, to);
    this.parts.switched(guest.service, guest.node, to);
  }

  protected override transfer(job: Job): void {
    const { service, node, resource } = job.guest;
    this.parts.activity.comes(service, node, job.to, resource);
    if (this.#mannerOf(job) !== 'hang') super.transfer(job);
  }

  protected override transferTime(job: Job): Millis {
    const manner = this.#mannerOf(job);
    const usual = super.transferTime(job) + (manner === 'slow' ? SLOW_MS : 0);
    return usual + (manner === 'no-cancel' ? this.parts.dice.between(0, NO_CANCEL_MS) : 0);
  }

  protected override isFlushing(job: Job): boolean {
    const { service, node } = job.guest;
    return !this.#split.has(job) && (super.isFlushing(job) || this.parts.isHung(service, node));
  }

  protected override switchOver(job: Job, isConnected: boolean): void {
    const manner = this.#mannerOf(job);
    if (!isConnected) this.parts.torn();
    if (this.#split.has(job)) this.#endPostCopy(job, isConnected);
    else if (manner === 'torn') this.tear(job, true);
    else if (isConnected && manner === 'fail')
      this.fail(job, 'internal error: qemu unexpectedly closed the monitor');
    else if (isConnected && !this.#waitsPaused(job)) this.#switchWithoutPause(job);
    else super.switchOver(job, isConnected);
  }

  protected override leaveCompleteCopy(job: Job): void {
    const { guest, to } = job;
    if (this.#waitsPaused(job)) {
      super.leaveCompleteCopy(job);
      this.#stale.add(this.copies.get(keyOf(guest.service, to)) ?? {});
      return;
    }
    // The source cannot resume the guest after the switch to post-copy.
    if (this.#mannerOf(job) === 'post-copy') {
      this.parts.die(guest);
      this.copies.set(keyOf(guest.service, guest.node), {});
    }
    this.runOn(guest, to);
  }

  protected override cancel(job: Job): void {
    if (this.#objectionTo(job) === undefined) super.cancel(job);
  }

  protected override fail(job: Job, message: string): void {
    if (this.#split.has(job)) this.#lose(job);
    else super.fail(job, message);
  }

  protected override interrupt(job: Job, node: number): void {
    this.parts.torn();
    if (this.#split.has(job)) this.#lose(job);
    else super.interrupt(job, node);
  }

  protected override end(job: Job, code: number, message: string): void {
    const { service, node, resource } = job.guest;
    if (code === 0) this.parts.activity.proven(service, node, resource);
    super.end(job, code, message);
  }

  #mannerOf({ run }: Job): Manner {
    return this.#manners.get(run) ?? 'ok';
  }

  /** A post-copy migration cannot wait on the target. */
  #waitsPaused(job: Job): boolean {
    return job.run.command.args[0] === 'migrate-paused' && this.#mannerOf(job) !== 'post-copy';
  }

  #objectionTo(job: Job): string | undefined {
    if (this.#mannerOf(job) === 'no-cancel') return 'the hypervisor cannot abort a migration';
    return this.#split.has(job) ? 'it has switched to post-copy' : undefined;
  }

  #switchWithoutPause(job: Job): void {
    const { guest, to } = job;
    const source = keyOf(guest.service, guest.node);
    this.parts.die(guest);
    this.runOn(guest, to);
    if (this.#mannerOf(job) === 'post-copy') {
      this.#split.add(job);
      this.copies.set(source, {});
      this.parts.timeline.after(FOLLOWS_MS, () => this.finish(job));
    } else {
      this.left.add(source);
      this.end(job, 0, '');
    }
  }

  #endPostCopy(job: Job, isConnected: boolean): void {
    if (isConnected) {
      this.copies.delete(keyOf(job.guest.service, job.guest.node));
      this.end(job, 0, '');
    } else this.#lose(job);
  }

  /** Loses a guest during post-copy. Its remains on both hosts can never run again. */
  #lose(job: Job): void {
    const { guest, to } = job;
    if (this.parts.activity.isActive(guest.service, to, guest.resource))
      this.parts.die({ ...guest, node: to });
    this.copies.set(keyOf(guest.service, to), {});
    this.end(job, 1, 'post-copy migration failed');
  }
}

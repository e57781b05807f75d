/** Simulated services, and the program that starts, stops and monitors them. */

import type { Millis } from '#src/base/ports.ts';
import type { Activity } from './activity.ts';
import { type Guest, type Guests, keyOf, READ_ONLY } from './guests.ts';
import type { Program, Run } from './processes.ts';
import type { Dice } from './random.ts';

export interface ServiceParts {
  readonly activity: Activity;
  readonly dice: Dice;
  /** The resource names of each service. */
  readonly ids: ReadonlyMap<string, readonly string[]>;
  readonly guests: Guests;
  /** The service's first resource on the node has started, or its last one has stopped. */
  readonly activeChanged: (service: string, node: number, is: boolean) => void;
  /** Whether the disks of a guest can be written on that node. */
  readonly hasDisks: (service: string, node: number) => boolean;
}

export const SERVICE_PROGRAM = 'sim-service';
/** Exit code of a monitor that found nothing (OCF's number). */
export const NOT_RUNNING = 7;
/** The exit code of a monitor that finds a migrating guest. */
export const BUSY = 3;
/** Output of a monitor on the source of a successful migration. */
export const HAS_LEFT = 'migrated';
const RESUME_MS = 5;

/** The operations that take a random time. */
export type Timed = 'prepare' | 'start' | 'stop' | 'monitor';

const DURATIONS: Readonly<Record<Timed, readonly [Millis, Millis]>> = {
  prepare: [5, 50],
  start: [20, 300],
  stop: [20, 200],
  monitor: [5, 30],
};

export class ServiceWorld {
  readonly guests: Guests;
  /** Starts that were begun, in order: `service@node`. */
  readonly starts: string[] = [];
  readonly stops: string[] = [];
  protected readonly parts: ServiceParts;
  /** Resources of each service, including those of later configurations. */
  protected readonly known: Map<string, Set<string>>;

  constructor(parts: ServiceParts) {
    this.parts = parts;
    this.guests = parts.guests;
    this.known = new Map([...parts.ids].map(([service, names]) => [service, new Set(names)]));
  }

  activeResources(service: string, node: number): readonly string[] {
    const all = [...(this.known.get(service) ?? [])];
    return all.filter((resource) => this.parts.activity.isActive(service, node, resource));
  }

  /** Crashes a running service, or only that resource. */
  crash(service: string, node: number, only?: string): void {
    if (only === undefined) this.guests.ended(service, node);
    for (const resource of only === undefined ? (this.known.get(service) ?? []) : [only])
      this.setActive({ service, resource, node }, false);
  }

  /** Starts the guest on another node, regardless of its state on the source. */
  runOn(guest: Guest, to: number): void {
    this.setActive({ ...guest, node: to }, true);
  }

  /** The program that the agents on that node run. */
  program(node: number): Program {
    return (run) => {
      const [op = '', service = '', resource = this.parts.ids.get(service)?.[0] ?? ''] = run.command.args;
      this.execute(op, run, { service, resource, node });
    };
  }

  /** Terminates all services on a node that has lost power. */
  powerLost(node: number): void {
    this.guests.powerLost(node);
    for (const service of this.known.keys()) this.crash(service, node);
  }

  protected setActive({ service, resource, node }: Guest, is: boolean): void {
    const { activity, activeChanged } = this.parts;
    const before = activity.where(service).includes(node);
    activity.active(service, node, is, resource);
    if (activity.where(service).includes(node) !== before) activeChanged(service, node, !before);
  }

  protected execute(op: string, run: Run, guest: Guest): void {
    const { guests } = this;
    const { service, resource, node } = guest;
    if (op === 'prepare' || op === 'monitor') this.begin(op, run, guest);
    else if (op === 'start') {
      this.known.getOrInsert(service, new Set()).add(resource);
      this.starts.push(keyOf(service, node));
      this.begin(op, run, guest);
    } else if (op === 'stop') {
      this.stops.push(keyOf(service, node));
      this.begin(op, run, guest);
    } else if (op === 'resume')
      run.after(RESUME_MS, () => {
        guests.resume(service, node);
        run.exit(0);
      });
    else if (op === 'pause') {
      guests.setGuard(service, node, false);
      run.exit(0);
    } else if (op === 'check-cancel') {
      const objection = guests.cancelObjection(service, node);
      run.exit(objection === undefined ? 0 : 1, '', objection);
    } else if (op === 'check-discard') run.exit(this.isActive(guest) ? 1 : 0);
    // A passive probe takes no time, so that the periodic ones do not shift the random numbers of a scenario.
    else if (op === 'probe-passively') run.exit(this.isActive(guest) ? 0 : NOT_RUNNING);
    else if (op === 'abort') guests.abort(run, guest);
    else guests.migrate(run, guest, run.command.args[4] ?? '');
  }

  protected isActive({ service, node, resource }: Guest): boolean {
    return this.parts.activity.isActive(service, node, resource);
  }

  protected duration(op: Timed): Millis {
    return this.parts.dice.between(...DURATIONS[op]);
  }

  /** The method with the name of the operation completes it. */
  protected begin(op: Timed, run: Run, guest: Guest): void {
    run.after(this.duration(op), () => this[op](run, guest));
  }

  protected prepare(run: Run, { service, node }: Guest): void {
    this.guests.setGuard(service, node, true);
    run.exit(0);
  }

  protected startError({ service, node }: Guest): string | undefined {
    if (this.guests.hasCopy(service, node)) return 'Domain is already active';
    return this.parts.hasDisks(service, node) ? undefined : READ_ONLY;
  }

  protected start(run: Run, guest: Guest): void {
    const error = this.startError(guest);
    if (error === undefined) {
      this.setActive(guest, true);
      run.after(this.parts.dice.between(0, 50), () => run.exit(0));
    } else run.exit(1, '', error);
  }

  protected stop(run: Run, guest: Guest): void {
    this.guests.ended(guest.service, guest.node);
    this.setActive(guest, false);
    run.exit(0);
  }

  protected monitor(run: Run, guest: Guest): void {
    const { guests, parts } = this;
    const { service, node } = guest;
    const isTargetAbsent = run.command.args[4] !== undefined;
    if (guests.isBusy(service, node)) {
      run.exit(BUSY, '', 'the guest is migrating');
    } else if (guests.hasCopy(service, node))
      run.exit(guests.isArriving(service, node) ? BUSY : 1, '', 'paused (migrating)');
    else if (isTargetAbsent && guests.hasLeft(service, node) && parts.activity.where(service).length === 0)
      run.exit(1, '', 'the guest does not run on the target');
    else this.reportState(run, guest);
  }

  protected reportState(run: Run, guest: Guest): void {
    const { service, node } = guest;
    const isHere = this.isActive(guest);
    if (isHere || run.command.env['MIGRATION'] === 'ended') this.guests.setGuard(service, node, false);
    run.exit(isHere ? 0 : NOT_RUNNING, !isHere && this.guests.hasLeft(service, node) ? HAS_LEFT : '');
  }
}

/** Adds to the simulated services the faults of their operations, and what an operator does without Picket. */
import { type Guest, keyOf } from '#src/sim/guests.ts';
import type { Run } from '#src/sim/processes.ts';
import { BUSY, type ServiceParts, ServiceWorld, type Timed } from '#src/sim/services.ts';
import type { Manner, TestGuests } from './guests.ts';
import type { Invariants } from './rules/invariants.ts';

export interface Manners {
  readonly start?: Manner;
  readonly stop?: Manner;
  readonly monitor?: Manner;
  /** Migration of a guest from that node. */
  readonly migrate?: Manner;
}

/** Observes the real state changes of services. */
export interface ServiceWitness {
  startBegins(service: string, node: number): void;
  /** An agent is called to stop a service that is migrating, and must wait for the migration. */
  stopWaits(service: string, node: number): void;
  /** An agent begins to stop a service whose resources are all active. */
  stopBegins(service: string, node: number): void;
  /** An operation has failed, or the service was started or moved without Picket. */
  failed(service: string, node: number): void;
  /** A monitor has found a resource running. */
  seenRunning(service: string, node: number): void;
  /** A monitor hangs until its caller gives up. */
  monitorHangs(service: string, node: number): void;
  /** A stop has ended the service's last resource on that node. */
  stoppedThere(service: string, node: number): void;
  /** `attributes` are those that the resource was started with, as JSON, or undefined if it has become inactive. */
  resourceChanged(resource: string, node: number, attributes: string | undefined): void;
  paused(service: string, node: number): void;
  /** A stop failed, and the service may still run. */
  stopFailed(service: string, node: number): void;
  /** The guest has moved to that node without Picket's involvement. */
  migratedManually(service: string, node: number): void;
  /** An operator has manually stopped all remaining resources of the service on that node. */
  cleanedUp(service: string, node: number): void;
  /** Whether a disk of the guest hangs, so that the guest cannot be killed. */
  isHung(service: string, node: number): boolean;
}

/** The exit code of a monitor that fails. A probe then cannot rule out that the resource is running. */
export const FAILED = 9;
/** The exit code of a monitor or stop for a resource that only a reset can recover. */
export const WITHDRAWN = 4;
/** The exit code of a start that fails on a file server's lock. */
export const LOCKED = 5;
const BUSY_MS = 200;
/** Additional time of a slow operation, within the agents' deadlines. */
const SLOW_MS = { start: 4_000, stop: 4_000, monitor: 2_000 };

/** The systemd unit that the service needs, which a fault can remove. */
export function unitOf(service: string): string {
  return `${service.slice(service.indexOf(':') + 1)}.service`;
}

function resourceKey({ service, node, resource }: Guest): string {
  return `${keyOf(service, node)}/${resource}`;
}

function beforeExit(run: Run, observe: (code: number) => void): Run {
  return {
    ...run,
    exit(code, stdout, stderr) {
      observe(code);
      run.exit(code, stdout, stderr);
    },
  };
}

export class TestServices extends ServiceWorld {
  declare readonly guests: TestGuests;
  readonly #invariants: Invariants;
  readonly #witness: ServiceWitness;
  readonly #manners = new Map<string, Manners>();
  readonly #starting = new Map<string, number>();
  readonly #withdrawn = new Set<number>();
  readonly #missingUnits = new Set<string>();
  readonly #attributes = new Map<string, string>();

  /** `parts.guests` must be TestGuests. */
  constructor(parts: ServiceParts, invariants: Invariants, witness: ServiceWitness) {
    super(parts);
    this.#invariants = invariants;
    this.#witness = witness;
  }

  /** Sets the behavior of the service's operations on that node, optionally for one resource only. */
  behave(service: string, node: number, how: Manners, resource?: string): void {
    const key = resource === undefined ? keyOf(service, node) : resourceKey({ service, node, resource });
    this.#manners.set(key, how);
  }

  manners(service: string, node: number, resource = ''): Manners {
    const own = this.#manners.get(resourceKey({ service, node, resource }));
    return own ?? this.#manners.get(keyOf(service, node)) ?? {};
  }

  /** Returns false if nothing has changed. */
  setUnitMissing(service: string, node: number, isMissing: boolean): boolean {
    const wasMissing = this.#missingUnits.delete(keyOf(service, node));
    if (isMissing) this.#missingUnits.add(keyOf(service, node));
    return wasMissing !== isMissing;
  }

  isUnitMissing(service: string, node: number): boolean {
    return this.#missingUnits.has(keyOf(service, node));
  }

  /** Whether a monitor or stop has found a withdrawn resource on the node since it booted. */
  needsReset(node: number): boolean {
    return this.#withdrawn.has(node);
  }

  /** Active resources of the service on that node, by name, each with the attributes that its start was given. */
  active(service: string, node: number): ReadonlyMap<string, string> {
    const attributesOf = (resource: string): string =>
      this.#attributes.get(resourceKey({ service, node, resource })) ?? '';
    return new Map(this.activeResources(service, node).map((name) => [name, attributesOf(name)]));
  }

  /** See Guests.setGuard. */
  killGuard(service: string, node: number): void {
    this.guests.setGuard(service, node, false);
  }

  /** Nodes on which a complete copy of the guest waits to be resumed. */
  copiesOf(service: string): readonly number[] {
    return this.guests.waitingOn(service);
  }

  /** Migrates a guest without Picket. Returns false if it is already migrating or the target has a copy. */
  migrateManually(service: string, node: number, to: number): boolean {
    if (this.guests.isOnItsWay(service) || this.guests.hasCopy(service, to)) return false;
    for (const resource of this.activeResources(service, node)) {
      this.#invariants.comes(service, node, to, resource);
      this.crash(service, node, resource);
      this.runOn({ service, resource, node }, to);
      this.#invariants.proven(service, node, resource);
    }
    this.#witness.migratedManually(service, to);
    this.#witness.failed(service, to);
    return true;
  }

  /** An operator starts the service, or one resource, without Picket. False if it is active there already. */
  startManually(service: string, node: number, only?: string): boolean {
    if (this.#invariants.where(service).includes(node)) return false;
    for (const resource of only === undefined ? (this.known.get(service) ?? []) : [only])
      this.#invariants.startedManually(service, node, resource);
    this.parts.activeChanged(service, node, true);
    this.#witness.failed(service, node);
    return true;
  }

  /** An operator manually stops the service on that node. */
  cleanUp(service: string, node: number): void {
    this.crash(service, node);
    this.#witness.cleanedUp(service, node);
    for (const resource of this.known.get(service) ?? []) this.#invariants.proven(service, node, resource);
  }

  /** A migrated guest keeps the attributes that it was started with, even if cluster.xml has changed. */
  override runOn(guest: Guest, to: number): void {
    this.#attributes.set(resourceKey({ ...guest, node: to }), this.#attributes.get(resourceKey(guest)) ?? '');
    super.runOn(guest, to);
  }

  override powerLost(node: number): void {
    super.powerLost(node);
    this.#withdrawn.delete(node);
    for (const key of this.#starting.keys()) if (key.includes(`@${node}/`)) this.#starting.delete(key);
    for (const [key, how] of this.#manners)
      if (`${key}/`.includes(`@${node}/`) && how.monitor === 'withdrawn') this.#manners.delete(key);
  }

  protected override setActive(guest: Guest, is: boolean): void {
    super.setActive(guest, is);
    const attributes = is ? this.#attributes.get(resourceKey(guest)) : undefined;
    this.#witness.resourceChanged(`${guest.service}/${guest.resource}`, guest.node, attributes);
  }

  protected override execute(op: string, run: Run, guest: Guest): void {
    const { service, resource, node } = guest;
    const { monitor, migrate = 'ok' } = this.manners(service, node, resource);
    const isBusy = this.guests.isBusy(service, node);
    const execute = (observed = run): void => super.execute(op, observed, guest);
    if (op === 'stop' && isBusy) this.#witness.stopWaits(service, node);
    if (op === 'migrate' || op === 'migrate-paused') this.guests.setManner(run, migrate);
    if (op === 'pause' && this.#invariants.setPaused(service, node, true, resource))
      this.#witness.paused(service, node);
    if (op === 'start' || op === 'stop') this.#afterMigration(run, guest, execute);
    else if (op === 'resume')
      execute(beforeExit(run, () => this.#invariants.setPaused(service, node, false, resource)));
    else if (op !== 'probe-passively') execute();
    else if (monitor === 'hang') return;
    else if (monitor === 'fail') run.exit(FAILED, '', 'simulated monitor failure');
    else if (isBusy) run.exit(BUSY, '', 'the guest is migrating');
    else execute();
  }

  protected override begin(op: Timed, run: Run, guest: Guest): void {
    if (op === 'prepare') {
      super.begin(op, run, guest);
      return;
    }
    const manner = this.manners(guest.service, guest.node, guest.resource)[op] ?? 'ok';
    const later = (complete: () => void): void =>
      run.after(this.duration(op) + (manner === 'slow' ? SLOW_MS[op] : 0), complete);
    if (op === 'start') this.#beginStart(run, guest, manner, later);
    else if (op === 'stop') this.#beginStop(run, guest, manner, later);
    else this.#beginMonitor(run, guest, manner, later);
  }

  protected override prepare(run: Run, guest: Guest): void {
    const error = this.#unitError(guest);
    if (error === undefined) {
      super.prepare(run, guest);
      return;
    }
    this.killGuard(guest.service, guest.node);
    run.exit(1, '', error);
  }

  protected override startError(guest: Guest): string | undefined {
    return super.startError(guest) ?? this.#unitError(guest);
  }

  protected override reportState(run: Run, guest: Guest): void {
    const { service, node, resource } = guest;
    if (this.#isWithdrawn(guest)) {
      this.#witness.failed(service, node);
      this.#reportWithdrawn(run, node);
      return;
    }
    if (this.isActive(guest)) this.#witness.seenRunning(service, node);
    else {
      this.#witness.failed(service, node);
      if (!this.#starting.get(resourceKey(guest))) this.#invariants.proven(service, node, resource);
    }
    super.reportState(run, guest);
  }

  #beginStart(run: Run, guest: Guest, manner: Manner, later: (complete: () => void) => void): void {
    const { service, node, resource } = guest;
    const { dice } = this.parts;
    const key = resourceKey(guest);
    this.#attributes.set(key, run.command.args[3] ?? '');
    this.#invariants.startBegan(service, node, resource);
    this.#witness.startBegins(service, node);
    this.#starting.set(key, (this.#starting.get(key) ?? 0) + 1);
    const ended = (code: number): void => {
      this.#starting.set(key, (this.#starting.get(key) ?? 1) - 1);
      if (code !== 0) this.#witness.failed(service, node);
    };
    run.onKill(() => ended(1));
    if (manner === 'hang') return;
    const observed = beforeExit(run, ended);
    later(() => {
      if (this.startError(guest) !== undefined || (manner !== 'locked' && manner !== 'fail'))
        return this.start(observed, guest);
      if (manner === 'locked')
        return observed.exit(LOCKED, '', 'another process has locked one of its disks');
      // A start that fails may still have started the resource.
      if (dice.chance(0.5)) this.setActive(guest, true);
      run.after(dice.between(0, 50), () => observed.exit(1, '', 'simulated start failure'));
    });
  }

  #beginStop(run: Run, guest: Guest, manner: Manner, later: (complete: () => void) => void): void {
    const { service, node, resource } = guest;
    const invariants = this.#invariants;
    const witness = this.#witness;
    const resources = [resource, ...(this.parts.ids.get(service) ?? [])];
    if (resources.every((name) => invariants.isActive(service, node, name)))
      witness.stopBegins(service, node);
    const failed = (): void => {
      witness.failed(service, node);
      invariants.stopFailed(service, node);
      witness.stopFailed(service, node);
    };
    if (manner === 'hang' || (witness.isHung(service, node) && this.isActive(guest))) {
      failed();
      return;
    }
    later(() => {
      const failing = beforeExit(run, failed);
      if (this.#isWithdrawn(guest)) return this.#reportWithdrawn(failing, node);
      if (manner === 'fail') return failing.exit(1, '', 'simulated stop failure');
      if (this.guests.isNeeded(service, node))
        return failing.exit(1, '', 'the guest is running on another host but still needs memory on this one');
      const ran = invariants.where(service).includes(node);
      const stopped = (): void => {
        if (ran && !invariants.where(service).includes(node)) witness.stoppedThere(service, node);
        invariants.proven(service, node, resource);
      };
      this.stop(beforeExit(run, stopped), guest);
    });
  }

  #beginMonitor(run: Run, guest: Guest, manner: Manner, later: (complete: () => void) => void): void {
    const { service, node } = guest;
    if (manner === 'hang') this.#witness.monitorHangs(service, node);
    else if (manner === 'fail') {
      this.#witness.failed(service, node);
      run.exit(FAILED, '', 'simulated monitor failure');
    } else later(() => this.monitor(run, guest));
  }

  /** Waits while a migration that cannot be canceled involves the node. */
  #afterMigration(run: Run, guest: Guest, then: () => void): void {
    if (this.guests.isBusy(guest.service, guest.node))
      run.after(BUSY_MS, () => this.#afterMigration(run, guest, then));
    else then();
  }

  #unitError({ service, node }: Guest): string | undefined {
    return this.isUnitMissing(service, node) ? `Unit ${unitOf(service)} not found` : undefined;
  }

  #isWithdrawn(guest: Guest): boolean {
    const { monitor } = this.manners(guest.service, guest.node, guest.resource);
    return monitor === 'withdrawn' && this.isActive(guest);
  }

  #reportWithdrawn(run: Run, node: number): void {
    this.#withdrawn.add(node);
    run.exit(WITHDRAWN, '', 'withdrawn by the kernel; the host must be reset');
  }
}

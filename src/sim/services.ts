/**
 * Simulated services, the program that starts, stops and monitors them, and the agent that calls that program. Tests
 * can inject faults for a service on a node.
 */

import type { CommandOutcome } from '#src/base/ports.ts';
import type { Agent, Operation, OperationResult } from '#src/config/agent.ts';
import type { Activity } from './activity.ts';
import type { Guest, GuestParts, Guests, Manner } from './guests.ts';
import type { Program, Run } from './processes.ts';
import type { Dice } from './random.ts';

export interface Manners {
  readonly start?: Manner;
  readonly stop?: Manner;
  readonly monitor?: Manner;
  /** Migration of a guest from that node. */
  readonly migrate?: Manner;
}

export interface ServiceWorld {
  /** Sets the behavior of the service's operations on that node, optionally for one resource only. */
  behave(service: string, node: number, how: Manners, resource?: string): void;
  manners(service: string, node: number): Manners;
  /** Returns false if nothing has changed. */
  setUnitMissing(service: string, node: number, isMissing: boolean): boolean;
  isUnitMissing(service: string, node: number): boolean;
  /** Whether a monitor or stop has found a withdrawn resource on the node since it booted. */
  needsReset(node: number): boolean;
  /** Crashes a running service, or only that resource. */
  crash(service: string, node: number, resource?: string): void;
  readonly guests: Guests;
  /** The service's resources, including those of later configurations. */
  resources(service: string): Iterable<string>;
  /** Starts the guest on another node, regardless of its state on the source. */
  readonly runOn: GuestParts['runOn'];
  /** Starts that were begun, in order: `service@node`. */
  readonly starts: readonly string[];
  readonly stops: readonly string[];
  /** Active resources of the service on that node, by name, each with the attributes that its start was given. */
  active(service: string, node: number): ReadonlyMap<string, string>;
  /** The program that the agents on that node run. */
  program(node: number): Program;
  /** Terminates all services on a node that has lost power. */
  powerLost(node: number): void;
}

/** Observes the real state changes of services. */
export interface ServiceWitness {
  startBegins?(service: string, node: number): void;
  /** An agent is called to stop a service that is migrating, and must wait for the migration. */
  stopWaits?(service: string, node: number): void;
  /** An agent begins to stop a service whose resources are all active. */
  stopBegins?(service: string, node: number): void;
  /** An operation has failed, or the service was started or moved without Picket. */
  failed?(service: string, node: number): void;
  /** A monitor has found a resource running. */
  seenRunning?(service: string, node: number): void;
  /** A monitor hangs until its caller gives up. */
  monitorHangs?(service: string, node: number): void;
  /** A stop has ended the service's last resource on that node. */
  stoppedThere?(service: string, node: number): void;
  /** `attributes` are those that the resource was started with, as JSON, or undefined if it has become inactive. */
  resourceChanged?(resource: string, node: number, attributes: string | undefined): void;
  /** The service's first resource on the node has started, or its last one has stopped. */
  activeChanged(service: string, node: number, is: boolean): void;
  paused?(service: string, node: number): void;
  /** A stop failed, and the service may still run. */
  stopFailed?(service: string, node: number): void;
  /** Whether the disks of a guest can be written on that node. */
  hasDisks(service: string, node: number): boolean;
  /** Whether one of those disks hangs, so that the guest cannot be killed. */
  isHung(service: string, node: number): boolean;
}

/** The systemd unit that the service needs, which a fault can remove. */
export function unitOf(service: string): string {
  return `${service.slice(service.indexOf(':') + 1)}.service`;
}

/** Creates the world's guests. `acts` is for their exclusive use. */
export type MakeGuests = (acts: Pick<GuestParts, 'runOn' | 'die'>) => Guests;

/** QEMU's error for a device that is Secondary. */
export const READ_ONLY = 'Could not open the disk: Read-only file system';
export const SERVICE_PROGRAM = 'sim-service';
/** The operations of that program that change a resource. */
export type Change =
  | 'start'
  | 'stop'
  | 'prepare'
  | 'migrate'
  | 'migrate-paused'
  | 'pause'
  | 'resume'
  | 'check-cancel'
  | 'check-discard'
  | 'abort';
/** Exit code of a monitor that found nothing (OCF's number). */
const NOT_RUNNING = 7;
/** The exit code of a monitor that fails. A probe then cannot rule out that the resource is running. */
const FAILED = 9;
/** The exit code of a monitor that finds a migrating guest. */
const BUSY = 3;
/** The exit code of a monitor or stop for a resource that only a reset can recover. */
const WITHDRAWN = 4;
const WITHDRAWN_MESSAGE = 'withdrawn by the kernel; the host must be reset';
/** The exit code of a start that fails on a file server's lock. */
const LOCKED = 5;
/** Output of a monitor on the source of a successful migration. */
const HAS_LEFT = 'migrated';
const BUSY_MS = 200;
/** Additional time of a slow operation, within the agents' deadlines. */
const SLOW_MS = 4_000;
const SLOW_MONITOR_MS = 2_000;
const RESUME_MS = 5;

/** `ids` maps each service to its resource names. */
export function createServiceWorld(
  activity: Activity,
  dice: Dice,
  ids: ReadonlyMap<string, readonly string[]>,
  witness: ServiceWitness,
  makeGuests: MakeGuests,
): ServiceWorld {
  const manners = new Map<string, Manners>();
  const starting = new Map<string, number>();
  const withdrawn = new Set<number>();
  const missingUnits = new Set<string>();
  const starts: string[] = [];
  const stops: string[] = [];
  /** Resources of each service, including those of later configurations. */
  const known = new Map([...ids].map(([service, names]) => [service, new Set(names)]));
  const attributes = new Map<string, string>();
  const of = (service: string, node: number, resource = ''): Manners =>
    manners.get(`${service}@${node}/${resource}`) ?? manners.get(`${service}@${node}`) ?? {};

  function unitError(service: string, node: number): string | undefined {
    return missingUnits.has(`${service}@${node}`) ? `Unit ${unitOf(service)} not found` : undefined;
  }

  function prepare(run: Run, service: string, node: number): void {
    run.after(dice.between(5, 50), () => {
      const error = unitError(service, node);
      guests.setGuard(service, node, error === undefined);
      run.exit(error === undefined ? 0 : 1, '', error);
    });
  }

  function setActive(service: string, node: number, is: boolean, resource: string): void {
    const before = activity.where(service).includes(node);
    activity.active(service, node, is, resource);
    witness.resourceChanged?.(
      `${service}/${resource}`,
      node,
      is ? attributes.get(`${service}@${node}/${resource}`) : undefined,
    );
    const after = activity.where(service).includes(node);
    if (before !== after) witness.activeChanged(service, node, after);
  }

  /** A migrated guest keeps the attributes that it was started with, even if cluster.xml has changed. */
  function runOn({ service, resource, node }: Guest, to: number): void {
    attributes.set(`${service}@${to}/${resource}`, attributes.get(`${service}@${node}/${resource}`) ?? '');
    setActive(service, to, true, resource);
  }

  const guests = makeGuests({
    runOn,
    die: ({ service, resource, node }) => setActive(service, node, false, resource),
  });

  function allGone(service: string, node: number): void {
    guests.ended(service, node);
    for (const resource of known.get(service) ?? []) setActive(service, node, false, resource);
  }

  /** Waits while a guest is migrating to or from the node. */
  function settled(run: Run, service: string, node: number, then: () => void): void {
    if (guests.isBusy(service, node)) run.after(BUSY_MS, () => settled(run, service, node, then));
    else then();
  }

  function start(run: Run, service: string, node: number, resource: string): void {
    known.set(service, (known.get(service) ?? new Set()).add(resource));
    attributes.set(`${service}@${node}/${resource}`, run.command.args[3] ?? '');
    const manner = of(service, node, resource).start ?? 'ok';
    const key = `${service}@${node}/${resource}`;
    starts.push(`${service}@${node}`);
    activity.startBegan?.(service, node, resource);
    witness.startBegins?.(service, node);
    starting.set(key, (starting.get(key) ?? 0) + 1);
    const over = (): void => void starting.set(key, (starting.get(key) ?? 1) - 1);
    run.onKill(over);
    run.onKill(() => witness.failed?.(service, node));
    if (manner === 'hang') return;
    run.after(dice.between(20, 300) + (manner === 'slow' ? SLOW_MS : 0), () => {
      const error = guests.hasCopy(service, node)
        ? 'Domain is already active'
        : witness.hasDisks(service, node)
          ? unitError(service, node)
          : READ_ONLY;
      if (error !== undefined || manner === 'locked') {
        over();
        witness.failed?.(service, node);
        run.exit(
          error === undefined ? LOCKED : 1,
          '',
          error ?? 'another process has locked one of its disks',
        );
        return;
      }
      // A start that fails may still have started the resource.
      if (manner !== 'fail' || dice.chance(0.5)) setActive(service, node, true, resource);
      run.after(dice.between(0, 50), () => {
        over();
        if (manner === 'fail') witness.failed?.(service, node);
        run.exit(manner === 'fail' ? 1 : 0, '', manner === 'fail' ? 'simulated start failure' : '');
      });
    });
  }

  function stop(run: Run, service: string, node: number, resource: string): void {
    const manner = of(service, node, resource).stop ?? 'ok';
    stops.push(`${service}@${node}`);
    const resources = [resource, ...(ids.get(service) ?? [])];
    if (resources.every((name) => activity.isActive(service, node, name)))
      witness.stopBegins?.(service, node);
    const failed = (): void => {
      witness.failed?.(service, node);
      activity.stopFailed?.(service, node);
      witness.stopFailed?.(service, node);
    };
    if (manner === 'hang' || (witness.isHung(service, node) && activity.isActive(service, node, resource))) {
      failed();
      return;
    }
    run.after(dice.between(20, 200) + (manner === 'slow' ? SLOW_MS : 0), () => {
      if (isWithdrawn(service, node, resource)) {
        failed();
        withdrawn.add(node);
        run.exit(WITHDRAWN, '', WITHDRAWN_MESSAGE);
        return;
      }
      if (manner === 'fail') {
        failed();
        run.exit(1, '', 'simulated stop failure');
        return;
      }
      if (guests.isNeeded(service, node)) {
        failed();
        run.exit(1, '', 'the guest is running on another host but still needs memory on this one');
        return;
      }
      const ran = activity.where(service).includes(node);
      guests.ended(service, node);
      setActive(service, node, false, resource);
      if (ran && !activity.where(service).includes(node)) witness.stoppedThere?.(service, node);
      activity.proven?.(service, node, resource);
      run.exit(0);
    });
  }

  function pause(run: Run, service: string, node: number, resource: string): void {
    guests.setGuard(service, node, false);
    if (activity.setPaused?.(service, node, true, resource)) witness.paused?.(service, node);
    run.exit(0);
  }

  function resume(run: Run, service: string, node: number, resource: string): void {
    run.after(RESUME_MS, () => {
      guests.resume(service, node);
      activity.setPaused?.(service, node, false, resource);
      run.exit(0);
    });
  }

  function checkCancel(run: Run, service: string, node: number): void {
    const objection = guests.cancelObjection(service, node);
    run.exit(objection === undefined ? 0 : 1, '', objection);
  }

  function isWithdrawn(service: string, node: number, resource: string): boolean {
    return of(service, node, resource).monitor === 'withdrawn' && activity.isActive(service, node, resource);
  }

  /** A passive probe takes no time, so that the periodic ones do not shift the random numbers of a scenario. */
  function probePassively(run: Run, service: string, node: number, resource: string): void {
    const manner = of(service, node, resource).monitor ?? 'ok';
    if (manner === 'hang') return;
    if (manner === 'fail') run.exit(FAILED, '', 'simulated monitor failure');
    else if (guests.isBusy(service, node)) run.exit(BUSY, '', 'the guest is migrating');
    else run.exit(activity.isActive(service, node, resource) ? 0 : NOT_RUNNING);
  }

  function monitor(run: Run, service: string, node: number, resource: string): void {
    const manner = of(service, node, resource).monitor ?? 'ok';
    if (manner === 'hang') {
      witness.monitorHangs?.(service, node);
      return;
    }
    if (manner === 'fail') {
      witness.failed?.(service, node);
      run.exit(FAILED, '', 'simulated monitor failure');
      return;
    }
    run.after(dice.between(5, 30) + (manner === 'slow' ? SLOW_MONITOR_MS : 0), () => {
      if (guests.isBusy(service, node)) {
        run.exit(BUSY, '', 'the guest is migrating');
        return;
      }
      if (guests.hasCopy(service, node)) {
        const isArriving = guests.isOnItsWay(service) && !guests.isNeeded(service, node);
        run.exit(isArriving ? BUSY : 1, '', 'paused (migrating)');
        return;
      }
      const isTargetAbsent = run.command.args[4] !== undefined;
      if (isTargetAbsent && guests.hasLeft(service, node) && activity.where(service).length === 0) {
        run.exit(1, '', 'the guest does not run on the target');
        return;
      }
      if (isWithdrawn(service, node, resource)) {
        witness.failed?.(service, node);
        withdrawn.add(node);
        run.exit(WITHDRAWN, '', WITHDRAWN_MESSAGE);
        return;
      }
      const here = activity.isActive(service, node, resource);
      if (here || run.command.env['MIGRATION'] === 'ended') guests.setGuard(service, node, false);
      if (here) witness.seenRunning?.(service, node);
      else witness.failed?.(service, node);
      if (!here && !starting.get(`${service}@${node}/${resource}`))
        activity.proven?.(service, node, resource);
      run.exit(here ? 0 : NOT_RUNNING, !here && guests.hasLeft(service, node) ? HAS_LEFT : '');
    });
  }

  return {
    behave: (service, node, how, resource) =>
      void manners.set(`${service}@${node}${resource === undefined ? '' : `/${resource}`}`, how),
    manners: (service, node) => of(service, node),
    setUnitMissing(service, node, isMissing) {
      const key = `${service}@${node}`;
      const wasMissing = missingUnits.delete(key);
      if (isMissing) missingUnits.add(key);
      return wasMissing !== isMissing;
    },
    isUnitMissing: (service, node) => unitError(service, node) !== undefined,
    needsReset: (node) => withdrawn.has(node),
    crash(service, node, resource) {
      if (resource === undefined) allGone(service, node);
      else setActive(service, node, false, resource);
    },
    guests,
    resources: (service) => known.get(service) ?? [],
    runOn,
    starts,
    stops,
    active(service, node) {
      const names = [...(known.get(service) ?? [])].filter((name) => activity.isActive(service, node, name));
      return new Map(names.map((name) => [name, attributes.get(`${service}@${node}/${name}`) ?? '']));
    },
    program: (node) => (run) => {
      const [op = '', service = '', resource = ids.get(service)?.[0] ?? '', , target = ''] = run.command.args;
      const guest = { service, resource, node };
      if (op === 'monitor') monitor(run, service, node, resource);
      else if (op === 'probe-passively') probePassively(run, service, node, resource);
      else if (op === 'start') settled(run, service, node, () => start(run, service, node, resource));
      else if (op === 'prepare') prepare(run, service, node);
      else if (op === 'migrate' || op === 'migrate-paused')
        guests.migrate(
          run,
          guest,
          target,
          of(service, node, resource).migrate ?? 'ok',
          op === 'migrate-paused',
        );
      else if (op === 'resume') resume(run, service, node, resource);
      else if (op === 'pause') pause(run, service, node, resource);
      else if (op === 'check-cancel') checkCancel(run, service, node);
      else if (op === 'check-discard') run.exit(activity.isActive(service, node, resource) ? 1 : 0);
      else if (op === 'abort') guests.abort(run, guest);
      else {
        if (guests.isBusy(service, node)) witness.stopWaits?.(service, node);
        settled(run, service, node, () => stop(run, service, node, resource));
      }
    },
    powerLost(node) {
      guests.powerLost(node);
      withdrawn.delete(node);
      for (const service of known.keys()) allGone(service, node);
      for (const key of starting.keys()) if (key.includes(`@${node}/`)) starting.delete(key);
      for (const [key, how] of manners)
        if (`${key}/`.includes(`@${node}/`) && how.monitor === 'withdrawn') manners.delete(key);
    },
  };
}

/** The agent for resources of type `sim`. */
export const simAgent: Agent = {
  type: 'sim',
  attributes: [],
  openAttributes: true,
  timing: {
    startTimeout: 20_000,
    stopTimeout: 20_000,
    monitors: [{ depth: 0, interval: 10_000, timeout: 5_000 }],
  },
  disks: ({ attributes: { disk } }) => (disk === undefined ? [] : [{ source: disk, access: 'exclusive' }]),
  leasedDisk: async ({ resource }) => resource.attributes['leased'],
  start: (operation) => change(operation, 'start'),
  stop: (operation) => change(operation, 'stop'),
  async monitor(operation) {
    const { passive, leftFor } = operation;
    const absentTarget = leftFor?.isAbsent && leftFor.nodeName;
    const outcome = await call(operation, passive === true ? 'probe-passively' : 'monitor', absentTarget);
    if (outcome.kind !== 'exited') return { status: 'unknown', reason: outcome.kind, unresponsive: true };
    if (outcome.code === NOT_RUNNING)
      return {
        status: 'not-running',
        reason: '',
        ...(outcome.stdout === HAS_LEFT && { handover: 'running' }),
      };
    if (outcome.code === BUSY) return { status: 'unknown', reason: outcome.stderr, migrating: true };
    if (outcome.code === WITHDRAWN) return { status: 'failed', reason: outcome.stderr, needsReset: true };
    if (outcome.code === FAILED && operation.periodic) return { status: 'failed', reason: outcome.stderr };
    return outcome.code === 0
      ? { status: 'running', reason: '' }
      : { status: 'unknown', reason: outcome.stderr };
  },
  objection: async ({ resource, nodeName }) =>
    resource.attributes['own'] === nodeName ? 'the resource belongs to this host' : undefined,
};

function call(
  operation: Operation,
  op: string,
  target?: string,
  program = SERVICE_PROGRAM,
): Promise<CommandOutcome> {
  const { ports, service, resource, timeout, cancel } = operation;
  const args = [
    op,
    service,
    resource.name,
    JSON.stringify(resource.attributes),
    ...(target === undefined ? [] : [target]),
  ];
  const env = { MIGRATION: operation.migrationEnded === true ? 'ended' : 'recorded' };
  return ports.commands.run({ file: program, args, env, timeout }, cancel);
}

/** `target` is the destination host of a migration. `program` overrides the program to run. */
export async function change(
  operation: Operation,
  op: Change,
  target?: string,
  program?: string,
): Promise<OperationResult> {
  const outcome = await call(operation, op, target, program);
  if (outcome.kind === 'exited' && outcome.code === 0) return { ok: true };
  const reason = outcome.kind === 'exited' ? outcome.stderr : outcome.kind;
  if (outcome.kind === 'exited' && outcome.code === LOCKED)
    return { ok: false, reason, timedOut: false, diskInUse: true, lock: 'lease' };
  const needsReset = outcome.kind === 'exited' && outcome.code === WITHDRAWN;
  return { ok: false, reason, timedOut: outcome.kind === 'timed-out', ...(needsReset && { needsReset }) };
}

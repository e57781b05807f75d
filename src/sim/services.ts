/**
 * Services as objects of a simulated world, the program that starts, stops and looks at them, and the agent through
 * which a daemon uses it. A test can make a service misbehave on a node.
 */
import type { Agent, Operation, OperationResult } from '#src/agents/agent.ts';
import type { CommandOutcome } from '#src/host/ports.ts';
import type { Manner } from './action.ts';
import type { Guest, GuestParts, Guests } from './guests.ts';
import type { Invariants } from './invariants.ts';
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
  /** Sets how the service's operations go on that node from now on, or those of one resource, if that is named. */
  behave(service: string, node: number, how: Manners, resource?: string): void;
  manners(service: string, node: number): Manners;
  /** A running service dies by itself, or only that resource of it. */
  crash(service: string, node: number, resource?: string): void;
  /** Somebody migrates a guest without Picket. False when it migrates already, or the target has a copy of it. */
  moveByHand(service: string, node: number, to: number): boolean;
  /** Nodes on which a complete copy of the guest waits to be resumed. */
  copiesOf(service: string): readonly number[];
  /** An operator starts the service, or one resource, without Picket. False if it is active there already. */
  startManually(service: string, node: number, resource?: string): boolean;
  /** An operator stops the service on that node by hand. */
  cleanUp(service: string, node: number): void;
  /** Starts that were begun, in order: `service@node`. */
  readonly starts: readonly string[];
  readonly stops: readonly string[];
  /** Active resources of the service on that node, by name, each with the attributes that its start was given. */
  active(service: string, node: number): ReadonlyMap<string, string>;
  /** The program that the agents on that node run. */
  program(node: number): Program;
  /** Everything that ran there ended with the power. */
  powerLost(node: number): void;
}

/** Told what really happens to services. */
export interface ServiceWitness {
  /** A start begins. */
  startBegins(service: string, node: number): void;
  /** A stop has ended the last of it there. */
  stoppedThere(service: string, node: number): void;
  /** The service became active on the node with its first resource, or is not any more with its last. */
  activeChanged(service: string, node: number, is: boolean): void;
  /** A stop failed, and the service may still run. */
  stopFailed(): void;
  /** The guest runs on that node now, and no daemon was asked. */
  movedByHand(service: string, node: number): void;
  /** An operator has ended by hand whatever of the service ran there. */
  cleanedUp(service: string, node: number): void;
  /** Whether the disks of a guest can be written on that node. */
  hasDisks(service: string, node: number): boolean;
}

/** Makes the guests of that world; `acts` are for them alone. */
export type MakeGuests = (acts: Pick<GuestParts, 'runOn' | 'die'>) => Guests;

/** What QEMU says of a device that is Secondary. */
export const READ_ONLY = 'Could not open the disk: Read-only file system';
export const SERVICE_PROGRAM = 'sim-service';
/** Exit code of a monitor that found nothing (OCF's number). */
const NOT_RUNNING = 7;
/** Exit code of a monitor that found a guest on its way. */
const BUSY = 3;
/** Exit code of any look at what only a reset mends, and of its stop. */
const WITHDRAWN = 4;
const GIVEN_UP = 'the kernel has given it up: only a reset mends that';
/** Output of a monitor on the source of a successful migration. */
const HAS_LEFT = 'migrated';
const BUSY_MS = 200;
/** Additional time of a slow operation, within the agents' deadlines. */
const SLOW_MS = 4_000;
const SLOW_LOOK_MS = 2_000;
const RESUME_MS = 5;

/** `ids`: names of the resources of each service. */
export function createServiceWorld(
  invariants: Invariants,
  dice: Dice,
  ids: ReadonlyMap<string, readonly string[]>,
  witness: ServiceWitness,
  makeGuests: MakeGuests,
): ServiceWorld {
  const manners = new Map<string, Manners>();
  const starting = new Map<string, number>();
  const starts: string[] = [];
  const stops: string[] = [];
  /** Resources of each service, including those of later configurations. */
  const known = new Map([...ids].map(([service, names]) => [service, new Set(names)]));
  const attributes = new Map<string, string>();
  const of = (service: string, node: number, resource = ''): Manners =>
    manners.get(`${service}@${node}/${resource}`) ?? manners.get(`${service}@${node}`) ?? {};

  function setActive(service: string, node: number, is: boolean, resource: string): void {
    const before = invariants.where(service).includes(node);
    invariants.active(service, node, is, resource);
    const after = invariants.where(service).includes(node);
    if (before !== after) witness.activeChanged(service, node, after);
  }

  /** A migrated guest keeps the attributes that it was started with, whatever cluster.xml says meanwhile. */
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

  /** Waits while a guest is on its way from or to the node. */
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
    invariants.startBegan(service, node, resource);
    witness.startBegins(service, node);
    starting.set(key, (starting.get(key) ?? 0) + 1);
    const over = (): void => void starting.set(key, (starting.get(key) ?? 1) - 1);
    run.onKill(over);
    if (manner === 'hang') return;
    run.after(dice.between(20, 300) + (manner === 'slow' ? SLOW_MS : 0), () => {
      const against = guests.hasCopy(service, node)
        ? 'Domain is already active'
        : witness.hasDisks(service, node)
          ? undefined
          : READ_ONLY;
      if (against !== undefined) {
        over();
        run.exit(1, '', against);
        return;
      }
      // A start that fails may still have started the resource.
      if (manner !== 'fail' || dice.chance(0.5)) setActive(service, node, true, resource);
      run.after(dice.between(0, 50), () => {
        over();
        run.exit(manner === 'fail' ? 1 : 0, '', manner === 'fail' ? 'it does not start' : '');
      });
    });
  }

  function stop(run: Run, service: string, node: number, resource: string): void {
    const manner = of(service, node, resource).stop ?? 'ok';
    stops.push(`${service}@${node}`);
    const failed = (): void => {
      invariants.stopFailed(service, node);
      witness.stopFailed();
    };
    if (manner === 'hang') {
      failed();
      return;
    }
    run.after(dice.between(20, 200) + (manner === 'slow' ? SLOW_MS : 0), () => {
      if (isWithdrawn(service, node, resource)) {
        failed();
        run.exit(WITHDRAWN, '', GIVEN_UP);
        return;
      }
      if (manner === 'fail') {
        failed();
        run.exit(1, '', 'it does not stop');
        return;
      }
      if (guests.isNeeded(service, node)) {
        failed();
        run.exit(1, '', 'the guest runs elsewhere, and its memory is still here');
        return;
      }
      const ran = invariants.where(service).includes(node);
      guests.ended(service, node);
      setActive(service, node, false, resource);
      if (ran && !invariants.where(service).includes(node)) witness.stoppedThere(service, node);
      invariants.proven(service, node, resource);
      run.exit(0);
    });
  }

  function resume(run: Run, service: string, node: number): void {
    run.after(RESUME_MS, () => {
      guests.resume(service, node);
      run.exit(0);
    });
  }

  function isWithdrawn(service: string, node: number, resource: string): boolean {
    return (
      of(service, node, resource).monitor === 'withdrawn' && invariants.isActive(service, node, resource)
    );
  }

  /** A passive probe takes no time, so that the periodic ones do not shift the random numbers of a scenario. */
  function probePassively(run: Run, service: string, node: number, resource: string): void {
    const manner = of(service, node, resource).monitor ?? 'ok';
    if (manner === 'hang') return;
    if (manner === 'fail') run.exit(1, '', 'it cannot be told');
    else if (guests.isBusy(service, node)) run.exit(BUSY, '', 'the guest is on its way');
    else run.exit(invariants.isActive(service, node, resource) ? 0 : NOT_RUNNING);
  }

  function look(run: Run, service: string, node: number, resource: string): void {
    const manner = of(service, node, resource).monitor ?? 'ok';
    if (manner === 'hang') return;
    if (manner === 'fail') {
      run.exit(1, '', 'it cannot be told');
      return;
    }
    run.after(dice.between(5, 30) + (manner === 'slow' ? SLOW_LOOK_MS : 0), () => {
      if (guests.isBusy(service, node)) {
        run.exit(BUSY, '', 'the guest is on its way');
        return;
      }
      if (guests.hasCopy(service, node)) {
        run.exit(1, '', 'paused (migrating)');
        return;
      }
      if (isWithdrawn(service, node, resource)) {
        run.exit(WITHDRAWN, '', GIVEN_UP);
        return;
      }
      const here = invariants.isActive(service, node, resource);
      if (!here && !starting.get(`${service}@${node}/${resource}`))
        invariants.proven(service, node, resource);
      run.exit(here ? 0 : NOT_RUNNING, !here && guests.hasLeft(service, node) ? HAS_LEFT : '');
    });
  }

  return {
    behave: (service, node, how, resource) =>
      void manners.set(`${service}@${node}${resource === undefined ? '' : `/${resource}`}`, how),
    manners: (service, node) => of(service, node),
    crash(service, node, resource) {
      if (resource === undefined) allGone(service, node);
      else setActive(service, node, false, resource);
    },
    moveByHand(service, node, to) {
      if (guests.isOnItsWay(service) || guests.hasCopy(service, to)) return false;
      for (const resource of known.get(service) ?? []) {
        if (!invariants.isActive(service, node, resource)) continue;
        invariants.comes(service, node, to, resource);
        setActive(service, node, false, resource);
        runOn({ service, resource, node }, to);
        invariants.proven(service, node, resource);
      }
      witness.movedByHand(service, to);
      return true;
    },
    startManually(service, node, only) {
      if (invariants.where(service).includes(node)) return false;
      for (const resource of only === undefined ? (known.get(service) ?? []) : [only])
        invariants.startedManually(service, node, resource);
      witness.activeChanged(service, node, true);
      return true;
    },
    cleanUp(service, node) {
      allGone(service, node);
      witness.cleanedUp(service, node);
      for (const resource of known.get(service) ?? []) invariants.proven(service, node, resource);
    },
    copiesOf: guests.waitingOn,
    starts,
    stops,
    active(service, node) {
      const names = [...(known.get(service) ?? [])].filter((name) =>
        invariants.isActive(service, node, name),
      );
      return new Map(names.map((name) => [name, attributes.get(`${service}@${node}/${name}`) ?? '']));
    },
    program: (node) => (run) => {
      const [op = '', service = '', resource = ids.get(service)?.[0] ?? '', , target = ''] = run.command.args;
      const guest = { service, resource, node };
      if (op === 'monitor') look(run, service, node, resource);
      else if (op === 'probe-passively') probePassively(run, service, node, resource);
      else if (op === 'start') settled(run, service, node, () => start(run, service, node, resource));
      else if (op === 'prepare') run.after(dice.between(5, 50), () => run.exit(0));
      else if (op === 'migrate' || op === 'migrate-paused')
        guests.migrate(
          run,
          guest,
          target,
          of(service, node, resource).migrate ?? 'ok',
          op === 'migrate-paused',
        );
      else if (op === 'resume') resume(run, service, node);
      else if (op === 'abort') guests.abort(run, guest);
      else settled(run, service, node, () => stop(run, service, node, resource));
    },
    powerLost(node) {
      guests.powerLost(node);
      for (const service of known.keys()) allGone(service, node);
      for (const key of starting.keys()) if (key.includes(`@${node}/`)) starting.delete(key);
      for (const [key, how] of manners)
        if (`${key}/`.includes(`@${node}/`) && how.monitor === 'withdrawn') manners.delete(key);
    },
  };
}

/** The agent of the type `sim`: a resource is an object of the simulated world. */
export const simAgent: Agent = {
  type: 'sim',
  aliases: [],
  summary: 'an object of a simulated world',
  attributes: [],
  openAttributes: true,
  timing: {
    startTimeout: 20_000,
    stopTimeout: 20_000,
    monitors: [{ depth: 0, interval: 10_000, timeout: 5_000 }],
  },
  start: (operation) => change(operation, 'start'),
  stop: (operation) => change(operation, 'stop'),
  async monitor(operation) {
    const outcome = await call(operation, operation.passive === true ? 'probe-passively' : 'monitor');
    if (outcome.kind !== 'exited') return { status: 'unknown', reason: outcome.kind };
    if (outcome.code === NOT_RUNNING)
      return {
        status: 'not-running',
        reason: '',
        ...(outcome.stdout === HAS_LEFT && { handover: 'running' }),
      };
    if (outcome.code === BUSY) return { status: 'unknown', reason: outcome.stderr, migrating: true };
    if (outcome.code === WITHDRAWN) return { status: 'failed', reason: outcome.stderr, needsReset: true };
    return outcome.code === 0
      ? { status: 'running', reason: '' }
      : { status: 'unknown', reason: outcome.stderr };
  },
  objection: async ({ resource, nodeName }) =>
    resource.attributes['own'] === nodeName ? 'it is the own of this host' : undefined,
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
  return ports.commands.run({ file: program, args, env: {}, timeout }, cancel);
}

/** `target`: the name of the host to which a guest migrates. `program`: the one that does it. */
export async function change(
  operation: Operation,
  op: 'start' | 'stop' | 'prepare' | 'migrate' | 'migrate-paused' | 'resume' | 'abort',
  target?: string,
  program?: string,
): Promise<OperationResult> {
  const outcome = await call(operation, op, target, program);
  if (outcome.kind === 'exited' && outcome.code === 0) return { ok: true };
  const reason = outcome.kind === 'exited' ? outcome.stderr : outcome.kind;
  const needsReset = outcome.kind === 'exited' && outcome.code === WITHDRAWN;
  return { ok: false, reason, timedOut: outcome.kind === 'timed-out', ...(needsReset && { needsReset }) };
}

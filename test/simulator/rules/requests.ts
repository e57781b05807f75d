/**
 * Records the requests that may take down a service or a node, for L2 and L3. They are recorded at the
 * daemon's interface, so it does not matter whether a scenario, a test or the end of a run sends them.
 */
import type { CommandResult, FenceCommand, ServiceVerb } from '#src/api/types/commands.ts';
import type { Millis } from '#src/base/ports.ts';
import { rollingReboot } from '#src/cluster/ledger/planned-reboot-records.ts';
import { standbyField } from '#src/cluster/reporter/directive-fields.ts';
import type { SimHost } from '#src/sim/host.ts';
import type { SimulatedNode } from '#src/sim/node.ts';

export interface Requests {
  /** Intercepts the requests to a new daemon. */
  watch(host: SimHost, daemon: SimulatedNode): void;
  /** Call this several times per second. */
  sample(): void;
  /** When a stop or move of the service was last requested. This is now while a request may still take effect. */
  lastStop(service: string): Millis;
  /** Like `lastStop`, for the commands that may name a node for the service. */
  lastMove(service: string): Millis;
  /** Whether the service was disabled successfully before `since`, and has not been requested to run again. */
  isTurnedOff(service: string, since: Millis): boolean;
  /** Like `lastStop`, for a standby, reboot or shutdown of the node. */
  lastEvacuation(node: number): Millis;
  /** Whether a standby of the node has succeeded, and no command has tried to lift it since. */
  isInStandby(node: number): boolean;
  /** Whether the node has completed a departure, and has had no other daemon since. */
  hasLeft(node: number): boolean;
  /** Records that a fence device is cutting the node's power. */
  fenced(node: number): void;
  /** Whether a fence of the node was requested, and was neither executed, refused nor dropped. */
  isFenceRequested(node: number): boolean;
}

export interface RequestsDeps {
  readonly hosts: () => readonly SimHost[];
  readonly now: () => Millis;
  /** Called when a node has completed its departure. */
  readonly left: (node: number) => void;
}

interface Request {
  /** A service as the command names it, `node ID` or `fence ID`. */
  readonly subject: string;
  /** Whether the request can no longer take effect, because it has been fulfilled or dropped. */
  readonly isVoid: () => boolean;
  /** Whether the command has returned, or its daemon has exited. */
  readonly isOver: () => boolean;
}

const STOPS: readonly ServiceVerb[] = ['stop', 'disable'];
/** These commands succeed only after the new start, which they must not exempt from L3. */
const MOVES: readonly ServiceVerb[] = ['restart', 'relocate', 'migrate'];

function withoutKind(id: string): string {
  return id.replace(/^\w+:/, '');
}

function membersOf({ daemon }: SimHost): readonly number[] {
  return daemon?.activeView?.members.map(({ id }) => id) ?? [];
}

/** Whether the status shows a planned reboot. Building a status for every sample would dominate the run time. */
function hasPlannedReboot({ daemon }: SimHost): boolean {
  if (daemon === undefined) return false;
  const { ledger, config } = daemon.core.state;
  return (
    daemon.reporter.use('status', () => rollingReboot(ledger)?.state) === 'running' ||
    config.nodes.some(({ id }) => standbyField(ledger, id).reboot?.failed === null)
  );
}

export function createRequests({ hosts, now, left }: RequestsDeps): Requests {
  const open = new Set<Request>();
  /** The subjects of nodes that may be in standby. */
  const standby = new Set<string>();
  /** The latest standby command for each node. */
  const standbyCommands = new Map<number, { hasSucceeded: boolean }>();
  const last = new Map<string, Millis>();
  /** When a fence device last cut each node's power. */
  const fences = new Map<number, Millis>();
  /** When each service was disabled. */
  const disabled = new Map<string, Millis>();
  const departed = new Set<number>();
  const isWhole = (): boolean => hosts().every((host) => membersOf(host).length === hosts().length);
  const isOpen = (subject: string): boolean =>
    [...open].some((one) => one.subject === subject && !one.isVoid());
  const lastOf = (subject: string): Millis => (isOpen(subject) ? now() : (last.get(subject) ?? -Infinity));

  /** Returns a predicate that is true once the host has lost power. */
  function powerCycle(host: SimHost): () => boolean {
    const { losses } = host;
    return () => host.losses > losses;
  }

  function watch(host: SimHost, daemon: SimulatedNode): void {
    const { service, restrict, fence, leave, leaveWhenPossible } = daemon;
    departed.delete(host.id);
    const named = (name: string | undefined): SimHost => hosts().find((one) => one.name === name) ?? host;

    /** Returns the daemon's own promise, so that recording does not change the order of events. */
    function record<T>(
      subject: string,
      result: Promise<T>,
      isVoid: (answer: T | undefined, isOver: boolean) => boolean,
    ): Promise<T> {
      let answer: { readonly value?: T } | undefined;
      const isOver = (): boolean => answer !== undefined || host.daemon !== daemon;
      open.add({ subject, isOver, isVoid: () => isVoid(answer?.value, isOver()) });
      void result.then(
        (value) => (answer = { value }),
        () => (answer = {}),
      );
      return result;
    }

    /** A standby applies until all nodes have lifted it, because a service may restart before it can move. */
    function evacuate(
      target: SimHost,
      result: Promise<CommandResult>,
      isVoid: () => boolean,
    ): Promise<CommandResult> {
      const subject = `node ${target.id}`;
      standby.add(subject);
      return record(subject, result, isVoid);
    }

    function lift(subject: string, result: Promise<CommandResult>): Promise<CommandResult> {
      const lifted = ({ code }: CommandResult): void => {
        if (code === 'SUCCESS' && isWhole()) standby.delete(subject);
      };
      if (![...open].some((one) => one.subject === subject && !one.isOver()))
        void result.then(lifted, () => {});
      return result;
    }

    function depart<T>(result: Promise<T>): Promise<T> {
      const done = (refusal: T): void => {
        if (refusal !== undefined) return;
        departed.add(host.id);
        left(host.id);
      };
      void result.then(done, () => {});
      return record(`node ${host.id}`, result, powerCycle(host));
    }

    function requestFence(command: FenceCommand): Promise<CommandResult> {
      // A request with a reason comes from Picket itself.
      if (command.why !== undefined) return fence(command);
      return recordFence(named(command.node), fence(command));
    }

    function recordFence(target: SimHost, result: Promise<CommandResult>): Promise<CommandResult> {
      const [hasLostPower, before] = [powerCycle(target), fences.get(target.id)];
      // A reset for another reason does not fulfill the request, which remains in effect until the node has rejoined.
      const isDone = (): boolean =>
        fences.get(target.id) !== before || (hasLostPower() && membersOf(target).length > 0);
      return record(`fence ${target.id}`, result, (answer, isOver) => {
        const isRefused = answer?.code === 'INVAL' || answer?.code === 'QUORUM';
        return isDone() || isRefused || (isOver && membersOf(host).includes(target.id));
      });
    }

    /** The command returns immediately, but the request lasts until no node has anything left to do for it. */
    function recordPlanned(subject: string, result: Promise<CommandResult>): void {
      let code: CommandResult['code'] | undefined;
      void result.then((answer) => (code = answer.code));
      open.add({
        subject,
        isVoid: () => code === 'FAIL' || code === 'INVAL' || code === 'QUORUM',
        isOver: () =>
          (code !== undefined || host.daemon !== daemon) && isWhole() && !hosts().some(hasPlannedReboot),
      });
    }

    const intercepted: Pick<SimulatedNode, 'service' | 'restrict' | 'fence' | 'leave' | 'leaveWhenPossible'> =
      {
        service(command) {
          const result = service(command);
          const isMove = MOVES.includes(command.verb);
          const name = withoutKind(command.service);
          if (isMove || command.verb === 'enable') {
            disabled.delete(name);
            if (isMove || command.node !== undefined) void record(`move ${name}`, result, () => false);
          } else if (command.verb === 'disable') {
            disabled.set(name, Infinity);
            const done = ({ code }: CommandResult): void =>
              void (code === 'SUCCESS' && isWhole() && disabled.has(name) && disabled.set(name, now()));
            void result.then(done, () => {});
          }
          if (!isMove && !STOPS.includes(command.verb)) return result;
          return record(command.service, result, (answer) => isMove && answer?.code === 'SUCCESS');
        },
        restrict(command) {
          const result = restrict(command);
          const target = named(command.node);
          if (command.verb === 'online') {
            standbyCommands.delete(target.id);
            return lift(`node ${target.id}`, result);
          }
          if (command.verb === 'standby') {
            const state = { hasSucceeded: false };
            standbyCommands.set(target.id, state);
            void result.then(
              ({ code }) => (state.hasSucceeded = code === 'SUCCESS'),
              () => {},
            );
            return evacuate(target, result, () => false);
          }
          const isReboot = command.verb === 'reboot' && target.powered;
          return isReboot ? evacuate(target, result, powerCycle(target)) : result;
        },
        fence: requestFence,
        leave: () => depart(leave()),
        leaveWhenPossible: (stays) => depart(leaveWhenPossible(stays)),
      };
    Object.assign(daemon, intercepted);
    const { all, drill } = daemon.reboots;
    daemon.reboots.all = (command) => {
      const result = all(command);
      for (const target of command.dryRun ? [] : hosts()) recordPlanned(`node ${target.id}`, result);
      return result;
    };
    daemon.reboots.drill = (command) => {
      const result = drill(command);
      const { id } = named(command.node);
      for (const subject of command.dryRun
        ? []
        : [`node ${id}`, ...(command.watchdog ? [] : [`fence ${id}`])])
        recordPlanned(subject, result);
      return result;
    };
    const { useAllData } = daemon.drbd;
    const useAll: typeof useAllData = (command) => {
      const result = useAllData(command);
      const peers = command.dryRun || command.confirmDown ? [] : hosts().filter((one) => one !== host);
      for (const peer of peers) void recordFence(peer, result);
      return result;
    };
    Object.assign(daemon.drbd, { useAllData: useAll });
    const { begin } = daemon.shutdown;
    const shutDown: typeof begin = (command) => {
      const result = begin(command);
      for (const { id } of hosts()) void record(`node ${id}`, result, (answer) => answer?.code === 'INVAL');
      return result;
    };
    Object.assign(daemon.shutdown, { begin: shutDown });
  }

  return {
    watch,
    lastMove: (service) => lastOf(`move ${withoutKind(service)}`),
    isTurnedOff: (service, since) => (disabled.get(withoutKind(service)) ?? Infinity) < since,
    sample() {
      for (const request of open) {
        if (request.isVoid()) open.delete(request);
        // An absent node may have stored the request, which then takes effect when that node rejoins.
        else if (request.isOver() && !standby.has(request.subject) && isWhole()) {
          open.delete(request);
          last.set(request.subject, now());
        }
      }
    },
    lastStop(id) {
      // A command may omit the kind of the service, and the node of an instance.
      const names = [id, id.replace(/@.*/, '')].flatMap((name) => [name, withoutKind(name)]);
      return Math.max(...names.map(lastOf));
    },
    lastEvacuation: (node) => lastOf(`node ${node}`),
    isInStandby: (node) => standbyCommands.get(node)?.hasSucceeded === true,
    hasLeft: (node) => departed.has(node),
    fenced: (node) => void fences.set(node, now()),
    isFenceRequested: (node) => isOpen(`fence ${node}`),
  };
}

/**
 * Simulates host power, fence devices and the fence agent. A device executes a command even if the agent that sent it
 * has exited. A device can be slow, fail, hang, reject the password, falsely report success, report the wrong power
 * state, restart, or lose power together with its host.
 *
 * A device with `outlet="1/2"` is the first of two PDU outlets that supply the host. It always works, and reports its own
 * state instead of the host's.
 */
import type { Millis } from '#src/base/ports.ts';
import type { ReadTimer } from '#src/sim/bmc-timer.ts';
import type { Timeline } from '#src/sim/clock.ts';
import type { Program, Run } from '#src/sim/processes.ts';
import type { Dice } from '#src/sim/random.ts';
import type { DeviceMode } from '#test/simulator/actions/action.ts';
import type { TestHost } from './host.ts';

export interface PowerWorld {
  /**
   * Sets a device's mode and returns true if it changed. `late` is the duration of a mode's delay or outage.
   */
  setMode(node: number, mode: DeviceMode, late?: Millis): boolean;
  mode(node: number): DeviceMode;
  /** Whether `by` can reach the device of `node`. True if that changed. */
  setPath(node: number, by: number, up: boolean): boolean;
  /** Whether the node's device has a pending power command. */
  isSwitching(node: number): boolean;
  /** All commands sent to the devices, such as `off node1`, in order and whether or not they were executed. */
  readonly powerCommands: readonly string[];
  /** How often the node's BMC has been asked for its power state or its watchdog timer. */
  queries(node: number): number;
  /** The fence agent as that host runs it. */
  program(by: number): Program;
  timerReader(by: number): ReadTimer;
}

/** Observes the fence devices on behalf of the invariants. */
export interface PowerWitness {
  /** Called when an agent starts a power-off command. The result is called right before the device cuts the power. */
  fired(by: number, target: number): () => void;
  /** An agent has correctly read that the target is off. */
  readOff(target: number): void;
  /** From now on the target's device may read off although the host has power. */
  lies(target: number): void;
  /** An agent on `by` has read a false "off", and that daemon has no reason to distrust the device. */
  readFalseOff(by: number, target: number, isFence: boolean): void;
  /** Whether the target is in the view of `by`, but its heartbeats are not being received there. */
  isLate(by: number, target: number): boolean;
}

export const FENCE_PROGRAM = 'fence_sim';
/** The same agent, under a name that the daemon treats as a storage fence. */
export const STORAGE_FENCE_PROGRAM = 'fence_scsi';
/** Time until the agent has reached the device. */
const FASTEST_MS = 50;
const SLOWEST_MS = 400;
/** Additional time of a slow device. */
const SLOW_MS = 2_000;
const VERY_SLOW_MS = 7_000;
/** Longest time from the command to the switch. */
const LONGEST_SWITCH_MS = 300;
/** Time from the command to the switch of a late device, unless a scenario sets another. */
const LATE_MS = 9_000;
/** The agent's timeout for a device that does not respond. */
const TIMEOUT_MS = 3_000;
/** How long a BMC that has restarted reports off and discards commands. */
const WRONG_MS = 25_000;
/** For this long after a power-off command, an unresponsive BMC may have lost its network port with the host. */
const AFTER_COMMAND_MS = 65_000;

/** A BMC on a shared network port can lose its link for this long when its host fails. */
const LINK_LOSS_MS = 15_000;

/** The modes in which a device returns no result. */
const MUTE: readonly DeviceMode[] = ['hangs', 'fails', 'wrong-password'];

const METADATA = `<resource-agent name="fence_sim"><parameters><parameter name="nodename"/></parameters><actions>
<action name="on"/><action name="off"/><action name="reboot"/><action name="status"/><action name="monitor"/>
<action name="metadata"/></actions></resource-agent>`;

interface AgentCall {
  readonly run: Run;
  readonly target: TestHost;
  readonly by: number;
  readonly action: string;
  readonly isQuery: boolean;
  /** Whether the target was late when the call began. */
  readonly isEarly: boolean;
  /** Called right before the command cuts the power. */
  readonly landed: (() => void) | undefined;
}

export interface PowerParts {
  readonly timeline: Timeline;
  readonly dice: Dice;
  /** Times the readings that verify a power-on, so that their number does not affect any other call. */
  readonly verifyDice: Dice;
  readonly hosts: () => readonly TestHost[];
  readonly witness: PowerWitness;
}

/** Identifies the configured device of a call. All devices of a node share one mode, but a daemon cannot know that. */
function deviceOf({ command }: Run): string {
  return (command.input ?? '').replace(/^action=.*$/m, '');
}

export function createPowerWorld({ timeline, dice, verifyDice, hosts, witness }: PowerParts): PowerWorld {
  const modes = new Map<number, DeviceMode>();
  const delays = new Map<number, Millis>();
  const blocked = new Set<string>();
  const switching = new Set<number>();
  const commands: string[] = [];
  const queries = new Map<number, number>();
  const countQuery = (node: number): void => void queries.set(node, (queries.get(node) ?? 0) + 1);
  /** The outlets that are off, for each host. */
  const offOutlets = new Map<number, Set<string>>();
  /** For each restarting BMC, when it responds again and which devices each daemon has found unresponsive. */
  const restarts = new Map<
    number,
    { readonly backAt: Millis; readonly seenBy: Map<unknown, readonly string[]> }
  >();
  /** When a device last acknowledged a power-off command, by sender and target. */
  const commandedAt = new Map<string, Millis>();
  /** When each device last received a power-off command or changed its mode. */
  const offAt = new Map<number, Millis>();
  /** The senders and targets of power-on commands that no reading has confirmed yet. */
  const poweringOn = new Set<string>();
  const daemonOf = (node: number): object | undefined => hosts().find(({ id }) => id === node)?.daemon;
  const wasCommanded = (by: number, target: number): boolean =>
    timeline.now - (commandedAt.get(`${by}>${target}`) ?? -Infinity) < AFTER_COMMAND_MS;

  function mode(node: number): DeviceMode {
    const hasRecovered = timeline.now >= (restarts.get(node)?.backAt ?? Infinity) + WRONG_MS;
    return hasRecovered ? 'ok' : (modes.get(node) ?? 'ok');
  }

  function answer(run: Run, target: TestHost): void {
    // A host that reads off is proven to run nothing, and the reader may rely on that.
    if (!target.powered) witness.readOff(target.id);
    run.exit(target.powered ? 0 : 2, `Status: ${target.powered ? 'ON' : 'OFF'}\n`);
  }

  /** Switches the power. The device does so even if the agent has exited, and may reply before it has finished. */
  function switchPower(
    { run, target, action, landed }: AgentCall,
    took = dice.between(0, LONGEST_SWITCH_MS),
  ): void {
    switching.add(target.id);
    timeline.after(took, () => {
      switching.delete(target.id);
      if (action !== 'on' && target.powered) {
        landed?.();
        target.powerOff('fence');
      }
      if (action !== 'off' && (target.mains || mode(target.id) !== 'shares-power')) target.powerOn();
    });
    if (took <= LONGEST_SWITCH_MS) run.after(dice.chance(0.5) ? took + 1 : 0, () => run.exit(0));
  }

  function useOutlet({ run, target, action, isQuery, landed }: AgentCall, outlet: string): void {
    const off = offOutlets.get(target.id) ?? new Set<string>();
    offOutlets.set(target.id, off);
    const areAllOff = (): boolean => off.size === Number(outlet.split('/')[1]);
    // An operator who has powered the host on must have switched its outlets on.
    if (areAllOff() && target.powered) off.clear();
    if (isQuery) {
      if (areAllOff() && !target.powered) witness.readOff(target.id);
      run.exit(off.has(outlet) ? 2 : 0, `Status: ${off.has(outlet) ? 'OFF' : 'ON'}\n`);
      return;
    }
    if (action !== 'on') off.add(outlet);
    const wasCut = areAllOff();
    if (wasCut && action !== 'on' && target.powered) {
      landed?.();
      target.powerOff('fence');
    }
    if (action !== 'off') {
      off.delete(outlet);
      if (wasCut && target.mains) target.powerOn();
    }
    run.exit(0);
  }

  function isSilent(by: number, target: TestHost): boolean {
    return blocked.has(`${by}>${target.id}`) || (mode(target.id) === 'shares-power' && !target.mains);
  }

  /** The additional delay of a slow device. */
  function slowness(node: number, draw = dice): Millis {
    return mode(node) === 'slow' ? draw.between(SLOW_MS, VERY_SLOW_MS) : 0;
  }

  function act(call: AgentCall): void {
    const { run, target, action, by } = call;
    const restart = restarts.get(target.id);
    const isRestarting = restart !== undefined && timeline.now < restart.backAt;
    if (isRestarting || isSilent(by, target)) {
      const [daemon, beganAt] = [daemonOf(by), timeline.now];
      run.after(TIMEOUT_MS, () => {
        const resemblesLinkLoss = call.isEarly && isRestarting && restart.backAt - beganAt < LINK_LOSS_MS;
        if (isRestarting && !resemblesLinkLoss && !wasCommanded(by, target.id))
          restart.seenBy.set(daemon, [...(restart.seenBy.get(daemon) ?? []), deviceOf(run)]);
        run.exit(1, '', 'Connection timed out\n');
      });
      return;
    }
    if (action === 'off' && !MUTE.includes(mode(target.id)))
      commandedAt.set(`${by}>${target.id}`, timeline.now);
    if (action === 'off') offAt.set(target.id, timeline.now);
    BEHAVIORS[mode(target.id)](call);
  }

  function lie({ run, target, by, isQuery }: AgentCall): void {
    // The host may really be off.
    if (isQuery && !target.powered) {
      answer(run, target);
      return;
    }
    if (isQuery && restarts.get(target.id)?.seenBy.get(daemonOf(by))?.includes(deviceOf(run)) !== true)
      witness.readFalseOff(by, target.id, wasCommanded(by, target.id));
    run.exit(isQuery ? 2 : 0, isQuery ? 'Status: OFF\n' : '');
  }

  const honest = (call: AgentCall): void => {
    if (call.isQuery) answer(call.run, call.target);
    else switchPower(call);
  };

  /** Behaves correctly, except that `fail` handles the power-on commands that arrive too soon after a power-off. */
  const deaf =
    (fail: (run: Run) => void) =>
    (call: AgentCall): void => {
      const { id } = call.target;
      const isEarly = timeline.now < (offAt.get(id) ?? -Infinity) + (delays.get(id) ?? LATE_MS);
      if (call.action === 'on' && isEarly) fail(call.run);
      else honest(call);
    };

  const BEHAVIORS: Readonly<Record<DeviceMode, (call: AgentCall) => void>> = {
    ok: honest,
    slow: honest,
    'shares-power': honest,
    hangs: () => {},
    fails: ({ run }) => run.exit(1, '', 'Connection timed out\n'),
    'wrong-password': ({ run }) => run.exit(1, '', 'Unable to connect/login to fencing device\n'),
    lies: lie,
    restarts: lie,
    late(call) {
      const { run, target, isQuery } = call;
      if (isQuery) return answer(run, target);
      const took = delays.get(target.id) ?? LATE_MS;
      switchPower(call, took);
      if (took > LONGEST_SWITCH_MS) run.exit(0);
    },
    'drops-on': deaf((run) => run.exit(0)),
    'refuses-on': deaf((run) => run.exit(1, '', 'Failed: the server is busy\n')),
    'reads-on': (call) => (call.isQuery ? call.run.exit(0, 'Status: ON\n') : switchPower(call)),
    'does-nothing': ({ run, target, isQuery }) => (isQuery ? answer(run, target) : run.exit(0)),
  };

  return {
    setMode(node, next, late = LATE_MS) {
      const before = mode(node);
      modes.set(node, next);
      delays.set(node, late);
      offAt.set(node, timeline.now);
      if (next === 'restarts') restarts.set(node, { backAt: timeline.now + late, seenBy: new Map() });
      else restarts.delete(node);
      if (next === 'lies' || next === 'restarts') witness.lies(node);
      return before !== next;
    },
    mode,
    setPath(node, by, up) {
      const path = `${by}>${node}`;
      const was = !blocked.has(path);
      if (up) blocked.delete(path);
      else blocked.add(path);
      return was !== up;
    },
    isSwitching: (node) => switching.has(node),
    powerCommands: commands,
    queries: (node) => queries.get(node) ?? 0,
    timerReader: (by) => (node, answer) => {
      countQuery(node);
      const target = hosts().find(({ id }) => id === node);
      const isRestarting = timeline.now < (restarts.get(node)?.backAt ?? -Infinity);
      if (target === undefined || isSilent(by, target) || isRestarting || MUTE.includes(mode(node))) {
        timeline.after(TIMEOUT_MS, () => answer(undefined));
        return;
      }
      timeline.after(dice.between(1, SLOWEST_MS), () => {
        // The reading ages while the reply is in transit.
        const timer = target.bmcWatchdog.timer();
        timeline.after(dice.between(1, FASTEST_MS) + slowness(node), () => answer(timer));
      });
    },
    program: (by) => (run) => {
      const given = new Map(
        (run.command.input ?? '').split('\n').map((line) => {
          const [key = '', ...value] = line.split('=');
          return [key, value.join('=')];
        }),
      );
      const action = given.get('action') ?? '';
      if (action === 'metadata') return run.exit(0, METADATA);
      const target = hosts().find(({ name }) => name === given.get('nodename'));
      if (target === undefined) return run.exit(1, '', 'no such plug\n');
      const isQuery = action === 'status' || action === 'monitor';
      if (!isQuery) commands.push(`${action} ${target.name}`);
      const landed = action === 'off' || action === 'reboot' ? witness.fired(by, target.id) : undefined;
      const isEarly = isQuery && witness.isLate(by, target.id);
      const call = { run, target, by, action, isQuery, isEarly, landed };
      const outlet = given.get('outlet');
      if (isQuery && outlet === undefined) countQuery(target.id);
      const path = `${by}>${target.id}`;
      const draw = isQuery && poweringOn.has(path) ? verifyDice : dice;
      if (action === 'on') poweringOn.add(path);
      else if (!isQuery || target.powered) poweringOn.delete(path);
      const more = outlet === undefined ? slowness(target.id, draw) : 0;
      run.after(draw.between(FASTEST_MS, SLOWEST_MS) + more, () =>
        outlet === undefined ? act(call) : useOutlet(call, outlet),
      );
    },
  };
}

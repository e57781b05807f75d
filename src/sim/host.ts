/**
 * A simulated host with power, a persistent disk, programs and at most one daemon, which is the real `Node` on
 * simulated ports. Either the whole host or only its daemon can stall.
 */
import { HostError, type Log, type Millis } from '#src/base/ports.ts';
import type { BmcTimer } from '#src/fencing/drivers/driver.ts';
import { createSimBmcTimer, type SimBmcTimer } from './bmc-timer.ts';
import { type DaemonHooks, runDaemon, WATCHDOG_TEST, type WorldParts } from './daemon-run.ts';
import { createDisk, type Disk } from './disk.ts';
import { runKeeper } from './keeper.ts';
import { createLife, type Life } from './life.ts';
import type { SimulatedNode } from './node.ts';
import { createProcesses, type Processes } from './processes.ts';
import { createStallGate, type StallGate } from './stall-gate.ts';
import { createSimWatchdog, passedDrill, type SimWatchdog } from './watchdog.ts';

/** A host as its power supply sees it. */
export interface Powered {
  readonly id: number;
  readonly name: string;
  readonly powered: boolean;
  /** Whether the host has mains power, regardless of whether it is powered on. */
  readonly mains: boolean;
  /** Identifies the daemon that runs on the host. */
  readonly daemon: object | undefined;
  /** The watchdog timer of the host's BMC; undefined while none runs. */
  bmcTimer(): BmcTimer | undefined;
  /** `fence` means that the fence device powered the host off. Otherwise mains power is lost. */
  powerOff(how?: 'mains' | 'fence'): void;
  powerOn(): void;
}

export interface SimHost extends Powered {
  readonly disk: Disk;
  readonly processes: Processes;
  /** The daemon, while one runs and has read its disk. */
  readonly daemon: SimulatedNode | undefined;
  /** Whether a daemon process exists. */
  readonly hasDaemon: boolean;
  /** When a daemon last ran on this host: the current time while one runs, or -Infinity before the first. */
  readonly lastLife: Millis;
  readonly paused: boolean;
  /** Whether the kernel is running and responds to other hosts. */
  readonly answers: boolean;
  /** Whether the daemon is stalled, alone or with its host. */
  readonly still: boolean;
  /** When the host or its daemon was last stalled: now during a stall, or -Infinity if never. */
  readonly lastStill: Millis;
  readonly losses: number;
  readonly bmcWatchdog: SimBmcTimer;
  readonly watchdog: SimWatchdog;
  /** Installs a new system on an empty disk. */
  reinstall(): void;
  /** Starts the daemon of a host that is up and has none running. */
  startDaemon(): void;
  /** Kills the daemon with SIGKILL, leaving programs and services running. systemd restarts it after `restartAfter`. */
  killDaemon(restartAfter?: Millis): void;
  restartDaemon(): void;
  /** Leaves the cluster and stops the daemon. If the node may not leave, resolves with the reason and keeps running. */
  leave(): Promise<string | undefined>;
  /** `systemctl stop picket`. The node leaves as soon as nothing prevents it. */
  leaveWhenPossible(): Promise<void>;
  /** Performs a reboot that an operator requested through the daemon. The node leaves the cluster first. */
  reboot(byWatchdog?: boolean): Promise<void>;
  pause(ms: Millis): void;
  stopDaemon(ms: Millis): void;
  /** Resumes a stalled host or daemon. */
  wake(): void;
  jump(by: Millis): void;
  /** A host is installed with a watchdog that has passed its drill. This omits the drill, and must precede the boot. */
  skipWatchdogDrill(): void;
}

export interface HostDeps extends WorldParts {
  readonly logOf: (who: string) => Log;
  /** The boot duration. Random by default. */
  readonly bootTime?: ((node: number) => Millis) | undefined;
  /** Records a ground-truth event. */
  readonly fact?: (text: string) => void;
  readonly cannotStart?: (error: HostError) => void;
  /** Called when a daemon process begins. */
  readonly began?: (life: Life) => DaemonHooks;
  /** Called with each new daemon before it starts. */
  readonly made?: (daemon: SimulatedNode) => void;
  /** A watchdog that once passed its drill has expired, but nothing resets the host. A fence by timeout is then a false proof. */
  readonly resetMissed?: () => void;
  /** The watchdog resets the host now. */
  readonly bitten?: () => void;
  /** Called when a power loss terminates everything on the host. */
  readonly powerLost: () => void;
  readonly rebooting?: () => void;
  /** Called when a power loss leaves a partially written file. */
  readonly torn?: (path: string) => void;
  /** Called when the daemon fails with an unexpected error. */
  readonly failed: (error: unknown) => void;
}

/** The wall clock at the start of the simulation. */
export const EPOCH_MS = 1_800_000_000_000;
/** This is shorter than a deadtime, so a host may return before its failure is detected. */
const MIN_BOOT_MS = 2_000;
export const MAX_BOOT_MS = 12_000;
/** systemd's RestartSec, see packaging/. */
export const RESTART_MS = 1_000;
/** Time after which a daemon that does not stop is killed. */
const STOP_TIMEOUT_MS = 10_000;

export function createHost(deps: HostDeps): SimHost {
  const { self, timeline, fact: note = () => {} } = deps;
  const { network } = deps.sessions;
  const dice = deps.dice.fork();
  const disk = createDisk();
  let hasPassedDrill = true;
  let isInDrill = false;
  disk.put(WATCHDOG_TEST, passedDrill());
  const hostGate = createStallGate(timeline);
  const processes = createProcesses(timeline, deps.programs, hostGate);
  const watchdog = createSimWatchdog(
    timeline,
    (by) => {
      note(by === 'hardware' ? `the watchdog resets ${self.name}` : `${self.name} resets itself in software`);
      hasPassedDrill ||= isInDrill && by === 'hardware';
      deps.bitten?.();
      host.powerOff('fence');
      host.powerOn();
    },
    () => hostGate.still,
    () => {
      if (hasPassedDrill) deps.resetMissed?.();
    },
    (lease) => {
      keeperLife = createLife([hostGate]);
      runKeeper(deps, keeperLife, lease).catch(deps.failed);
    },
  );
  const bmc = createSimBmcTimer(timeline, watchdog);
  let powered = false;
  let mains = false;
  let booted = false;
  let boots = 0;
  let losses = 0;
  let bootId = '';
  let wallAtStart = EPOCH_MS;
  let lastLife = -Infinity;
  let lastStill = -Infinity;
  let daemonGate: StallGate | undefined;
  let life: Life | undefined;
  let keeperLife: Life | undefined;
  let daemon: SimulatedNode | undefined;

  function end(how: 'killed' | 'power-lost'): void {
    if (life !== undefined) lastLife = timeline.now;
    if (life?.still === true) lastStill = timeline.now;
    life?.end(how);
    daemonGate?.forget();
    isInDrill = false;
    life = undefined;
    daemon = undefined;
  }

  function begin(): void {
    const gate = createStallGate(timeline);
    const mine = createLife([hostGate, gate]);
    life = mine;
    daemonGate = gate;
    const parts = {
      ...deps,
      hooks: deps.began?.(mine) ?? {},
      dice,
      disk,
      processes,
      bootId,
      wallAtStart: () => wallAtStart,
      log: deps.logOf(self.name),
      watchdogs: watchdog.port(mine),
      localBmc: bmc.port(mine),
      restart: () => host.restartDaemon(),
      reboot: (byWatchdog: boolean) => void host.reboot(byWatchdog),
      exit: (poweroff: boolean) => (poweroff ? host.powerOff() : void stopped(daemon)),
    };
    const made = (node: SimulatedNode): void => {
      daemon = node;
      deps.made?.(node);
    };
    runDaemon(parts, mine, made).catch((error: unknown) => {
      if (!(error instanceof HostError) || isOneLinkFine(error)) return deps.failed(error);
      deps.cannotStart?.(error);
      if (life === mine) end('killed');
      startLater(RESTART_MS);
    });
  }

  /** Whether the daemon failed to bind one link although another works, which must not prevent it from starting. */
  function isOneLinkFine({ message }: HostError): boolean {
    const links = [...self.addresses.keys()];
    const binds = (link: number): boolean => network.interfaces.errorOf(self.id, link, 'bind') === undefined;
    return message.startsWith('cannot bind') && links.some(binds);
  }

  function startLater(delay: Millis): void {
    const boot = boots;
    timeline.after(delay, () => {
      if (boot === boots) hostGate.pass(() => host.startDaemon());
    });
  }

  async function stopped(left: SimulatedNode | undefined): Promise<void> {
    await left?.stop();
    if (left !== undefined && daemon === left) end('killed');
  }

  function resume(gate: StallGate | undefined): void {
    if (gate?.still !== true) return;
    lastStill = timeline.now;
    note(`${self.name} resumes`);
    gate.end();
    network.hostChanged();
  }

  const host: SimHost = {
    id: self.id,
    name: self.name,
    disk,
    processes,
    bmcWatchdog: bmc,
    bmcTimer: bmc.timer,
    watchdog,
    skipWatchdogDrill() {
      hasPassedDrill = false;
      disk.files.delete(WATCHDOG_TEST);
    },
    get powered() {
      return powered;
    },
    get mains() {
      return mains;
    },
    get daemon() {
      return daemon;
    },
    get hasDaemon() {
      return life !== undefined;
    },
    get lastLife() {
      return life === undefined ? lastLife : timeline.now;
    },
    get answers() {
      return booted && !hostGate.still;
    },
    get paused() {
      return hostGate.still;
    },
    get still() {
      return life === undefined ? hostGate.still : life.still;
    },
    get lastStill() {
      return host.still ? timeline.now : lastStill;
    },
    get losses() {
      return losses;
    },
    powerOff(how = 'mains') {
      if (how === 'mains') mains = false;
      if (!powered) return;
      note(`${self.name} loses power`);
      powered = false;
      booted = false;
      losses++;
      boots++;
      end('power-lost');
      keeperLife?.end('power-lost');
      hostGate.forget();
      watchdog.powerLost();
      bmc.powerLost();
      processes.powerLost();
      disk.powerLost(dice, (path) => deps.torn?.(path));
      deps.powerLost();
    },
    powerOn() {
      mains = true;
      if (powered) return;
      powered = true;
      network.hostChanged();
      bootId = Buffer.from(dice.bytes(16)).toString('hex');
      const boot = ++boots;
      note(`${self.name} powers on`);
      timeline.after(deps.bootTime?.(self.id) ?? dice.between(MIN_BOOT_MS, MAX_BOOT_MS), () => {
        if (!powered || boot !== boots) return;
        hostGate.pass(() => {
          booted = true;
          host.startDaemon();
        });
      });
    },
    reinstall() {
      host.powerOff();
      note(`${self.name} is reinstalled`);
      disk.wipe();
      if (hasPassedDrill) disk.put(WATCHDOG_TEST, passedDrill());
      host.powerOn();
    },
    startDaemon() {
      if (!booted || life !== undefined) return;
      note(`${self.name} starts its daemon`);
      begin();
    },
    killDaemon(restartAfter) {
      note(`${self.name}'s daemon is killed`);
      end('killed');
      if (restartAfter !== undefined) startLater(restartAfter);
    },
    restartDaemon() {
      const mine = life;
      if (mine === undefined) return;
      note(`${self.name}'s daemon is restarted`);
      const stop = (): void => {
        if (life !== mine) return;
        end('killed');
        startLater(RESTART_MS);
      };
      // The daemon first announces its restart to the other nodes.
      const announced = daemon?.restarting();
      if (announced === undefined) return stop();
      announced.then(stop, stop);
      timeline.after(STOP_TIMEOUT_MS, stop);
    },
    async leave() {
      const leaving = daemon;
      const refusal = await leaving?.leave();
      if (refusal === undefined) await stopped(leaving);
      return refusal;
    },
    async leaveWhenPossible() {
      const leaving = daemon;
      await leaving?.leaveWhenPossible(() => {});
      await stopped(leaving);
    },
    async reboot(byWatchdog = false) {
      const leaving = daemon;
      const refusal = await leaving?.leave();
      if (leaving === undefined || daemon !== leaving) return;
      if (refusal !== undefined) return leaving.notRebooted(refusal);
      if (byWatchdog) {
        await leaving.stop();
        note(`${self.name} tests its watchdog`);
        isInDrill = true;
        note(`${self.name} keeps running: ${await leaving.testWatchdog()}`);
        if (daemon === leaving) host.killDaemon(RESTART_MS);
        return;
      }
      note(`${self.name} reboots`);
      deps.rebooting?.();
      host.powerOff();
      host.powerOn();
    },
    pause(ms) {
      if (!powered || hostGate.still) return;
      note(`${self.name} stalls`);
      hostGate.begin();
      network.hostChanged();
      const boot = boots;
      timeline.after(ms, () => {
        if (boot === boots) resume(hostGate);
      });
    },
    stopDaemon(ms) {
      const gate = daemonGate;
      if (life === undefined || gate === undefined || gate.still) return;
      note(`${self.name}'s daemon stalls`);
      gate.begin();
      timeline.after(ms, () => {
        if (daemonGate === gate) resume(gate);
      });
    },
    wake() {
      resume(hostGate);
      resume(daemonGate);
    },
    jump(by) {
      wallAtStart += by;
    },
  };
  return host;
}

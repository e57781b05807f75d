/**
 * A simulated host with power, a persistent disk, programs and at most one daemon, which is the real `Node` on
 * simulated ports. Either the whole host or only its daemon can stall.
 */
import { HostError, type Log, type Millis } from '#src/base/ports.ts';
import { SimBmcTimer } from './bmc-timer.ts';
import { type DaemonHooks, runDaemon, WATCHDOG_TEST, type WorldParts } from './daemon-run.ts';
import { Disk } from './disk.ts';
import { runKeeper } from './keeper.ts';
import { createLife, type Life } from './life.ts';
import type { SimulatedNode } from './node.ts';
import { createProcesses, type Processes } from './processes.ts';
import type { Dice } from './random.ts';
import { createStallGate, type StallGate } from './stall-gate.ts';
import { passedDrill, type Reset, SimWatchdog, type WatchdogParts } from './watchdog.ts';

export interface HostDeps extends WorldParts {
  readonly logOf: (who: string) => Log;
  /** The boot duration. Random by default. */
  readonly bootTime?: ((node: number) => Millis) | undefined;
  /** Records a ground-truth event. */
  readonly fact?: (text: string) => void;
  /** Called when a power loss terminates everything on the host. */
  readonly powerLost: () => void;
  /** Called when the daemon fails with an unexpected error. */
  readonly failed: (error: unknown) => void;
}

export type Hardware = Pick<SimHost, 'disk' | 'watchdog' | 'bmcWatchdog'>;

/** The wall clock at the start of the simulation. */
export const EPOCH_MS = 1_800_000_000_000;
/** This is shorter than a deadtime, so a host may return before its failure is detected. */
const MIN_BOOT_MS = 2_000;
export const MAX_BOOT_MS = 12_000;
/** systemd's RestartSec, see packaging/. */
export const RESTART_MS = 1_000;
/** Time after which a daemon that does not stop is killed. */
const STOP_TIMEOUT_MS = 10_000;

export class SimHost {
  readonly id: number;
  readonly name: string;
  readonly disk: Disk;
  readonly watchdog: SimWatchdog;
  readonly bmcWatchdog: SimBmcTimer;
  readonly processes: Processes;
  protected readonly deps: HostDeps;
  protected readonly dice: Dice;
  protected wallAtStart: Millis = EPOCH_MS;
  readonly #hostGate: StallGate;
  #powered = false;
  #booted = false;
  #boots = 0;
  #losses = 0;
  #bootId = '';
  #daemonGate: StallGate | undefined;
  #life: Life | undefined;
  #keeperLife: Life | undefined;
  #daemon: SimulatedNode | undefined;

  constructor(deps: HostDeps) {
    const { self, timeline } = deps;
    this.id = self.id;
    this.name = self.name;
    this.deps = deps;
    this.dice = deps.dice.fork();
    this.#hostGate = createStallGate(timeline);
    this.processes = createProcesses(timeline, deps.programs, this.#hostGate);
    const hardware = this.createHardware({
      timeline,
      reset: (by) => this.reset(by),
      isPaused: () => this.paused,
      runKeeper: (lease) => {
        this.#keeperLife = createLife([this.#hostGate]);
        runKeeper(deps, this.#keeperLife, lease).catch(deps.failed);
      },
    });
    this.disk = hardware.disk;
    this.watchdog = hardware.watchdog;
    this.bmcWatchdog = hardware.bmcWatchdog;
    this.disk.put(WATCHDOG_TEST, passedDrill());
  }

  get powered(): boolean {
    return this.#powered;
  }

  /** How often the host has lost power. */
  get losses(): number {
    return this.#losses;
  }

  /** The daemon, while one runs and has read its disk. */
  get daemon(): SimulatedNode | undefined {
    return this.#daemon;
  }

  /** Whether a daemon process exists. */
  get hasDaemon(): boolean {
    return this.#life !== undefined;
  }

  /** Whether the kernel is running and responds to other hosts. */
  get answers(): boolean {
    return this.#booted && !this.paused;
  }

  /** Whether the whole host is stalled. */
  get paused(): boolean {
    return this.#hostGate.still;
  }

  /** Whether the daemon is stalled, alone or with its host. */
  get still(): boolean {
    return this.#life?.still ?? this.paused;
  }

  /** A host is installed with a watchdog that has passed its drill. This omits the drill, and must precede the boot. */
  skipWatchdogDrill(): void {
    this.disk.files.delete(WATCHDOG_TEST);
  }

  powerOff(): void {
    if (!this.#powered) return;
    this.deps.fact?.(`${this.name} loses power`);
    this.#powered = false;
    this.#booted = false;
    this.#losses++;
    this.#boots++;
    this.end('power-lost');
    this.#keeperLife?.end('power-lost');
    this.#hostGate.forget();
    for (const part of [this.watchdog, this.bmcWatchdog, this.processes]) part.powerLost();
    this.dropWrites();
    this.deps.powerLost();
  }

  powerOn(): void {
    if (this.#powered) return;
    const { sessions, bootTime, fact } = this.deps;
    this.#powered = true;
    sessions.network.hostChanged();
    this.#bootId = Buffer.from(this.dice.bytes(16)).toString('hex');
    this.#boots++;
    fact?.(`${this.name} powers on`);
    this.#inThisBoot(bootTime?.(this.id) ?? this.dice.between(MIN_BOOT_MS, MAX_BOOT_MS), () =>
      this.#hostGate.pass(() => {
        this.#booted = true;
        this.startDaemon();
      }),
    );
  }

  /** Starts the daemon of a host that is up and has none running. */
  startDaemon(): void {
    if (!this.#booted || this.hasDaemon) return;
    const { deps } = this;
    deps.fact?.(`${this.name} starts its daemon`);
    this.#daemonGate = createStallGate(deps.timeline);
    const life = createLife([this.#hostGate, this.#daemonGate]);
    this.#life = life;
    const parts = {
      ...deps,
      hooks: this.hooksFor(life),
      dice: this.dice,
      disk: this.disk,
      processes: this.processes,
      bootId: this.#bootId,
      wallAtStart: () => this.wallAtStart,
      log: deps.logOf(this.name),
      watchdogs: this.watchdog.port(life),
      localBmc: this.bmcWatchdog.port(life),
      restart: () => this.restartDaemon(),
      reboot: (byWatchdog: boolean) => void this.reboot(byWatchdog),
      exit: (poweroff: boolean) => (poweroff ? this.powerOff() : void this.stop(this.#daemon)),
    };
    runDaemon(parts, life, (node) => this.adopt(node)).catch((error: unknown) =>
      error instanceof HostError ? this.cannotStart(error, life) : deps.failed(error),
    );
  }

  /** Kills the daemon with SIGKILL, leaving programs and services running. systemd restarts it after `restartAfter`. */
  killDaemon(restartAfter?: Millis): void {
    this.deps.fact?.(`${this.name}'s daemon is killed`);
    this.end('killed');
    if (restartAfter !== undefined) this.#startLater(restartAfter);
  }

  restartDaemon(): void {
    const life = this.#life;
    if (life === undefined) return;
    this.deps.fact?.(`${this.name}'s daemon is restarted`);
    const stop = (): void => {
      if (this.#life !== life) return;
      this.end('killed');
      this.#startLater(RESTART_MS);
    };
    // The daemon first announces its restart to the other nodes.
    const announced = this.#daemon?.restarting();
    if (announced === undefined) stop();
    else {
      announced.then(stop, stop);
      this.deps.timeline.after(STOP_TIMEOUT_MS, stop);
    }
  }

  /** `systemctl stop picket`. The node leaves as soon as nothing prevents it. */
  async leaveWhenPossible(): Promise<void> {
    const leaving = this.#daemon;
    await leaving?.leaveWhenPossible(() => {});
    await this.stop(leaving);
  }

  /** Performs a reboot that an operator requested through the daemon. The node leaves the cluster first. */
  async reboot(byWatchdog = false): Promise<void> {
    const leaving = this.#daemon;
    const refusal = await leaving?.leave();
    if (leaving === undefined || this.#daemon !== leaving) return;
    if (refusal !== undefined) await leaving.notRebooted(refusal);
    else await this.restartSystem(leaving, byWatchdog);
  }

  pause(ms: Millis): void {
    if (!this.#powered || this.paused) return;
    this.deps.fact?.(`${this.name} stalls`);
    this.#hostGate.begin();
    this.deps.sessions.network.hostChanged();
    this.#inThisBoot(ms, () => this.resume(this.#hostGate));
  }

  stopDaemon(ms: Millis): void {
    const gate = this.#daemonGate;
    if (!this.hasDaemon || gate === undefined || gate.still) return;
    this.deps.fact?.(`${this.name}'s daemon stalls`);
    gate.begin();
    this.deps.timeline.after(ms, () => {
      if (this.#daemonGate === gate) this.resume(gate);
    });
  }

  /** Resumes a stalled host or daemon. */
  wake(): void {
    this.resume(this.#hostGate);
    this.resume(this.#daemonGate);
  }

  /** The constructor calls this, before a subclass has its fields. */
  protected createHardware(parts: WatchdogParts): Hardware {
    return {
      disk: new Disk(),
      watchdog: new SimWatchdog(parts),
      bmcWatchdog: new SimBmcTimer(parts.timeline),
    };
  }

  protected hooksFor(_life: Life): DaemonHooks {
    return {};
  }

  /** Called with each new daemon before it starts. */
  protected adopt(daemon: SimulatedNode): void {
    this.#daemon = daemon;
  }

  protected cannotStart(_error: HostError, life: Life): void {
    if (this.#life === life) this.end('killed');
    this.#startLater(RESTART_MS);
  }

  protected reset(_by: Reset): void {
    this.powerOff();
    this.powerOn();
  }

  /** Only a drill uses the watchdog, and `picket simulate` has no drills. */
  protected async restartSystem(_left: SimulatedNode, _byWatchdog: boolean): Promise<void> {
    this.powerOff();
    this.powerOn();
  }

  protected dropWrites(): void {
    this.disk.powerLost();
  }

  protected end(how: 'killed' | 'power-lost'): void {
    this.#life?.end(how);
    this.#daemonGate?.forget();
    this.#life = undefined;
    this.#daemon = undefined;
  }

  protected async stop(left: SimulatedNode | undefined): Promise<void> {
    await left?.stop();
    if (left !== undefined && this.#daemon === left) this.end('killed');
  }

  protected resume(gate: StallGate | undefined): void {
    if (gate?.still !== true) return;
    this.deps.fact?.(`${this.name} resumes`);
    gate.end();
    this.deps.sessions.network.hostChanged();
  }

  #inThisBoot(delay: Millis, fn: () => void): void {
    const boot = this.#boots;
    this.deps.timeline.after(delay, () => {
      if (boot === this.#boots) fn();
    });
  }

  #startLater(delay: Millis): void {
    this.#inThisBoot(delay, () => this.#hostGate.pass(() => this.startDaemon()));
  }
}

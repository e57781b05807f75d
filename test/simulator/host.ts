/** Adds key files, settings and faults to a simulated host, and reports what happens on it. */
import type { HostError, Millis } from '#src/base/ports.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { type DaemonHooks, WATCHDOG_TEST } from '#src/sim/daemon-run.ts';
import { type Hardware, type HostDeps, RESTART_MS, SimHost } from '#src/sim/host.ts';
import type { Life } from '#src/sim/life.ts';
import type { SimulatedNode } from '#src/sim/node.ts';
import type { StallGate } from '#src/sim/stall-gate.ts';
import { passedDrill, type Reset, type WatchdogParts } from '#src/sim/watchdog.ts';
import { TestBmcTimer } from './bmc-timer.ts';
import { TestDisk } from './disk.ts';
import type { KeyFile } from './key-files.ts';
import type { TestNode } from './node.ts';
import { TestWatchdog, type WorkingResets } from './watchdog.ts';

export interface HostWitness {
  /** Records a ground-truth event. */
  readonly fact: (text: string) => void;
  cannotStart(error: HostError): void;
  /** Called when a daemon process begins. The hooks must create a TestNode. */
  began(life: Life): DaemonHooks;
  /** Called with each new daemon before it starts. */
  made(daemon: SimulatedNode): void;
  /** A watchdog that once passed its drill has expired, but nothing resets the host. A fence by timeout is then a false proof. */
  resetMissed(): void;
  /** The watchdog resets the host now. */
  bitten(): void;
  rebooting(): void;
  /** Called when a power loss leaves a partially written file. */
  readonly torn: () => void;
}

export class TestHost extends SimHost {
  declare readonly disk: TestDisk;
  declare readonly watchdog: TestWatchdog;
  declare readonly bmcWatchdog: TestBmcTimer;
  /** Key file of the host; a daemon reads it when it starts. */
  keyFile: KeyFile = 'shared';
  /** Whether the next daemon applies `fast_failover` from cluster.xml. */
  appliesFastFailover = true;
  /** The deadtime that the next daemon uses instead of the one in cluster.xml. */
  deadtime?: Millis;
  /** Whether the last daemon read the cluster's key. */
  hasClusterKey = true;
  readonly #witness: HostWitness;
  #mains = false;
  #mayPowerOn: (() => boolean) | undefined;
  #hasPassedDrill = true;
  #isInDrill = false;
  #lastLife: Millis = -Infinity;
  #lastStill: Millis = -Infinity;

  constructor(deps: HostDeps, witness: HostWitness) {
    super({ ...deps, fact: witness.fact });
    this.#witness = witness;
  }

  override get daemon(): TestNode | undefined {
    return super.daemon as TestNode | undefined;
  }

  /** Whether the host has mains power, regardless of whether it is powered on. */
  get mains(): boolean {
    return this.#mains;
  }

  /** When a daemon last ran on this host: the current time while one runs, or -Infinity before the first. */
  get lastLife(): Millis {
    return this.hasDaemon ? this.deps.timeline.now : this.#lastLife;
  }

  /** When the host or its daemon was last stalled: now during a stall, or -Infinity if never. */
  get lastStill(): Millis {
    return this.still ? this.deps.timeline.now : this.#lastStill;
  }

  /** See TestWatchdog. */
  setWatchdogLatency(ms: Millis): void {
    this.watchdog.setLatency(ms);
  }

  setWatchdogResets(working: WorkingResets): void {
    this.watchdog.setResets(working);
  }

  killFeeder(): void {
    this.watchdog.killFeeder();
  }

  jump(by: Millis): void {
    this.wallAtStart += by;
  }

  /** Postpones the next power-on until the condition holds. */
  keepOffUntil(isDue: () => boolean): void {
    this.#mayPowerOn = isDue;
  }

  /** Installs the cluster's key file, and restarts a daemon that uses a different one. */
  copyKey(): void {
    this.keyFile = 'shared';
    if (this.hasDaemon && !this.hasClusterKey) this.restartDaemon();
  }

  /** Installs a new system on an empty disk. */
  reinstall(): void {
    this.keyFile = 'own';
    this.powerOff();
    this.#witness.fact(`${this.name} is reinstalled`);
    this.disk.wipe();
    if (this.#hasPassedDrill) this.disk.put(WATCHDOG_TEST, passedDrill());
    this.powerOn();
  }

  /** Leaves the cluster and stops the daemon. If the node may not leave, resolves with the reason and keeps running. */
  async leave(): Promise<string | undefined> {
    const leaving = this.daemon;
    const refusal = await leaving?.leave();
    if (refusal === undefined) await this.stop(leaving);
    return refusal;
  }

  override skipWatchdogDrill(): void {
    this.#hasPassedDrill = false;
    super.skipWatchdogDrill();
  }

  /** `fence` means that the fence device powered the host off. Otherwise mains power is lost. */
  override powerOff(how: 'mains' | 'fence' = 'mains'): void {
    if (how === 'mains') this.#mains = false;
    super.powerOff();
  }

  override powerOn(): void {
    if (!this.powered && this.#mayPowerOn?.() === false)
      return void this.deps.timeline.after(1_000, () => this.powerOn());
    this.#mayPowerOn = undefined;
    this.#mains = true;
    super.powerOn();
  }

  protected override createHardware(parts: WatchdogParts): Hardware {
    const watchdog = new TestWatchdog(parts, () => {
      if (this.#hasPassedDrill) this.#witness.resetMissed();
    });
    return { disk: new TestDisk(), watchdog, bmcWatchdog: new TestBmcTimer(parts.timeline, watchdog) };
  }

  protected override hooksFor(life: Life): DaemonHooks {
    return this.#witness.began(life);
  }

  protected override adopt(daemon: SimulatedNode): void {
    super.adopt(daemon);
    this.#witness.made(daemon);
  }

  /** A link that cannot be bound must not prevent the start while another link works. */
  protected override cannotStart(error: HostError, life: Life): void {
    const { self, sessions, failed } = this.deps;
    const binds = (link: number): boolean =>
      sessions.network.interfaces.errorOf(this.id, link, 'bind') === undefined;
    if (error.message.startsWith('cannot bind') && self.addresses.keys().some(binds)) {
      failed(error);
      return;
    }
    this.#witness.cannotStart(error);
    super.cannotStart(error, life);
  }

  protected override reset(by: Reset): void {
    const { name } = this;
    this.#witness.fact(
      by === 'hardware' ? `the watchdog resets ${name}` : `${name} resets itself in software`,
    );
    this.#hasPassedDrill ||= this.#isInDrill && by === 'hardware';
    this.#witness.bitten();
    this.powerOff('fence');
    this.powerOn();
  }

  protected override async restartSystem(left: SimulatedNode, byWatchdog: boolean): Promise<void> {
    const { fact } = this.#witness;
    if (!byWatchdog) {
      fact(`${this.name} reboots`);
      this.#witness.rebooting();
      return super.restartSystem(left, byWatchdog);
    }
    await left.stop();
    fact(`${this.name} tests its watchdog`);
    this.#isInDrill = true;
    fact(`${this.name} keeps running: ${await left.testWatchdog()}`);
    if (this.daemon === left) this.killDaemon(RESTART_MS);
  }

  protected override dropWrites(): void {
    this.disk.powerLost(this.dice, this.#witness.torn);
  }

  protected override end(how: 'killed' | 'power-lost'): void {
    this.#lastLife = this.lastLife;
    if (this.hasDaemon) this.#lastStill = this.lastStill;
    super.end(how);
    this.#isInDrill = false;
  }

  protected override resume(gate: StallGate | undefined): void {
    if (gate?.still === true) this.#lastStill = this.deps.timeline.now;
    super.resume(gate);
  }
}

/** Returns a function that applies the host's current settings to the configuration of a daemon. */
export function settingsOf({
  appliesFastFailover,
  deadtime,
}: TestHost): (config: ClusterConfig) => ClusterConfig {
  return (config) => {
    const { fastFailover: _, ...slow } = config.heartbeat;
    const heartbeat = { ...(appliesFastFailover ? config.heartbeat : slow), ...(deadtime && { deadtime }) };
    return { ...config, heartbeat };
  };
}

/**
 * A simulated host: power, boots, a disk that stays, programs, and at most one run of the daemon, which is the real
 * `Node` over simulated ports. The host or its daemon alone can stand still.
 */

import type { Node } from '#src/cluster/node.ts';
import { HostError, type Millis } from '#src/host/ports.ts';
import type { ClusterKeys } from '#src/wire/keys.ts';
import { runDaemon, type WorldParts } from './daemon-run.ts';
import { createDisk, type Disk } from './disk.ts';
import type { KeyFile } from './key-files.ts';
import { createLife, type Life } from './life.ts';
import type { WorldLog } from './log.ts';
import type { Powered } from './power.ts';
import { createProcesses } from './processes.ts';
import { createStandstill, type Standstill } from './standstill.ts';
import { createSimWatchdog } from './watchdog.ts';

export interface SimHost extends Powered {
  readonly disk: Disk;
  /** The daemon, while one runs and has read its disk. */
  readonly daemon: Node | undefined;
  /** A run of the daemon has begun and is not over. */
  readonly hasDaemon: boolean;
  /** Time at which a daemon last ran: now while one runs, -Infinity before the first. */
  readonly lastLife: Millis;
  readonly paused: boolean;
  /** The kernel runs and answers other hosts. */
  readonly answers: boolean;
  /** The daemon stands still, alone or with its host. */
  readonly still: boolean;
  /** Time at which the host or its daemon last stood still: now while it does, -Infinity when it never did. */
  readonly lastStill: Millis;
  /** Time at which the disk last was slow, hung or failed. */
  readonly lastSlow: Millis;
  readonly losses: number;
  /** Key file of the host; a daemon reads it when it starts. */
  keyFile: KeyFile;
  /** Installs the key file of the cluster; a daemon that has read another is restarted. */
  copyKey(): void;
  /** Installs a new system on an empty disk, with a key file of its own. */
  reinstall(): void;
  /** Starts the daemon of a host that is up and has none running. */
  startDaemon(): void;
  /** Ends the daemon as SIGKILL does: programs and services go on. `restartAfter`: systemd starts it again, in ms. */
  killDaemon(restartAfter?: Millis): void;
  restartDaemon(): void;
  /** Leaves, then ends the daemon. Resolves with the reason when the node may not leave; then the daemon goes on. */
  leave(): Promise<string | undefined>;
  /** `systemctl stop picket`: the node leaves as soon as nothing keeps it. */
  leaveAtLast(): Promise<void>;
  /** Reboots as an operator asked the daemon to: the node leaves, then its host boots again. */
  reboot(): Promise<void>;
  pause(ms: Millis): void;
  stopDaemon(ms: Millis): void;
  /** Ends a standstill of the host or its daemon. */
  wake(): void;
  jump(by: Millis): void;
}

export interface HostDeps extends WorldParts {
  readonly keys: (node: number, file: KeyFile) => ClusterKeys;
  readonly log: WorldLog;
  /** Time that a boot takes; random by default. */
  readonly bootTime?: (() => Millis) | undefined;
  /** Called with what really happened, for the scenario's log. */
  readonly fact: (text: string) => void;
  readonly began: () => void;
  /** The watchdog resets the host now. */
  readonly bitten: () => void;
  /** The power went: whatever ran on the host is over. */
  readonly powerLost: () => void;
  readonly rebooting: () => void;
  /** Power went while a file was being written, and a part of it landed. */
  readonly torn: (path: string) => void;
  /** The daemon failed with an error that it should never meet. */
  readonly failed: (error: unknown) => void;
}

/** Wall clock of the world at its beginning. */
const EPOCH_MS = 1_800_000_000_000;
/** Shortest boot, shorter than a deadtime: such a host may come back before it was missed. */
const LEAST_BOOT_MS = 2_000;
export const MOST_BOOT_MS = 12_000;
/** systemd's RestartSec, see packaging/. */
export const RESTART_MS = 1_000;
/** Time after which a daemon that does not stop is killed. */
const STOP_TIMEOUT_MS = 10_000;

export function createHost(deps: HostDeps): SimHost {
  const { self, timeline, log } = deps;
  const { network } = deps.sessions;
  const dice = deps.dice.fork();
  let lastSlow = -Infinity;
  const disk = createDisk(() => {
    if (disk.writes !== 'ok') lastSlow = timeline.now;
  });
  const hostGate = createStandstill(timeline);
  const processes = createProcesses(timeline, deps.programs, hostGate);
  const watchdog = createSimWatchdog(timeline, () => {
    note(`the watchdog resets ${self.name}`);
    deps.bitten();
    host.powerOff('shot');
    host.powerOn();
  });
  let powered = false;
  let mains = false;
  let booted = false;
  let boots = 0;
  let losses = 0;
  let bootId = '';
  let wallAtStart = EPOCH_MS;
  let lastLife = -Infinity;
  let lastStill = -Infinity;
  let daemonGate: Standstill | undefined;
  let life: Life | undefined;
  let daemon: Node | undefined;
  let keyRead: KeyFile = 'shared';

  function note(text: string): void {
    log.note('world', text);
    deps.fact(text);
  }

  function end(how: 'killed' | 'power-lost'): void {
    if (life !== undefined) lastLife = timeline.now;
    if (life?.still === true) lastStill = timeline.now;
    life?.end(how);
    daemonGate?.forget();
    life = undefined;
    daemon = undefined;
  }

  function begin(): void {
    const gate = createStandstill(timeline);
    const mine = createLife([hostGate, gate]);
    life = mine;
    deps.began();
    daemonGate = gate;
    keyRead = host.keyFile;
    const parts = {
      ...deps,
      keys: deps.keys(self.id, keyRead),
      dice,
      disk,
      processes,
      bootId,
      wallAtStart: () => wallAtStart,
      log: log.of(self.name),
      watchdogs: watchdog.port(mine),
      restart: () => host.restartDaemon(),
      reboot: () => void host.reboot(),
    };
    const made = (node: Node): void => {
      daemon = node;
    };
    runDaemon(parts, mine, made).catch((error: unknown) => {
      if (!(error instanceof HostError) || isOneLinkFine(error)) return deps.failed(error);
      log.note(self.name, `the daemon can't begin: ${error.message}`);
      if (life === mine) end('killed');
      startLater(RESTART_MS);
    });
  }

  /** The daemon could not bind one link, but another is fine: that must not keep it from starting. */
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

  async function stopped(left: Node | undefined): Promise<void> {
    await left?.stop();
    if (left !== undefined && daemon === left) end('killed');
  }

  function goOn(gate: Standstill | undefined): void {
    if (gate?.still !== true) return;
    lastStill = timeline.now;
    note(`${self.name} goes on`);
    gate.end();
    network.hostChanged();
  }

  const host: SimHost = {
    id: self.id,
    name: self.name,
    disk,
    keyFile: 'shared',
    bmcTimer: watchdog.timer,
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
    get lastSlow() {
      return disk.writes === 'ok' ? lastSlow : timeline.now;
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
      hostGate.forget();
      watchdog.powerLost();
      processes.powerLost();
      disk.powerLost(dice, deps.torn);
      deps.powerLost();
    },
    powerOn() {
      mains = true;
      if (powered) return;
      powered = true;
      network.hostChanged();
      bootId = Buffer.from(dice.bytes(16)).toString('hex');
      const boot = ++boots;
      note(`${self.name} has power and boots`);
      timeline.after(deps.bootTime?.() ?? dice.between(LEAST_BOOT_MS, MOST_BOOT_MS), () => {
        if (!powered || boot !== boots) return;
        hostGate.pass(() => {
          booted = true;
          host.startDaemon();
        });
      });
    },
    copyKey() {
      host.keyFile = 'shared';
      if (life !== undefined && keyRead !== 'shared') host.restartDaemon();
    },
    reinstall() {
      host.powerOff();
      note(`${self.name} is reinstalled`);
      disk.wipe();
      host.keyFile = 'own';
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
      // The daemon announces its restart to the others first.
      const said = daemon?.restarting();
      if (said === undefined) return stop();
      said.then(stop, stop);
      timeline.after(STOP_TIMEOUT_MS, stop);
    },
    async leave() {
      const leaving = daemon;
      const stays = await leaving?.leave();
      if (stays === undefined) await stopped(leaving);
      return stays;
    },
    async leaveAtLast() {
      const leaving = daemon;
      await leaving?.leaveAtLast(() => {});
      await stopped(leaving);
    },
    async reboot() {
      const leaving = daemon;
      const stays = await leaving?.leave();
      if (leaving === undefined || daemon !== leaving) return;
      if (stays !== undefined) return leaving.notRebooted(stays);
      note(`${self.name} reboots`);
      deps.rebooting();
      host.powerOff();
      host.powerOn();
    },
    pause(ms) {
      if (!powered || hostGate.still) return;
      note(`${self.name} stands still`);
      hostGate.begin();
      network.hostChanged();
      const boot = boots;
      timeline.after(ms, () => {
        if (boot === boots) goOn(hostGate);
      });
    },
    stopDaemon(ms) {
      const gate = daemonGate;
      if (life === undefined || gate === undefined || gate.still) return;
      note(`${self.name}'s daemon stands still`);
      gate.begin();
      timeline.after(ms, () => {
        if (daemonGate === gate) goOn(gate);
      });
    },
    wake() {
      goOn(hostGate);
      goOn(daemonGate);
    },
    jump(by) {
      wallAtStart += by;
    },
  };
  return host;
}

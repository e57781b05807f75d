/**
 * Simulates kernel DRBD on the first two hosts. A Primary that loses its peer suspends writes until the handler confirms
 * that the peer is off or Outdated. A host that boots alone cannot determine whether its copy is current.
 */

import type { Cancel, Millis } from '#src/base/ports.ts';
import type { Timeline } from './clock.ts';
import {
  type Device,
  type DeviceUse,
  detach,
  newDevice,
  type Side,
  sideOf,
  syncTarget,
} from './drbd-device.ts';
import type { SimHost } from './host.ts';
import type { Dice } from './random.ts';

export interface DrbdParts {
  readonly timeline: Timeline;
  readonly dice: Dice;
  /** The devices by resource name. */
  readonly devices: ReadonlyMap<string, DeviceUse>;
  readonly host: (node: number) => SimHost;
  /** Whether the hosts reach each other over DRBD's link. */
  readonly reaches: () => boolean;
  /** Whether the service's guest executes on the node. */
  readonly isActive: (service: string, node: number) => boolean;
}

/** A command of the tools, such as `primary`, for a node's copy. */
export interface ChangeRequest {
  readonly device: Device;
  readonly node: number;
  readonly command: string | undefined;
}

const TICK_MS: Millis = 100;
/** The time that DRBD needs to detect a lost peer with the `ping-int` that Picket configures. */
const LOSS_MS: Millis = 2_500;
/** The time for DRBD to detect a returning peer. */
const CONNECT: readonly [Millis, Millis] = [300, 3_000];
/** A promotion sleeps for `ping-timeout` plus 100 ms if the peer appears to be Primary (drbd_set_role). */
const PING_WAIT_MS: Millis = 600;
const HANDLER_MS: Millis = 60_000;
const ASK_AGAIN_MS: Millis = 250;

export function isAttached(side: Side | undefined): boolean {
  return side?.up === true && !side.dead && !side.missing;
}

export class DrbdWorld {
  readonly devices: readonly Device[];
  protected readonly parts: DrbdParts;
  protected resyncTime: Millis = 5_000;
  readonly #listeners = new Set<{ readonly node: number; readonly line: (text: string) => void }>();

  constructor(parts: DrbdParts) {
    this.parts = parts;
    this.devices = [...parts.devices].map(([name, use]) => newDevice(name, use));
    if (this.devices.length > 0) parts.timeline.after(TICK_MS, () => this.tick());
  }

  /** Returns the disks of a service on a node. Each side of a shared device belongs to the instance on its node. */
  disksOf(service: string, node: number): readonly Device[] {
    return this.devices.filter(
      ({ services, shared }) =>
        services.includes(service) && (!shared || service.endsWith(`@${this.parts.host(node).name}`)),
    );
  }

  /** Whether all disks of the service can be written on the node. */
  isWritable(service: string, node: number): boolean {
    return this.disksOf(service, node).every(({ sides }) => sides[node - 1]?.role === 'Primary');
  }

  isSuspended(service: string, node: number): boolean {
    return this.disksOf(service, node).some(({ sides }) => sides[node - 1]?.frozen);
  }

  /** Whether a disk of the service is Primary on the node, which means that its start has begun. */
  isInUse(service: string, node: number): boolean {
    return this.disksOf(service, node).some(({ sides }) => sides[node - 1]?.role === 'Primary');
  }

  /** The service that executes on the node and uses the device. */
  writer({ services }: Device, node: number): string | undefined {
    return services.find((service) => this.parts.isActive(service, node));
  }

  /** Whether a guest that executes on the node uses the device. */
  isUsed(device: Device, node: number): boolean {
    return this.writer(device, node) !== undefined;
  }

  /** The files in /proc and /sys. */
  kernelFiles(_node: number): ReadonlyMap<string, string> {
    return new Map<string, string>()
      .set('/proc/diskstats', '8 0 sdb 0 0 0 0 0 0 0 0 0 0 0')
      .set('/proc/drbd', '');
  }

  /** `line` is called after each change that the host's kernel reports. */
  listen(node: number, line: (text: string) => void): Cancel {
    const listener = { node, line };
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  changed(): void {
    for (const { line } of [...this.#listeners]) line('change resource');
  }

  /** Runs `command` once the host's earlier commands have completed. */
  whenUnlocked(_node: number, command: () => void): void {
    command();
  }

  /** Applies the state change of a command, and then calls `exit` with its result. */
  change<T>(_request: ChangeRequest, apply: () => Promise<T>, exit: (result: T) => void): void {
    void apply().then((result) => {
      exit(result);
      this.changed();
    });
  }

  /** Calls the fence-peer handler as the kernel does. Resolves with true if the node may continue alone. */
  async ask(device: Device, node: number): Promise<boolean> {
    const { name, era } = device;
    const { timeline } = this.parts;
    const [host, peer] = [this.parts.host(node), this.parts.host(3 - node)];
    const end = timeline.now + HANDLER_MS;
    if (this.#isKnownOff(host, name, peer.name)) return this.accept(device, node, 'fenced');
    const { losses } = host;
    while (timeline.now < end && host.losses === losses) {
      const { daemon } = host;
      const call = { resource: name, names: [peer.name], address: '', patience: end - timeline.now };
      const { promise: gone, resolve } = Promise.withResolvers<undefined>();
      const checkDaemon = (): void => {
        if (daemon === undefined || host.daemon !== daemon) resolve(undefined);
        else timeline.after(ASK_AGAIN_MS, checkDaemon);
      };
      timeline.after(ASK_AGAIN_MS, checkDaemon);
      const answer =
        daemon === undefined ? await gone : await Promise.race([daemon.drbd.fencePeer(call), gone]);
      if (answer === undefined) continue;
      return device.era === era && !device.connected && this.accept(device, node, answer.outcome);
    }
    // If no daemon is running, the handler records its call in a file for the next daemon.
    const note = JSON.stringify({ resource: name, names: [peer.name], address: '' });
    host.disk.extend(`/run/picket/drbd-call-${name}.json`, new TextEncoder().encode(note), false);
    return false;
  }

  /** Whether the handler's outcome lets the node continue alone. */
  accept(_device: Device, _node: number, outcome: string): boolean {
    return outcome === 'outdated' || outcome === 'fenced';
  }

  /** Pings the peer, as DRBD does before a promotion. Resolves with false after the ping timeout if it is unreachable. */
  async ping(device: Device): Promise<boolean> {
    if (this.parts.reaches() && isIntact(device)) return true;
    const { era } = device;
    await new Promise<void>((resolve) => this.parts.timeline.after(PING_WAIT_MS, resolve));
    if (device.connected && device.era === era) this.lose(device);
    this.changed();
    return device.connected;
  }

  /** The copy continues without its peer, and starts a new data generation. */
  continueAlone(_device: Device, one: Side): void {
    one.frozen = false;
    one.diverged = true;
  }

  /** Takes the node's side down and notifies the peer if it is reachable. */
  down(device: Device, node: number): void {
    sideOf(device, node).role = 'Secondary';
    this.#disconnectGracefully(device, node);
    this.vanish(device, sideOf(device, node));
  }

  /** The node drops its connection and does not retry. */
  disconnect(device: Device, node: number, isForced = false): void {
    if (!isForced) this.#disconnectGracefully(device, node);
    if (device.connected) this.lose(device);
    sideOf(device, node).standAlone = true;
  }

  /** Detaches the node's disk, unless its peer lacks the data. Like a failed disk, it later needs a full resync. */
  detachDisk(device: Device, node: number): boolean {
    const peer = sideOf(device, 3 - node);
    if (!device.connected || peer.disk !== 'UpToDate' || !isAttached(peer)) return false;
    failDisk(device, node);
    device.resync = undefined;
    return true;
  }

  /** Fails or replaces the node's disk. Returns false if nothing has changed. */
  setDiskDead(resource: string, node: number, isDead: boolean): boolean {
    const device = this.devices.find(({ name }) => name === resource);
    const one = device?.sides[node - 1];
    if (device === undefined || one === undefined || one.dead === isDead) return false;
    const isInSync = device.sides.every(({ disk, missing }) => disk === 'UpToDate' && !missing);
    if (isDead && !(isInSync && device.connected && !device.broken)) return false;
    if (isDead) failDisk(device, node);
    else {
      Object.assign(one, { dead: false, disk: 'Inconsistent' });
      if (device.connected) device.resync = 0;
    }
    this.changed();
    return true;
  }

  powerLost(node: number): void {
    for (const listener of this.#listeners) if (listener.node === node) this.#listeners.delete(listener);
    for (const device of this.devices.filter(({ sides }) => node <= sides.length)) {
      this.vanish(device, sideOf(device, node));
      sideOf(device, node).log = [];
    }
  }

  protected tick(): void {
    const { timeline } = this.parts;
    const isLinked = this.parts.reaches();
    for (const device of this.devices) {
      const reaches = isLinked && isIntact(device);
      for (const node of [1, 2])
        if (this.writer(device, node) !== undefined) this.write(device, node, reaches);
      if (reaches === device.connected || !(device.connected || this.canConnect(device))) this.settle(device);
      else {
        device.noticesAt ??=
          timeline.now + (reaches ? this.parts.dice.between(...CONNECT) : this.lossTime(device));
        if (timeline.now >= device.noticesAt) this.notice(device, reaches);
      }
    }
    timeline.after(TICK_MS, () => this.tick());
  }

  protected write(device: Device, node: number, reaches: boolean): void {
    const one = sideOf(device, node);
    // Writes are not acknowledged without a reply from the peer.
    if (!one.frozen && (device.connected ? reaches : !one.dead)) this.acknowledge(device, node);
  }

  protected acknowledge(device: Device, _node: number): void {
    device.written += 1;
  }

  protected canConnect({ sides }: Device): boolean {
    return !sides.some(({ standAlone }) => standAlone);
  }

  protected lossTime(_device: Device): Millis {
    return LOSS_MS;
  }

  /** No change of the connection is pending. */
  protected settle(device: Device): void {
    device.noticesAt = undefined;
    if (device.connected) this.sync(device);
  }

  /** DRBD detects that the peer has returned or is lost. */
  protected notice(device: Device, reaches: boolean): void {
    device.noticesAt = undefined;
    if (reaches) this.connect(device);
    else this.lose(device);
    this.changed();
  }

  protected sync(device: Device): void {
    if (device.resync === undefined) return;
    device.resync += (100 * TICK_MS) / this.resyncTime;
    if (device.resync >= 100) this.completeSync(device);
  }

  protected completeSync(device: Device): void {
    device.resync = undefined;
    for (const each of device.sides) {
      each.disk = 'UpToDate';
      each.peerOutdated = false;
    }
    this.changed();
  }

  protected connect(device: Device): void {
    const [one, other] = device.sides;
    // DRBD 8.4 drops a connection whose options differ (receive_protocol).
    if (one.twoPrimaries !== other.twoPrimaries) for (const each of device.sides) each.standAlone = true;
    else this.handshake(device);
  }

  protected handshake(device: Device): void {
    const { sides } = device;
    const target = syncTarget(device);
    device.era += 1;
    for (const each of sides) each.discardMine = false;
    if (target === 'refused') {
      for (const each of sides) each.standAlone = true;
      return;
    }
    device.connected = true;
    for (const each of sides) {
      each.frozen = false;
      each.diverged = false;
      each.stayedUp = true;
      each.peerOutdated = target !== undefined && each !== target;
      each.disk = each === target ? 'Inconsistent' : 'UpToDate';
    }
    if (target?.dead === false) device.resync = 0;
  }

  protected unlink(device: Device): void {
    for (const node of [1, 2]) {
      const [one, peer] = [sideOf(device, node), sideOf(device, 3 - node)];
      const disk = peer.disk === 'Inconsistent' ? peer.disk : 'UpToDate';
      if (one.stayedUp) one.log.push(`pdsk( ${peer.missing || peer.dead ? 'Diskless' : disk} -> DUnknown )`);
    }
    device.connected = false;
    device.broken = false;
    device.resync = undefined;
  }

  /** DRBD completes its requests and writes its metadata (drbd_disconnected). Returns undefined if that takes no time. */
  protected close(_device: Device, _node: number): Promise<void> | undefined {
    return undefined;
  }

  protected lose(device: Device): void {
    this.unlink(device);
    for (const node of [1, 2]) {
      const one = sideOf(device, node);
      const closed = this.close(device, node);
      if (!one.up || one.role !== 'Primary') continue;
      // The peer was still being resynced, so it cannot take over and DRBD does not call the handler.
      if (one.peerOutdated) {
        this.continueAlone(device, one);
        continue;
      }
      one.frozen = true;
      void (closed?.then(() => this.ask(device, node)) ?? this.ask(device, node)).then((isOff) => {
        if (isOff && one.frozen) {
          one.peerOutdated = true;
          this.continueAlone(device, one);
        }
        this.changed();
      });
    }
  }

  protected vanish(device: Device, one: Side): void {
    device.broken = device.connected;
    detach(one);
  }

  /** If one side is Primary, the other side becomes Outdated, and both record that. */
  #disconnectGracefully(device: Device, node: number): void {
    const [mine, peer] = [sideOf(device, node), sideOf(device, 3 - node)];
    if (!device.connected || device.broken || !peer.up || !this.parts.reaches()) return;
    this.unlink(device);
    const [primary, other] = mine.role === 'Primary' ? [mine, peer] : [peer, mine];
    if (primary.role !== 'Primary' || primary.disk !== 'UpToDate') return;
    if (other.disk === 'UpToDate') other.disk = 'Outdated';
    primary.peerOutdated = true;
    this.continueAlone(device, primary);
  }

  /** The handler script first reads the answer that picketd has prepared in advance. */
  #isKnownOff({ disk }: SimHost, name: string, peer: string): boolean {
    const file = disk.files.get(`/run/picket/drbd-off-${name}`);
    const [until = '0', ...off] = new TextDecoder().decode(file?.now).trim().split(' ');
    return this.parts.timeline.now / 1_000 < Number(until) && off.includes(peer);
  }
}

function isIntact({ broken, sides }: Device): boolean {
  return !broken && sides.every(({ up }) => up);
}

function failDisk(device: Device, node: number): void {
  const peer = sideOf(device, 3 - node);
  Object.assign(sideOf(device, node), { dead: true, disk: 'Inconsistent' });
  peer.log.push('pdsk( UpToDate -> Failed )');
  peer.peerOutdated = true;
}

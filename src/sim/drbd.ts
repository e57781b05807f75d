/**
 * Simulates kernel DRBD on the first two hosts and tracks which copy has which data, for checking S5 and S6. A Primary
 * that loses its peer suspends writes until the handler confirms that the peer is off or Outdated. A host that
 * boots alone cannot determine whether its copy is current.
 */

import type { Cancel, Millis } from '#src/base/ports.ts';
import type { Activity } from './activity.ts';
import type { Timeline } from './clock.ts';
import type { DataDisks } from './data-disks.ts';
import {
  applyChoice,
  type Device,
  type DeviceUse,
  detach,
  isSplit,
  newDevice,
  type Side,
  syncTarget,
} from './drbd-device.ts';
import type { SimHost } from './host.ts';
import type { Dice } from './random.ts';

export interface DrbdParts {
  readonly timeline: Timeline;
  readonly dice: Dice;
  /** How long the handshake of a new connection is visible. */
  readonly handshakeMs: Millis;
  readonly hosts: () => readonly SimHost[];
  /** Whether the hosts reach each other over DRBD's link. */
  readonly reaches: () => boolean;
  /** Whether the service's guest executes on the node. */
  readonly isActive: (service: string, node: number) => boolean;
  /** Whether a fence device has reported a false result, so that both sides may have continued. */
  readonly excused: () => boolean;
  /** Whether the ledger on the node's disk forbids the use of its copy. */
  readonly isBarred?: ((node: number, resource: string) => boolean) | undefined;
  readonly report: Activity['report'];
  readonly disks: DataDisks;
}

export interface DrbdWorld {
  readonly devices: readonly Device[];
  readonly disks: DataDisks;
  /** Whether the node's copy is attached to a disk that does not work at its normal speed. */
  isDelayed(device: Device, node: number): boolean;
  /** Whether a disk of the service hangs on the node. */
  isHung(service: string, node: number): boolean;
  /** Detaches the node's disk, unless its peer lacks the data. Like a failed disk, it later needs a full resync. */
  detachDisk(device: Device, node: number): boolean;
  side(device: Device, node: number): Side;
  /** Calls the fence-peer handler as the kernel does. Resolves with true if the node may continue alone. */
  ask(device: Device, node: number): Promise<boolean>;
  /** Pings the peer, as DRBD does before a promotion. Resolves with false after the ping timeout if it is unreachable. */
  ping(device: Device): Promise<boolean>;
  /** From now on, DRBD needs this long to detect a lost peer, unless a promotion pings it. */
  setLossTime(ms: Millis): void;
  setResyncTime(ms: Millis): void;
  /** Applies `ping-int 2`, as `picket disk` configures it, so that an idle device detects a lost peer as fast as a busy one. */
  shortenPingInterval(): void;
  /** Makes `drbdadm outdate` fail on the node, or work again. Returns false if nothing has changed. */
  setOutdateFails(node: number, fails: boolean): boolean;
  outdateFails(node: number): boolean;
  /** Whether a guest that executes on the node uses the device. */
  isUsed(device: Device, node: number): boolean;
  /** The node continues without its peer, and starts a new data generation. */
  goOn(device: Device, node: number): void;
  /** Like `goOn`, but also verifies the claim that the peer is off or Outdated. */
  resume(device: Device, node: number): void;
  /** Takes the node's side down and notifies the peer if it is reachable. */
  down(device: Device, node: number): void;
  /** The node drops its connection and does not retry. */
  disconnect(device: Device, node: number, isForced?: boolean): void;
  /** Fails or replaces the node's disk. Returns false if nothing has changed. */
  setDiskDead(resource: string, node: number, isDead: boolean): boolean;
  /** Removes the backing device of a disconnected Secondary, or reattaches it. Returns false if nothing has changed. */
  setDiskMissing(resource: string, node: number, isMissing: boolean): boolean;
  /** Whether all disks of the service can be written on the node. */
  isWritable(service: string, node: number): boolean;
  isSuspended(service: string, node: number): boolean;
  /** Returns the disks of a service on a node. Each side of a shared device belongs to the instance on its node. */
  disksOf(service: string, node: number): readonly Device[];
  /** Whether a disk of the service is Primary on the node, which means that its start has begun. */
  isInUse(service: string, node: number): boolean;
  /** `line` is called after each change that the host's kernel reports. */
  listen(node: number, line: (text: string) => void): Cancel;
  changed(): void;
  powerLost(node: number): void;
}

const TICK_MS: Millis = 100;
/** The time for DRBD to detect a lost peer during writes, a lost peer when idle, and a returning peer. */
const LOSS: readonly [Millis, Millis] = [500, 4_000];
const QUIET_LOSS: readonly [Millis, Millis] = [7_000, 20_000];
const CONNECT: readonly [Millis, Millis] = [300, 3_000];
/** A promotion sleeps for `ping-timeout` plus 100 ms if the peer appears to be Primary (drbd_set_role). */
const PING_WAIT_MS: Millis = 600;
const RESYNC_MS: Millis = 5_000;
const HANDLER_MS: Millis = 60_000;
/** `ko-count` times `timeout`, as `picket disk` configures them. */
const PEER_TIMEOUT_MS: Millis = 9_000;
const ASK_AGAIN_MS: Millis = 250;

export function isAttached(side: Side | undefined): boolean {
  return side?.up === true && !side.dead && !side.missing;
}

/** `devices` is keyed by resource name. */
export function createDrbdWorld(parts: DrbdParts, devices: ReadonlyMap<string, DeviceUse>): DrbdWorld {
  const { timeline, dice, disks } = parts;
  const listeners = new Set<{ readonly node: number; readonly line: (text: string) => void }>();
  const all = [...devices].map(([name, use]) => newDevice(name, use));
  const cannotOutdate = new Set<number>();
  let ticks = 0;
  let resyncTime = RESYNC_MS;
  let quietLoss = QUIET_LOSS;
  let lossTime: Millis | undefined;
  const host = (node: number): SimHost => parts.hosts().find(({ id }) => id === node) as SimHost;
  const side = ({ sides }: Device, node: number): Side => sides[node - 1] as Side;
  const writer = ({ services }: Device, node: number): string | undefined =>
    services.find((service) => parts.isActive(service, node));
  const disksOf = (service: string, node: number): readonly Device[] =>
    all.filter(
      ({ services, shared }) =>
        services.includes(service) && (!shared || service.endsWith(`@${host(node).name}`)),
    );

  const isDelayed = (device: Device, node: number): boolean =>
    disks.speed(node) !== 'ok' && isAttached(device.sides[node - 1]);
  const hangs = (device: Device, node: number): boolean =>
    isDelayed(device, node) && disks.speed(node) === 'hangs';

  function changed(): void {
    // The thread that sends the events may be waiting for the disk.
    for (const { node, line } of [...listeners]) if (disks.speed(node) !== 'hangs') line('change resource');
  }

  async function ask(device: Device, node: number): Promise<boolean> {
    const { name, era } = device;
    const peer = host(3 - node);
    const end = timeline.now + HANDLER_MS;
    if (isKnownOff(node, name, peer.name)) return verifyPeerOff(device, node, peer);
    const mine = host(node).losses;
    while (timeline.now < end && host(node).losses === mine) {
      const { daemon } = host(node);
      const call = { resource: name, names: [peer.name], address: '', patience: end - timeline.now };
      const { promise: gone, resolve } = Promise.withResolvers<undefined>();
      const checkDaemon = (): void => {
        if (daemon === undefined || host(node).daemon !== daemon) resolve(undefined);
        else timeline.after(ASK_AGAIN_MS, checkDaemon);
      };
      timeline.after(ASK_AGAIN_MS, checkDaemon);
      const answer =
        daemon === undefined ? await gone : await Promise.race([daemon.drbd.fencePeer(call), gone]);
      if (answer === undefined) continue;
      if (device.era !== era || device.connected) return false;
      if (answer.outcome === 'outdated') return verifyPeerOutdated(device, node, peer);
      return answer.outcome === 'fenced' && verifyPeerOff(device, node, peer);
    }
    leaveNote(node, name, peer.name);
    return false;
  }

  /** Verifies that a peer reported as off has really lost power or gone down since the last connection. */
  function verifyPeerOff(device: Device, node: number, peer: SimHost): true {
    if (side(device, peer.id).stayedUp && !parts.excused() && !device.excused)
      parts.report?.(
        'S6',
        `${device.name} on node ${node} was allowed to continue alone, but its peer never went down`,
      );
    return true;
  }

  /** Verifies that the peer cannot promote its copy, or has gone down since the last connection. */
  function verifyPeerOutdated(device: Device, node: number, peer: SimHost): true {
    const copy = side(device, peer.id);
    // A stalled disk cannot store the mark, so the peer's ledger must replace it.
    copy.needsBar = copy.stalled && parts.isBarred?.(peer.id, device.name) === true;
    const isUsable = copy.role === 'Primary' || (copy.disk === 'UpToDate' && !copy.missing && !copy.needsBar);
    return !isUsable || verifyPeerOff(device, node, peer);
  }

  /** The ledger must bar a stalled copy until DRBD or an operator has decided about it. */
  function verifyBar(device: Device, node: number): void {
    const copy = side(device, node);
    copy.needsBar &&= copy.disk === 'UpToDate' && !device.connected && !copy.chosen && !device.decided;
    if (!copy.needsBar || parts.isBarred?.(node, device.name)) return;
    copy.needsBar = false;
    parts.report?.('S6', `nothing prevents the use of the stale copy of ${device.name} on node ${node}`);
  }

  /** The handler script first reads the answer that picketd has prepared in advance. */
  function isKnownOff(node: number, name: string, peer: string): boolean {
    const file = host(node).disk.files.get(`/run/picket/drbd-off-${name}`);
    const [until = '0', ...off] = new TextDecoder().decode(file?.now).trim().split(' ');
    return timeline.now / 1_000 < Number(until) && off.includes(peer);
  }

  /** If no daemon is running, the handler records its call in a file for the next daemon. */
  function leaveNote(node: number, resource: string, peer: string): void {
    const note = new TextEncoder().encode(JSON.stringify({ resource, names: [peer], address: '' }));
    host(node).disk.extend(`/run/picket/drbd-call-${resource}.json`, note, false);
  }

  function continueAlone(device: Device, one: Side): void {
    device.excused ||= parts.excused();
    one.frozen = false;
    one.diverged = true;
    applyChoice(device, one);
  }

  function unlink(device: Device): void {
    for (const node of [1, 2]) {
      const [one, peer] = [side(device, node), side(device, 3 - node)];
      one.pending?.disks.delete(3 - node);
      const disk = peer.disk === 'Inconsistent' ? peer.disk : 'UpToDate';
      if (one.stayedUp) one.log.push(`pdsk( ${peer.missing || peer.dead ? 'Diskless' : disk} -> DUnknown )`);
    }
    device.connected = false;
    device.broken = false;
    device.verifying = false;
    device.resync = undefined;
  }

  /** DRBD completes its requests and writes its metadata (drbd_disconnected). Returns undefined if that takes no time. */
  function close(device: Device, node: number): Promise<void> | undefined {
    const one = side(device, node);
    one.stalled = isDelayed(device, node);
    if (!one.stalled) return undefined;
    one.closing = true;
    return disks.write(node, all.indexOf(device)).then(() => {
      one.closing = false;
      changed();
    });
  }

  function lose(device: Device): void {
    unlink(device);
    for (const node of [1, 2]) {
      const one = side(device, node);
      const closed = close(device, node);
      if (!one.up || one.role !== 'Primary') continue;
      // The peer was still being resynced, so it cannot take over and DRBD does not call the handler.
      if (one.peerOutdated) {
        continueAlone(device, one);
        continue;
      }
      one.frozen = true;
      void (closed?.then(() => ask(device, node)) ?? ask(device, node)).then((isOff) => {
        if (isOff && one.frozen) {
          one.peerOutdated = true;
          continueAlone(device, one);
        }
        changed();
      });
    }
  }

  /** A graceful disconnect. If one side is Primary, the other side becomes Outdated, and both record that. */
  function disconnectGracefully(device: Device, node: number): void {
    const [mine, peer] = [side(device, node), side(device, 3 - node)];
    if (!device.connected || device.broken || !peer.up || !parts.reaches()) return;
    unlink(device);
    const [primary, other] = mine.role === 'Primary' ? [mine, peer] : [peer, mine];
    if (primary.role !== 'Primary' || primary.disk !== 'UpToDate') return;
    if (other.disk === 'UpToDate') other.disk = 'Outdated';
    primary.peerOutdated = true;
    continueAlone(device, primary);
  }

  function vanish(device: Device, one: Side): void {
    device.broken = device.connected;
    detach(one);
  }

  /** DRBD 8.4 compares nothing with a diskless peer, and makes any complete copy UpToDate (sanitize_state). */
  function connectDiskless(device: Device): void {
    device.era += 1;
    device.connected = true;
    for (const each of device.sides) {
      each.frozen = false;
      each.stayedUp = true;
      if (each.missing || each.disk === 'Inconsistent') continue;
      if (each.disk !== 'UpToDate')
        each.log.push(`disk( ${each.disk} -> UpToDate ) pdsk( DUnknown -> Diskless )`);
      each.disk = 'UpToDate';
      each.peerOutdated = false;
    }
  }

  function connect(device: Device): void {
    const [one, other] = device.sides;
    // DRBD 8.4 drops a connection whose options differ (receive_protocol).
    if (one.twoPrimaries !== other.twoPrimaries) for (const each of device.sides) each.standAlone = true;
    else if (one.missing || other.missing) connectDiskless(device);
    else handshake(device);
  }

  function reattach(device: Device, one: Side): void {
    if (device.connected && (device.broken || !parts.reaches())) lose(device);
    const wasConnected = device.connected;
    if (wasConnected) unlink(device);
    one.missing = false;
    if (wasConnected) connect(device);
    changed();
  }

  /** An operator gives up the data on a missing disk, as with `picket node rebuild --accept-outdated`. */
  function replaceMissing(device: Device, node: number): true {
    const one = side(device, node);
    Object.assign(one, { disk: 'Inconsistent', diverged: false, peerOutdated: false, data: 0 });
    device.written = side(device, 3 - node).data;
    reattach(device, one);
    return true;
  }

  function handshake(device: Device): void {
    const { name, sides } = device;
    if (isSplit(device) && !device.excused && !device.decided)
      parts.report?.('S6', `both copies of ${name} continued alone, so the writes to one are lost`);
    const target = syncTarget(device);
    device.era += 1;
    for (const each of sides) each.discardMine = false;
    if (target === 'refused') {
      for (const each of sides) each.standAlone = true;
      return;
    }
    const kept = Math.max(...sides.map((each) => (each === target ? 0 : each.data)));
    // Two guests have written, so the latest writes of one are lost.
    if (device.excused) device.written = kept;
    else if (kept < device.written && !parts.excused())
      parts.report?.('S6', `the current data of ${name} was overwritten with a stale copy`);
    device.excused = parts.excused();
    device.decided = false;
    device.connected = true;
    for (const each of sides) {
      each.frozen = false;
      each.diverged = false;
      each.chosen = false;
      each.stayedUp = true;
      each.peerOutdated = target !== undefined && each !== target;
      each.disk = each === target ? 'Inconsistent' : 'UpToDate';
    }
    if (target?.dead === false) device.resync = 0;
  }

  function sync(device: Device): void {
    if (device.resync === undefined) return;
    for (const node of [1, 2]) disks.submit(node, all.indexOf(device));
    if (hangs(device, 1) || hangs(device, 2)) return;
    device.resync += (100 * TICK_MS) / resyncTime;
    if (device.resync < 100) return;
    device.resync = undefined;
    for (const each of device.sides) {
      each.disk = 'UpToDate';
      each.peerOutdated = false;
      each.data = device.written;
    }
    changed();
  }

  /** Returns whether the disks have completed the guest's write, and then submits the next one. */
  function completeWrite(device: Device, node: number): boolean {
    const one = side(device, node);
    const { pending } = one;
    if (pending !== undefined && pending.disks.size > 0) {
      // A write to a locked extent is not sent, so it has no timeout.
      if (
        !device.verifying &&
        pending.disks.has(3 - node) &&
        timeline.now - pending.since > PEER_TIMEOUT_MS
      ) {
        lose(device);
        changed();
      }
      return false;
    }
    const slow = (device.connected ? [1, 2] : [node]).filter((id) => isDelayed(device, id));
    const waiting = new Set(slow);
    one.pending = slow.length === 0 ? undefined : { since: timeline.now, disks: waiting };
    for (const id of slow) disks.submit(id, all.indexOf(device));
    return pending !== undefined || slow.length === 0;
  }

  function advanceDisks(): void {
    disks.tick();
    for (const [minor, device] of all.entries())
      for (const { pending } of device.sides)
        for (const id of pending?.disks ?? [])
          if (disks.busyFor(id, minor) === undefined) pending?.disks.delete(id);
  }

  function write(device: Device, reaches: boolean): void {
    for (const node of [1, 2]) {
      const one = side(device, node);
      const service = writer(device, node);
      if (service === undefined) continue;
      const isExcused = device.excused || parts.excused();
      if (one.role !== 'Primary' && !isExcused)
        parts.report?.('S5', `${service} runs on node ${node}, where ${device.name} is ${one.role}`);
      if (one.data < device.written && one.disk !== 'Inconsistent' && !isExcused)
        parts.report?.('S6', `${service} is running on node ${node} with a stale copy of ${device.name}`);
      // Writes are not acknowledged without a reply from the peer.
      if (one.frozen || (device.connected ? !reaches : one.dead) || !completeWrite(device, node)) continue;
      device.written += 1;
      if (!one.dead) one.data = device.written;
      const peer = side(device, 3 - node);
      // A Primary that is being resynced reads and writes through its peer.
      const isReplicated = device.resync === undefined || one.disk === 'Inconsistent';
      if (peer.missing) one.diverged = true;
      else if (device.connected && isReplicated && !peer.dead) peer.data = device.written;
    }
  }

  function tick(): void {
    const isLinked = parts.reaches();
    advanceDisks();
    ticks += 1;
    // Reading a ledger is expensive, so the devices take turns.
    const due = all[ticks % Math.max(all.length, 10)];
    if (due !== undefined) for (const node of [1, 2]) verifyBar(due, node);
    for (const device of all) {
      const reaches = isLinked && !device.broken && device.sides.every(({ up }) => up);
      write(device, reaches);
      // A handshake writes metadata too.
      const isGivenUp =
        !device.connected &&
        device.sides.some(
          ({ standAlone, closing }, index) => standAlone || closing || hangs(device, index + 1),
        );
      if (isGivenUp || reaches === device.connected) {
        device.noticesAt = undefined;
        if (device.handshaking) changed();
        device.handshaking = false;
        if (device.connected) sync(device);
        continue;
      }
      const writes = device.sides.some(({ up, role }) => up && role === 'Primary');
      const until = reaches ? CONNECT : writes ? LOSS : quietLoss;
      device.noticesAt ??= timeline.now + ((reaches ? undefined : lossTime) ?? dice.between(...until));
      if (timeline.now < device.noticesAt) continue;
      device.handshaking = reaches && !device.handshaking && parts.handshakeMs > 0;
      device.noticesAt = device.handshaking ? timeline.now + parts.handshakeMs : undefined;
      if (!reaches) lose(device);
      else if (!device.handshaking) connect(device);
      changed();
    }
    timeline.after(TICK_MS, tick);
  }
  if (all.length > 0) timeline.after(TICK_MS, tick);

  return {
    devices: all,
    disks,
    isDelayed,
    isHung: (service, node) => disksOf(service, node).some((device) => hangs(device, node)),
    detachDisk(device, node) {
      const peer = side(device, 3 - node);
      if (!device.connected || peer.disk !== 'UpToDate' || !isAttached(peer)) return false;
      Object.assign(side(device, node), { dead: true, disk: 'Inconsistent' });
      peer.log.push('pdsk( UpToDate -> Failed )');
      peer.peerOutdated = true;
      device.resync = undefined;
      return true;
    },
    side,
    ask,
    async ping(device) {
      if (parts.reaches() && !device.broken && device.sides.every(({ up }) => up)) return true;
      const { era } = device;
      await new Promise<void>((resolve) => timeline.after(PING_WAIT_MS, resolve));
      if (device.connected && device.era === era) lose(device);
      changed();
      return device.connected;
    },
    setLossTime(ms) {
      lossTime = ms;
    },
    setResyncTime(ms) {
      resyncTime = ms;
    },
    shortenPingInterval() {
      quietLoss = LOSS;
    },
    setOutdateFails(node, fails) {
      if (all.length === 0 || cannotOutdate.has(node) === fails) return false;
      if (!cannotOutdate.delete(node)) cannotOutdate.add(node);
      return true;
    },
    outdateFails: (node) => cannotOutdate.has(node),
    isUsed: (device, node) => writer(device, node) !== undefined,
    goOn: (device, node) => continueAlone(device, side(device, node)),
    resume(device, node) {
      verifyPeerOutdated(device, node, host(3 - node));
      continueAlone(device, side(device, node));
    },
    down(device, node) {
      side(device, node).role = 'Secondary';
      disconnectGracefully(device, node);
      vanish(device, side(device, node));
    },
    disconnect(device, node, isForced) {
      if (!isForced) disconnectGracefully(device, node);
      if (device.connected) lose(device);
      side(device, node).standAlone = true;
    },
    setDiskDead(resource, node, isDead) {
      const device = all.find(({ name }) => name === resource);
      const one = device?.sides[node - 1];
      if (device === undefined || one === undefined) return false;
      if (one.missing) return !isDead && replaceMissing(device, node);
      if (one.dead === isDead) return false;
      const isInSync =
        device.connected &&
        !device.broken &&
        device.sides.every(({ disk, missing }) => disk === 'UpToDate' && !missing);
      if (isDead && !isInSync) return false;
      if (isDead) side(device, 3 - node).log.push('pdsk( UpToDate -> Failed )');
      one.dead = isDead;
      one.disk = 'Inconsistent';
      if (isDead) side(device, 3 - node).peerOutdated = true;
      else if (device.connected) device.resync = 0;
      changed();
      return true;
    },
    setDiskMissing(resource, node, isMissing) {
      const device = all.find(({ name }) => name === resource);
      const one = device?.sides[node - 1];
      if (device === undefined || one === undefined || one.missing === isMissing) return false;
      if (!isMissing) reattach(device, one);
      else if (!device.connected && one.role === 'Secondary') {
        one.missing = true;
        changed();
      }
      return one.missing === isMissing;
    },
    isWritable: (service, node) =>
      disksOf(service, node).every((device) => device.sides[node - 1]?.role === 'Primary'),
    isSuspended: (service, node) => disksOf(service, node).some(({ sides }) => sides[node - 1]?.frozen),
    disksOf,
    isInUse: (service, node) =>
      disksOf(service, node).some((device) => device.sides[node - 1]?.role === 'Primary'),
    listen(node, line) {
      const listener = { node, line };
      listeners.add(listener);
      return () => void listeners.delete(listener);
    },
    changed,
    powerLost(node) {
      disks.powerLost(node);
      for (const listener of [...listeners]) if (listener.node === node) listeners.delete(listener);
      for (const device of all.filter(({ sides }) => node <= sides.length)) {
        vanish(device, side(device, node));
        side(device, node).log = [];
      }
    },
  };
}

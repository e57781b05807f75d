/** Adds slow and missing disks to the simulated DRBD, and tracks which copy has which data in order to check S5 and S6. */
import type { Cancel, Millis } from '#src/base/ports.ts';
import { type ChangeRequest, type DrbdParts, DrbdWorld, isAttached } from '#src/sim/drbd.ts';
import { type Device, isSplit, type Side, sideOf, syncTarget } from '#src/sim/drbd-device.ts';
import { diskOf } from '#src/sim/drbd-tools.ts';
import { createDataDisks, type DataDisks } from './data-disks.ts';
import type { ReportViolation } from './rules/invariants.ts';

export interface TestDrbdParts extends DrbdParts {
  /** How long the handshake of a new connection is visible. */
  readonly handshakeMs: Millis;
  /** Whether a fence device has reported a false result, so that both sides may have continued. */
  readonly excused: () => boolean;
  /** Whether the ledger on the node's disk forbids the use of its copy. */
  readonly isBarred: (node: number, resource: string) => boolean;
  readonly report: ReportViolation;
}

/** What really happened to a copy. */
interface CopyHistory {
  /** The disk was stalled when the connection was lost, so it may lack the Outdated mark. */
  stalled: boolean;
  /** The peer has continued although this copy is UpToDate, so only the ledger prevents its use. */
  needsBar: boolean;
  /** An operator has chosen this copy with `use-data`. It becomes the current data as soon as it is used. */
  chosen: boolean;
  /** The guest's write that waits for a disk. `disks` lists the nodes that have not completed it. */
  pending?: { readonly since: Millis; readonly disks: Set<number> } | undefined;
}

interface DeviceHistory {
  /** One side continued after a false fence result. Violations are excused until reconnection with a working device. */
  excused: boolean;
  /** An operator has chosen a copy since the last connection, so a split brain is expected. */
  decided: boolean;
}

/** The time for DRBD to detect a lost peer during writes, and when idle. */
const LOSS: readonly [Millis, Millis] = [500, 4_000];
const QUIET_LOSS: readonly [Millis, Millis] = [7_000, 20_000];
/** `ko-count` times `timeout`, as `picket disk` configures them. */
const PEER_TIMEOUT_MS: Millis = 9_000;
const LONG_HANG_MS: Millis = 120_000;
const TWO_PRIMARIES_HANG_MS: Millis = 55_000;

export class TestDrbd extends DrbdWorld {
  declare protected readonly parts: TestDrbdParts;
  readonly disks: DataDisks;
  readonly #copies = new Map<Side, CopyHistory>();
  readonly #histories = new Map<Device, DeviceHistory>();
  #ticks = 0;
  #quietLoss = QUIET_LOSS;
  #lossTime: Millis | undefined;

  constructor(parts: TestDrbdParts) {
    super(parts);
    this.disks = createDataDisks(parts.timeline, this.devices.length, (node, minor) =>
      isAttached(this.devices[minor]?.sides[node - 1]),
    );
  }

  side(device: Device, node: number): Side {
    return sideOf(device, node);
  }

  historyOf(device: Device): DeviceHistory {
    return this.#histories.getOrInsert(device, { excused: false, decided: false });
  }

  copyOf(side: Side): CopyHistory {
    return this.#copies.getOrInsert(side, { stalled: false, needsBar: false, chosen: false });
  }

  /** From now on, DRBD needs this long to detect a lost peer, unless a promotion pings it. */
  setLossTime(ms: Millis): void {
    this.#lossTime = ms;
  }

  setResyncTime(ms: Millis): void {
    this.resyncTime = ms;
  }

  /** Applies `ping-int 2`, as `picket disk` configures it, so that an idle device detects a lost peer as fast as a busy one. */
  shortenPingInterval(): void {
    this.#quietLoss = LOSS;
  }

  /** Makes `drbdadm outdate` fail on the node, or work again. Returns false if nothing has changed. */
  setOutdateFails(node: number, fails: boolean): boolean {
    const sides = this.devices.flatMap((device) => device.sides[node - 1] ?? []);
    const changing = sides.filter(({ cannotOutdate = false }) => cannotOutdate !== fails);
    for (const side of changing) side.cannotOutdate = fails;
    return changing.length > 0;
  }

  /** Removes the backing device of a disconnected Secondary, or reattaches it. Returns false if nothing has changed. */
  setDiskMissing(resource: string, node: number, isMissing: boolean): boolean {
    const device = this.devices.find(({ name }) => name === resource);
    const one = device?.sides[node - 1];
    if (device === undefined || one === undefined || one.missing === isMissing) return false;
    if (!isMissing) this.#reattach(device, one);
    else if (!device.connected && one.role === 'Secondary') {
      one.missing = true;
      this.changed();
    }
    return one.missing === isMissing;
  }

  /** By replacing a missing disk, an operator gives up its data, as with `picket node rebuild --accept-outdated`. */
  override setDiskDead(resource: string, node: number, isDead: boolean): boolean {
    const device = this.devices.find(({ name }) => name === resource);
    const one = device?.sides[node - 1];
    if (device === undefined || one?.missing !== true) return super.setDiskDead(resource, node, isDead);
    if (isDead) return false;
    Object.assign(one, { disk: 'Inconsistent', diverged: false, peerOutdated: false });
    one.data = 0;
    device.written = sideOf(device, 3 - node).data;
    this.#reattach(device, one);
    return true;
  }

  /** Whether a disk of the service hangs on the node. */
  isHung(service: string, node: number): boolean {
    return this.disksOf(service, node).some((device) => this.#hangs(device, node));
  }

  /** Whether the node's hung disk has blocked its own guest for two minutes, or a second Primary for about one. */
  needsFence(node: number): boolean {
    const { disks } = this;
    return (
      disks.speed(node) === 'hangs' &&
      this.devices.some((device, minor) => {
        const isPrimary = sideOf(device, node).role === 'Primary';
        const limit = isPrimary && sideOf(device, 3 - node).frozen ? TWO_PRIMARIES_HANG_MS : LONG_HANG_MS;
        return (isPrimary || disks.isLocked(node)) && (disks.busyFor(node, minor) ?? 0) >= limit;
      })
    );
  }

  /** Demotes the service's disks on that node, as an operator would manually. */
  demote(service: string, node: number): void {
    for (const one of this.disksOf(service, node))
      if (one.sides[node - 1]) sideOf(one, node).role = 'Secondary';
    this.changed();
  }

  /** Describes any leftover from a migration or fault after everything has been repaired. */
  wrong(): string | undefined {
    for (const { name, sides, connected, shared } of this.devices) {
      if (!shared && sides.every(({ role }) => role === 'Primary')) return `${name} is Primary on both nodes`;
      if (!shared && sides.some(({ twoPrimaries }) => twoPrimaries))
        return `${name} still allows two Primaries`;
      if (!connected) return `${name} is not connected`;
    }
    return undefined;
  }

  /** Makes a copy that an operator has chosen the current data. From now on, using the other copy violates S6. */
  applyChoice(device: Device, side: Side): void {
    const copy = this.copyOf(side);
    if (!copy.chosen) return;
    copy.chosen = false;
    this.historyOf(device).decided = true;
    device.written += 1;
    side.data = device.written;
  }

  /** /proc/drbd lists only the volumes that are closing their connection. */
  override kernelFiles(node: number): ReadonlyMap<string, string> {
    const lines = this.devices.flatMap(({ sides }, minor) => {
      const one = sides[node - 1];
      return one?.closing
        ? ` ${minor}: cs:NetworkFailure ro:${one.role}/Unknown ds:${diskOf(one)}/DUnknown`
        : [];
    });
    return new Map(this.disks.kernelFiles(node)).set('/proc/drbd', lines.join('\n'));
  }

  /** The thread that sends the events may be waiting for the disk. */
  override listen(node: number, line: (text: string) => void): Cancel {
    return super.listen(node, (text) => {
      if (this.disks.speed(node) !== 'hangs') line(text);
    });
  }

  override whenUnlocked(node: number, command: () => void): void {
    this.disks.whenUnlocked(node, command);
  }

  /** A state change takes effect immediately, but its command returns only when the metadata has been written. */
  override change<T>(request: ChangeRequest, apply: () => Promise<T>, exit: (result: T) => void): void {
    const { device, node, command } = request;
    const side = sideOf(device, node);
    const state = (): string => `${side.role} ${side.disk}`;
    const before = state();
    const isDelayed = this.#isDelayed(device, node);
    const lock = (): void => this.disks.lock(node, this.devices.indexOf(device));
    // A detach first waits for the requests in flight.
    if (isDelayed && command === 'detach') lock();
    this.whenUnlocked(node, () =>
      super.change(request, apply, (result) => {
        if (isDelayed && state() !== before) lock();
        this.whenUnlocked(node, () => exit(result));
      }),
    );
  }

  override accept(device: Device, node: number, outcome: string): boolean {
    if (outcome === 'outdated') this.#verifyPeerOutdated(device, node);
    if (outcome === 'fenced') this.#verifyPeerOff(device, node);
    return super.accept(device, node, outcome);
  }

  override continueAlone(device: Device, one: Side): void {
    this.historyOf(device).excused ||= this.parts.excused();
    super.continueAlone(device, one);
    this.applyChoice(device, one);
  }

  override powerLost(node: number): void {
    this.disks.powerLost(node);
    super.powerLost(node);
  }

  protected override tick(): void {
    this.disks.tick();
    for (const [minor, device] of this.devices.entries())
      for (const { pending } of device.sides.map((side) => this.copyOf(side)))
        for (const id of pending?.disks ?? [])
          if (this.disks.busyFor(id, minor) === undefined) pending?.disks.delete(id);
    // Reading a ledger is expensive, so the devices take turns.
    const due = this.devices[++this.#ticks % Math.max(this.devices.length, 10)];
    if (due !== undefined) for (const node of [1, 2]) this.#verifyBar(due, node);
    super.tick();
  }

  protected override write(device: Device, node: number, reaches: boolean): void {
    const { report } = this.parts;
    const one = sideOf(device, node);
    const service = this.writer(device, node);
    if (one.role !== 'Primary' && !this.#isExcused(device))
      report('S5', `${service} runs on node ${node}, where ${device.name} is ${one.role}`);
    if (one.data < device.written && one.disk !== 'Inconsistent' && !this.#isExcused(device))
      report('S6', `${service} is running on node ${node} with a stale copy of ${device.name}`);
    super.write(device, node, reaches);
  }

  protected override acknowledge(device: Device, node: number): void {
    if (!this.#completeWrite(device, node)) return;
    super.acknowledge(device, node);
    const [one, peer] = [sideOf(device, node), sideOf(device, 3 - node)];
    if (!one.dead) one.data = device.written;
    // A Primary that is being resynced reads and writes through its peer.
    const isReplicated = device.resync === undefined || one.disk === 'Inconsistent';
    if (peer.missing) one.diverged = true;
    else if (device.connected && isReplicated && !peer.dead) peer.data = device.written;
  }

  /** A handshake writes metadata too. */
  protected override canConnect(device: Device): boolean {
    const isWaiting = device.sides.some(({ closing }, index) => closing || this.#hangs(device, index + 1));
    return !isWaiting && super.canConnect(device);
  }

  protected override lossTime({ sides }: Device): Millis {
    const writes = sides.some(({ up, role }) => up && role === 'Primary');
    return this.#lossTime ?? this.parts.dice.between(...(writes ? LOSS : this.#quietLoss));
  }

  protected override settle(device: Device): void {
    if (device.handshaking) this.changed();
    device.handshaking = false;
    super.settle(device);
  }

  protected override notice(device: Device, reaches: boolean): void {
    const { timeline, handshakeMs } = this.parts;
    device.handshaking = reaches && !device.handshaking && handshakeMs > 0;
    if (!device.handshaking) {
      super.notice(device, reaches);
      return;
    }
    device.noticesAt = timeline.now + handshakeMs;
    this.changed();
  }

  protected override sync(device: Device): void {
    if (device.resync === undefined) return;
    for (const node of [1, 2]) this.disks.submit(node, this.devices.indexOf(device));
    if (!this.#hangs(device, 1) && !this.#hangs(device, 2)) super.sync(device);
  }

  protected override completeSync(device: Device): void {
    for (const side of device.sides) side.data = device.written;
    super.completeSync(device);
  }

  protected override handshake(device: Device): void {
    if (device.sides.some(({ missing }) => missing)) {
      this.#connectDiskless(device);
      return;
    }
    const { name, sides } = device;
    const { report, excused } = this.parts;
    const history = this.historyOf(device);
    if (isSplit(device) && !history.excused && !history.decided)
      report('S6', `both copies of ${name} continued alone, so the writes to one are lost`);
    const target = syncTarget(device);
    if (target !== 'refused') {
      const kept = Math.max(...sides.map((each) => (each === target ? 0 : each.data)));
      // Two guests have written, so the latest writes of one are lost.
      if (history.excused) device.written = kept;
      else if (kept < device.written && !excused())
        report('S6', `the current data of ${name} was overwritten with a stale copy`);
      history.excused = excused();
      history.decided = false;
      for (const each of sides) this.copyOf(each).chosen = false;
    }
    super.handshake(device);
  }

  protected override unlink(device: Device): void {
    for (const node of [1, 2]) this.copyOf(sideOf(device, node)).pending?.disks.delete(3 - node);
    device.verifying = false;
    super.unlink(device);
  }

  protected override close(device: Device, node: number): Promise<void> | undefined {
    const one = sideOf(device, node);
    const isStalled = this.#isDelayed(device, node);
    this.copyOf(one).stalled = isStalled;
    if (!isStalled) return undefined;
    one.closing = true;
    return this.disks.write(node, this.devices.indexOf(device)).then(() => {
      one.closing = false;
      this.changed();
    });
  }

  protected override vanish(device: Device, one: Side): void {
    super.vanish(device, one);
    this.copyOf(one).pending = undefined;
  }

  /** Whether the node's copy is attached to a disk that does not work at its normal speed. */
  #isDelayed(device: Device, node: number): boolean {
    return this.disks.speed(node) !== 'ok' && isAttached(device.sides[node - 1]);
  }

  #hangs(device: Device, node: number): boolean {
    return this.#isDelayed(device, node) && this.disks.speed(node) === 'hangs';
  }

  #isExcused(device: Device): boolean {
    return this.historyOf(device).excused || this.parts.excused();
  }

  /** Verifies that a peer reported as off has really lost power or gone down since the last connection. */
  #verifyPeerOff(device: Device, node: number): void {
    if (sideOf(device, 3 - node).stayedUp && !this.#isExcused(device))
      this.parts.report(
        'S6',
        `${device.name} on node ${node} was allowed to continue alone, but its peer never went down`,
      );
  }

  /** Verifies that the peer cannot promote its copy, or has gone down since the last connection. */
  #verifyPeerOutdated(device: Device, node: number): void {
    const peer = sideOf(device, 3 - node);
    const copy = this.copyOf(peer);
    // A stalled disk cannot store the mark, so the peer's ledger must replace it.
    copy.needsBar = copy.stalled && this.parts.isBarred(3 - node, device.name);
    if (peer.role === 'Primary' || (peer.disk === 'UpToDate' && !peer.missing && !copy.needsBar))
      this.#verifyPeerOff(device, node);
  }

  /** The ledger must bar a stalled copy until DRBD or an operator has decided about it. */
  #verifyBar(device: Device, node: number): void {
    const side = sideOf(device, node);
    const copy = this.copyOf(side);
    const isDecided = copy.chosen || this.historyOf(device).decided;
    copy.needsBar &&= side.disk === 'UpToDate' && !device.connected && !isDecided;
    if (!copy.needsBar || this.parts.isBarred(node, device.name)) return;
    copy.needsBar = false;
    this.parts.report('S6', `nothing prevents the use of the stale copy of ${device.name} on node ${node}`);
  }

  /** DRBD 8.4 compares nothing with a diskless peer, and makes any complete copy UpToDate (sanitize_state). */
  #connectDiskless(device: Device): void {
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

  #reattach(device: Device, one: Side): void {
    if (device.connected && (device.broken || !this.parts.reaches())) this.lose(device);
    const wasConnected = device.connected;
    if (wasConnected) this.unlink(device);
    one.missing = false;
    if (wasConnected) this.connect(device);
    this.changed();
  }

  /** Returns whether the disks have completed the guest's write, and then submits the next one. */
  #completeWrite(device: Device, node: number): boolean {
    const { now } = this.parts.timeline;
    const copy = this.copyOf(sideOf(device, node));
    const { pending } = copy;
    if (pending !== undefined && pending.disks.size > 0) {
      // A write to a locked extent is not sent, so it has no timeout.
      if (!device.verifying && pending.disks.has(3 - node) && now - pending.since > PEER_TIMEOUT_MS) {
        this.lose(device);
        this.changed();
      }
      return false;
    }
    const slow = (device.connected ? [1, 2] : [node]).filter((id) => this.#isDelayed(device, id));
    copy.pending = slow.length === 0 ? undefined : { since: now, disks: new Set(slow) };
    for (const id of slow) this.disks.submit(id, this.devices.indexOf(device));
    return pending !== undefined || slow.length === 0;
  }
}

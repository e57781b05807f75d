/**
 * The state of a simulated DRBD device, and the rules of DRBD 8.4 that depend on its metadata: the state in which a copy
 * attaches (drbd_adm_attach), and the outcome of a connection attempt (drbd_sync_handshake).
 */
import type { Millis } from '#src/host/ports.ts';

type Disk = 'UpToDate' | 'Consistent' | 'Outdated' | 'Inconsistent';

/** One host's copy of a device. */
export interface Side {
  up: boolean;
  role: 'Primary' | 'Secondary';
  disk: Disk;
  frozen: boolean;
  /** Whether two Primaries are allowed, as this side has it. */
  twoPrimaries: boolean;
  /** This side does not try to connect until `adjust` or `connect` is run. */
  standAlone: boolean;
  /** Set by `connect --discard-my-data`, for one connection attempt. */
  discardMine: boolean;
  /** Metadata: the peer is Outdated or Inconsistent. Such a copy attaches as UpToDate and is promoted without the handler. */
  peerOutdated: boolean;
  /** Metadata: the copy has started a new data generation since the last connection. */
  diverged: boolean;
  /** Acknowledged writes that this copy has. */
  data: number;
  /** It has not been down since they were connected last, so it takes itself for up to date. */
  stayedUp: boolean;
  /** `use-data` has accepted this copy. It becomes the current data as soon as it is used. */
  chosen: boolean;
}

/** What cluster.xml makes of a device. */
export interface DeviceUse {
  /** Services that write it: that of its guest, or the instances of a shared one. */
  readonly services: readonly string[];
  /** Whether its configuration lets both hosts be Primary for good. */
  readonly shared: boolean;
}

export interface Device extends DeviceUse {
  readonly name: string;
  readonly sides: readonly [Side, Side];
  connected: boolean;
  /** Both sides report Connected, but have not compared their copies yet. */
  handshaking: boolean;
  /** One of its hosts has booted: that connection is over, though the other has not noticed yet. */
  broken: boolean;
  /** Counts connections: what a handler says is about the one that was lost. */
  era: number;
  /** Writes that were acknowledged to the guest. */
  written: number;
  /** Percent of a resync in progress. */
  resync: number | undefined;
  /** One went on because a fence device lied: what comes of that is excused until both are connected, and the device lies no more. */
  excused: boolean;
  /** An operator has chosen a copy since the last connection, so a split brain is expected. */
  decided: boolean;
  /** When the cable or the peer was lost, or came back, without DRBD having noticed; undefined when nothing changed. */
  noticesAt: Millis | undefined;
}

export function newDevice(name: string, use: DeviceUse): Device {
  return {
    name,
    ...use,
    sides: [newSide(), newSide()],
    connected: false,
    handshaking: false,
    broken: false,
    resync: undefined,
    noticesAt: undefined,
    era: 0,
    written: 0,
    excused: false,
    decided: false,
  };
}

function newSide(): Side {
  return {
    up: false,
    role: 'Secondary',
    disk: 'Consistent',
    frozen: false,
    twoPrimaries: false,
    standAlone: false,
    discardMine: false,
    peerOutdated: false,
    diverged: false,
    data: 0,
    stayedUp: false,
    chosen: false,
  };
}

/** Drops the kernel's state of a copy, and leaves its disk in the state in which it will attach. */
export function detach(side: Side): void {
  if (side.disk === 'UpToDate' && !side.peerOutdated) side.disk = 'Consistent';
  side.up = false;
  side.stayedUp = false;
  side.role = 'Secondary';
  side.frozen = false;
  side.twoPrimaries = false;
  side.standAlone = false;
  side.discardMine = false;
}

/** Makes a copy that an operator has chosen the current data. From now on, using the other copy violates S6. */
export function applyChoice(device: Device, side: Side): void {
  if (!side.chosen) return;
  side.chosen = false;
  device.decided = true;
  device.written += 1;
  side.data = device.written;
}

/** Whether both copies have changes that only an operator can discard. */
export function isSplit({ sides }: Device): boolean {
  return sides.every(({ diverged, disk }) => diverged && disk !== 'Inconsistent');
}

/** The copy that a new connection overwrites; undefined if the copies are equal. `refused`: DRBD drops the connection. */
export function syncTarget(device: Device): Side | 'refused' | undefined {
  const { sides } = device;
  const incomplete = sides.find(({ disk }) => disk === 'Inconsistent');
  if (incomplete !== undefined) return incomplete;
  if (!sides.some(({ diverged }) => diverged)) return undefined;
  const [target, second] = sides.filter((side) => (isSplit(device) ? side.discardMine : !side.diverged));
  return target === undefined || second !== undefined || target.role === 'Primary' ? 'refused' : target;
}

/**
 * The state of a simulated DRBD device, and the rules of DRBD 8.4 that depend on its metadata: the state in which a
 * copy attaches (drbd_adm_attach), and the outcome of a connection attempt (drbd_sync_handshake).
 */
import type { Millis } from '#src/base/ports.ts';

type Disk = 'UpToDate' | 'Consistent' | 'Outdated' | 'Inconsistent';

/** One host's copy of a device. */
export interface Side {
  /** The host has the resource's file and volume. */
  isDefined: boolean;
  /** `drbdadm outdate` fails. */
  cannotOutdate?: boolean;
  up: boolean;
  role: 'Primary' | 'Secondary';
  disk: Disk;
  /** The disk has failed, so DRBD reports Diskless. `disk` is Inconsistent, the state in which a new disk attaches. */
  dead: boolean;
  /** The backing device is unavailable, so DRBD reports Diskless. Its data and metadata are intact. */
  missing: boolean;
  frozen: boolean;
  /** The connection is lost, but DRBD waits for the disk before it calls the handler or reconnects. */
  closing: boolean;
  /** Whether this side allows two Primaries. */
  twoPrimaries: boolean;
  /** This side does not try to connect until `adjust` or `connect` is run. */
  standAlone: boolean;
  /** Set by `connect --discard-my-data`, for one connection attempt. */
  discardMine: boolean;
  /**
   * Metadata: the peer is Outdated or Inconsistent. Such a copy attaches as UpToDate and is promoted without the
   * handler.
   */
  peerOutdated: boolean;
  /** Metadata: the copy has started a new data generation since the last connection. */
  diverged: boolean;
  /** Acknowledged writes that this copy has. Only the tests count them. */
  data: number;
  /** This side has been up since the last connection, so it considers itself up to date. */
  stayedUp: boolean;
  /** The state changes in the kernel log. Only those that involve a lost or diskless peer are simulated. */
  log: string[];
}

/** How cluster.xml uses a device. */
export interface DeviceUse {
  /** The services that write to the device: its guest, or the instances of a shared service. */
  readonly services: readonly string[];
  /** Whether the configuration lets both hosts be Primary permanently. */
  readonly shared: boolean;
}

export interface Device extends DeviceUse {
  readonly name: string;
  readonly sides: readonly [Side, Side];
  connected: boolean;
  /** Both sides report Connected, but have not compared their copies yet. */
  handshaking: boolean;
  /** One host has rebooted, so the connection is gone although the peer has not detected it yet. */
  broken: boolean;
  /** Counts connections, because a handler's result applies only to the connection that was lost. */
  era: number;
  /** Writes that were acknowledged to the guest. */
  written: number;
  /** An online verification has locked the extent that the guest writes next. It ends with the connection. */
  verifying: boolean;
  /** Percent of a resync in progress. */
  resync: number | undefined;
  /** When DRBD will detect a pending change in connectivity, if there is one. */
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
    verifying: false,
    resync: undefined,
    noticesAt: undefined,
    era: 0,
    written: 0,
  };
}

function newSide(): Side {
  return {
    isDefined: true,
    up: false,
    role: 'Secondary',
    disk: 'Consistent',
    dead: false,
    missing: false,
    frozen: false,
    closing: false,
    twoPrimaries: false,
    standAlone: false,
    discardMine: false,
    peerOutdated: false,
    diverged: false,
    data: 0,
    stayedUp: false,
    log: [],
  };
}

export function sideOf({ sides }: Device, node: number): Side {
  return sides[node - 1] as Side;
}

/** Drops the kernel's state of a copy, and leaves its disk in the state in which it will attach. */
export function detach(side: Side): void {
  if (side.disk === 'UpToDate' && !side.peerOutdated) side.disk = 'Consistent';
  side.up = false;
  side.stayedUp = false;
  side.role = 'Secondary';
  side.frozen = false;
  side.closing = false;
  side.twoPrimaries = false;
  side.standAlone = false;
  side.discardMine = false;
}

/** Whether both copies have changes that only an operator can discard. */
export function isSplit({ sides }: Device): boolean {
  return sides.every(({ diverged, disk }) => diverged && disk !== 'Inconsistent');
}

/**
 * Returns the copy that a new connection overwrites, or undefined if the copies are equal. Returns `refused` if DRBD
 * drops the connection.
 */
export function syncTarget(device: Device): Side | 'refused' | undefined {
  const { sides } = device;
  const incomplete = sides.find(({ disk }) => disk === 'Inconsistent');
  if (incomplete !== undefined) return incomplete;
  if (!sides.some(({ diverged }) => diverged)) return undefined;
  const [target, second] = sides.filter((side) => (isSplit(device) ? side.discardMine : !side.diverged));
  return target === undefined || second !== undefined || target.role === 'Primary' ? 'refused' : target;
}

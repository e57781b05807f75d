/**
 * One DRBD resource between two hosts, following the kernel's DRBD 8.4 (drbd_state.c, drbd_nl.c) with `fencing
 * resource-and-stonith`. It determines which side may be Primary, when I/O is suspended and the handler is called, and which
 * side is resynced. No data is copied, because the devices of both hosts use the same file.
 */
import { setTimeout as pause } from 'node:timers/promises';

/** Disk states in the kernel's order, which it uses to compare them. */
const DISKS = ['Diskless', 'Inconsistent', 'Outdated', 'DUnknown', 'Consistent', 'UpToDate'] as const;
export type Disk = (typeof DISKS)[number];
export type Role = 'Primary' | 'Secondary';
type Suspension = 'user' | 'no-data' | 'fencing';

/** Refused state changes, with the numbers that drbdsetup prints. */
export const REFUSALS = {
  '-1': 'Multiple primaries not allowed by config',
  '-2': 'Need access to UpToDate data',
  '-7': 'Refusing to be Primary while peer is not outdated',
  '-10': 'State change was refused by peer node',
  '-12': 'Device is held open by someone',
} as const;
export type Refusal = keyof typeof REFUSALS;

/** A promotion waits this long for the peer's response: DRBD's `ping-timeout` plus 100 ms. */
const PING_TIMEOUT_MS = 600;
const MOST_TRIES = 4;
/** The real handshake takes milliseconds. This one is long enough for a daemon to read its state. */
const HANDSHAKE_MS = 500;

/** The operations that a resource needs from its hosts. */
export interface Surroundings {
  /** Whether the two hosts reach each other on the replication network. */
  reachable(): boolean;
  /** Whether any process of that host has the device open. */
  isOpen(node: string): Promise<boolean>;
  /** Applies the resource's state to the device. */
  apply(node: string, device: { readonly writable: boolean; readonly frozen: boolean }): Promise<void>;
  /** Runs the handler on that host; resolves with its exit code. */
  callHandler(node: string, handler: string): Promise<number>;
  /** A side has changed. */
  changed(): void;
  /** How long a resync takes, ms. */
  resyncTime(): number;
}

/** The state of the resource on one host. */
export interface Side {
  readonly node: string;
  readonly up: boolean;
  readonly role: Role;
  readonly disk: Disk;
  readonly link: 'StandAlone' | 'Connecting' | 'Connected';
  readonly suspended: ReadonlySet<Suspension>;
  readonly allowTwoPrimaries: boolean;
  readonly peerRole: Role | 'Unknown';
  readonly peerDisk: Disk;
  readonly resync: { readonly state: 'SyncSource' | 'SyncTarget'; readonly done: number } | undefined;
}

interface Draft {
  readonly node: string;
  up: boolean;
  role: Role;
  disk: Disk;
  link: Side['link'];
  readonly suspended: Set<Suspension>;
  allowTwoPrimaries: boolean;
  /** The peer's state when it died, kept until this side detects the loss. */
  last: { readonly role: Role; readonly disk: Disk } | undefined;
  /** State of the peer's disk while there is no connection. */
  remembered: Disk;
  discardMine: boolean;
  /** Increases with each connection and each crash. A handler's result is ignored if this has changed since the call. */
  era: number;
  /** A new generation begins as soon as I/O resumes. */
  diverges: boolean;
  /** The metadata: the current generation, the peer's last one, and older ones. */
  current: number;
  bitmap: number | undefined;
  history: readonly number[];
  /** It was Primary when its host died. */
  crashed: boolean;
  /** Administrative commands on this host are serialized. */
  admin: Promise<unknown>;
}

export interface Resource {
  readonly name: string;
  side(node: string): Side;
  /** Resolves with the refusal, if any. */
  primary(node: string, force?: boolean): Promise<Refusal | undefined>;
  secondary(node: string): Promise<Refusal | undefined>;
  /** Attaches and connects as needed, and allows only one Primary. Returns false if both sides are Primary. */
  adjust(node: string): Promise<boolean>;
  down(node: string): Promise<Refusal | undefined>;
  connect(node: string, discardMine?: boolean): Promise<void>;
  disconnect(node: string): Promise<Refusal | undefined>;
  /** Returns false if two Primaries cannot be forbidden because both sides are Primary. */
  allowTwoPrimaries(node: string, allow: boolean): Promise<boolean>;
  /** Succeeds without any effect while the side is connected, as in the kernel. */
  outdate(node: string): Promise<Refusal | undefined>;
  resumeIo(node: string): Promise<void>;
  /** The host has died and lost its kernel state. */
  die(node: string): void;
  /** The host has lost contact with its peer. */
  lose(node: string): void;
  /** Connects the sides if possible. */
  meet(): void;
  failDisk(node: string): void;
  /** From now on each side has data that the other lacks. */
  diverge(): void;
  end(): void;
}

let generations = 0;

export function createResource(
  name: string,
  nodes: readonly [string, string],
  surroundings: Surroundings,
): Resource {
  const first = ++generations;
  const sides = nodes.map((node): Draft => fresh(node, first)) as [Draft, Draft];
  let resync: { readonly source: Draft; readonly begun: number; readonly timer: NodeJS.Timeout } | undefined;
  /** Set while a handshake that will fail is in progress. */
  let handshake: NodeJS.Timeout | undefined;
  const draft = (node: string): Draft => (sides[0].node === node ? sides[0] : sides[1]);
  const peerOf = (side: Draft): Draft => (sides[0] === side ? sides[1] : sides[0]);
  const peerDisk = (side: Draft): Disk =>
    side.link === 'Connected' ? (side.last ?? peerOf(side)).disk : side.remembered;
  const peerRole = (side: Draft): Side['peerRole'] =>
    side.link === 'Connected' ? (side.last ?? peerOf(side)).role : 'Unknown';

  /** Updates the devices and notifies the event listeners. */
  async function settle(): Promise<void> {
    surroundings.changed();
    await Promise.all(
      sides.map((side) =>
        surroundings.apply(side.node, {
          writable: side.up && side.role === 'Primary',
          frozen: side.suspended.size > 0,
        }),
      ),
    );
  }

  /** The peer lacks what is written from now on. */
  function beginGeneration(side: Draft): void {
    if (side.bitmap !== undefined) return;
    side.bitmap = side.current;
    side.current = ++generations;
  }

  /** is_valid_state() of the kernel, for a side that is to be Primary with that disk. */
  function objection(side: Draft, disk: Disk): Refusal | undefined {
    const theirs = peerDisk(side);
    const connected = side.link === 'Connected';
    if (!side.allowTwoPrimaries && peerRole(side) === 'Primary') return '-1';
    if (!connected && disk !== 'UpToDate') return '-2';
    if (!connected && !worse(theirs, 'DUnknown')) return '-7';
    return disk !== 'UpToDate' && theirs !== 'UpToDate' ? '-2' : undefined;
  }

  /** conn_try_outdate_peer(): resolves with whether the peer's data is known to be old. */
  async function outdatePeer(side: Draft): Promise<boolean> {
    if (side.link === 'Connected') return false;
    if (worse(side.disk, 'Consistent')) {
      side.suspended.delete('fencing');
      await settle();
      return false;
    }
    const { era } = side;
    const code = await surroundings.callHandler(side.node, 'fence-peer');
    // Picket's handler never exits with 3, 5 or 6.
    if (side.era === era && (code === 4 || code === 7)) {
      side.remembered = 'Outdated';
      if (side.diverges) beginGeneration(side);
      side.diverges = false;
      side.suspended.delete('fencing');
      await settle();
    }
    return worse(side.remembered, 'DUnknown');
  }

  /** Drops the connection. The side only remembers whether the peer's disk was worse than its own. */
  function unlink(side: Draft, link: 'StandAlone' | 'Connecting'): void {
    const disk = peerDisk(side);
    side.remembered = disk === 'Inconsistent' || disk === 'Outdated' ? disk : 'DUnknown';
    side.link = link;
    side.last = undefined;
    clearTimeout(resync?.timer);
    resync = undefined;
  }

  function lose(side: Draft): void {
    if (side.link !== 'Connected') return;
    unlink(side, 'Connecting');
    if (side.role === 'Primary' && side.disk !== 'UpToDate') side.suspended.add('no-data');
    else if (side.role === 'Primary' && side.remembered === 'DUnknown') {
      side.suspended.add('fencing');
      side.diverges = true;
      void outdatePeer(side);
    }
    void settle();
  }

  function meet(hasCompared = false): void {
    const [a, b] = sides;
    if (!surroundings.reachable() || !a.up || !b.up) return;
    // The new connection shows a side that the old one is dead.
    for (const side of sides) if (peerOf(side).link === 'Connecting') lose(side);
    if (a.link !== 'Connecting' || b.link !== 'Connecting') return;
    const source = newer(a, b);
    const isRefused = source === 'split-brain' || (source !== undefined && refusesResync(peerOf(source)));
    if (isRefused && !hasCompared) {
      handshake ??= setTimeout(() => {
        handshake = undefined;
        meet(true);
        surroundings.changed();
      }, HANDSHAKE_MS);
      surroundings.changed();
      return;
    }
    if (isRefused || a.allowTwoPrimaries !== b.allowTwoPrimaries) {
      for (const side of sides) {
        if (source === 'split-brain') void surroundings.callHandler(side.node, 'split-brain');
        side.link = 'StandAlone';
      }
      void settle();
      return;
    }
    for (const side of sides) {
      side.link = 'Connected';
      side.era += 1;
      side.diverges = false;
      side.discardMine = false;
      side.crashed = false;
      side.suspended.delete('fencing');
      if (!worse(peerOf(side).disk, 'Outdated')) side.suspended.delete('no-data');
    }
    for (const side of sides)
      if (!worse(side.disk, 'Outdated') && source !== peerOf(side)) side.disk = 'UpToDate';
    if (source !== undefined) startResync(source);
    void settle();
  }

  function startResync(source: Draft): void {
    peerOf(source).disk = 'Inconsistent';
    const time = surroundings.resyncTime();
    resync = { source, begun: Date.now(), timer: setTimeout(endResync, time) };
  }

  function endResync(): void {
    if (resync === undefined) return;
    const { source } = resync;
    const target = peerOf(source);
    resync = undefined;
    source.history = source.bitmap === undefined ? source.history : [source.bitmap, ...source.history];
    source.bitmap = undefined;
    target.disk = 'UpToDate';
    target.current = source.current;
    target.bitmap = undefined;
    target.history = source.history;
    void settle();
    void surroundings.callHandler(target.node, 'after-resync-target');
    void surroundings.callHandler(source.node, 'unfence-peer');
  }

  /** A disk that was up to date may be old by now, unless the peer's was known to be older. */
  function attach(side: Draft): void {
    side.up = true;
    if (!worse(side.disk, 'Consistent'))
      side.disk = side.remembered === 'DUnknown' ? 'Consistent' : 'UpToDate';
  }

  /** Discards the kernel state of the resource, but keeps its metadata. */
  function detach(side: Draft): void {
    side.up = false;
    side.role = 'Secondary';
    side.link = 'StandAlone';
    side.allowTwoPrimaries = false;
    side.diverges = false;
    side.suspended.clear();
  }

  /** Disconnects. If one side is Primary, both sides record that the Secondary's data is outdated. */
  function part(side: Draft): Refusal | undefined {
    const peer = peerOf(side);
    if (side.last !== undefined) lose(side);
    if (side.link === 'Connecting' && side.role === 'Primary' && side.remembered === 'DUnknown') return '-7';
    if (side.link !== 'Connected') {
      side.link = 'StandAlone';
      return undefined;
    }
    if (side.role === 'Primary' && peer.role === 'Primary') return '-10';
    const old = side.role === 'Primary' ? peer : peer.role === 'Primary' ? side : undefined;
    if (old?.disk === 'UpToDate') {
      old.disk = 'Outdated';
      beginGeneration(peerOf(old));
    }
    unlink(side, 'StandAlone');
    unlink(peer, 'Connecting');
    return undefined;
  }

  /** Serializes commands on each host as the kernel does, even behind a `primary` that waits for its handler. */
  function administer<T>(node: string, work: (side: Draft) => Promise<T>): Promise<T> {
    const side = draft(node);
    const done = side.admin.then(() => work(side));
    side.admin = done.catch(() => {});
    return done;
  }

  async function promote(side: Draft, force: boolean): Promise<Refusal | undefined> {
    if (side.link === 'Connected' && !surroundings.reachable()) {
      await pause(PING_TIMEOUT_MS);
      if (!surroundings.reachable()) {
        // As measured, the request that detects the dead peer fails regardless of the handler. The next one succeeds.
        lose(side);
        await outdatePeer(side);
        return '-7';
      }
    }
    let { disk } = side;
    let refusal: Refusal | undefined;
    for (let tries = 1; tries <= MOST_TRIES; tries++) {
      refusal = side.up ? objection(side, disk) : '-2';
      if (refusal === undefined) break;
      if (refusal === '-2' && force && disk !== 'Diskless') disk = 'UpToDate';
      else if (refusal === '-2' && side.disk === 'Consistent') {
        if (await outdatePeer(side)) disk = 'UpToDate';
      } else if (refusal === '-7') {
        if (!(await outdatePeer(side)) && force) side.remembered = 'Outdated';
      } else if (refusal === '-1' && tries < MOST_TRIES) {
        // The peer may be detected as dead at any moment, so this is tried once more.
        tries = MOST_TRIES - 1;
        await pause(PING_TIMEOUT_MS);
      } else return refusal;
    }
    if (refusal !== undefined) return refusal;
    side.disk = disk;
    side.role = 'Primary';
    if (side.link !== 'Connected' || peerDisk(side) === 'Diskless') beginGeneration(side);
    await settle();
    return undefined;
  }

  async function demote(side: Draft): Promise<Refusal | undefined> {
    if (side.role === 'Secondary') return undefined;
    if (await surroundings.isOpen(side.node)) return '-12';
    side.role = 'Secondary';
    await settle();
    return undefined;
  }

  function allow(side: Draft, yes: boolean): boolean {
    if (!yes && side.role === 'Primary' && peerRole(side) === 'Primary') return false;
    side.allowTwoPrimaries = yes;
    // The setting propagates to a connected peer.
    if (side.link === 'Connected') peerOf(side).allowTwoPrimaries = yes;
    return true;
  }

  async function join(side: Draft): Promise<void> {
    if (side.link === 'StandAlone') side.link = 'Connecting';
    meet();
    await settle();
  }

  return {
    name,
    side(node) {
      const side = draft(node);
      const percent = Math.min(
        99.99,
        (100 * (Date.now() - (resync?.begun ?? 0))) / surroundings.resyncTime(),
      );
      const { up, role, disk, link, suspended, allowTwoPrimaries } = side;
      return {
        node,
        up,
        role,
        disk,
        // DRBD reports Connected during the handshake, with the peer's role Unknown and its disk as remembered.
        link: link === 'Connecting' && handshake !== undefined ? 'Connected' : link,
        suspended: new Set(suspended),
        allowTwoPrimaries,
        peerRole: peerRole(side),
        peerDisk: peerDisk(side),
        resync:
          resync === undefined || side.link !== 'Connected'
            ? undefined
            : { state: resync.source === side ? 'SyncSource' : 'SyncTarget', done: percent },
      };
    },
    primary: (node, force = false) => administer(node, (side) => promote(side, force)),
    secondary: (node) => administer(node, demote),
    adjust: (node) =>
      administer(node, async (side) => {
        if (!side.up) attach(side);
        else if (!allow(side, false)) return false;
        // Another disk has taken its place.
        if (side.disk === 'Diskless') side.disk = 'Inconsistent';
        if (side.link === 'Connected' && side.disk === 'Inconsistent' && resync === undefined)
          startResync(peerOf(side));
        await join(side);
        return true;
      }),
    down: (node) =>
      administer(node, async (side) => {
        const refusal = (await demote(side)) ?? part(side);
        if (refusal !== undefined) return refusal;
        detach(side);
        await settle();
        return undefined;
      }),
    connect: (node, discardMine = false) =>
      administer(node, async (side) => {
        side.discardMine = discardMine;
        await join(side);
      }),
    disconnect: (node) =>
      administer(node, async (side) => {
        const refusal = part(side);
        await settle();
        return refusal;
      }),
    allowTwoPrimaries: (node, yes) =>
      administer(node, async (side) => {
        const done = allow(side, yes);
        await settle();
        return done;
      }),
    outdate: (node) =>
      administer(node, async (side) => {
        if (side.link === 'Connected') return undefined;
        if (side.role === 'Primary') return '-2';
        if (!worse(side.disk, 'Outdated')) side.disk = 'Outdated';
        await settle();
        return undefined;
      }),
    resumeIo: (node) =>
      administer(node, async (side) => {
        if (side.diverges) beginGeneration(side);
        side.diverges = false;
        side.suspended.clear();
        await settle();
      }),
    die(node) {
      const side = draft(node);
      if (side.link === 'Connected') {
        peerOf(side).last = { role: side.role, disk: side.disk };
        unlink(side, 'StandAlone');
      }
      side.crashed ||= side.role === 'Primary';
      side.era += 1;
      side.admin = Promise.resolve();
      detach(side);
      void settle();
    },
    lose: (node) => lose(draft(node)),
    meet: () => meet(),
    failDisk(node) {
      const side = draft(node);
      side.disk = 'Diskless';
      clearTimeout(resync?.timer);
      resync = undefined;
      const peer = peerOf(side);
      if (side.link === 'Connected' && [side.role, peer.role].includes('Primary')) beginGeneration(peer);
      if (side.role === 'Primary' && peerDisk(side) !== 'UpToDate') side.suspended.add('no-data');
      void settle();
    },
    diverge() {
      for (const side of sides) {
        beginGeneration(side);
        if (side.link === 'Connected') unlink(side, 'StandAlone');
      }
      void settle();
    },
    end() {
      clearTimeout(resync?.timer);
      clearTimeout(handshake);
    },
  };
}

/** Never connected, down, and with the same data as its peer. */
function fresh(node: string, generation: number): Draft {
  return {
    node,
    up: false,
    role: 'Secondary',
    disk: 'UpToDate',
    link: 'StandAlone',
    suspended: new Set(),
    allowTwoPrimaries: false,
    last: undefined,
    remembered: 'DUnknown',
    discardMine: false,
    era: 0,
    diverges: false,
    current: generation,
    bitmap: undefined,
    history: [],
    crashed: false,
    admin: Promise.resolve(),
  };
}

function worse(one: Disk, other: Disk): boolean {
  return DISKS.indexOf(one) < DISKS.indexOf(other);
}

/** drbd_sync_handshake(): "I shall become SyncTarget, but I am primary!" */
function refusesResync({ role, disk }: Draft): boolean {
  return role === 'Primary' && !worse(disk, 'Consistent');
}

/** drbd_sync_handshake(): the side from which the other is brought up to date; undefined when both have the same data. */
function newer(a: Draft, b: Draft): Draft | undefined | 'split-brain' {
  if (a.disk === 'Diskless' || b.disk === 'Diskless') return undefined;
  const whole = [a, b].filter(({ disk }) => disk !== 'Inconsistent');
  if (whole.length === 1) return whole[0];
  if (a.current === b.current) return [a, b].find(({ crashed }) => crashed);
  if (a.current === b.bitmap || b.history.includes(a.current)) return b;
  if (b.current === a.bitmap || a.history.includes(b.current)) return a;
  const loser = [a, b].filter(({ discardMine }) => discardMine);
  return loser.length === 1 ? [a, b].find(({ discardMine }) => !discardMine) : 'split-brain';
}

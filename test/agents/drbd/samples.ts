/** Output of `drbdsetup status`: recordings of DRBD 8.4, and builders for the two formats of DRBD 9. */

/**
 * Resource r0 with drbd-utils 9.22.0 (Debian 12) and DRBD 8.4.11: connected and in sync; resyncing; disconnected
 * with the handler running; and StandAlone, where the connection is omitted.
 */
export const TEXT_84 = {
  synced: `r0 role:Primary
  disk:UpToDate
  peer role:Secondary
    replication:Established peer-disk:UpToDate

`,
  syncing: `r0 role:Secondary
  disk:UpToDate
  peer role:Secondary
    replication:SyncSource peer-disk:Inconsistent done:50.02

`,
  frozen: `r0 role:Primary suspended:fencing
  disk:UpToDate blocked:upper
  peer connection:Connecting

`,
  standAlone: `r0 role:Secondary
  disk:Outdated

`,
  none: '# No currently configured DRBD found.\n',
};

export interface Resource9 {
  readonly name?: string;
  readonly role?: string;
  readonly suspended?: readonly string[];
  /** One state per volume. */
  readonly disks?: readonly string[];
  readonly client?: boolean;
  readonly peers?: readonly Peer9[];
}

export interface Peer9 {
  readonly name?: string;
  readonly id?: number;
  readonly connection?: string;
  readonly role?: string;
  readonly client?: boolean;
  readonly volumes?: readonly Volume9[];
}

interface Volume9 {
  readonly replication: string;
  readonly disk: string;
  /** Progress of a resync or a verification. */
  readonly done?: number;
  /** The share of the whole volume that is in sync. */
  readonly inSync?: number;
}

const IN_SYNC: Volume9 = { replication: 'Established', disk: 'UpToDate' };
const NO_DISK: Volume9 = { replication: 'Established', disk: 'Diskless' };

/** A disconnected peer. `disk` is the state that DRBD remembers for it. */
export function lost(disk = 'DUnknown'): Peer9 {
  return { connection: 'Connecting', role: 'Unknown', volumes: [{ replication: 'Off', disk }] };
}

/** The states that were observed on DRBD 9.2.18 with drbd-utils 9.22.0. */
export const OBSERVED_9 = {
  primary: {},
  secondary: { role: 'Secondary', peers: [{ role: 'Primary' }] },
  twoPrimaries: { peers: [{ role: 'Primary' }] },
  frozen: { suspended: ['fencing'], peers: [lost()] },
  peerFenced: { peers: [lost('Outdated')] },
  primaryLost: { role: 'Secondary', peers: [lost()] },
  bootedAlone: { role: 'Secondary', disks: ['Consistent'], peers: [lost()] },
  outdated: { role: 'Secondary', disks: ['Outdated'], peers: [lost()] },
  detached: { role: 'Secondary', disks: ['Diskless'], peers: [{ role: 'Primary' }] },
  peerDetached: { peers: [{ volumes: [NO_DISK] }] },
  verifying: { peers: [{ volumes: [{ replication: 'VerifyS', disk: 'UpToDate', done: 17.16 }] }] },
} satisfies Record<string, Resource9>;

/** A peer with `disk none`. Like TWO_VOLUMES_9, it follows the source of drbdsetup and was not observed. */
export const TIEBREAKER: Peer9 = { name: 'n3', id: 2, client: true, volumes: [NO_DISK] };

export const TWO_VOLUMES_9: Resource9 = {
  name: 'vms',
  disks: ['UpToDate', 'Inconsistent'],
  peers: [
    { volumes: [IN_SYNC, { replication: 'SyncTarget', disk: 'UpToDate', done: 12.3 }] },
    { ...lost(), name: 'n3', id: 2 },
  ],
};

/** The defaults describe a healthy Primary. Node IDs need not follow the order of the host names. */
function withDefaults({ peers = [{}], ...resource }: Resource9) {
  const peer = { name: 'n2', id: 0, connection: 'Connected', role: 'Secondary', client: false };
  return {
    ...{ name: 'r0', role: 'Primary', suspended: [], disks: ['UpToDate'], client: false, ...resource },
    peers: peers.map((one) => ({ ...peer, volumes: [IN_SYNC], ...one })),
  };
}

/** `drbdsetup status --json`, without most of the statistics. */
export function json9(...resources: readonly Resource9[]): string {
  const all = resources.map(withDefaults).map(({ name, role, suspended, disks, client, peers }) => ({
    name,
    'node-id': 1,
    role,
    suspended: suspended.length > 0,
    ...Object.fromEntries(
      ['user', 'no-data', 'fencing', 'quorum'].map((why) => [`suspended-${why}`, suspended.includes(why)]),
    ),
    'force-io-failures': false,
    devices: disks.map((disk, volume) => ({
      volume,
      minor: volume,
      'disk-state': disk,
      client,
      quorum: true,
    })),
    connections: peers.map((peer) => ({
      'peer-node-id': peer.id,
      name: peer.name,
      'connection-state': peer.connection,
      'peer-role': peer.role,
      peer_devices: peer.volumes.map(({ replication, disk, done, inSync = 100 }, volume) => ({
        volume,
        'replication-state': replication,
        'peer-disk-state': disk,
        'peer-client': peer.client,
        'resync-suspended': 'no',
        'has-sync-details': done !== undefined,
        'percent-in-sync': inSync,
        'percent-resync-done': done,
      })),
    })),
  }));
  return JSON.stringify(all);
}

/** `drbdsetup status` when its output is a pipe. It omits the volumes of a disconnected peer, even Outdated ones. */
export function text9(...resources: readonly Resource9[]): string {
  const line = (indent: number, ...tokens: readonly (string | false)[]): string =>
    `${' '.repeat(indent)}${tokens.filter(Boolean).join(' ')}\n`;
  const blocks = resources.map(withDefaults).flatMap(({ name, role, suspended, disks, client, peers }) => {
    const volume = (index: number): string | false => disks.length > 1 && `volume:${index}`;
    const disk = (prefix: string, state: string, isClient: boolean): string =>
      `${prefix}disk:${state}${state === 'Diskless' ? ` ${prefix}client:${isClient ? 'yes' : 'no'}` : ''}`;
    const isSuspended = suspended.length > 0;
    return [
      line(0, name, `role:${role}`, isSuspended && `suspended:${suspended.join()}`),
      ...disks.map((state, at) =>
        line(2, volume(at), disk('', state, client), isSuspended && 'blocked:upper'),
      ),
      ...peers.flatMap((peer) =>
        peer.connection === 'Connected'
          ? [
              line(2, peer.name, `role:${peer.role}`),
              ...peer.volumes.map(({ replication, disk: state, done }, at) =>
                line(
                  4,
                  volume(at),
                  replication !== 'Established' && `replication:${replication}`,
                  disk('peer-', state, peer.client),
                  done !== undefined && `done:${done.toFixed(2)}`,
                ),
              ),
            ]
          : line(2, peer.name, `connection:${peer.connection}`),
      ),
      '\n',
    ];
  });
  return blocks.join('');
}

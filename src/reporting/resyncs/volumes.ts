/** Reads the resyncs and their `resync-after` settings from the kernel, with commands that DRBD 8.4 and 9 both accept. */

export interface Volume {
  readonly resource: string;
  readonly minor: number;
  /** DRBD's replication state, such as `SyncTarget`. */
  readonly state: string;
  /** Whether an operator or the peer has paused the resync. */
  readonly isHeld: boolean;
  /** KiB that are out of sync. */
  readonly remaining: number;
  /** KiB that the peer has sent, including the guest's writes. */
  readonly received: number;
  /** The number of requests that the peer has not answered yet. */
  readonly pending: number;
  /** The minor whose resync this one waits for, or NONE. */
  readonly after: number;
}

export const NONE = -1;
export const STATUS = ['status', '--verbose', '--statistics'] as const;
export const SHOW = ['show', 'all'] as const;

/**
 * Returns the volumes that are connected to their only other copy, because a wait would also pause the resyncs of a third.
 * It omits resources with several volumes: while DRBD 8.4 promotes one, a change of another blocks all commands.
 */
export function parseVolumes(status: string, shown: string): readonly Volume[] {
  const settings = new Map(
    shown
      .split(/\bminor (?=\d+;)/)
      .map((text) => [Number.parseInt(text, 10), Number(/\bresync-after\s+(\d+);/.exec(text)?.[1] ?? NONE)]),
  );
  return status.split(/^(?=\S)/m).flatMap((block) => {
    const [header = '', ...rest] = block.split(/\s(?=volume:)/);
    const entries = rest.map(fieldsOf);
    const [own, another] = entries.filter((one) => 'minor' in one);
    const [peer = {}, third] = entries.filter((one) => 'replication' in one && one['peer-client'] !== 'yes');
    const { replication: state = 'Off', 'resync-suspended': pausedBy = '' } = peer;
    if (own === undefined || (another ?? third) !== undefined || state === 'Off') return [];
    const minor = Number(own['minor']);
    return {
      resource: header.split(/\s/, 1).join(),
      minor,
      state,
      isHeld: /user|peer/.test(pausedBy),
      remaining: Number(peer['out-of-sync'] ?? 0),
      received: Number(peer['received'] ?? 0),
      pending: Number(peer['pending'] ?? 0),
      after: settings.get(minor) ?? NONE,
    };
  });
}

function fieldsOf(text: string): Readonly<Record<string, string | undefined>> {
  return Object.fromEntries(text.matchAll(/([\w-]+):(\S+)/g).map(([, key = '', value]) => [key, value]));
}

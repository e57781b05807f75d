/** Reads /proc/drbd, which a blocked DRBD command does not block. Only DRBD 8.4 lists its volumes there. */
import { type Drbd, type DrbdResource, type Files, readTextOrEmpty } from '#src/base/ports.ts';
import { isClosing } from './condition.ts';

export interface Proc {
  readonly isVersion9: boolean;
  /** By minor number. Each volume appears as a resource of that name. */
  readonly volumes: ReadonlyMap<string, DrbdResource>;
  /** Whether DRBD has marked blocks as out of sync. */
  readonly hasMarks: boolean;
  readonly isVerifying: boolean;
  /** Whether the volume has open requests to its local disk. */
  isWaiting(minor: string): boolean;
}

const VOLUME = /^ *(\d+): cs:(\w+) ro:(\w+)\/(\w+) ds:(\w+)\//gm;

/** `status` is /proc/drbd for DRBD 8.4, and the output of `drbdsetup status` for DRBD 9. */
export function isVerifying(status: string): boolean {
  return /:Verify[ST]\b/.test(status);
}

export async function readProc(files: Pick<Files, 'read'>): Promise<Proc> {
  const text = await readTextOrEmpty(files, '/proc/drbd');
  const volumes = text
    .matchAll(VOLUME)
    .map(([, name = '', state = '', role = '', peerRole = '', disk = '']) => {
      const connections = [{ name: 'peer', peerId: undefined, state, peerRole, peerDisks: [] }];
      return [name, { name, role, suspended: [], disks: [disk], connections }] as const;
    });
  return {
    isVersion9: text.startsWith('version: 9'),
    volumes: new Map(volumes),
    hasMarks: / oos:[1-9]/.test(text),
    isVerifying: isVerifying(text),
    isWaiting: (minor) => new RegExp(`^ *${minor}: .*\\n.* lo:[1-9]`, 'm').test(text),
  };
}

/**
 * Returns the resources, provided that all of them wait for their disks. A demotion is visible here before its command
 * returns (drbd_set_role).
 */
export async function readClosing(
  files: Pick<Files, 'read'>,
  minorsOf: Drbd['minors'],
  names: readonly string[],
): Promise<readonly DrbdResource[] | undefined> {
  const closingVolumes = async (): Promise<Proc['volumes']> =>
    new Map([...(await readProc(files)).volumes].filter(([, volume]) => isClosing(volume)));
  if ((await closingVolumes()).size < names.length) return undefined;
  const minors = new Map<string, readonly string[]>();
  for (const name of names) minors.set(name, await minorsOf(name));
  const closing = await closingVolumes();
  const found = [...minors].flatMap(([name, numbers]) => {
    const volumes = numbers.flatMap((minor) => closing.get(minor) ?? []);
    const main = volumes.find(({ role }) => role === 'Primary') ?? volumes[0];
    if (main === undefined || volumes.length < numbers.length) return [];
    return { ...main, name, disks: volumes.flatMap(({ disks }) => disks) };
  });
  return found.length === names.length ? found : undefined;
}

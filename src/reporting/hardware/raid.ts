/** Finds faulty md RAID arrays in /proc/mdstat, which `md_seq_show` in the kernel's drivers/md/md.c writes. */

import { listed } from '#src/conditions/format.ts';

export interface RaidFault {
  readonly kind: 'raid';
  /** The array, such as `md0`. */
  readonly name: string;
  readonly problem: string;
  /**
   * `failed`: the array no longer works. `replace`: it needs a disk. `rebuilding`: it needs nothing but time. `guest`: it
   * may belong to a guest.
   */
  readonly state: 'failed' | 'replace' | 'rebuilding' | 'guest';
  readonly members: readonly string[];
  /** Whether the array still lists a failed member. */
  readonly hasFailedMember: boolean;
  /** The progress of a running rebuild, rounded down so that the warning rarely changes. */
  readonly percent: number | undefined;
  /** An array with firmware metadata (IMSM, DDF) gets new disks through its container. */
  readonly container: string | undefined;
}

interface Member {
  readonly name: string;
  /** Such as `(W)(F)`. F is faulty, S a spare, J a journal, R a replacement and W write-mostly. */
  readonly flags: string;
}

const PERCENT_STEP = 10;

/**
 * Returns a function that parses successive readings. It remembers the members of each array, because udev removes an
 * unplugged disk from its array, and the kernel then no longer names that disk.
 */
export function createRaidParser(): (mdstat: string) => readonly RaidFault[] {
  const knownMembers = new Map<string, readonly string[]>();

  function faultsOf(entry: string): readonly RaidFault[] {
    // An inactive array is either a container or not in use.
    const [, name, status, rest = ''] = /^(md\S+) : (active|broken) (.*)/.exec(entry) ?? [];
    if (name === undefined) return [];
    const members = [...rest.matchAll(/(\S+)\[\d+\]((?:\([A-Z]\))*)/g)].map(
      ([, member = '', flags = '']): Member => ({ name: member, flags }),
    );
    const failed = namesOf(members.filter(({ flags }) => flags.includes('F')));
    const inUse = namesOf(members.filter(({ flags }) => !/[FSJR]/.test(flags)));
    // Levels without redundancy have no such counts.
    const [, slots = 0, working = 0] = (/ \[(\d+)\/(\d+)\] \[[U_]+\]/.exec(entry) ?? []).map(Number);
    const isDegraded = working < slots;
    if (!isDegraded && status === 'active') {
      knownMembers.set(name, inUse);
      if (failed.length === 0) return [];
    }
    // The array may already be degraded at the first reading.
    if (!knownMembers.has(name) && inUse.length + failed.length === slots)
      knownMembers.set(name, [...inUse, ...failed]);
    const missing = (knownMembers.get(name) ?? []).filter((one) => !namesOf(members).includes(one));
    // A spare is assigned to its slot when the rebuild is queued, which may be long before it starts.
    const isRebuilding = isDegraded && inUse.length >= slots;
    const progress = / recovery = *(\d+)\.\d%/.exec(entry)?.[1];
    const isUnnamed = isDegraded && !isRebuilding && failed.length + missing.length === 0;
    const details = [
      isDegraded && `${working} of ${slots} members working`,
      failed.length > 0 && `${listed(failed)} failed`,
      missing.length > 0 && !isRebuilding && `${listed(missing)} missing`,
      isUnnamed && inUse.length > 0 && `the array contains only ${listed(inUse)}`,
    ].filter((detail) => detail !== false);
    const summary = status === 'broken' ? 'has failed' : isDegraded ? 'is degraded' : 'has a failed disk';
    return [
      {
        kind: 'raid',
        name,
        problem: `${name} ${summary}${details.length > 0 ? ` (${details.join('; ')})` : ''}`,
        state:
          status === 'broken' ? 'failed' : isRebuilding && failed.length === 0 ? 'rebuilding' : 'replace',
        members: namesOf(members),
        hasFailedMember: failed.length > 0,
        percent: progress === undefined ? undefined : Number(progress) - (Number(progress) % PERCENT_STEP),
        container: / super external:[/-](md\w+)\//.exec(entry)?.[1],
      },
    ];
  }

  return (mdstat) => mdstat.split(/\n(?=\S)/).flatMap(faultsOf);
}

function namesOf(members: readonly Member[]): readonly string[] {
  return members.map(({ name }) => name).toSorted();
}

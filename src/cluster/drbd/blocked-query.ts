/**
 * Queries DRBD on a host with a hung disk. In DRBD 8.4, a command that waits for the disk blocks all other commands, but not
 * /proc/drbd. A demotion is visible there before its command returns (drbd_set_role).
 */
import {
  type Clock,
  type Drbd,
  type DrbdResource,
  type Files,
  type Millis,
  readTextOrEmpty,
  waitAtMost,
} from '#src/base/ports.ts';
import { isClosing } from './decision.ts';

const BLOCKED_MS: Millis = 300;
const VOLUME = /^ *(\d+): cs:(\w+) ro:(\w+)\/(\w+) ds:(\w+)\//gm;

/** While commands are blocked, the result has only the named resources, provided that all of them wait for their disks. */
export function createBlockedQuery(
  drbd: Pick<Drbd, 'query' | 'minors'>,
  files: Files,
  clock: Pick<Clock, 'after'>,
): (names: readonly string[]) => ReturnType<Drbd['query']> {
  let pending = 0;

  async function closingVolumes(): Promise<ReadonlyMap<string, DrbdResource>> {
    const lines = [...(await readTextOrEmpty(files, '/proc/drbd')).matchAll(VOLUME)];
    const volumes = lines.map(([, name = '', state = '', role = '', peerRole = '', disk = '']) => {
      const connections = [{ name: 'peer', peerId: undefined, state, peerRole, peerDisks: [] }];
      return { name, role, suspended: [], disks: [disk], connections };
    });
    return new Map(volumes.filter(isClosing).map((one) => [one.name, one]));
  }

  async function readProc(names: readonly string[]): Promise<readonly DrbdResource[] | undefined> {
    if ((await closingVolumes()).size < names.length) return undefined;
    const minors = new Map<string, readonly string[]>();
    for (const name of names) minors.set(name, await drbd.minors(name));
    const closing = await closingVolumes();
    const found = [...minors].flatMap(([name, numbers]) => {
      const volumes = numbers.flatMap((minor) => closing.get(minor) ?? []);
      const main = volumes.find(({ role }) => role === 'Primary') ?? volumes[0];
      if (main === undefined || volumes.length < numbers.length) return [];
      return { ...main, name, disks: volumes.flatMap(({ disks }) => disks) };
    });
    return found.length === names.length ? found : undefined;
  }

  return async (names) => {
    // A blocked process cannot be killed, so another one is avoided.
    const early = pending > 0 ? await readProc(names) : undefined;
    if (early !== undefined) return early;
    pending += 1;
    const answer = drbd.query().finally(() => {
      pending -= 1;
    });
    if ((await waitAtMost(clock, BLOCKED_MS, answer)) !== undefined) return answer;
    return Promise.race([answer, readProc(names).then((found) => found ?? answer)]);
  };
}

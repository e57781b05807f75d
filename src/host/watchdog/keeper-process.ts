/**
 * The two ends of the keeper (cluster/quorum/lease-keeper.ts): the daemon's port, and the keeper's access to the files of
 * the feeder and the reset timer. A keeper keeps running during a package upgrade, so the layout of its file must not change.
 */
import type { Clock, Keeper, KeeperGrant, KeptLease } from '#src/base/ports.ts';
import { programFile } from '#src/host/installation.ts';
import {
  openSharedFile,
  type ResidentDeps,
  readTime,
  type SharedFile,
  writeTime,
} from './resident-process.ts';
import { createSupervisor } from './resident-supervisor.ts';
import { createFeederCheck } from './watchdog-feeder.ts';

/** The file begins with the revision of the settings, which is 0 while they are absent or being written. */
const LENGTH_OFFSET = 32;
const SETTINGS_OFFSET = 40;
/** This space is allocated by the first write, so that later ones succeed on a full file system. */
const RESERVED_BYTES = 16_384;
const PEER_KEYS = '"peerKeys"';
const PROGRAM = `import(require('node:url').pathToFileURL(args[0]))`;

/** Only the keeper writes this file. For each peer and direction, it holds a time, written twice to reveal a torn read. */
function openGrants(runDirectory: string, boot: string): SharedFile {
  return openSharedFile(`${runDirectory}/watchdog-grants-${boot}`);
}

function offsetOf({ peer, direction }: KeeperGrant): number {
  return 32 * peer + (direction === 'given' ? 0 : 16);
}

export function createKeeper(deps: ResidentDeps): Keeper {
  const { runDirectory, clock } = deps;
  const supervisor = createSupervisor(deps, 'picket-keeper', `${runDirectory}/watchdog-keeper`);
  let written: string | undefined;
  let grants: SharedFile | undefined;
  return {
    configure(settings) {
      const text = JSON.stringify(settings ?? null);
      supervisor.withFile((file) => {
        if (text !== written) {
          const bytes = Buffer.from(text.padEnd(RESERVED_BYTES));
          // A keeper of 0.3.0 would ignore these keys, and keep accepting the witness's key from the peers.
          const before = file.read(Buffer.alloc(RESERVED_BYTES), SETTINGS_OFFSET);
          if (text.includes(PEER_KEYS) && !before.includes(PEER_KEYS)) supervisor.kill();
          written = undefined;
          writeTime(file, 0);
          file.write(bytes, SETTINGS_OFFSET);
          file.write(Float64Array.of(bytes.length), LENGTH_OFFSET);
          if (settings !== undefined) writeTime(file, Number(process.hrtime.bigint()));
          written = text;
        }
        if (settings !== undefined)
          supervisor.keepRunning(PROGRAM, () => [programFile('daemon/picket-keeper'), runDirectory]);
      });
    },
    lastGrant(grant) {
      const [time, copy] =
        supervisor.withFile(() => {
          grants ??= openGrants(runDirectory, grant.boot);
          return grants.read(new Float64Array(2), offsetOf(grant));
        }) ?? [];
      // In doubt, the keeper has just given a grant and has received none.
      if (time === undefined || time !== copy) return grant.direction === 'given' ? clock.now() : -Infinity;
      return time === 0 ? -Infinity : time - (clock.origin ?? 0);
    },
    failure: supervisor.failure,
  };
}

/** The methods throw HostError if a file cannot be accessed. */
export function openKeptLease(runDirectory: string, { now, origin = 0 }: Clock): KeptLease {
  const own = openSharedFile(`${runDirectory}/watchdog-keeper`);
  const feeder = openSharedFile(`${runDirectory}/watchdog-lease`);
  const reset = openSharedFile(`${runDirectory}/watchdog-reset`);
  let last: { readonly revision: number; readonly settings: unknown } | undefined;
  let grants: SharedFile | undefined;

  return {
    isOver: () => readTime(feeder) < 0 || own.isDeleted(),
    settings() {
      const revision = readTime(own);
      if (revision === 0) return undefined;
      if (revision !== last?.revision) {
        const [length = 0] = own.read(new Float64Array(1), LENGTH_OFFSET);
        const text = own.read(Buffer.alloc(length), SETTINGS_OFFSET).toString();
        if (readTime(own) !== revision) return undefined;
        last = { revision, settings: JSON.parse(text) };
      }
      return last.settings;
    },
    end() {
      const [deadline, resetAt] = [readTime(feeder), readTime(reset)];
      const isOverdue = resetAt > 0 && resetAt <= now() + origin;
      return deadline <= 0 || isOverdue ? undefined : deadline - origin;
    },
    extend(end, resetAt) {
      if (readTime(reset) > 0) writeTime(reset, resetAt + origin);
      if (readTime(feeder) > 0) writeTime(feeder, end + origin);
    },
    checkFeeder: createFeederCheck(`${runDirectory}/watchdog-lease`),
    record(grant, at) {
      try {
        grants ??= openGrants(runDirectory, grant.boot);
        grants.write(Float64Array.of(at + origin, at + origin), offsetOf(grant));
        return true;
      } catch {
        return false;
      }
    },
  };
}

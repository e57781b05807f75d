/**
 * QEMU pauses a guest whose storage is full, and keeps its memory and the failed write. A restart would lose both and
 * could not help, so the guest stays paused and is resumed until the write succeeds.
 */
import type { Millis } from '#src/base/ports.ts';
import type { MonitorResult, Operation } from '#src/config/agent.ts';
import { parseDomain } from '#src/libvirt/domain-xml.ts';
import { isJobLockTimeout } from '#src/libvirt/refusal.ts';
import { instanceName } from '../instance.ts';
import { endBackup } from './backup.ts';
import { busyWith } from './busy.ts';
import { judgeState } from './domain-state.ts';
import type { Guest, Observation } from './guest.ts';
import { readHandoverNote } from './handover-note.ts';

/** virsh's names for VIR_DOMAIN_PAUSED_IOERROR and VIR_DOMAIN_DISK_ERROR_NO_SPACE. */
const IO_ERROR = 'I/O error';
const NO_SPACE = 'no space';
/** Each attempt causes libvirt events, which trigger the next monitor immediately. */
const RESUME_INTERVAL_MS: Millis = 5_000;
/** Time for QEMU to retry the write, and to pause the guest again if there is still no space. */
const RETRY_MS: Millis = 1_000;

export interface FullDisks {
  /**
   * Judges a guest that is paused after an I/O error. A periodic monitor also tries to resume it. Returns undefined if
   * the guest is not waiting for space.
   */
  judge(guest: Guest): Promise<MonitorResult | undefined>;
  /**
   * Prevents any further resume, before Picket pauses the guest for safety. libvirt ignores a suspend of a paused guest
   * and keeps the I/O error as the reason, so its state does not show the difference. Never rejects.
   */
  hold(operation: Operation): Promise<void>;
  /** Ends the hold, once the instance that Picket paused is gone or may run. Never rejects. */
  release(operation: Operation): Promise<void>;
}

export function hasIoError(observation: Observation): boolean {
  if (observation.kind !== 'known') return false;
  return observation.domain.state === 'paused' && observation.domain.reason === IO_ERROR;
}

export function createFullDisks(): FullDisks {
  const held = new Set<string>();
  const attempts = new Map<string, { readonly at: Millis; readonly done: Promise<unknown> }>();

  /** Returns whether an attempt was made. Nothing may be awaited between the check of `held` and the call. */
  async function resume(guest: Guest): Promise<boolean> {
    const at = guest.operation.ports.clock.now();
    const last = attempts.get(guest.name)?.at ?? -Infinity;
    if (held.has(guest.name) || at - last < RESUME_INTERVAL_MS) return false;
    const done = guest.call(['resume', guest.name]);
    attempts.set(guest.name, { at, done });
    await done;
    return true;
  }

  return {
    async judge(guest) {
      const { operation, name } = guest;
      // The guest may be a copy left by a migration, whose memory is older than its disks.
      if ((await readHandoverNote(operation)) !== undefined) return undefined;
      const disks = await findFullDisks(guest);
      if (disks === undefined || 'status' in disks) return disks;
      const live = await guest.call(['dumpxml', name]);
      const all = (live.kind === 'done' && parseDomain(live.stdout)?.disks) || [];
      const full = all.filter(({ target }) => disks.includes(target));
      const fullImages = full.flatMap(({ kind, source }) => (kind === 'file' ? source : []));
      const sources = full.length === 0 ? '' : ` (${full.map(({ source }) => source).join(', ')})`;
      const paused = `the guest is paused because there is no space left for disk ${disks.join(', ')}${sources}`;
      const waiting = (outlook: string): MonitorResult => ({
        status: 'degraded',
        reason: `${paused}; ${outlook}`,
        fullImages,
      });
      if (held.has(name) || (await operation.ports.files.stat(holdFile(operation))) !== undefined)
        return waiting('it stays paused because it may be a second copy');
      // Any error of a backup's scratch space appears as a lack of space on the guest's own disk.
      if (operation.periodic === true)
        await endBackup(guest, "its scratch space has failed or is full, or the guest's storage is full");
      const job = await busyWith(guest);
      if (job !== undefined)
        return { status: 'unknown', reason: `${paused}, and libvirt is busy with it (${job})` };
      if (operation.periodic === true && (await resume(guest))) {
        await guest.wait(RETRY_MS);
        const after = await guest.observe();
        if (after.kind === 'known' && !hasIoError(after)) return judgeState(after.domain, name);
      }
      return waiting('it resumes automatically when there is space');
    },
    async hold(operation) {
      const { files } = operation.ports;
      held.add(operation.resource.name);
      try {
        await files.makeDirectory(`${operation.runDirectory}/held-guests`, 0o755);
        await files.writeDurably(holdFile(operation), new Uint8Array());
      } catch {
        // The pause must proceed, and this daemon still has the record in memory.
      }
      await attempts.get(operation.resource.name)?.done;
    },
    async release(operation) {
      held.delete(operation.resource.name);
      await operation.ports.files.remove(holdFile(operation)).catch(() => undefined);
    },
  };
}

/** Returns the disks' target names, or undefined unless a lack of space is the only error. */
async function findFullDisks(guest: Guest): Promise<string[] | MonitorResult | undefined> {
  const answer = await guest.call(['domblkerror', guest.name]);
  if (answer.kind === 'refused' && !isJobLockTimeout(answer)) return undefined;
  if (answer.kind !== 'done')
    return { status: 'unknown', reason: `the guest is paused after an I/O error; ${answer.message}` };
  const errors = [...answer.stdout.matchAll(/^(\S+): (.+)$/gm)];
  const isFull = errors.length > 0 && errors.every(([, , error]) => error === NO_SPACE);
  return isFull ? errors.map(([, disk = '']) => disk) : undefined;
}

/** The hold outlives the daemon but, like the guest, not a reboot. */
function holdFile({ runDirectory, resource }: Operation): string {
  return `${runDirectory}/held-guests/${instanceName('vm:', resource.name)}`;
}

/**
 * Detects guests that were migrated away manually. Such a guest is off here but runs on another host, possibly outside
 * the cluster, so reporting it as stopped would start a second copy. The state lasts until the next start or reboot.
 */
import type { MonitorResult, Operation } from '#src/config/agent.ts';
import { instanceName } from '../instance.ts';
import { kindOf } from './domain-state.ts';
import type { Observation } from './guest.ts';

export const MOVED_EXTERNALLY =
  'the guest was migrated to another host, and not by Picket, so it may be running there. Migrate it back with virsh migrate, or stop it on that host';

export interface Residents {
  /** Whether this or an earlier daemon saw the guest running here, and Picket has not migrated it since. */
  has(operation: Operation): Promise<boolean>;
  /** Records that the guest is running here. Never rejects. */
  note(operation: Operation): Promise<void>;
  /** Clears the record before Picket itself migrates or starts the guest. Never rejects. */
  forget(operation: Operation): Promise<void>;
  /** Records a monitor result, and changes it to `failed` if the guest was migrated away manually. */
  judge(operation: Operation, result: MonitorResult): Promise<MonitorResult>;
}

export function createResidents(): Residents {
  const names = new Set<string>();

  async function forget(operation: Operation): Promise<void> {
    names.delete(operation.resource.name);
    await operation.ports.files.remove(noteOf(operation)).catch(() => undefined);
  }

  /** The record is stored on disk for later daemons, because a frozen guest is not monitored until it is unfrozen. */
  async function note(operation: Operation): Promise<void> {
    const { name } = operation.resource;
    if (names.has(name)) return;
    names.add(name);
    const { files } = operation.ports;
    const path = noteOf(operation);
    try {
      await files.makeDirectory(path.slice(0, path.lastIndexOf('/')), 0o755);
      await files.writeDurably(path, new Uint8Array());
    } catch {
      // This daemon still has the record in memory.
    }
  }

  async function has({ ports, ...operation }: Operation): Promise<boolean> {
    if (names.has(operation.resource.name)) return true;
    return (await ports.files.stat(noteOf(operation)).catch(() => undefined)) !== undefined;
  }

  return {
    has,
    note,
    forget,
    async judge(operation, result) {
      // A probe suspects a manual migration until it has proof that the guest went to Picket's target.
      if (result.status === 'running' || (result.status === 'unknown' && result.migrated))
        await note(operation);
      if (result.handover !== undefined) await forget(operation);
      if (result.status !== 'not-running') return result;
      const isMoved = result.migrated === true && (await has(operation));
      // The guest moved while no daemon was running. Report it as running, so that the next monitor detects the move
      // just as the previous daemon would have.
      if (isMoved && operation.unseen === true) return { status: 'running', reason: '' };
      // Other probes only report what is on this host.
      if (operation.probe === true) return result;
      if (isMoved) return { status: 'failed', reason: MOVED_EXTERNALLY };
      await forget(operation);
      return result;
    },
  };
}

/** The record is an empty file in the run directory, which, like the guest, does not survive a reboot. */
function noteOf({ runDirectory, resource }: Pick<Operation, 'runDirectory' | 'resource'>): string {
  return `${runDirectory}/running-guests/${instanceName('vm:', resource.name)}`;
}

export function isMovedExternally(observation: Observation): boolean {
  return (
    observation.kind === 'known' &&
    kindOf(observation.domain) === 'off' &&
    observation.domain.reason === 'migrated'
  );
}

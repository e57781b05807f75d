/**
 * Guests that somebody has migrated away by hand. Such a guest is off here and runs on another host, perhaps outside
 * the cluster: a stop that called it stopped would have it started a second time. Known until a start is
 * ordered or the host boots.
 */
import type { MonitorResult, Operation } from '#src/agents/agent.ts';
import { instanceName } from '../instance.ts';
import { kindOf } from './domain-state.ts';
import type { Sight } from './guest.ts';

export const MOVED_EXTERNALLY =
  'the guest was migrated to another host, and not by Picket, so it may run there: bring it back with virsh migrate, or end it there';

export interface Residents {
  /** Whether the guest was seen running here, also by an earlier daemon, and Picket has not sent it away since. */
  has(operation: Operation): Promise<boolean>;
  /** Notes a guest that runs here. Never rejects. */
  note(operation: Operation): Promise<void>;
  /** Forgets a guest that Picket migrates, knowing where to, or starts, having looked for it elsewhere. Never rejects. */
  forget(operation: Operation): Promise<void>;
  /** Takes note of a monitor's result and corrects it: a guest that was moved away by hand is `unknown`. */
  judge(operation: Operation, result: MonitorResult): Promise<MonitorResult>;
}

export function createResidents(): Residents {
  const names = new Set<string>();

  async function forget(operation: Operation): Promise<void> {
    names.delete(operation.resource.name);
    await operation.ports.files.remove(noteOf(operation)).catch(() => undefined);
  }

  /** A later daemon has to know it, too: a frozen guest is not monitored before it is thawed. */
  async function note(operation: Operation): Promise<void> {
    const { name } = operation.resource;
    if (names.has(name)) return;
    names.add(name);
    const { files } = operation.ports;
    const path = noteOf(operation);
    try {
      await files.makeFolder(path.slice(0, path.lastIndexOf('/')), 0o755);
      await files.writeDurably(path, new Uint8Array());
    } catch {
      // Without the note this daemon knows it all the same.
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
      if (result.status === 'running') await note(operation);
      if (result.status !== 'not-running') return result;
      const isMoved = result.migrated === true && (await has(operation));
      // Moved while no daemon was there: the monitor that follows finds it gone, as that of the daemon before would have.
      if (isMoved && operation.unseen === true) return { status: 'running', reason: '' };
      // Any other probe asks what is here, and nothing else.
      if (operation.probe === true) return result;
      if (isMoved) return { status: 'unknown', reason: MOVED_EXTERNALLY };
      await forget(operation);
      return result;
    },
  };
}

/** An empty file in a folder that does not survive a boot, as no guest does. */
function noteOf({ runFolder, resource }: Pick<Operation, 'runFolder' | 'resource'>): string {
  return `${runFolder}/running-guests/${instanceName('vm:', resource.name)}`;
}

export function isMovedExternally(sight: Sight): boolean {
  return sight.kind === 'known' && kindOf(sight.domain) === 'off' && sight.domain.reason === 'migrated';
}

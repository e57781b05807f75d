/**
 * Extends the OCF agent exportfs. A restart of the NFS server and `exportfs -r` remove every export that is not listed in
 * /etc/exports. A recovery would also stop the file system and the address, so the monitor restores only the export.
 */
import type { Agent, Operation } from '#src/config/agent.ts';
import { deviceOf, readMounts } from './mount-table.ts';

/** Wraps the agent so that a periodic monitor exports the directory again. */
export function restoringExports(agent: Agent): Agent {
  /** The device that each directory was on when it was last seen exported. */
  const devices = new Map<string, string | undefined>();

  async function remember(operation: Operation): Promise<void> {
    devices.set(pathOf(operation), await currentDevice(operation));
  }

  return {
    ...agent,
    async start(operation) {
      const result = await agent.start(operation);
      if (result.ok) await remember(operation);
      return result;
    },
    async monitor(operation, depth) {
      const result = await agent.monitor(operation, depth);
      if (result.status === 'running') await remember(operation);
      if (result.status !== 'not-running' || operation.periodic !== true) return result;
      // After an unmount, clients would write to the empty mount point.
      const device = await currentDevice(operation);
      if (device === undefined || device !== devices.get(pathOf(operation))) return result;
      const started = await agent.start(operation);
      if (started.ok)
        return { status: 'degraded', reason: 'the export was removed outside Picket and has been restored' };
      const reason = `cannot restore the export: ${started.reason}`;
      return { status: started.timedOut ? 'unknown' : 'not-running', reason };
    },
  };
}

async function currentDevice(operation: Operation): Promise<string | undefined> {
  return deviceOf(await readMounts(operation.ports.files).catch(() => []), pathOf(operation));
}

function pathOf({ resource }: Operation): string {
  return resource.attributes['path']?.trim() ?? '';
}

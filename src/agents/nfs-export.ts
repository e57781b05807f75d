/**
 * The nfsexport type: a container for `nfsclient` resources. It starts the kernel's NFS server but never stops it,
 * because other services may have exports. createSharing records which services use the resource.
 */
import { HostError, readText } from '#src/base/ports.ts';
import type { Agent, AgentTiming, MonitorResult, Operation, OperationResult } from '#src/config/agent.ts';
import { NAME, NFS_LOCK, needless } from './mapped/attribute-kinds.ts';
import { EXPORT_FSID, EXPORT_PATH } from './mapped/nfs.ts';
import { resultOf } from './outcome-messages.ts';
import { recheck } from './recheck.ts';
import { stopAfterPicket } from './shutdown-order.ts';
import { callSystemctl, systemctlReason } from './systemctl.ts';

/** The server's thread count, which is 0 or absent if it is not running. See nfsd(7). */
const THREADS = '/proc/fs/nfsd/threads';
export const NFS_UNIT = 'nfs-server.service';

const TIMING: AgentTiming = {
  startTimeout: 60_000,
  stopTimeout: 20_000,
  monitors: [{ depth: 0, interval: 20_000, timeout: 20_000 }],
};

export function createNfsExport(): Agent {
  return {
    type: 'nfsexport',
    primary: 'name',
    attributes: [NAME, EXPORT_PATH, EXPORT_FSID, needless('device'), NFS_LOCK],
    openAttributes: false,
    timing: TIMING,
    start,
    stop: async () => ({ ok: true }),
    monitor: (operation) => recheck(operation, () => monitor(operation)),
  };
}

async function start(operation: Operation): Promise<OperationResult> {
  const result = await startServer(operation);
  if (result.ok) await stopAfterPicket(operation, NFS_UNIT);
  return result;
}

async function startServer(operation: Operation): Promise<OperationResult> {
  if (await serves(operation)) return { ok: true };
  const outcome = await callSystemctl(operation, ['start', NFS_UNIT]);
  return resultOf(
    outcome,
    () => `cannot start the NFS server: ${systemctlReason(outcome, operation.timeout)}`,
  );
}

async function monitor(operation: Operation): Promise<MonitorResult> {
  try {
    if (await serves(operation)) return { status: 'running', reason: '' };
  } catch (error) {
    if (error instanceof HostError) return { status: 'unknown', reason: error.message };
    throw error;
  }
  return { status: 'failed', reason: 'the NFS server is not running' };
}

async function serves({ ports }: Operation): Promise<boolean> {
  return Number.parseInt((await readText(ports.files, THREADS)) ?? '', 10) > 0;
}

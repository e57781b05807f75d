/**
 * Addition of GFS2 to the OCF agent Filesystem: notices when the kernel has given the file system up on this host. GFS2 withdraws after an
 * error of the disk or of its own data. The mount is still listed then, all access fails, and an unmount never ends.
 */
import type { Agent, Operation } from '../agent.ts';
import { gfs2Mount } from './gfs2-mounts.ts';

/** The same agent. A withdrawn file system has failed, and no stop waits for it. */
export function noticingWithdrawal(agent: Agent): Agent {
  return {
    ...agent,
    async monitor(operation, depth) {
      const result = await agent.monitor(operation, depth);
      if (result.status !== 'running' && result.status !== 'degraded') return result;
      const reason = await whyUnusable(operation);
      return reason === undefined ? result : { status: 'failed', reason, needsReset: true };
    },
    async stop(operation) {
      const reason = await whyUnusable(operation);
      return reason === undefined
        ? agent.stop(operation)
        : { ok: false, reason, timedOut: false, needsReset: true };
    },
  };
}

async function whyUnusable(operation: Operation): Promise<string | undefined> {
  const mount = await gfs2Mount(operation);
  if (mount?.withdrawn !== true) return undefined;
  return `GFS2 has withdrawn from ${mount.path} after an error, which dmesg names: ${operation.nodeName} can't use it before a reset`;
}

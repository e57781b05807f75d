/**
 * Extends the OCF agent Filesystem to detect a GFS2 withdrawal, which follows a disk or metadata error. The mount is
 * then still listed, but all access fails and an unmount hangs.
 */
import type { Agent, Operation } from '#src/config/agent.ts';
import { gfs2Mount } from './gfs2-mounts.ts';

/** Wraps the agent so that a withdrawn file system fails both the monitor and the stop immediately. */
export function detectingWithdrawal(agent: Agent): Agent {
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
  return `GFS2 has withdrawn from ${mount.path} after an error (see dmesg). ${operation.nodeName} must be reset before it can use the file system again`;
}

/**
 * Extends the OCF agent Filesystem so that a blocked GFS2 is not treated as failed. Until a lost node is confirmed off,
 * any access to the mount point may block, and a recovery would stop every guest on the surviving node.
 */
import type { Agent } from '#src/config/agent.ts';
import { gfs2Mount } from './gfs2-mounts.ts';

/** Wraps the agent to read the mount state from the kernel. An inconclusive monitor counts toward no limit. */
export function toleratingBlockedIo(agent: Agent): Agent {
  return {
    ...agent,
    async monitor(operation, depth) {
      if ((await gfs2Mount(operation)) === undefined) return agent.monitor(operation, depth);
      if (depth === 0) return { status: 'running', reason: '' };
      const result = await agent.monitor(operation, depth);
      if (result.status !== 'unknown') return result;
      return { status: 'degraded', reason: `mounted, but possibly waiting for a lock: ${result.reason}` };
    },
  };
}

/**
 * Addition of GFS2 to the OCF agent Filesystem: a file system that stands still has not failed. Until a lost node is proven off, even a
 * look at its mount point may wait, and a recovery would stop every guest of the node that has survived.
 */
import type { Agent } from '../agent.ts';
import { gfs2Mount } from './gfs2-mounts.ts';

/** The same agent. Whether it is mounted is read off the kernel's lists; a deeper check without an answer is no failure. */
export function bearingStandstill(agent: Agent): Agent {
  return {
    ...agent,
    async monitor(operation, depth) {
      if ((await gfs2Mount(operation)) === undefined) return agent.monitor(operation, depth);
      if (depth === 0) return { status: 'running', reason: '' };
      const result = await agent.monitor(operation, depth);
      if (result.status !== 'unknown') return result;
      return { status: 'degraded', reason: `it is mounted, and may be waiting for a lock: ${result.reason}` };
    },
  };
}

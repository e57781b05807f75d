/**
 * Extends the OCF agent exportfs. With `unlock_on_stop`, the kernel releases all client locks on the whole file system.
 * Other services may export the same file system, so the locks are released only when its last export stops.
 */
import { withAttributes } from '#src/agents/attributes.ts';
import { catchHostError } from '#src/agents/outcome-messages.ts';
import type { Agent, Operation } from '#src/config/agent.ts';
import { deviceOf, readMounts } from './mount-table.ts';

/** Exports of this host, one line for each client: `/srv/a 10.0.0.0/24(rw,...)`; exportfs(8). */
const EXPORTS = '/var/lib/nfs/etab';

/** Wraps the agent so that a stop preserves the locks of other exports. */
export function preservingLocks(agent: Agent): Agent {
  return {
    ...agent,
    stop: (operation) =>
      catchHostError(async () => {
        if (!(await isShared(operation))) return agent.stop(operation);
        return agent.stop(withAttributes(operation, { unlock_on_stop: 'no' }));
      }),
  };
}

/** Whether the file system has another export, for a different directory or client. */
async function isShared({ resource, ports }: Operation): Promise<boolean> {
  const { path = '', target = '' } = resource.attributes;
  const bytes = await ports.files.read(EXPORTS);
  const others = parseExports(new TextDecoder().decode(bytes)).filter(
    (each) => each.path !== path.trim() || each.client !== target.trim(),
  );
  if (others.length === 0) return false;
  const mounts = await readMounts(ports.files);
  const device = deviceOf(mounts, path.trim());
  return others.some((each) => deviceOf(mounts, each.path) === device);
}

export function parseExports(text: string): readonly { readonly path: string; readonly client: string }[] {
  return text.split('\n').flatMap((line) => {
    const [, path, client] = /^(.+?)\s+(\S+?)\(/.exec(line) ?? [];
    return path === undefined || client === undefined ? [] : [{ path, client }];
  });
}

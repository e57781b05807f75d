/** Decides whether a node's fence methods are suitable for a drill. */
import { isStorageMethod } from '#src/config/fencing/storage-agents.ts';
import type { NodeConfig } from '#src/config/model.ts';
import { deviceMethods } from './agents/device-list.ts';

export function whyNoDrill(node: NodeConfig): string | undefined {
  const methods = deviceMethods(node);
  if (node.fence.length === 0) return 'it has no fence method. Add one to cluster.xml';
  if (methods.length === 0)
    return `it is fenced only by its watchdog. To test that, run: picket drill ${node.name} --watchdog`;
  // The node would keep running while it is recorded as off, which blocks all starts.
  const storage = methods.find((method) => isStorageMethod(node, method));
  return storage && `its fence method ${storage.name} does not cut the power, which a drill requires`;
}

/** The limits that apply to every automatic reset of a node. */
import type { CommandResult } from '#src/api/types/commands.ts';
import type { Millis } from '#src/base/ports.ts';
import { result } from '#src/cluster/base/result.ts';
import type { NodeConfig } from '#src/config/model.ts';
import { deviceMethods } from '#src/fencing/agents/device-list.ts';

/**
 * The minimum time between two resets of a node. A damaged file system fails again after each reset, so without this
 * limit the host would be reset endlessly.
 */
const BETWEEN_RESETS_MS: Millis = 3_600_000;

/** Returns a refusal if the node cannot be reset, or if its `last` reset was shortly before the fault (wall-clock ms). */
export function resetObjection(
  node: NodeConfig,
  last: Millis | undefined,
  faultAt: Millis,
): CommandResult | undefined {
  const { name } = node;
  if (deviceMethods(node).length === 0) return result('INVAL', `${name} has no fence device`);
  return last !== undefined && faultAt - last < BETWEEN_RESETS_MS
    ? result('FAIL', `${name} was already reset within the last hour, and that did not fix it`)
    : undefined;
}

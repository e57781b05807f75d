/** Reads the power of a node that nobody is about to shoot. Changes nothing on any device. */
import type { FenceDevice, FenceMethod } from '#src/config/model.ts';
import type { AgentPorts } from '#src/fencing/agents/answer.ts';
import type { AgentCatalog } from '#src/fencing/agents/catalog.ts';
import { look } from '#src/fencing/attempt.ts';
import type { Liveness } from '#src/fencing/fence-types.ts';
import { planMethod } from '#src/fencing/plan.ts';
import { attemptPorts } from '#src/fencing/readings.ts';

export type Power =
  /** `proof`, in words: every device of a method read off twice, a second apart, and none of them is doubted. */
  | { readonly is: 'off'; readonly proof: string }
  | { readonly is: 'on'; readonly device: string }
  | { readonly is: 'unknown' };

/** Reads the power by the first method that can tell. Never rejects; bounded by the timeouts of the devices. */
export async function readPower(
  ports: AgentPorts & { readonly catalog: AgentCatalog },
  node: { readonly name: string; readonly fence: readonly FenceMethod[] },
  cancel: AbortSignal,
  doubted: (device: FenceDevice) => boolean,
  liveness: Liveness,
): Promise<Power> {
  const agents = new Set(node.fence.flatMap(({ devices }) => devices.map(({ agent }) => agent)));
  const known = await Promise.all(
    [...agents].map(async (agent) => [agent, await ports.catalog.metadata(agent)] as const),
  );
  const abilities = new Map(known);
  const plans = node.fence.map((method) =>
    planMethod(method, 'off', (agent) => abilities.get(agent), doubted),
  );
  const found = await look(attemptPorts(ports, node.name, liveness), plans, cancel);
  if (found.kind === 'found') return { is: 'off', proof: found.proof.evidence };
  return found.device === undefined ? { is: 'unknown' } : { is: 'on', device: found.device };
}

/**
 * Tries every method of a node once, for the coordinator on another node, until the first is proven: one round of the
 * fence machine, without its delays, looks and pauses.
 */
import type { FenceMethod } from '#src/config/model.ts';
import { createAgentCatalog } from '#src/fencing/agents/catalog.ts';
import { powerOn, shoot, verify } from '#src/fencing/attempt.ts';
import { planWith } from '#src/fencing/equip.ts';
import type { Confirmation, FenceProgress, FenceRequest } from '#src/fencing/fence-types.ts';
import type { FencerPorts } from '#src/fencing/fencer.ts';
import { pollingTime, powerWait } from '#src/fencing/power-times.ts';
import { type AttemptPorts, attemptPorts } from '#src/fencing/readings.ts';
import type { Millis } from '#src/host/ports.ts';

export type RoundRequest = Pick<
  FenceRequest,
  'id' | 'target' | 'methods' | 'action' | 'doubted' | 'liveness'
>;

export type RoundResult =
  | ({ readonly kind: 'proven' } & Confirmation)
  | { readonly kind: 'failed'; readonly device: string; readonly reason: string };

/** Calls that may take their whole timeout: a reading, the command, the last poll, and the reading that confirms it. */
const CALLS_PER_DEVICE = 4;

/** Longest time that `fenceOnce` can take, not counting agents that have to be killed. */
export function longestRound(methods: readonly FenceMethod[]): Millis {
  const one = ({ devices }: FenceMethod): Millis =>
    devices.reduce(
      (sum, { timeout }) => sum + CALLS_PER_DEVICE * timeout,
      powerWait(devices) + pollingTime(devices),
    );
  return methods.reduce((sum, method) => sum + one(method), 0);
}

/** Runs the round. Resolves when none of its agents runs any more; `cancel` ends it soon. Never rejects. */
export async function fenceOnce(
  request: RoundRequest,
  ports: FencerPorts,
  observer: (progress: FenceProgress) => void,
  cancel: AbortSignal,
): Promise<RoundResult> {
  const attempt = portsFor(request, ports, observer);
  const catalog = ports.catalog ?? createAgentCatalog(ports);
  const failures: { readonly device: string; readonly reason: string }[] = [];
  for (const method of request.methods) {
    const plan = await planWith(catalog, request, method);
    if (cancel.aborted) break;
    if (plan.kind === 'unusable') {
      failures.push(plan);
      continue;
    }
    const shots = await shoot(attempt, plan, cancel);
    const shot = shots.kind === 'shot' && !cancel.aborted;
    const proof = shot ? await verify(attempt, plan, shots.readOff, cancel) : undefined;
    if (cancel.aborted) break;
    if (shots.kind === 'shot' && proof?.kind === 'proven') {
      const { kind: _, agentMs, ...words } = proof;
      const spent = { agentMs: agentMs + shots.agentMs, shotMs: shots.shotMs };
      return { kind: 'proven', method: plan.method, ...words, ...spent, powerOn: plan.on.length > 0 };
    }
    const failure = shots.kind === 'failed' ? shots : proof;
    if (failure?.kind === 'failed') failures.push(failure);
  }
  if (cancel.aborted) return { kind: 'failed', device: '', reason: 'called off' };
  const last = failures.at(-1);
  return { kind: 'failed', device: last?.device ?? '', reason: last?.reason ?? 'it has no fence method' };
}

/** Tells the devices of a method to power on. Returns why not all of them did. Never rejects. */
export async function powerOnOnce(
  request: RoundRequest,
  method: string,
  ports: FencerPorts,
  cancel: AbortSignal,
): Promise<string | undefined> {
  const found = request.methods.find(({ name }) => name === method);
  if (found === undefined) return `there is no method ${method} any more`;
  const plan = await planWith(ports.catalog ?? createAgentCatalog(ports), request, found);
  if (plan.kind === 'unusable') return plan.reason;
  const reasons: string[] = [];
  const observer = (progress: FenceProgress): void => {
    if (progress.type === 'power-on-failed') reasons.push(`${progress.device}: ${progress.reason}`);
  };
  const all = await powerOn(portsFor(request, ports, observer), plan, cancel);
  return all ? undefined : (reasons.at(-1) ?? 'called off');
}

function portsFor(
  { id, target, liveness }: RoundRequest,
  ports: FencerPorts,
  report: (progress: FenceProgress) => void,
): AttemptPorts {
  const agents = { ...ports, log: ports.log.child({ fence: id, target: target.name }) };
  return attemptPorts(agents, target.name, liveness, report);
}

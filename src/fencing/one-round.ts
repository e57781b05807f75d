/**
 * Tries each fence method of a node once, on behalf of a remote coordinator, until one confirms the node off. This is
 * one round of the fence machine without its delays and prechecks.
 */
import type { Millis } from '#src/base/ports.ts';
import type { FenceMethod } from '#src/config/model.ts';
import { createAgentCatalog } from '#src/fencing/agents/catalog.ts';
import { powerOff, verify } from '#src/fencing/attempt.ts';
import { planWith } from '#src/fencing/equip.ts';
import type {
  Confirmation,
  FenceProgress,
  FenceRequest,
  PowerOnLimits,
  PowerOnResult,
} from '#src/fencing/fence-types.ts';
import type { FencerPorts } from '#src/fencing/fencer.ts';
import { powerOn } from '#src/fencing/power-on.ts';
import { pollingTime, powerWait } from '#src/fencing/power-times.ts';
import { type AttemptPorts, attemptPorts } from '#src/fencing/readings.ts';

export type RoundRequest = Pick<
  FenceRequest,
  'id' | 'target' | 'methods' | 'action' | 'doubted' | 'liveness'
>;

export type RoundResult =
  | ({ readonly kind: 'proven' } & Confirmation)
  | { readonly kind: 'failed'; readonly device: string; readonly reason: string };

/** Calls that may take their whole timeout: a reading, the command, the last poll, and the reading that confirms it. */
const CALLS_PER_DEVICE = 4;

/** Returns the longest time that `fenceOnce` can take, excluding the time needed to kill agents. */
export function longestRound(methods: readonly FenceMethod[]): Millis {
  const one = ({ devices }: FenceMethod): Millis =>
    devices.reduce(
      (sum, { timeout }) => sum + CALLS_PER_DEVICE * timeout,
      powerWait(devices) + pollingTime(devices),
    );
  return methods.reduce((sum, method) => sum + one(method), 0);
}

/** Runs the round, and resolves when all its agents have exited. `cancel` ends it early. Never rejects. */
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
    const commands = await powerOff(attempt, plan, cancel);
    const isSent = commands.kind === 'sent' && !cancel.aborted;
    const proof = isSent ? await verify(attempt, plan, commands.readOff, cancel) : undefined;
    if (cancel.aborted) break;
    if (commands.kind === 'sent' && proof?.kind === 'proven') {
      const { kind: _, agentMs, ...details } = proof;
      const spent = { agentMs: agentMs + commands.agentMs, shotMs: commands.shotMs };
      return { kind: 'proven', method: plan.method, ...details, ...spent, powerOn: plan.on.length > 0 };
    }
    const failure = commands.kind === 'failed' ? commands : proof;
    if (failure?.kind === 'failed') failures.push(failure);
  }
  if (cancel.aborted) return { kind: 'failed', device: '', reason: 'canceled' };
  const last = failures.at(-1);
  return {
    kind: 'failed',
    device: last?.device ?? '',
    reason: last?.reason ?? 'the node has no fence method',
  };
}

/** Powers on the devices of a method outside a fence job. Never rejects. */
export async function powerOnWith(
  request: RoundRequest,
  method: string,
  ports: FencerPorts,
  limits: PowerOnLimits,
): Promise<PowerOnResult> {
  const found = request.methods.find(({ name }) => name === method);
  if (found === undefined) return { kind: 'failed', reason: `fence method ${method} no longer exists` };
  const plan = await planWith(ports.catalog ?? createAgentCatalog(ports), request, found);
  if (plan.kind === 'unusable') return { kind: 'failed', reason: plan.reason };
  if (plan.on.length === 0)
    return { kind: 'failed', reason: `fence method ${method} cannot power a node on` };
  return powerOn(
    portsFor(request, ports, () => {}),
    plan,
    new AbortController().signal,
    limits,
  );
}

function portsFor(
  { id, target, liveness }: RoundRequest,
  ports: FencerPorts,
  report: (progress: FenceProgress) => void,
): AttemptPorts {
  const agents = { ...ports, log: ports.log.child({ fence: id, target: target.name }) };
  return attemptPorts(agents, target.name, liveness, report);
}

/**
 * Asks the other members in sequence to fence a lost node after all of the coordinator's attempts have failed, because
 * a device may be reachable from some nodes only. All members store the helper's ID before the helper starts.
 */
import type { Millis } from '#src/base/ports.ts';
import type { EventFields } from '#src/cluster/base/event-log.ts';
import type { NodeConfig } from '#src/config/model.ts';
import type { FenceHelp, HelpAnswer, RequestedFenceAction } from '#src/fencing/fence-types.ts';
import { longestRound } from '#src/fencing/one-round.ts';
import { POWER_ON_TIMEOUT } from '#src/fencing/power-on.ts';
import type { NodeId } from '#src/membership/types.ts';
import type { FenceStep, Reply, Request } from '#src/wire/frames.ts';

export type AskToFence = (
  member: NodeId,
  requestStep: Pick<Extract<Request, { type: 'fence' }>, 'id' | 'node' | 'step' | 'action' | 'method'>,
  timeout: Millis,
) => Promise<Reply | Error>;

export interface AskingDeps {
  /** The ID of the fence record. */
  readonly id: string;
  readonly node: NodeConfig;
  readonly action: RequestedFenceAction;
  /** The other members of the view. */
  readonly helpers: readonly NodeId[];
  readonly nameOf: (id: NodeId) => string;
  readonly ask: AskToFence;
  /** Stores the current helper on all members. Resolves with false if the view has ended. */
  readonly note: (helper: NodeId) => Promise<boolean>;
  /** Whether the node no longer has to be powered on, in which case the member stops too. */
  readonly isPowerOnOver: () => boolean;
  readonly emit: (event: EventFields) => void;
}

export function createHelp(deps: AskingDeps): FenceHelp {
  const { id, node, nameOf } = deps;
  const about = { node: node.name, failover: id };

  /** Requests a step from a member. The member enforces the agents' deadlines, and the timeout only bounds the wait. */
  function requestStep(helper: NodeId, step: FenceStep, method: string): Promise<Reply | Error> {
    const timeout = longestRound(node.fence) + (step === 'power-on' ? POWER_ON_TIMEOUT : 0);
    return deps.ask(helper, { id, node: node.id, step, action: deps.action, method }, timeout);
  }

  async function tryFrom(helper: NodeId, cancel: AbortSignal): Promise<HelpAnswer> {
    const name = nameOf(helper);
    const failed = (device: string, reason: string): HelpAnswer => ({ kind: 'failed', device, reason });
    if (!(await deps.note(helper)) || cancel.aborted) return failed('', 'the view has ended');
    const message = `asking ${name} to fence ${node.name}, because fencing from this node failed`;
    deps.emit({ ...about, name: 'fence.helping', message, data: { from: name } });
    const reply = await requestStep(helper, 'off', '');
    if (reply instanceof Error) return failed('', reply.message);
    if (reply.type !== 'fenced') return failed('', reply.type === 'refused' ? reply.reason : reply.type);
    const { method, evidence, verified, powerOn, agentMs, shotMs, device, reason } = reply;
    if (!reply.ok) return failed(device, reason);
    const times = { agentMs, shotMs };
    const confirmation = { method, evidence, verified, alreadyOff: false, powerOn, ...times };
    return { kind: 'helped', by: helper, name, confirmation };
  }

  return {
    async fence(cancel) {
      const failures: string[] = [];
      for (const helper of deps.helpers) {
        if (cancel.aborted) break;
        const answer = await tryFrom(helper, cancel);
        if (answer.kind === 'helped') return answer;
        if (cancel.aborted) break;
        const from = nameOf(helper);
        const reason = answer.device === '' ? answer.reason : `${answer.device}: ${answer.reason}`;
        failures.push(`from ${from}: ${reason}`);
        const message = `fencing ${node.name} from ${from} failed: ${reason}`;
        deps.emit({ ...about, name: 'fence.failed', message, data: { from, reason } });
      }
      return { kind: 'failed', device: '', reason: failures.join('; ') };
    },
    async powerOn({ by, name, confirmation }) {
      const reply = await requestStep(by, 'power-on', confirmation.method);
      if (!(reply instanceof Error) && reply.type === 'fenced' && reply.ok)
        return { kind: 'on', verified: reply.verified };
      if (deps.isPowerOnOver()) return { kind: 'stopped' };
      const reason = reply instanceof Error ? reply.message : 'reason' in reply ? reply.reason : reply.type;
      return { kind: 'failed', reason: `${name}: ${reason}` };
    },
  };
}

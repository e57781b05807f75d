/**
 * Requests to the members during a change that proceeds one node at a time. No node stores the progress of such a
 * change. Each step is derived from the members' current state, so that any node can continue after an interruption.
 */
import type { StepResult } from '#src/api/types/rolling.ts';
import { HostError } from '#src/base/ports.ts';
import { createQueue } from '#src/base/queue.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import type { NodeDeps } from '#src/cluster/base/node-deps.ts';
import { listed } from '#src/conditions/format.ts';
import type { NodeConfig } from '#src/config/model.ts';
import { nodeRecord } from '#src/membership/ledger.ts';
import type { NodeId } from '#src/membership/types.ts';

export interface RollingDeps extends NodeContext {
  readonly node: NodeDeps;
}

type Message<Request> = { readonly subject: string } | { readonly request: Request };

interface MemberReply<State> {
  readonly state?: State;
  readonly obstacle?: StepResult;
}

export interface Participant<Request, State> {
  /** `subject` is the argument of `survey`. */
  state(subject: string): Promise<State>;
  /** Returns the obstacle if the request was not executed. May reject with HostError. */
  execute(request: Request): Promise<StepResult | undefined>;
}

export type MemberState<State> = State & { readonly id: NodeId; readonly name: string };

export interface Survey<State> {
  /** Sorted by ID. All operators use this order, so concurrent changes collide on the first node. */
  readonly members: readonly MemberState<State>[];
  /** Why some nodes cannot take part, with the remedies. */
  readonly absences: readonly string[];
}

export interface Members<Request, State> {
  /** Handles a message to this node. */
  answer(message: Message<Request>): Promise<MemberReply<State>>;
  survey(subject?: string, nodes?: readonly NodeConfig[]): Promise<Survey<State> | StepResult>;
  /** Sends the request to one node after the other, and returns the first obstacle. */
  send(to: readonly { readonly id: NodeId }[], request: Request): Promise<StepResult | undefined>;
}

export function step(
  state: StepResult['state'],
  message: string,
  problems: readonly string[] = [],
): StepResult {
  return { state, message, problems };
}

export function createMembers<Request, State>(
  deps: RollingDeps,
  call: (id: NodeId, message: Message<Request>) => Promise<MemberReply<State> | Error>,
  participant: Participant<Request, State>,
): Members<Request, State> {
  const { self } = deps.node;
  const enqueue = createQueue();

  async function handle(message: Message<Request>): Promise<MemberReply<State>> {
    if (deps.membership().state === 'restarting')
      return { obstacle: step('waiting', `waiting for picketd on ${self.name}`) };
    try {
      if ('subject' in message) return { state: await participant.state(message.subject) };
      const obstacle = await participant.execute(message.request);
      return obstacle === undefined ? {} : { obstacle };
    } catch (error) {
      if (!(error instanceof HostError)) throw error;
      return { obstacle: step('refused', `${self.name}: ${error.message}`) };
    }
  }

  /** Requests are serialized, because each one reads a file before it replaces it. */
  function answer(message: Message<Request>): Promise<MemberReply<State>> {
    return enqueue(() => handle(message));
  }

  async function ask(id: NodeId, message: Message<Request>): Promise<MemberReply<State>> {
    const reply = await call(id, message);
    if (!(reply instanceof Error)) return reply;
    return { obstacle: step('waiting', `waiting for picketd on ${deps.nodeName(id)}`) };
  }

  return {
    answer,
    async survey(subject = '', nodes = deps.config().nodes) {
      const view = deps.membership().agreement.activeView;
      if (view === undefined) return step('waiting', `waiting for ${self.name} to join the cluster`);
      const members: MemberState<State>[] = [];
      const absences: string[] = [];
      for (const { id, name } of nodes.toSorted((a, b) => a.id - b.id)) {
        if (!view.members.some((member) => member.id === id)) {
          // A view that forms while a daemon is restarting omits that node for a moment.
          const { standing, unwritable } = nodeRecord(deps.ledger(), id);
          if (standing === 'held' && unwritable !== true)
            return step('waiting', `waiting for picketd on ${name}`);
          absences.push(
            `${name} is offline. Start Picket on it, or remove it with: picket node remove ${name}`,
          );
          continue;
        }
        const { state, obstacle } = await ask(id, { subject });
        if (obstacle !== undefined) return obstacle;
        if (state === undefined) absences.push(`${name} did not report its state`);
        else members.push({ ...state, id, name });
      }
      return { members, absences };
    },
    async send(to, request) {
      for (const { id } of to) {
        const { obstacle } = await ask(id, { request });
        if (obstacle !== undefined) return obstacle;
      }
      return undefined;
    },
  };
}

export function namesOf(members: readonly { readonly name: string }[]): string {
  return listed(members.map(({ name }) => name));
}

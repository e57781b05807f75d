/** Sends one question to all members concurrently, and reports each node that did not answer. */
import type { Absence } from '#src/api/types/status.ts';
import type { Millis } from '#src/host/ports.ts';
import type { NodeId } from '#src/membership/types.ts';
import type { ClusterRpc } from './cluster-rpc.ts';
import type { NodeContext } from './context.ts';
import type { MemberQuestion } from './member-questions.ts';

export interface AskDeps extends Pick<NodeContext, 'config' | 'membership'> {
  readonly self: NodeId;
  readonly rpc: () => Pick<ClusterRpc, 'ask'>;
}

interface Query<T> {
  readonly question: MemberQuestion;
  readonly argument: object;
  readonly timeout: Millis;
  /** The fields to return for a node that did not answer. */
  readonly empty: T;
  /** Returns this node's own answer. */
  readonly local: () => Promise<object>;
}

type Answer<T> = T & { readonly node: string; readonly problem: string; readonly absence?: Absence };

/** Returns one entry for each node in cluster.xml. Never rejects. */
export function askMembers<T extends object>(
  deps: AskDeps,
  { question, argument, timeout, empty, local }: Query<T>,
): Promise<readonly Answer<T>[]> {
  const members = deps.membership().agreement.activeView?.members ?? [];
  return Promise.all(
    deps.config().nodes.map(async ({ id, name: node }) => {
      const absent = (absence: Absence, problem: string) => ({ ...empty, node, problem, absence });
      const member = members.find((one) => one.id === id);
      if (member === undefined) return absent('not-member', 'it is not currently a member');
      const reply =
        id === deps.self ? await local() : await deps.rpc().ask(member, question, argument, timeout);
      if (reply instanceof Error) return absent('no-response', `it did not respond: ${reply.message}`);
      const isRefusal = typeof (reply as { readonly code?: unknown }).code === 'string';
      if (isRefusal) return absent('too-old', 'it runs a version of Picket that does not support this query');
      return { ...empty, problem: '', ...(reply as T), node };
    }),
  );
}

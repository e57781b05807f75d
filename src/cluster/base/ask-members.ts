/** Sends one call to all members concurrently, and reports each node that did not answer. */
import type { Absence } from '#src/api/types/status.ts';
import type { ArgumentOf, CallTo, ReplyOf } from './calls.ts';
import type { ClusterRpc } from './cluster-rpc.ts';
import type { NodeContext } from './context.ts';

export interface AskDeps extends Pick<NodeContext, 'config'> {
  readonly rpc: () => Pick<ClusterRpc, 'ask'>;
}

type Answer<T> = T & { readonly node: string; readonly problem: string; readonly absence?: Absence };

/** Returns one entry for each node in cluster.xml. `empty` has the fields for a node that did not answer. Never rejects. */
export function askMembers<Name extends CallTo<'member'>, T extends Partial<ReplyOf<Name>>>(
  deps: AskDeps,
  name: Name,
  argument: ArgumentOf<Name>,
  empty: T,
): Promise<readonly Answer<T>[]> {
  return Promise.all(
    deps.config().nodes.map(async ({ id, name: node }) => {
      const reply = await deps.rpc().ask(id, name, argument);
      return { ...empty, problem: '', ...(reply instanceof Error ? reply.absent : reply), node };
    }),
  );
}

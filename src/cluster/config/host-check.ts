/** Checks a cluster.xml against the hosts of the members. Each daemon looks at its own; nothing is changed. */

import type { ConfigCheck, ConfigNodeCheck, ConfigPushResult } from '#src/api/types/commands.ts';
import type { ClusterRpc } from '#src/cluster/base/cluster-rpc.ts';
import type { TextToCheck } from '#src/cluster/base/configuration.ts';
import type { ConfigProblem } from '#src/config/model.ts';
import { formatProblems } from '#src/config/report.ts';
import { type Clock, type Millis, pause } from '#src/host/ports.ts';
import type { NodeId, View } from '#src/membership/types.ts';

export interface NodesToCheck {
  readonly self: NodeId;
  readonly nodes: readonly { readonly id: NodeId; readonly name: string }[];
  readonly view: View | undefined;
  readonly rpc: Pick<ClusterRpc, 'configure'>;
}

export const HOST_CHECK_MS: Millis = 15_000;
/** Extra time for the transfer, and for reading a large file there. */
const ROOM_MS: Millis = 5_000;
/** Time that a push waits for host checks once its version is in force: they run at the same time. */
const AFTER_PUSH_MS: Millis = 2_000;

/** Asks all other nodes at once. Never rejects. */
export async function checkOnOthers(
  { self, nodes, view, rpc }: NodesToCheck,
  what: TextToCheck,
): Promise<ConfigCheck> {
  const others = nodes.filter(({ id }) => id !== self);
  const checks = others.map(async (node): Promise<ConfigNodeCheck> => {
    const unknown = (reason: string): ConfigNodeCheck => ({ node: node.name, problems: null, reason });
    const member = view?.members.find(({ id }) => id === node.id);
    if (member === undefined) return unknown('it is no member of the cluster now');
    const answer = await rpc.configure(member, 'check', what, HOST_CHECK_MS + ROOM_MS);
    if (answer instanceof Error) return unknown(`it did not answer: ${answer.message}`);
    const { problems } = answer as { readonly problems?: readonly ConfigProblem[] };
    if (!Array.isArray(problems)) return unknown('its picketd is too old to look at its host');
    return { node: node.name, problems, reason: null };
  });
  return { nodes: await Promise.all(checks) };
}

/** The result of a push, with the problems of the hosts that are known soon after. Never rejects. */
export async function withHostFindings(
  pushed: Promise<ConfigPushResult>,
  looks: readonly Promise<readonly ConfigNodeCheck[]>[],
  clock: Clock,
): Promise<ConfigPushResult> {
  const known: ConfigNodeCheck[] = [];
  const all = looks.map((look) => look.then((checks) => known.push(...checks)));
  const result = await pushed;
  if (!result.ok) return result;
  const over = new AbortController();
  await Promise.race([Promise.allSettled(all), pause(clock, AFTER_PUSH_MS, over.signal)]);
  over.abort();
  const told = known
    .toSorted((a, b) => a.node.localeCompare(b.node))
    .flatMap(({ node, problems }) => formatProblems(problems ?? []).map((line) => ({ node, line })));
  // Most hosts of a cluster are alike.
  const lines = [...Map.groupBy(told, ({ line }) => line)].map(
    ([line, nodes]) => `${nodes.map(({ node }) => node).join(', ')}: ${line}`,
  );
  return { ...result, problems: [...result.problems, ...lines] };
}

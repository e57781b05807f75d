/** Checks a cluster.xml against the members' hosts. Each daemon inspects its own host and changes nothing. */

import type { ConfigCheck, ConfigNodeCheck, ConfigPushResult } from '#src/api/types/commands.ts';
import type { ClusterRpc } from '#src/cluster/base/cluster-rpc.ts';
import type { TextToCheck } from '#src/cluster/base/configuration.ts';
import type { ServiceDelta } from '#src/config/delta.ts';
import { mayRunOn } from '#src/config/may-run.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { formatProblems } from '#src/config/report.ts';
import { type Clock, type Millis, pause } from '#src/host/ports.ts';
import type { NodeId } from '#src/membership/types.ts';

export interface NodesToCheck {
  readonly self: NodeId;
  readonly nodes: readonly { readonly id: NodeId; readonly name: string }[];
  readonly rpc: Pick<ClusterRpc, 'ask'>;
}

export const HOST_CHECK_MS: Millis = 15_000;
/** How long a push waits for the concurrent host checks once its version is active. */
const AFTER_PUSH_MS: Millis = 2_000;

/** Queries all other nodes concurrently. Never rejects. */
export async function checkOnOthers(
  { self, nodes, rpc }: NodesToCheck,
  what: TextToCheck,
): Promise<ConfigCheck> {
  const others = nodes.filter(({ id }) => id !== self);
  const checks = others.map(async (node): Promise<ConfigNodeCheck> => {
    const unknown = (reason: string): ConfigNodeCheck => ({ node: node.name, problems: null, reason });
    const answer = await rpc.ask(node.id, 'check', what);
    if (answer instanceof Error) return unknown(answer.absent.problem);
    const { problems } = answer;
    if (problems === undefined) return unknown('its picketd is too old to check the host');
    return { node: node.name, problems, reason: null };
  });
  return { nodes: await Promise.all(checks) };
}

/** Adds the problems that the host checks found to the result of a push, after a short wait for them. Never rejects. */
export async function withHostFindings(
  pushed: Promise<ConfigPushResult>,
  hostChecks: readonly Promise<readonly ConfigNodeCheck[]>[],
  clock: Clock,
): Promise<ConfigPushResult> {
  const known: ConfigNodeCheck[] = [];
  const all = hostChecks.map((hostCheck) => hostCheck.then((checks) => known.push(...checks)));
  const result = await pushed;
  if (!result.ok) return result;
  const over = new AbortController();
  await Promise.race([Promise.allSettled(all), pause(clock, AFTER_PUSH_MS, over.signal)]);
  over.abort();
  return { ...result, problems: [...result.problems, ...findingLines(known)] };
}

/**
 * Returns the findings that show that no member could start the changed definition of a service that is running on
 * `owner`. The result is empty in case of doubt, for example if a member has not responded.
 */
export function startObstacles(
  { service: id, start }: ServiceDelta,
  owner: NodeId,
  next: ClusterConfig,
  checks: ReadonlyMap<NodeId, ConfigNodeCheck>,
): readonly string[] {
  const service = next.services.find((one) => one.id === id);
  if (service === undefined) return [];
  // Any resource but an address may provide the files of those that start after it. The files of unchanged resources
  // are visible on the owner, so the owner must always confirm the finding.
  const provider = start.findIndex(({ type }) => type !== 'ip');
  const judged = new Set(start.slice(0, provider < 0 ? undefined : provider + 1).map((one) => one.id));
  // The network check already omits the addresses whose route an earlier resource may add.
  const isJudged = ({ prevents = '', check }: ConfigProblem): boolean =>
    judged.has(prevents) || (check === 'network' && start.some((one) => one.id === prevents));
  const found = [...checks]
    .filter(([node]) => node === owner || mayRunOn(service, next, node))
    .map(([, check]) => ({
      ...check,
      problems: (check.problems ?? []).filter(isJudged),
    }));
  const isCertain = checks.has(owner) && found.every(({ problems }) => problems.length > 0);
  return isCertain ? findingLines(found) : [];
}

function findingLines(checks: readonly ConfigNodeCheck[]): readonly string[] {
  const findings = checks
    .toSorted((a, b) => a.node.localeCompare(b.node))
    .flatMap(({ node, problems }) => formatProblems(problems ?? []).map((line) => ({ node, line })));
  // Identical lines are merged because most hosts in a cluster are alike.
  return [...Map.groupBy(findings, ({ line }) => line)].map(
    ([line, nodes]) => `${nodes.map(({ node }) => node).join(', ')}: ${line}`,
  );
}

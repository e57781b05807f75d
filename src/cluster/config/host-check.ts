/** Checks a cluster.xml against the members' hosts. Each daemon inspects its own host and changes nothing. */
import type { ConfigNodeCheck, ConfigPushResult } from '#src/api/types/config-results.ts';
import { type Clock, type Millis, waitAtMost } from '#src/base/ports.ts';
import type { ClusterRpc } from '#src/cluster/base/cluster-rpc.ts';
import type { TextToCheck } from '#src/cluster/base/configuration.ts';
import { standbyDirective } from '#src/cluster/ledger/directive-records.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import { advise } from '#src/conditions/advise.ts';
import { picket } from '#src/conditions/picket.ts';
import type { AgentRegistry } from '#src/config/agent.ts';
import { configDelta, type ServiceDelta } from '#src/config/delta.ts';
import type { ClusterConfig, ConfigProblem, NodeConfig } from '#src/config/model.ts';
import { findingLines } from '#src/config/reading/report.ts';
import { findService } from '#src/config/services/find.ts';
import { mayRunOn } from '#src/config/services/may-run.ts';
import type { Ledger, NodeId } from '#src/membership/types.ts';

export const HOST_CHECK_MS: Millis = 15_000;
/** How long a push waits for the concurrent host checks once its version is active. */
const AFTER_PUSH_MS: Millis = 2_000;

/** Never rejects. */
export async function checkOn(
  rpc: Pick<ClusterRpc, 'ask'>,
  node: NodeConfig,
  what: TextToCheck,
): Promise<ConfigNodeCheck> {
  const answer = await rpc.ask(node.id, 'check', what);
  if (answer instanceof Error) return { node: node.name, problems: null, reason: answer.absent.problem };
  return { node: node.name, problems: answer.problems, reason: null };
}

/** Adds the problems that the host checks found to the result of a push, after a short wait for them. Never rejects. */
export async function withHostFindings(
  pushed: Promise<ConfigPushResult>,
  hostChecks: readonly Promise<ConfigNodeCheck>[],
  clock: Clock,
): Promise<ConfigPushResult> {
  const known: ConfigNodeCheck[] = [];
  const all = hostChecks.map((hostCheck) => hostCheck.then((check) => known.push(check)));
  const result = await pushed;
  if (!result.ok) return result;
  await waitAtMost(clock, AFTER_PUSH_MS, Promise.allSettled(all));
  return { ...result, problems: [...result.problems, ...findingLines(known)] };
}

export const OUTAGE = 'this version would take down a running service';

export interface Change {
  readonly active: ClusterConfig;
  readonly next: ClusterConfig;
  readonly ledger: Ledger;
  readonly agents: AgentRegistry;
  readonly members: readonly NodeId[];
}

/** Returns the reasons why a change would take down a running service. The hosts are checked only if necessary. */
export async function outageReasons(
  { active, next, ledger, agents, members }: Change,
  checkHosts: () => Promise<readonly ConfigNodeCheck[]>,
): Promise<readonly string[]> {
  const running = configDelta(active.services, next.services, agents).flatMap((delta) => {
    const entry = serviceEntry(ledger, delta.service);
    const isUp = entry?.state === 'started' || entry?.state === 'migrating';
    return isUp && delta.change === 'changed' && delta.start.length > 0
      ? [{ delta, owner: entry.owner }]
      : [];
  });
  const all = running.length === 0 ? [] : await checkHosts();
  const checks = new Map(
    active.nodes
      .filter(({ id }) => members.includes(id))
      .map(({ id, name: node }) => [
        id,
        all.find((one) => one.node === node) ?? { node, problems: null, reason: null },
      ]),
  );
  return running.flatMap(({ delta, owner }) => {
    const available = [...checks].filter(
      ([id]) => id === owner || standbyDirective(ledger, id) === undefined,
    );
    const findings = startObstacles(delta, owner, next, new Map(available));
    const doubt = available.some(([, { reason }]) => reason !== null) ? 'is known to be able to' : 'could';
    const remedy = advise`${delta.service} is running, and no node ${doubt} start its new definition. Correct the file or the hosts. To apply the change anyway, first run ${picket('disable', delta.service)}`;
    return findings.length === 0 ? [] : [...findings, remedy.text];
  });
}

/**
 * Returns the findings that show that no member could start the changed definition of a service that is running on
 * `owner`. A host that could not be checked is no alternative, so a failed reporter never lets an outage pass.
 */
function startObstacles(
  { service: id, start }: ServiceDelta,
  owner: NodeId,
  next: ClusterConfig,
  checks: ReadonlyMap<NodeId, ConfigNodeCheck>,
): readonly string[] {
  const service = findService(next.services, id);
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
  const isBlocked = found.every(({ problems, reason }) => problems.length > 0 || reason !== null);
  if (!checks.has(owner) || !isBlocked) return [];
  const unchecked = found.flatMap(({ node, reason }) =>
    reason === null ? [] : `cannot check ${node}: ${reason}`,
  );
  return [...findingLines(found), ...unchecked];
}

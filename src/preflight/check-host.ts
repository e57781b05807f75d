/**
 * Checks a host against a cluster.xml. It finds missing programs, units and devices, service addresses that belong to
 * the host, and fence agents that reject their configuration. It has no side effects. Both `picket check` and requests
 * from other nodes use it.
 */

import type { AgentRegistry } from '#src/agents/agent.ts';
import { readDistribution } from '#src/conditions/packages.ts';
import { mapTexts } from '#src/config/harmless.ts';
import type { ConfigProblem, ServiceConfig } from '#src/config/model.ts';
import { createProblems, firstProblems, type Problems, sortProblems } from '#src/config/problems.ts';
import { createRedactor } from '#src/config/secrets/redactor.ts';
import { checkAgents } from '#src/fencing/agents/check-agents.ts';
import { type Clock, type Commands, type Files, type Millis, NO_LOG, pause } from '#src/host/ports.ts';
import { hostObjections } from '#src/resources/node/host-objections.ts';
import { createResourceRunner } from '#src/resources/node/resource-runner.ts';
import type { HostQuestions } from './questions.ts';
import { checkHostRequirements } from './requirements-check.ts';

export interface HostCheckDeps {
  readonly ports: { readonly clock: Clock; readonly commands: Commands; readonly files: Files };
  readonly agents: AgentRegistry;
  readonly runDirectory: string;
  /** Services that may already be running here. Their addresses are not checked again. */
  readonly before?: readonly ServiceConfig[];
  /** See Operation.unnoted. */
  readonly unnoted?: (service: string) => boolean;
}

/** Returns after `within` at the latest, with the problems found so far. Never rejects. */
export async function checkHost(
  questions: HostQuestions,
  deps: HostCheckDeps,
  within: Millis,
): Promise<readonly ConfigProblem[]> {
  const problems = createProblems(questions.file);
  const over = new AbortController();
  const all = Promise.allSettled([
    checkFenceAgents(questions, deps, problems),
    checkAddresses(questions, deps, problems),
    checkRequirements(questions, deps, problems),
  ]);
  await Promise.race([all, pause(deps.ports.clock, within, over.signal)]);
  over.abort();
  const { redactKnown } = createRedactor(questions.secrets);
  // The list is truncated first, because every remaining text must be searched for secrets.
  return firstProblems(sortProblems(problems.list)).map((problem) => ({
    ...withArea(problem),
    path: redactKnown(problem.path),
    message: redactKnown(problem.message),
    hint: problem.hint === undefined ? undefined : redactKnown(problem.hint),
    ...(problem.steps && { steps: mapTexts(problem.steps, redactKnown) }),
  }));
}

/** Sets a default area. Without one, the problem would be classified by its text, as for an older daemon. */
export function withArea(problem: ConfigProblem): ConfigProblem {
  return { area: 'cluster.xml', ...problem };
}

/** Checks the fence agents without contacting any device. */
async function checkFenceAgents(
  { uses }: HostQuestions,
  { ports: { commands, clock, files } }: HostCheckDeps,
  problems: Problems,
): Promise<void> {
  const exists = async (path: string): Promise<boolean> => {
    try {
      return (await files.stat(path)) !== undefined;
    } catch {
      // An inaccessible path is not necessarily missing.
      return true;
    }
  };
  const distribution = await readDistribution(files);
  await checkAgents(uses, { commands, clock, log: NO_LOG, exists, distribution }, problems);
}

async function checkAddresses(
  { node, cluster, services, addresses }: HostQuestions,
  { ports, agents, runDirectory, before = [], unnoted }: HostCheckDeps,
  problems: Problems,
): Promise<void> {
  if (node === undefined) return;
  const runner = createResourceRunner({
    registry: agents,
    ports,
    log: NO_LOG,
    nodeName: node,
    clusterName: cluster,
    runDirectory,
    ...(unnoted && { unnoted }),
  });
  for (const { service, resource, why } of await hostObjections(runner, before, services)) {
    const place = addresses.get(resource.id);
    if (place !== undefined) problems.error(place, `${service}: ${why}`);
  }
}

/** Kinds of requirements and types of resources that belong to the storage area. */
const STORAGE = ['drbd', 'lockspace', 'group', 'gfs2', 'lvm'];
/** Kinds of requirements without which a resource is certain to fail. */
const EXECUTED = ['unit', 'program', 'agent'];

async function checkRequirements(
  questions: HostQuestions,
  { ports }: HostCheckDeps,
  problems: Problems,
): Promise<void> {
  for (const finding of await checkHostRequirements(ports, questions.wanted)) {
    const { wanted, severity = 'warning', message, hint, canRun, ...details } = finding;
    const isStorage = STORAGE.some((kind) => wanted.kind === kind || wanted.resource?.startsWith(`${kind}:`));
    const area = isStorage ? 'storage' : 'cluster.xml';
    const isFatal = EXECUTED.includes(wanted.kind) && details.code !== 'unit-enabled' && !canRun;
    const prevents = isFatal && wanted.resource !== undefined ? { prevents: wanted.resource } : {};
    problems[severity](wanted.place, `${wanted.by}: ${message}`, hint, { ...details, ...prevents, area });
  }
}

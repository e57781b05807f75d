/**
 * Checks a host against a cluster.xml: for programs, units and devices that it lacks, services' addresses that are its
 * own, and fence agents that do not understand the file. Starts and changes nothing. `picket check` and the daemons of
 * other nodes both ask this way.
 */

import type { AgentRegistry } from '#src/agents/agent.ts';
import { mapTexts } from '#src/config/harmless.ts';
import type { ConfigProblem, ServiceConfig } from '#src/config/model.ts';
import { createProblems, firstProblems, type Problems, sortProblems } from '#src/config/problems.ts';
import { createRedactor } from '#src/config/secrets/redactor.ts';
import { checkAgents } from '#src/fencing/agents/check-agents.ts';
import { type Clock, type Commands, type Files, type Millis, NO_LOG, pause } from '#src/host/ports.ts';
import { hostObjections } from '#src/resources/node/host-objections.ts';
import { createResourceRunner } from '#src/resources/node/resource-runner.ts';
import type { HostQuestions } from './questions.ts';
import { lookForThings } from './things-here.ts';

export interface HostCheckDeps {
  readonly ports: { readonly clock: Clock; readonly commands: Commands; readonly files: Files };
  readonly agents: AgentRegistry;
  readonly runFolder: string;
  /** Services that may run here now: their addresses are not asked about again. */
  readonly before?: readonly ServiceConfig[];
  /** See Operation.unnoted. */
  readonly unnoted?: (service: string) => boolean;
}

/** Never rejects, and returns after `within` at the latest, with what is known by then. */
export async function checkHost(
  questions: HostQuestions,
  deps: HostCheckDeps,
  within: Millis,
): Promise<readonly ConfigProblem[]> {
  const problems = createProblems(questions.file);
  const over = new AbortController();
  const all = Promise.allSettled([
    askFenceAgents(questions, deps, problems),
    askAboutAddresses(questions, deps, problems),
    look(questions, deps, problems),
  ]);
  await Promise.race([all, pause(deps.ports.clock, within, over.signal)]);
  over.abort();
  const { redactKnown } = createRedactor(questions.secrets);
  // Sorted and cut first: each text is searched for secrets.
  return firstProblems(sortProblems(problems.list)).map((problem) => ({
    ...withArea(problem),
    path: redactKnown(problem.path),
    message: redactKnown(problem.message),
    hint: problem.hint === undefined ? undefined : redactKnown(problem.hint),
    ...(problem.steps && { steps: mapTexts(problem.steps, redactKnown) }),
  }));
}

/** A problem without an area would be classified by its text, as if it came from a released daemon. */
export function withArea(problem: ConfigProblem): ConfigProblem {
  return { area: 'cluster.xml', ...problem };
}

/** Checks the fence agents. Contacts no device. */
async function askFenceAgents(
  { uses }: HostQuestions,
  { ports: { commands, clock, files } }: HostCheckDeps,
  problems: Problems,
): Promise<void> {
  const exists = async (path: string): Promise<boolean> => {
    try {
      return (await files.stat(path)) !== undefined;
    } catch {
      // A path that can't be looked at from here is no reason to call it missing.
      return true;
    }
  };
  await checkAgents(uses, { commands, clock, log: NO_LOG, exists }, problems);
}

async function askAboutAddresses(
  { node, cluster, services, addresses }: HostQuestions,
  { ports, agents, runFolder, before = [], unnoted }: HostCheckDeps,
  problems: Problems,
): Promise<void> {
  if (node === undefined) return;
  const runner = createResourceRunner({
    registry: agents,
    ports,
    log: NO_LOG,
    nodeName: node,
    clusterName: cluster,
    runFolder,
    ...(unnoted && { unnoted }),
  });
  for (const { service, resource, why } of await hostObjections(runner, before, services)) {
    const place = addresses.get(resource.id);
    if (place !== undefined) problems.error(place, `${service}: ${why}`);
  }
}

/** Kinds of requirements and types of resources that belong to the storage area. */
const STORAGE = ['drbd', 'lockspace', 'group', 'gfs2', 'lvm'];

async function look(questions: HostQuestions, { ports }: HostCheckDeps, problems: Problems): Promise<void> {
  for (const finding of await lookForThings(ports, questions.wanted)) {
    const { wanted, severity = 'warning', message, hint, ...details } = finding;
    const isStorage = STORAGE.some((kind) => wanted.kind === kind || wanted.resource?.startsWith(`${kind}:`));
    const area = isStorage ? 'storage' : 'cluster.xml';
    problems[severity](wanted.place, `${wanted.by}: ${message}`, hint, { ...details, area });
  }
}

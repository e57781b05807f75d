/**
 * Checks a host against a cluster.xml. It finds missing programs, units and devices, service addresses that belong to
 * the host, and fence agents that reject their configuration. It has no side effects. Both `picket check` and requests
 * from other nodes use it.
 */
import { type Clock, type Commands, type Files, type Millis, NO_LOG, pause } from '#src/base/ports.ts';
import { mapTexts } from '#src/base/safe-text.ts';
import { mapInSlices } from '#src/base/time-slices.ts';
import { readDistribution } from '#src/conditions/packages.ts';
import type { AgentRegistry } from '#src/config/agent.ts';
import type { ConfigProblem, ServiceConfig } from '#src/config/model.ts';
import { createProblems, firstProblems, type Problems, sortProblems } from '#src/config/reading/problems.ts';
import { startOrder } from '#src/config/resources/order.ts';
import { createRedactor } from '#src/config/secrets/redactor.ts';
import { checkAgents } from '#src/fencing/agents/check-agents.ts';
import { hostObjections } from '#src/resources/node/host-objections.ts';
import { createResourceRunner } from '#src/resources/node/resource-runner.ts';
import { evaluate, type HostFinding } from './evaluate.ts';
import type { HostQuestions } from './questions.ts';
import type { Requirement } from './requirements.ts';

export interface HostCheckDeps {
  readonly ports: { readonly clock: Clock; readonly commands: Commands; readonly files: Files };
  readonly agents: AgentRegistry;
  readonly runDirectory: string;
  /** Services that may already be running here. Their addresses are not checked again. */
  readonly before?: readonly ServiceConfig[];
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
  { ports, agents, runDirectory, before = [] }: HostCheckDeps,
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
  });
  for (const { service, resource, why } of await hostObjections(ports.clock, runner, before, services)) {
    const place = addresses.get(resource.id);
    if (place !== undefined)
      problems.error(place, `${service}: ${why}`, undefined, { check: 'service-address' });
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
  const all = await evaluate(ports, questions.wanted);
  const unfinished = all.flatMap(({ code, unknown }) => (unknown ? code : []));
  for (const finding of withoutRepeats(all)) {
    const { wanted, code, detail, severity, text, fix, suggestion, steps = [], unknown, stops } = finding;
    const isStorage = STORAGE.some((kind) => wanted.kind === kind || wanted.resource?.startsWith(`${kind}:`));
    // An agent may create a missing directory, and a guest may start without its definition file.
    const isOptional =
      wanted.mayBeProvided === true || (['file', 'directory'].includes(wanted.kind) && !wanted.requiredBy);
    const isFatal = stops === 'start' && (EXECUTED.includes(wanted.kind) || !isOptional);
    problems[severity](wanted.place, `${wanted.by}: ${text}`, suggestion ?? fix, {
      area: isStorage ? 'storage' : 'cluster.xml',
      check: code,
      ...(unknown && { timedOut: true, unfinished }),
      ...(finding.preventsFailover && { preventsFailover: true }),
      ...(detail && { code: detail }),
      ...(finding.isCommand && { steps }),
      ...(isFatal && wanted.resource !== undefined && { prevents: wanted.resource }),
    });
  }
}

/** Keeps one finding per position. OCF agents and the cluster's own requirements are reported once per file. */
export function withoutRepeats(all: readonly HostFinding[]): readonly HostFinding[] {
  const groups = Map.groupBy(all, ({ wanted: { kind, service, place }, text }) =>
    kind === 'agent' || service === undefined ? text : `${text} ${JSON.stringify(place)}`,
  );
  return [...groups.values()].flatMap(([first]) => first ?? []);
}

/**
 * Selects the requirements to check, given the active services. An item that an earlier resource may provide is checked
 * only while its resource is new or changed, so that a typo is reported once and a working service never.
 */
export async function selectRequirements(
  clock: Clock,
  { wanted, services }: HostQuestions,
  active: readonly ServiceConfig[],
  only?: string,
): Promise<readonly Requirement[]> {
  const attributesOf = async (all: readonly ServiceConfig[]): Promise<ReadonlyMap<string, string>> => {
    const found = new Map<string, string>();
    await mapInSlices(clock, all, (service) => {
      for (const { id, attributes } of startOrder(service)) found.set(id, JSON.stringify(attributes));
    });
    return found;
  };
  const [before, after] = [await attributesOf(active), await attributesOf(services)];
  const isSelected = await mapInSlices(clock, wanted, ({ resource = '', mayBeProvided }) => {
    const isNew = before.get(resource) !== after.get(resource);
    if (only === undefined) return isNew || mayBeProvided !== true;
    return only === 'new' ? isNew : resource.startsWith(`${only}:`);
  });
  return wanted.filter((_, index) => isSelected[index]);
}

/**
 * Verifies for `picket check` that the fence agents are installed, can confirm a fence and accept the configured
 * attributes. Only `metadata` and `validate-all` are called, so no device is contacted.
 */
import type { Millis } from '#src/base/ports.ts';
import { forEachLimited } from '#src/base/queue.ts';
import type { Distribution } from '#src/conditions/packages.ts';
import type { DeviceUse } from '#src/config/fencing/fence-places.ts';
import { idleAgent } from '#src/config/fencing/idle-agents.ts';
import type { Place, Problems } from '#src/config/reading/problems.ts';
import { logAnswer, type ProgramPorts } from '#src/fencing/drivers/driver.ts';
import { driverOf, isBuiltIn } from '#src/fencing/drivers/select.ts';
import { checkAttributes, givenValue } from './attribute-check.ts';
import { type AgentDescription, describeAgent } from './catalog.ts';
import type { AgentMetadata } from './metadata.ts';
import { installHint, neededPrograms, programHint, usesLibrary } from './packages.ts';
import { parameterNames } from './parameter-names.ts';

export interface AgentCheckPorts extends ProgramPorts {
  /** Whether a file exists on this host. */
  readonly exists: (path: string) => Promise<boolean>;
  readonly distribution?: Distribution;
}

/** Each agent takes 10 to 600 ms, mostly of CPU time. */
const CONCURRENCY = 4;
const VALIDATE_TIMEOUT: Millis = 10_000;
/** Whether it is safe to run an agent only for its metadata. cluster.xml could name any program, even `reboot`. */
export function isSafeToQuery(agent: string): boolean {
  return agent.slice(agent.lastIndexOf('/') + 1).startsWith('fence_');
}

/** Takes up to 16 s per batch of four agents or four devices. Rejects only if `ports.exists` rejects. */
export async function checkAgents(
  uses: readonly DeviceUse[],
  ports: AgentCheckPorts,
  problems: Problems,
): Promise<void> {
  const names = [...new Set(uses.map(({ device }) => device.agent))].filter(
    (agent) => idleAgent(agent) === undefined,
  );
  const described = new Map<string, AgentDescription>();
  const describing = forEachLimited(names.filter(isSafeToQuery), CONCURRENCY, async (agent) => {
    described.set(agent, await describeAgent(ports, agent));
  });
  const canValidate = ({ device }: DeviceUse): boolean => {
    const description = described.get(device.agent);
    return description?.kind === 'described' && description.metadata.actions.has('validate-all');
  };
  // An agent without the fence-agents library might treat an unknown action as a reboot, so it is validated only
  // after its metadata has declared `validate-all`.
  const isSafe = ({ device }: DeviceUse): boolean => usesLibrary(device.agent);
  const [early] = await Promise.all([validateAll(uses.filter(isSafe), ports), describing]);
  const late = await validateAll(
    uses.filter((use) => !isSafe(use) && canValidate(use)),
    ports,
  );
  const validated = new Map([...early, ...late]);
  const programs = new Set<string>();
  for (const use of uses) {
    const { agent } = use.device;
    const description = described.get(agent);
    reportAgent(use, description, problems, ports.distribution);
    if (description?.kind !== 'described') continue;
    const validation = canValidate(use) ? validated.get(keyOf(use)) : undefined;
    const before = countErrors(problems);
    checkAttributes(use, description.metadata, validation?.kind === 'taken', problems);
    if (validation?.kind === 'refused' && countErrors(problems) === before)
      reportRefusal(use, validation, problems);
    await checkPrograms(use, description.metadata, { ports, problems, programs });
  }
}

/** Returns the position of the attribute that names the agent. */
function agentPlace({ template }: DeviceUse): Place {
  return { at: template.attributes.get('agent')?.at ?? template.at, path: template.path };
}

function reportAgent(
  use: DeviceUse,
  description: AgentDescription | undefined,
  problems: Problems,
  distribution: Distribution | undefined,
): void {
  const { agent, name } = use.device;
  const label = `fencedevice "${name}"`;
  const warn = (message: string, hint?: string): void => {
    problems.warning(agentPlace(use), `${label}: ${message}`, hint);
  };
  // The parser has already reported this agent.
  if (idleAgent(agent) !== undefined) return;
  if (description === undefined) {
    warn(
      `${agent} was not checked because its name does not begin with fence_`,
      'it must support off and status; test it manually with picket fence NODE',
    );
    return;
  }
  switch (description.kind) {
    case 'missing':
      warn(`${agent} is not installed on this host`, installHint(agent, distribution));
      return;
    case 'silent':
      warn(
        `cannot check the attributes because ${agent} provides no metadata (${description.reason})`,
        'Picket assumes that it supports off, on and status',
      );
      return;
    case 'described': {
      const { actions } = description.metadata;
      if (use.unfences === true) {
        if (!actions.has('on')) warn(`${agent} does not support the on action, so it cannot unfence a node`);
        return;
      }
      if (!actions.has('off') && !actions.has('reboot')) {
        warn(`${agent} supports neither off nor reboot, so it cannot fence a node`);
      } else if (!actions.has('off')) {
        warn(
          `${agent} can only reboot, so Picket must trust it without verifying that the node powered off`,
          'prefer an agent that supports off and status',
        );
      } else if (!actions.has('status')) {
        warn(
          `${agent} cannot read the power state, so Picket must trust it without verifying that the node is off`,
          'prefer an agent that supports status',
        );
      }
    }
  }
}

/** Reports each missing program once, at the first device that needs it. */
async function checkPrograms(
  use: DeviceUse,
  metadata: AgentMetadata,
  to: { readonly ports: AgentCheckPorts; readonly problems: Problems; readonly programs: Set<string> },
): Promise<void> {
  const names = parameterNames(metadata);
  const { attributes, agent, name } = use.device;
  if (driverOf(agent).needsPrograms?.(use.device) === false) return;
  for (const { path, package: packageName } of neededPrograms(metadata, (parameter) =>
    givenValue(attributes, names, parameter),
  )) {
    if (to.programs.has(path)) continue;
    to.programs.add(path);
    if (await to.ports.exists(path)) continue;
    const message = `fencedevice "${name}": ${agent} requires ${path}, which is not installed on this host`;
    to.problems.warning(
      agentPlace(use),
      message,
      programHint({ path, package: packageName }, to.ports.distribution),
    );
  }
}

type Validation = { readonly kind: 'taken' } | { readonly kind: 'refused'; readonly reason: string };

/**
 * Has the agents validate their attributes concurrently, and returns the results by `keyOf`, omitting missing agents.
 * Validation is more accurate than the metadata. For example, the metadata requires a plug for every DRAC, although
 * only the DRAC of a blade chassis needs one.
 */
async function validateAll(
  uses: readonly DeviceUse[],
  ports: AgentCheckPorts,
): Promise<ReadonlyMap<string, Validation>> {
  const once = new Map(uses.map((use) => [keyOf(use), use]));
  const validated = new Map<string, Validation>();
  await forEachLimited(once, CONCURRENCY, async ([key, use]) => {
    const device = { ...use.device, timeout: VALIDATE_TIMEOUT };
    const answer = await driverOf(device.agent).ask(ports, device, 'validate-all', use.node);
    logAnswer(ports.log, device, 'validate-all', use.node, answer);
    if (answer.kind !== 'failed') validated.set(key, { kind: 'taken' });
    else if (answer.failure !== 'missing') validated.set(key, { kind: 'refused', reason: answer.reason });
  });
  return validated;
}

/** Attributes for which the library only checks whether they are set. */
const FREE_TEXT: ReadonlySet<string> = new Set(['ip', 'ipaddr', 'login', 'username', 'passwd', 'password']);

/** Devices with the same key get the same result, so the identical BMCs of 16 nodes need only one call. */
function keyOf({ device: { agent, attributes } }: DeviceUse): string {
  const isFree = (name: string): boolean => usesLibrary(agent) && FREE_TEXT.has(name);
  const given = Object.entries(attributes).map(([name, value]) => [
    name,
    isFree(name) ? value !== '' : value,
  ]);
  return JSON.stringify([agent, given]);
}

function reportRefusal(
  use: DeviceUse,
  { reason }: Extract<Validation, { kind: 'refused' }>,
  problems: Problems,
): void {
  const { agent, name } = use.device;
  // A program that is missing here may exist on another host, but a missing password is missing everywhere. A
  // built-in driver validates only the attributes themselves.
  const report = isBuiltIn(agent) || /You have to/.test(reason) ? problems.error : problems.warning;
  report(use.element, `device "${name}" of node "${use.node}": ${agent} rejected its attributes (${reason})`);
}

function countErrors({ list }: Problems): number {
  return list.filter(({ severity }) => severity === 'error').length;
}

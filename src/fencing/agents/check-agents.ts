/**
 * Asks the fence agents, for `picket check`: are they here, can they prove a fence, do they take the attributes that
 * the file gives. Runs agents, but contacts no device: only `metadata` and `validate-all` are called.
 */

import type { DeviceUse } from '#src/config/fencing/fence-places.ts';
import { idleAgent } from '#src/config/fencing/idle-agents.ts';
import type { Place, Problems } from '#src/config/problems.ts';
import { logAnswer, type ProgramPorts } from '#src/fencing/drivers/driver.ts';
import { driverOf } from '#src/fencing/drivers/select.ts';
import type { Millis } from '#src/host/ports.ts';
import { checkAttributes, givenValue } from './attribute-check.ts';
import { type AgentDescription, describeAgent } from './catalog.ts';
import { type AgentMetadata, parameterNames } from './metadata.ts';
import { installHint, neededPrograms, usesLibrary } from './packages.ts';

export interface AgentCheckPorts extends ProgramPorts {
  /** Whether a file exists on this host. */
  readonly exists: (path: string) => Promise<boolean>;
}

/** Agents run at once: each takes 10 to 600 ms, most of it computing. */
const AT_A_TIME = 4;
const VALIDATE_TIMEOUT: Millis = 10_000;
/** Whether an agent may be started only to see what it is: a file could name any program, `reboot` for one. */
export function mayBeAsked(agent: string): boolean {
  return agent.slice(agent.lastIndexOf('/') + 1).startsWith('fence_');
}

/** Checks all devices' agents: at most 16 s for each four agents and each four devices. Only `exists` may reject. */
export async function checkAgents(
  uses: readonly DeviceUse[],
  ports: AgentCheckPorts,
  problems: Problems,
): Promise<void> {
  const names = [...new Set(uses.map(({ device }) => device.agent))].filter(
    (agent) => idleAgent(agent) === undefined,
  );
  const described = new Map<string, AgentDescription>();
  const describing = each(names.filter(mayBeAsked), async (agent) => {
    described.set(agent, await describeAgent(ports, agent));
  });
  const canValidate = ({ device }: DeviceUse): boolean => {
    const description = described.get(device.agent);
    return description?.kind === 'described' && description.metadata.actions.has('validate-all');
  };
  // Any other agent might take an action that it does not know for a reboot: it has to name that one first.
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
    reportAgent(use, description, problems);
    if (description?.kind !== 'described') continue;
    const validation = canValidate(use) ? validated.get(keyOf(use)) : undefined;
    const before = countErrors(problems);
    checkAttributes(use, description.metadata, validation?.kind === 'taken', problems);
    if (validation?.kind === 'refused' && countErrors(problems) === before)
      reportRefusal(use, validation, problems);
    await checkPrograms(use, description.metadata, { ports, problems, programs });
  }
}

/** Place of the attribute that names the agent. */
function agentPlace({ template }: DeviceUse): Place {
  return { at: template.attributes.get('agent')?.at ?? template.at, path: template.path };
}

function reportAgent(use: DeviceUse, description: AgentDescription | undefined, problems: Problems): void {
  const { agent, name } = use.device;
  const label = `fencedevice "${name}"`;
  const warn = (message: string, hint?: string): void => {
    problems.warning(agentPlace(use), `${label}: ${message}`, hint);
  };
  // Reported already when the file was read.
  if (idleAgent(agent) !== undefined) return;
  if (description === undefined) {
    warn(
      `${agent} is not asked what it can do, since its name does not begin with fence_`,
      'it must know off and status; try it by hand: picket fence NODE',
    );
    return;
  }
  switch (description.kind) {
    case 'missing':
      warn(`${agent} is not installed on this host`, installHint(agent));
      return;
    case 'silent':
      warn(
        `${agent} gives no metadata: its attributes can't be checked (${description.reason})`,
        'it is taken to know off, on and status',
      );
      return;
    case 'described': {
      const { actions } = description.metadata;
      if (use.unfences === true) {
        if (!actions.has('on')) warn(`${agent} can't turn on: it gives a node nothing back`);
        return;
      }
      if (!actions.has('off') && !actions.has('reboot')) {
        warn(`${agent} can neither turn off nor reboot: it fences nobody`);
      } else if (!actions.has('off')) {
        warn(
          `${agent} can only reboot: whether the node really went off can't be proven, and its word is taken`,
          'prefer an agent that knows off and status',
        );
      } else if (!actions.has('status')) {
        warn(
          `${agent} can't read the power: that the node is off can't be proven, and its word is taken`,
          'prefer an agent that knows status',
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
    const message = `fencedevice "${name}": ${agent} needs ${path}, which is not on this host`;
    to.problems.warning(agentPlace(use), message, `apt-get install ${packageName}`);
  }
}

type Validation = { readonly kind: 'taken' } | { readonly kind: 'refused'; readonly reason: string };

/**
 * Lets each agent validate the attributes, all together. Results by `keyOf`; none for agents that can't be asked. An
 * agent knows better than its metadata what it needs: that calls the plug of a DRAC required, which only a chassis has.
 */
async function validateAll(
  uses: readonly DeviceUse[],
  ports: AgentCheckPorts,
): Promise<ReadonlyMap<string, Validation>> {
  const once = new Map(uses.map((use) => [keyOf(use), use]));
  const validated = new Map<string, Validation>();
  await each([...once], async ([key, use]) => {
    const device = { ...use.device, timeout: VALIDATE_TIMEOUT };
    const answer = await driverOf(device.agent).ask(ports, device, 'validate-all', use.node);
    logAnswer(ports.log, device, 'validate-all', use.node, answer);
    if (answer.kind !== 'failed') validated.set(key, { kind: 'taken' });
    else if (answer.failure !== 'missing') validated.set(key, { kind: 'refused', reason: answer.reason });
  });
  return validated;
}

/** Attributes of which the library only asks whether they are given. */
const FREE_TEXT: ReadonlySet<string> = new Set(['ip', 'ipaddr', 'login', 'username', 'passwd', 'password']);

/** Devices with the same key get the same answer: the like BMCs of sixteen nodes are one question. */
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
  // A program that is missing on this host may be there on another; a missing password is missing everywhere.
  const report = /You have to/.test(reason) ? problems.error : problems.warning;
  report(
    use.element,
    `device "${name}" of node "${use.node}": ${agent} does not take what it is given: ${reason}`,
  );
}

function countErrors({ list }: Problems): number {
  return list.filter(({ severity }) => severity === 'error').length;
}

async function each<T>(items: readonly T[], work: (item: T) => Promise<void>): Promise<void> {
  const waiting = [...items];
  const worker = async (): Promise<void> => {
    for (let item = waiting.shift(); item !== undefined; item = waiting.shift()) await work(item);
  };
  await Promise.all(Array.from({ length: AT_A_TIME }, worker));
}

/** Parses and validates the device attributes in `--bmc-option` and `--pdu-option`. */
import type { Millis } from '#src/base/ports.ts';
import { oneLine } from '#src/base/safe-text.ts';
import { isSecretName } from '#src/base/secrets/secret-parts.ts';
import { hintFor, invalidValue } from '#src/fencing/agents/attribute-check.ts';
import { describeAgent } from '#src/fencing/agents/catalog.ts';
import { isSafeToQuery } from '#src/fencing/agents/check-agents.ts';
import type { AgentMetadata } from '#src/fencing/agents/metadata.ts';
import { parameterNames } from '#src/fencing/agents/parameter-names.ts';
import type { ProgramPorts } from '#src/fencing/drivers/driver.ts';
import type { Problem } from './answers.ts';
import { PROTOCOLS, type Protocol } from './protocols.ts';

export interface DeviceOption {
  /** Undefined for all nodes. */
  readonly node: string | undefined;
  /** Undefined for every protocol whose agent supports the attribute. */
  readonly protocol: Protocol | undefined;
  readonly name: string;
  /** For a secret, the path of the file that contains it. */
  readonly value: string;
}

/** Resolves with undefined if the agent is not installed or provides no metadata. */
export type ReadMetadata = (agent: string) => Promise<AgentMetadata | undefined>;

const METADATA_TIMEOUT: Millis = 20_000;

/** Attributes that setup writes itself, with the suffix of the option that sets each. */
const RESERVED: readonly (readonly [names: RegExp, suffix: string])[] = [
  [/^(ip|ipaddr|name)$/, ''],
  [/^agent$/, '-agent'],
  [/^(username|login)$/, '-user'],
  [/^(password|passwd|community)(_script)?$/, '-password-file'],
];
/** Picket reads these attributes itself, and they are validated with the rest of cluster.xml. */
const PICKET_ATTRIBUTES: ReadonlySet<string> = new Set(['action', 'timeout']);

export function metadataReader(ports: ProgramPorts): ReadMetadata {
  return async (agent) => {
    const found = isSafeToQuery(agent) ? await describeAgent(ports, agent, METADATA_TIMEOUT) : undefined;
    return found?.kind === 'described' ? found.metadata : undefined;
  };
}

/** Parses `[NODE:][PROTOCOL.]NAME=VALUE`. A problem never contains the value, which may be a secret. */
export function readDeviceOption(
  text: string,
  device: 'bmc' | 'pdu',
  nodes: readonly string[],
): DeviceOption | Problem {
  const [, node, prefix, given, value] =
    /^(?:([^:=]+):)?(?:(\w+)\.)?([A-Za-z][\w-]*)=(.*)$/s.exec(text) ?? [];
  if (given === undefined || value === undefined)
    return { problem: `expected ${device === 'bmc' ? '[NODE:]' : ''}NAME=VALUE, such as power_wait=5` };
  const name = given.replaceAll('-', '_');
  if (device === 'pdu' && (node ?? prefix) !== undefined)
    return { problem: `${name} applies to all PDUs, so it takes no prefix` };
  if (node !== undefined && !nodes.includes(node))
    return { problem: `unknown node ${node}. Choose from: ${nodes.join(', ')}` };
  if (nodes.includes(given) && value.includes('='))
    return { problem: `to set an attribute for one node, write ${given}:NAME=VALUE` };
  const protocol = PROTOCOLS.find(({ key }) => key === prefix);
  if (prefix !== undefined && protocol === undefined)
    return {
      problem: `unknown protocol ${prefix}. Choose from: ${PROTOCOLS.map(({ key }) => key).join(', ')}`,
    };
  const suffix = device === 'pdu' && /^(plug|port)$/.test(name) ? '' : reservedSuffix(name);
  if (suffix !== undefined) return { problem: `${name} cannot be set here. Use --${device}${suffix}` };
  if (value === '') return { problem: `${name} requires a value` };
  if (oneLine(value) !== value) return { problem: `the value of ${name} contains a control character` };
  if (!isSecretName(name)) return { node, protocol, name, value };
  if (value.startsWith('@')) return { node, protocol, name, value: value.slice(1) };
  return {
    problem: `${name} is a secret, and other users can read the command line. Put it in a file and use ${name}=@FILE`,
  };
}

function reservedSuffix(name: string): string | undefined {
  return RESERVED.find(([names]) => names.test(name))?.[1];
}

/** An agent without metadata is assumed to support every attribute. */
export function isSupported({ name }: DeviceOption, metadata: AgentMetadata | undefined): boolean {
  return (
    metadata === undefined ||
    PICKET_ATTRIBUTES.has(name) ||
    parameterNames(metadata).parameter(name) !== undefined
  );
}

/** Returns a problem if none of the agents supports the attribute, or if one of them would reject its value. */
export function checkDeviceOption(
  option: DeviceOption,
  agents: ReadonlyMap<string, AgentMetadata | undefined>,
): Problem | undefined {
  const { name, value } = option;
  const described = [...agents.values()].flatMap((metadata) => (metadata ? [parameterNames(metadata)] : []));
  if (![...agents.values()].some((metadata) => isSupported(option, metadata))) {
    const [hint] = described.flatMap((names) => hintFor(name, names) ?? []);
    const problem = `the attribute "${name}" is not supported by ${[...agents.keys()].join(' or ')}`;
    return { problem: hint === undefined ? problem : `${problem}; ${hint}` };
  }
  if (PICKET_ATTRIBUTES.has(name) || isSecretName(name)) return undefined;
  const [problem] = described.flatMap((names) => {
    const parameter = names.parameter(name);
    return (parameter && invalidValue(name, value, parameter)) ?? [];
  });
  return problem === undefined ? undefined : { problem };
}

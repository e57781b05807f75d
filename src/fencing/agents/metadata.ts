/** Parses the metadata of a fence agent (`action=metadata`), which lists its actions and parameters. */
import { descendants, find, readTree, type XmlNode } from '#src/base/xml/tree.ts';

export interface AgentMetadata {
  readonly name: string;
  readonly actions: ReadonlySet<string>;
  /** Parameters by name, old names included. */
  readonly parameters: ReadonlyMap<string, AgentParameter>;
}

export interface AgentParameter {
  readonly name: string;
  /** Whether the agent requires the parameter. Its old and current names both have this flag. */
  readonly required: boolean;
  /** `string`, `integer`, `second`, `boolean` or `select`; empty if unspecified. */
  readonly type: string;
  /** The choices of a `select`. */
  readonly choices: readonly string[];
  readonly default: string | undefined;
  /** The old name of this parameter. */
  readonly obsoletes: string | undefined;
  readonly deprecated: boolean;
  /** The command-line option, which all aliases of a parameter share; empty if there is none. */
  readonly option: string;
}

/** Returns undefined unless the input is a `<resource-agent>` document of the fence agent API. Never throws. */
export function parseMetadata(xml: string): AgentMetadata | undefined {
  const root = readTree(xml.trimStart());
  const named = (element: string): readonly XmlNode[] =>
    descendants(root, element).filter((one) => nameOf(one) !== '');
  const actions = new Set(named('action').map(nameOf));
  if (root?.name !== 'resource-agent' || actions.size === 0) return undefined;
  const parameters = new Map(named('parameter').map((one) => [nameOf(one), parameterOf(one)]));
  return { name: nameOf(root), actions, parameters };
}

function nameOf({ attributes }: XmlNode): string {
  return attributes['name'] ?? '';
}

function parameterOf(element: XmlNode): AgentParameter {
  const content = find(element, 'content').at(-1)?.attributes;
  return {
    name: nameOf(element),
    required: element.attributes['required'] === '1',
    type: content?.['type'] ?? '',
    choices: descendants(element, 'option').map(({ attributes }) => attributes['value'] ?? ''),
    default: content?.['default'],
    obsoletes: element.attributes['obsoletes'],
    deprecated: element.attributes['deprecated'] === '1',
    option: find(element, 'getopt').at(-1)?.attributes['mixed'] ?? '',
  };
}

export interface ParameterNames {
  /** Returns all aliases of the attribute, or undefined if the agent does not support it. */
  namesOf(attribute: string): ReadonlySet<string> | undefined;
  parameter(attribute: string): AgentParameter | undefined;
  /** The parameters under their new names, in the agent's order. */
  readonly current: readonly AgentParameter[];
}

/** Agents accept old names (`ipaddr` for `ip`) and `-` for `_`. If two names are given, the last one applies. */
export function parameterNames({ parameters }: AgentMetadata): ParameterNames {
  const groups = new Map<string, Set<string>>();
  const byOption = new Map<string, Set<string>>();
  for (const { name, option, obsoletes } of parameters.values()) {
    const relatives = [groups.get(name), byOption.get(option), groups.get(obsoletes ?? '')];
    const group = new Set([name, ...relatives.flatMap((relative) => [...(relative ?? [])])]);
    if (obsoletes !== undefined) group.add(obsoletes);
    for (const member of group) groups.set(member, group);
    if (option !== '') byOption.set(option, group);
  }
  const spelled = (attribute: string): string | undefined =>
    [attribute, attribute.replaceAll('-', '_'), attribute.replaceAll('_', '-')].find((name) =>
      parameters.has(name),
    );
  const parameter = (attribute: string): AgentParameter | undefined =>
    parameters.get(spelled(attribute) ?? '');
  return {
    namesOf: (attribute) => groups.get(spelled(attribute) ?? ''),
    parameter,
    current: [...parameters.values()].filter(({ deprecated }) => !deprecated),
  };
}

/** Parses the metadata of a fence agent (`action=metadata`), which lists its actions and parameters. */
import { SaxesParser } from 'saxes';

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

type Draft = { -readonly [K in keyof AgentParameter]: AgentParameter[K] } & { choices: string[] };

/** Returns undefined unless the input is a `<resource-agent>` document of the fence agent API. Never throws. */
export function parseMetadata(xml: string): AgentMetadata | undefined {
  const actions = new Set<string>();
  const parameters = new Map<string, Draft>();
  let root: { readonly element: string; readonly name: string } | undefined;
  let broken = false;
  let current: Draft | undefined;
  const parser = new SaxesParser();
  parser.on('error', () => {
    broken = true;
  });
  parser.on('opentag', (tag) => {
    const { attributes } = tag;
    const name = attributes['name'] ?? '';
    root ??= { element: tag.name, name };
    switch (tag.name) {
      case 'action':
        if (name !== '') actions.add(name);
        break;
      case 'parameter':
        current = parameter(name, attributes);
        if (name !== '') parameters.set(name, current);
        break;
      case 'getopt':
        if (current !== undefined) current.option = attributes['mixed'] ?? '';
        break;
      case 'content':
        if (current === undefined) break;
        current.type = attributes['type'] ?? '';
        current.default = attributes['default'];
        break;
      case 'option':
        current?.choices.push(attributes['value'] ?? '');
        break;
    }
  });
  parser.on('closetag', (tag) => {
    if (tag.name === 'parameter') current = undefined;
  });
  parser.write(xml.trimStart()).close();
  if (broken || root?.element !== 'resource-agent' || actions.size === 0) return undefined;
  return { name: root.name, actions, parameters };
}

/** A parameter before its content has been read. */
function parameter(name: string, attributes: Readonly<Record<string, string>>): Draft {
  return {
    name,
    required: attributes['required'] === '1',
    type: '',
    choices: [],
    default: undefined,
    obsoletes: attributes['obsoletes'],
    deprecated: attributes['deprecated'] === '1',
    option: '',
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

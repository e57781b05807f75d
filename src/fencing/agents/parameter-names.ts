/** Lists the parameters that a fence agent's metadata declares. */
import type { AgentMetadata, AgentParameter } from './metadata.ts';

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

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

/** Reads one resource definition, in `<resources>` or inside a service, without its inherited attributes. */
import { didYouMean, suggestion } from '#src/base/suggest.ts';
import type { Agent, AgentRegistry } from '#src/config/agent.ts';
import type { XmlElement } from '#src/config/xml/element.ts';
import { RESOURCE_DEFAULTS } from '../defaults.ts';
import { primaryOf, resourceNames, resourceRule } from '../grammar/resource-rules.ts';
import type { ActionOverride } from '../model.ts';
import { type Attributes, readAttributes } from '../reading/attributes.ts';
import type { Problems } from '../reading/problems.ts';
import { readActions } from './actions.ts';
import { readAgentAttributes, type UniqueValues } from './agent-attributes.ts';
import { NAMED_BY, TYPES_WITHOUT_AGENT } from './known-types.ts';
import { type Meta, mergeMeta, readMeta } from './meta-attributes.ts';

export interface ResourceDefinition {
  readonly type: string;
  readonly name: string;
  /** `type:name`. */
  readonly id: string;
  /** The attribute that holds the name. */
  readonly primary: string;
  /** Attributes as written, without inherited values. */
  readonly attributes: Readonly<Record<string, string>>;
  readonly actions: readonly ActionOverride[];
  readonly meta: Meta;
  readonly element: XmlElement;
  /** Undefined if this version has no agent for the type and therefore cannot run the resource. */
  readonly agent: Agent | undefined;
  /** Reads attributes of the definition. */
  readonly reader: Attributes;
  /** Reads attributes of the element that uses the resource. */
  readonly at: Attributes;
}

export interface KnownType {
  readonly type: string;
  readonly agent: Agent | undefined;
}

/** Reports an unknown type and returns undefined for it. */
export function typeOf(
  element: XmlElement,
  agents: AgentRegistry,
  problems: Problems,
): KnownType | undefined {
  const agent = agents.find(element.name);
  if (agent !== undefined || Object.hasOwn(TYPES_WITHOUT_AGENT, element.name))
    return { type: element.name, agent };
  const hint = didYouMean(element.name, resourceNames(agents)) ?? suggestion(element.name, agents.types);
  problems.structural(element, `unknown resource type <${element.name}>`, hint);
  return undefined;
}

/** Reports a definition without a name and returns undefined for it. */
export function readDefinition(
  element: XmlElement,
  { type, agent }: KnownType,
  unique: UniqueValues,
  problems: Problems,
): ResourceDefinition | undefined {
  const primary = nameAttribute(element, type, agent);
  const label = `${type} "${element.attributes.get(primary)?.value ?? ''}"`;
  const reader = readAttributes(element, label, problems, resourceRule(type, agent));
  const strict = agent !== undefined && agent.primary === undefined;
  const name = strict ? reader.name(primary) : reader.labelled(primary);
  const meta = mergeMeta(RESOURCE_DEFAULTS, readMeta(reader));
  if (element.attributes.has('ref')) {
    reader.wrong('ref', 'ref is not allowed in <resources>', 'use it only inside a service');
    reader.accept('ref');
  }
  const actions = readActions(element.children.filter(isAction), type, label, problems);
  const values = agent === undefined ? takeRest(reader) : readAgentAttributes(reader, agent, unique);
  reader.finish();
  if (name === undefined) return undefined;
  const attributes = primary === 'name' ? values : { [primary]: name, ...values };
  const definition = { type, name, id: `${type}:${name}`, primary, attributes, actions };
  return { ...definition, meta, element, agent, reader, at: reader };
}

/** The attribute that holds the name. Types without an agent may use another one, but `name` takes precedence. */
function nameAttribute(element: XmlElement, type: string, agent: Agent | undefined): string {
  const other = agent === undefined ? NAMED_BY[type] : undefined;
  return other === undefined || element.attributes.has('name') ? primaryOf(type, agent) : other;
}

export function isAction(element: XmlElement): boolean {
  return element.name === 'action';
}

function takeRest(attributes: Attributes): Readonly<Record<string, string>> {
  return Object.fromEntries(attributes.rest().map(({ name, value }) => [name, value]));
}

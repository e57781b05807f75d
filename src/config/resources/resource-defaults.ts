/** `<resource-defaults>`: default attribute values for all resources of a type. */
import { suggestion } from '#src/base/suggest.ts';
import type { AgentRegistry } from '#src/config/agent.ts';
import type { XmlAttribute, XmlElement } from '#src/config/xml/element.ts';
import { valueError } from '../grammar/fits.ts';
import { guestRule, primaryOf, resourceRule } from '../grammar/resource-rules.ts';
import { type ElementRule, element as rule } from '../grammar/rules.ts';
import { META_ATTRIBUTES, SERVICE } from '../grammar/services.ts';
import { expectNoChildren } from '../reading/children.ts';
import type { Problems } from '../reading/problems.ts';
import { TYPES_WITHOUT_AGENT } from './known-types.ts';

/** Default values by resource type. */
export type ResourceDefaults = ReadonlyMap<string, ReadonlyMap<string, XmlAttribute>>;

export function readResourceDefaults(
  element: XmlElement | undefined,
  agents: AgentRegistry,
  problems: Problems,
): ResourceDefaults {
  const defaults = new Map<string, Map<string, XmlAttribute>>();
  for (const child of element?.children ?? []) {
    const allowed = defaultsRule(child.name, agents);
    if (allowed === undefined) {
      const hint = suggestion(child.name, [...agents.types.filter((each) => each !== 'vm'), 'service', 'vm']);
      problems.structural(child, `unknown resource type <${child.name}>`, hint);
      continue;
    }
    const values = defaults.getOrInsertComputed(child.name, () => new Map<string, XmlAttribute>());
    for (const attribute of child.attributes.values()) {
      if (isGood(attribute, child, allowed, problems)) values.set(attribute.name, attribute);
    }
    expectNoChildren(child, problems);
  }
  return defaults;
}

/** Returns the attributes that `<resource-defaults>` allows for a type, or undefined for an unknown type. */
export function defaultsRule(name: string, agents: AgentRegistry): ElementRule | undefined {
  if (name === 'service') return without(SERVICE, ['name']);
  const agent = agents.find(name);
  if (name === 'vm') return without(guestRule(agent), ['name', 'ref', ...Object.keys(META_ATTRIBUTES)]);
  if (agent === undefined && !Object.hasOwn(TYPES_WITHOUT_AGENT, name)) return undefined;
  const single = agent?.attributes.filter(({ unique }) => unique).map((spec) => spec.name) ?? [];
  const hidden = [primaryOf(name, agent), ...single, ...Object.keys(META_ATTRIBUTES), 'ref'];
  return without(resourceRule(name, agent), hidden);
}

function without({ attributes, open }: ElementRule, names: readonly string[]): ElementRule {
  const left = Object.entries(attributes).filter(([name]) => !names.includes(name));
  const optional = left.map(([name, each]) => [name, { ...each, required: false }] as const);
  return rule(Object.fromEntries(optional), { open, except: names });
}

function isGood(
  { name, value, at, nameAt }: XmlAttribute,
  element: XmlElement,
  allowed: ElementRule,
  problems: Problems,
): boolean {
  const label = `<resource-defaults>, <${element.name}>`;
  const found = allowed.attributes[name];
  if (found === undefined) {
    if (allowed.open && !allowed.except.includes(name)) return true;
    const names = Object.keys(allowed.attributes);
    const message = `${label}: "${name}" is not an attribute that can have a default`;
    problems.structural({ at: nameAt, path: element.path }, message, suggestion(name, names));
    return false;
  }
  const wrong = value.trim() === '' ? undefined : valueError(found.value, value.trim());
  if (wrong === undefined) return true;
  const message = `${label}: ${name} must be ${wrong.what}, not "${value}"`;
  problems.structural({ at, path: element.path }, message, wrong.hint);
  return false;
}

/** Fills in defaults for the attributes that the element omits. A reference gets its values from its definition. */
export function withDefaults(element: XmlElement, type: string, defaults: ResourceDefaults): XmlElement {
  const values = defaults.get(type);
  if (values === undefined || element.attributes.has('ref')) return element;
  return { ...element, attributes: new Map([...values, ...element.attributes]) };
}

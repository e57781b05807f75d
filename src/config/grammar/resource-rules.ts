/** The grammar of a resource type, derived from its agent's metadata. */
import type { Agent, AgentRegistry, AttributeSpec } from '#src/config/agent.ts';
import { NAMED_BY, primaryAttribute, TYPES_WITHOUT_AGENT } from '../resources/known-types.ts';
import {
  type AttributeRule,
  type ElementRule,
  element,
  FLAG,
  LABEL,
  may,
  must,
  NAME,
  PATH,
  rgTime,
  TEXT,
  type ValueRule,
} from './rules.ts';
import { GUEST_INSIDE, META_ATTRIBUTES, VM } from './services.ts';

const ANY_INTEGER: ValueRule = { kind: 'integer', min: -Infinity, max: Infinity };

/** All resource element names: types with and without an agent. */
export function resourceNames(agents: AgentRegistry): readonly string[] {
  return [...new Set([...agents.types, ...Object.keys(TYPES_WITHOUT_AGENT)])].sort();
}

/** The attribute that names a resource of the type. */
export function primaryOf(type: string, agent: Agent | undefined): string {
  return agent === undefined ? primaryAttribute(type) : (agent.primary ?? 'name');
}

/** The rule for a resource's definition, under `<resources>` or inside a service. */
export function resourceRule(type: string, agent: Agent | undefined): ElementRule {
  if (agent?.type !== type) return makeRule(type, agent);
  return ruleCache.getOrInsertComputed(agent, () => makeRule(type, agent));
}

/** Cached, because a long file has thousands of resources of only a few types. */
const ruleCache = new WeakMap<Agent, ElementRule>();

function makeRule(type: string, agent: Agent | undefined): ElementRule {
  const primary = primaryOf(type, agent);
  const free = agent === undefined || agent.primary !== undefined;
  const own = (agent?.attributes ?? []).map((spec) => [spec.name, ruleOf(spec)] as const);
  const other = agent === undefined ? NAMED_BY[type] : undefined;
  return element(
    {
      ...(type === 'vm' ? GUEST_INSIDE : {}),
      ...Object.fromEntries(own),
      ...(other === undefined
        ? { [primary]: must(free ? LABEL : NAME) }
        : { [primary]: may(LABEL), [other]: may(LABEL) }),
      ...META_ATTRIBUTES,
    },
    { open: agent === undefined || agent.openAttributes, except: ['ref'], holds: 'resources' },
  );
}

/** A standalone guest has the attributes of a service and those of the guest agent. */
export function guestRule(agent: Agent | undefined): ElementRule {
  const guest = Object.fromEntries(
    (agent?.attributes ?? []).map((spec) => [spec.name, ruleOf(spec)] as const),
  );
  const open = agent?.openAttributes === true;
  return { ...VM, attributes: { ...guest, ...VM.attributes }, open, except: ['ref'] };
}

/** The rule for an element that uses a resource defined elsewhere. */
export const REFERENCE_RULE: ElementRule = element(
  { ref: must(TEXT), ...META_ATTRIBUTES },
  { open: true, holds: 'resources' },
);

export function ruleOf(spec: AttributeSpec): AttributeRule {
  const required = spec.required && spec.default === undefined && spec.inherit === undefined;
  const value = valueRuleOf(spec);
  return required ? must(value) : may(value);
}

export function valueRuleOf(spec: AttributeSpec): ValueRule {
  if (spec.ignored !== undefined || spec.refused !== undefined) return TEXT;
  if (spec.choices !== undefined)
    return { kind: 'choice', choices: spec.choices, formerly: Object.keys(spec.formerly ?? {}) };
  switch (spec.type) {
    case 'string':
      return TEXT;
    case 'integer':
      return ANY_INTEGER;
    case 'boolean':
      return FLAG;
    case 'path':
      return PATH;
    case 'duration':
      return rgTime();
  }
}

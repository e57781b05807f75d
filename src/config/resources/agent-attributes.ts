/** Validates a resource's attributes against its agent's metadata. */
import { suggestion } from '#src/base/suggest.ts';
import type { Agent, AttributeSpec } from '#src/config/agent.ts';
import { valueError } from '../grammar/fits.ts';
import { primaryOf, valueRuleOf } from '../grammar/resource-rules.ts';
import { META_ATTRIBUTES } from '../grammar/services.ts';
import { parseFlag } from '../reading/attribute-values.ts';
import type { Attributes } from '../reading/attributes.ts';
import type { Place } from '../reading/problems.ts';
import { inherited, type Surroundings } from './inheritance.ts';
import { sharingHint } from './known-types.ts';

/** Tracks attribute values that must be unique among resources. Maps each value, with its scope, to its first use. */
export type UniqueValues = Map<
  string,
  { readonly type: string; readonly label: string; readonly line: number; readonly value: string }
>;

type Values = Readonly<Record<string, string>>;

/** Attributes of which at least one is required, by resource type. An agent's `required` cannot express this. */
const EITHER: Readonly<Record<string, readonly string[]>> = { ocf: ['agent', 'type'] };

/** Reads an agent's attributes. Reports missing, unknown and invalid ones, and duplicates of unique values. */
export function readAgentAttributes(attributes: Attributes, agent: Agent, unique: UniqueValues): Values {
  const values: Record<string, string> = {};
  const primary = primaryOf(agent.type, agent);
  for (const spec of agent.attributes) {
    if (spec.name === 'name' && primary === 'name') continue;
    const found = attributes.get(spec.name);
    const needed = spec.required && spec.default === undefined && spec.inherit === undefined;
    if (needed && spec.name !== primary) attributes.required(spec.name);
    if (found === undefined) continue;
    values[spec.name] = normalized(spec, found.value);
    validate(attributes, spec, found.value.trim());
    if (spec.unique) checkUnique(attributes, { type: agent.type, primary }, spec, unique);
  }
  const either = EITHER[agent.type];
  if (either?.every((name) => attributes.text(name) === undefined)) {
    attributes.error(either[0] ?? '', `attribute "${either[0]}" is missing`, 'e.g. agent="IPaddr2"');
  }
  if (!agent.openAttributes) return values;
  for (const { name, value } of attributes.rest()) {
    // The `__` prefix is reserved by rgmanager, so this is a misspelling and not an agent parameter.
    if (name.startsWith('__'))
      attributes.error(name, `unknown attribute "${name}"`, suggestion(name, Object.keys(META_ATTRIBUTES)));
    else values[name] = value;
  }
  return values;
}

/** Converts a case-insensitive value to lowercase, and a legacy value to its current name. */
function normalized({ choices, formerly, anyCase }: AttributeSpec, value: string): string {
  if (choices === undefined && anyCase !== true) return value;
  const word = value.trim().toLowerCase();
  return formerly?.[word] ?? word;
}

function validate(attributes: Attributes, spec: AttributeSpec, value: string): void {
  const { name, ignored, refused } = spec;
  const isSet = value !== '' && parseFlag(value) !== false;
  if (ignored !== undefined) {
    if (isSet) attributes.warning(name, `${name} is ignored: ${ignored}`);
    return;
  }
  if (refused !== undefined) {
    if (isSet) attributes.error(name, `${name} is not supported: ${refused.reason}`, refused.hint);
    return;
  }
  const found = value === '' ? undefined : valueError(valueRuleOf(spec), value);
  const shown = spec.secret ? '' : `, not "${value}"`;
  if (found !== undefined) attributes.wrong(name, `${name} must be ${found.what}${shown}`, found.hint);
}

function checkUnique(
  attributes: Attributes,
  { type, primary }: { readonly type: string; readonly primary: string },
  spec: AttributeSpec,
  unique: UniqueValues,
): void {
  const value = attributes.text(spec.name);
  if (value === undefined) return;
  const key = JSON.stringify([spec.uniqueAmong ?? [type, spec.name], spec.uniqueKey?.(value) ?? value]);
  const first = unique.get(key);
  if (first === undefined) {
    unique.set(key, { type, label: attributes.label, line: attributes.element.at.line, value });
    return;
  }
  // Duplicate names are reported separately.
  if (spec.name === primary && first.value === value) return;
  const shown = spec.secret ? '' : ` "${value}"`;
  const message = `${spec.name}${shown} is already used by ${first.label} on line ${first.line}`;
  attributes.error(spec.name, message, first.type === type ? sharingHint(type) : undefined);
}

/**
 * Returns a resource's attributes, including those inherited where it is used. Reports attributes that are still
 * missing, and the problems that the agent finds in the complete set. `place` is the element that uses the resource.
 */
export function completeAttributes(
  attributes: Attributes,
  agent: Agent,
  own: Values,
  around: Surroundings,
  place: Place,
  report: { error(place: Place, message: string, hint?: string): void },
): Values {
  const values: Record<string, string> = { ...own };
  for (const { name, inherit, required, default: fallback } of agent.attributes) {
    if (inherit === undefined || (own[name]?.trim() ?? '') !== '') continue;
    const value = inherited(inherit, around);
    if (value !== undefined) values[name] = value;
    else if (required && fallback === undefined) {
      const hint = `set it here, or nest this resource in one that has ${inherit.split('%').at(-1)}`;
      report.error(place, `${attributes.label}: attribute "${name}" is missing`, hint);
    }
  }
  const isNamed = primaryOf(agent.type, agent) === 'name';
  const named = isNamed ? { name: attributes.text('name') ?? '', ...values } : values;
  for (const { severity, attribute, message, hint } of agent.review?.(named) ?? []) {
    const reportProblem = severity === 'error' ? attributes.error : attributes.warning;
    reportProblem(attribute, message, hint);
  }
  return values;
}

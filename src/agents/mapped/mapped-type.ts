/**
 * Describes an rgmanager type that an OCF agent implements, as a table that maps attributes to agent parameters.
 * create-mapped.ts creates the agents from these tables.
 */
import type { Agent, AttributeFinding, AttributeSpec } from '#src/config/agent.ts';
import type { Attributes } from '../attributes.ts';

export interface MappedType {
  readonly type: string;
  /** The attribute that names a resource. The default is `name`. */
  readonly primary?: string;
  /** The OCF agent, as the `ocf` type takes it: `heartbeat:Filesystem`. */
  readonly agent: string;
  readonly attributes: readonly MappedAttribute[];
  /** Parameters that every resource of the type gets. */
  readonly fixed?: Attributes;
  /** Parameters computed from several attributes, overriding `to`. Undefined omits the parameter. */
  readonly derived?: Readonly<Record<string, (attributes: Attributes, name: string) => string | undefined>>;
  readonly review?: (attributes: Attributes) => readonly AttributeFinding[];
  readonly hasLockspace?: NonNullable<Agent['hasLockspace']>;
  /** Distinguishes several uses of one resource within a service, so that each has its own agent state. */
  readonly place?: (attributes: Attributes) => string | undefined;
}

export interface MappedAttribute extends AttributeSpec {
  /** The parameter that gets the value. */
  readonly to?: string;
  /** The parameter that `derived` computes from this attribute, for the reference. */
  readonly shapes?: string;
  /** Converts the value for the parameter. Undefined omits the parameter. */
  readonly convert?: (value: string) => string | undefined;
  /** The operation whose timeout is extended to cover this duration. */
  readonly stretches?: 'start' | 'stop';
}

/** Parameters of the OCF agent for a resource. */
export function parametersOf(table: MappedType, attributes: Attributes, name: string): Attributes {
  const parameters: Record<string, string> = { ...table.fixed };
  for (const { name: attribute, to, convert, default: fallback } of table.attributes) {
    const value = given(attributes, attribute) ?? fallback;
    if (to === undefined || value === undefined) continue;
    const converted = convert === undefined ? value : convert(value);
    if (converted !== undefined) parameters[to] = converted;
  }
  for (const [parameter, derive] of Object.entries(table.derived ?? {})) {
    const value = derive(attributes, name);
    if (value !== undefined) parameters[parameter] = value;
  }
  return parameters;
}

/** Returns the trimmed value, or undefined if it is absent or empty. */
export function given(attributes: Attributes, name: string): string | undefined {
  const value = attributes[name]?.trim();
  return value === '' ? undefined : value;
}

/** Attribute constructors for the tables in this directory. */
import type { AttributeFinding, AttributeSpec } from '#src/config/agent.ts';
import { parseFlag } from '#src/config/reading/attribute-values.ts';
import type { MappedAttribute } from './mapped-type.ts';

type Rest = Partial<Omit<MappedAttribute, 'name'>>;

/** Creates an optional string attribute, unless `rest` overrides that. */
export function attribute(name: string, rest: Rest = {}): MappedAttribute {
  return {
    name,
    type: 'string',
    required: false,
    default: undefined,
    unique: false,
    secret: false,
    ...rest,
  };
}

/** Attribute that is passed on to the parameter `to`. */
export function passed(name: string, to: string, rest: Rest = {}): MappedAttribute {
  return attribute(name, { to, ...rest });
}

/** A boolean attribute whose parameter takes `true` or `false`. */
export function flag(name: string, to: string, fallback: 'yes' | 'no'): MappedAttribute {
  return attribute(name, { type: 'boolean', to, default: fallback, convert: truth });
}

/** An attribute that has no effect. `picket check` reports the reason. */
export function ignored(name: string, reason: string): MappedAttribute {
  return attribute(name, { ignored: reason });
}

/** An attribute that only rgmanager needed. It is accepted without a warning. */
export function needless(name: string): MappedAttribute {
  return attribute(name);
}

/** An attribute that no current agent supports. Using it is an error. */
export function refused(name: string, reason: string, hint: string): MappedAttribute {
  return attribute(name, { refused: { reason, hint } });
}

/** A timeout attribute. It can only extend the agent's own timeout. */
export function waitAttribute(name: string, stretches: 'start' | 'stop'): MappedAttribute {
  return attribute(name, {
    type: 'duration',
    stretches,
  });
}

export const NAME: MappedAttribute = attribute('name', { required: true });

/** rgmanager passes the service name to agents in this attribute. */
export const SERVICE_NAME: MappedAttribute = needless('service_name');

export const NFS_LOCK: MappedAttribute = ignored(
  'nfslock',
  'NFSv3 locks move with an nfsserver resource, which keeps its state on the shared file system',
);

export const SELF_FENCE: MappedAttribute = ignored(
  'self_fence',
  'to fence the node after a failed stop, set on_stop_failure="fence" on the service',
);

/** Converts `yes` and its synonyms to `true`, and any other value to `false`. */
export function truth(value: string): string {
  return parseFlag(value) === true ? 'true' : 'false';
}

export function isOn(value: string | undefined, fallback: boolean): boolean {
  return value === undefined ? fallback : (parseFlag(value.trim()) ?? fallback);
}

export function wrong(name: AttributeSpec['name'], message: string, hint?: string): AttributeFinding {
  return { severity: 'error', attribute: name, message, hint };
}

export function doubtful(name: AttributeSpec['name'], message: string, hint?: string): AttributeFinding {
  return { severity: 'warning', attribute: name, message, hint };
}

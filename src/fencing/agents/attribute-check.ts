/**
 * Checks the attributes of fence devices against their agents' metadata, for `picket check`. A problem that makes the
 * agent refuse every call is an error, and any other problem is a warning.
 */
import { isSecretName } from '#src/base/secrets/secret-parts.ts';
import { didYouMean } from '#src/base/suggest.ts';
import type { DeviceUse } from '#src/config/fencing/fence-places.ts';
import { oneOf } from '#src/config/reading/attribute-values.ts';
import type { Place, Problems } from '#src/config/reading/problems.ts';
import type { XmlAttribute, XmlElement } from '#src/config/xml/element.ts';
import {
  asLibraryReads,
  currentAttributeName,
  readsByLibrary,
  withCurrentNames,
} from '#src/fencing/drivers/attributes.ts';
import { isBuiltIn } from '#src/fencing/drivers/select.ts';
import type { AgentMetadata, AgentParameter } from './metadata.ts';
import { type ParameterNames, parameterNames } from './parameter-names.ts';

/** Attributes that Picket reads itself: `agent` and `name` in `<fencedevice>`, and the others in any element. */
const PICKET_ATTRIBUTES: ReadonlySet<string> = new Set(['name', 'agent', 'action', 'option', 'timeout']);
/** Attributes that Picket passes to every agent, even if cluster.xml omits them. */
const ALWAYS_GIVEN: ReadonlySet<string> = new Set(['action', 'nodename']);
/** Maps attribute names from old versions and other cluster managers to the current names. */
const FORMER: Readonly<Record<string, string>> = {
  hostname: 'ip',
  host: 'ip',
  address: 'ip',
  user: 'username',
  userid: 'username',
  pass: 'password',
  outlet: 'plug',
  domain: 'plug',
  uuid: 'plug',
  privilege: 'privlvl',
};
/** Attributes that replace the address, because the agent then calls a local program. */
const INSTEAD_OF_ADDRESS: readonly string[] = ['managed', 'target'];

/**
 * Reports the unsupported and the missing attributes of a device. `isValidated` means that the agent has confirmed that
 * nothing is missing.
 */
export function checkAttributes(
  use: DeviceUse,
  metadata: AgentMetadata,
  isValidated: boolean,
  problems: Problems,
): void {
  const names = parameterNames(metadata);
  const { device, element, template, node } = use;
  const templateLabel = `fencedevice "${device.name}"`;
  const label = `device "${device.name}" of node "${node}"`;
  const given = withCurrentNames(device.agent, device.attributes);
  /** Returns the name under which the agent receives an attribute, which differs if the configured name is obsolete. */
  const read = (name: string): string =>
    given[name] === undefined ? (currentAttributeName(device.agent, name) ?? name) : name;
  const { agent } = device;
  checkElement({ element: template, label: templateLabel, agent, read, names }, problems);
  checkElement({ element, label, agent, read, names }, problems);
  for (const parameter of isValidated ? [] : missing(given, names)) {
    const perNode = parameter === 'plug';
    const all = [...(names.namesOf(parameter) ?? [])].filter((name) => name !== parameter);
    const old = all.length === 0 ? '' : ` (or ${all.map((name) => `"${name}"`).join(', ')})`;
    problems.error(
      perNode ? element : template,
      `${perNode ? label : templateLabel}: ${device.agent} requires the attribute "${parameter}"${old}`,
      perNode ? `specify the outlet, blade or guest of node "${node}"` : undefined,
    );
  }
}

/** Returns the value of a parameter under any of its names. As in the agent, the last one applies. */
export function givenValue(
  attributes: Readonly<Record<string, string>>,
  names: ParameterNames,
  parameter: string,
): string | undefined {
  const group = names.namesOf(parameter);
  const given = Object.entries(attributes).filter(([name]) => {
    return group !== undefined && names.namesOf(name) === group;
  });
  return given.at(-1)?.[1];
}

interface ElementCheck {
  readonly element: XmlElement;
  readonly label: string;
  readonly agent: string;
  readonly read: (name: string) => string;
  readonly names: ParameterNames;
}

function checkElement({ element, label, agent, read, names }: ElementCheck, problems: Problems): void {
  const seen = new Map<ReadonlySet<string>, XmlAttribute>();
  for (const attribute of element.attributes.values()) {
    const { name } = attribute;
    if (PICKET_ATTRIBUTES.has(name) || ALWAYS_GIVEN.has(name)) continue;
    const group = names.namesOf(read(name));
    const parameter = names.parameter(read(name));
    const nameAt: Place = { at: attribute.nameAt, path: element.path };
    if (group === undefined || parameter === undefined) {
      problems.warning(
        nameAt,
        `${label}: ${agent} does not support the attribute "${name}"`,
        hintFor(name, names),
      );
      continue;
    }
    const before = seen.get(group);
    if (before !== undefined) {
      const message = `${label}: "${before.name}" and "${name}" are aliases of the same attribute`;
      problems.warning(nameAt, message, `"${name}" comes last and takes precedence; remove one of them`);
    }
    seen.set(group, attribute);
    checkValue(attribute, parameter, { element, label, agent }, problems);
  }
}

function checkValue(
  { name, value, at }: XmlAttribute,
  parameter: AgentParameter,
  { element, label, agent }: { readonly element: XmlElement; readonly label: string; readonly agent: string },
  problems: Problems,
): void {
  const place: Place = { at, path: element.path };
  const { type } = parameter;
  // The fence-agents library rejects an invalid value, but a custom script may accept it, so that is only a warning.
  const refused = agent.startsWith('/') ? problems.warning : problems.error;
  const normalized = value.trim().toLowerCase();
  const whenEmpty = normalized === '' ? 'remove it' : undefined;
  const invalid = invalidValue(name, value, parameter);
  if (invalid !== undefined && type === 'boolean')
    problems.warning(place, `${label}: ${invalid}`, `${agent} ignores other values`);
  else if (invalid !== undefined) refused(place, `${label}: ${invalid}`, whenEmpty);
  if (type === 'string' && !isBuiltIn(agent) && readsByLibrary(agent)) {
    const lost = strippedPart(name, value);
    if (lost !== undefined)
      problems.warning(place, `${label}: ${lost.what}, which ${agent} strips`, lost.remedy);
  }
  if (name === 'delay' && Number(normalized) > 0) {
    const hint = 'remove it; fence_delay in <fence_daemon> controls the fence race between two nodes';
    problems.warning(place, `${label}: delay="${normalized}" delays every fence by ${normalized} s`, hint);
  }
}

/** Describes why the value does not match the parameter's type, if it does not. */
export function invalidValue(
  name: string,
  value: string,
  { type, choices }: AgentParameter,
): string | undefined {
  const normalized = value.trim().toLowerCase();
  const unless = (isValid: boolean, expected: string): string | undefined =>
    isValid ? undefined : `${name} must be ${expected}${isSecretName(name) ? '' : `, not "${value}"`}`;
  switch (type) {
    case 'boolean':
      return unless(/^(1|yes|on|true|0|no|off|false)$/.test(normalized), '1 or 0');
    case 'integer':
    case 'second':
      return unless(/^[+-]?\d+$/.test(normalized), `a whole number${type === 'second' ? ' of seconds' : ''}`);
    case 'select':
      return unless(
        choices.some((choice) => choice.toLowerCase() === normalized),
        oneOf(choices),
      );
    default:
      return undefined;
  }
}

/** Describes the part of a value that the fence-agents library would strip, if any. */
function strippedPart(
  name: string,
  value: string,
): { readonly what: string; readonly remedy: string } | undefined {
  if (value.trimEnd() !== value)
    return {
      what: `${name} has trailing whitespace`,
      remedy: 'remove it or, if it is part of the value, quote the value: &quot;...&quot;',
    };
  if (asLibraryReads(value) === value) return undefined;
  const script = isSecretName(name)
    ? `, or read the value from a program: ${name}_script="/etc/picket/..."`
    : '';
  return {
    what: `${name} is enclosed in quotes`,
    remedy: `remove them or, if they are part of the value, double them${script}`,
  };
}

export function hintFor(name: string, names: ParameterNames): string | undefined {
  if (name.startsWith('pcmk_')) return 'this attribute is specific to Pacemaker; remove it';
  const former = FORMER[name.toLowerCase()];
  if (former !== undefined && names.parameter(former) !== undefined) return `did you mean "${former}"?`;
  const known = names.current.map((parameter) => parameter.name);
  return (
    didYouMean(name, known) ??
    didYouMean(name, [...known.flatMap((each) => [...(names.namesOf(each) ?? [])])])
  );
}

/** Returns the current names of the required parameters that are missing. */
function missing(attributes: Readonly<Record<string, string>>, names: ParameterNames): readonly string[] {
  const given = (parameter: string): boolean => (givenValue(attributes, names, parameter) ?? '') !== '';
  const needed = names.current.filter(({ name, required }) => required && !ALWAYS_GIVEN.has(name));
  const absent = needed.map(({ name }) => name).filter((name) => !given(name));
  // The fence-agents library can use `plug` as the address, so the metadata marks neither `ip` nor `plug` as required.
  if (names.parameter('port_as_ip') !== undefined && !absent.includes('ip')) {
    if (!given('ip') && !(given('port_as_ip') && given('plug'))) absent.unshift('ip');
  }
  const hasOther = INSTEAD_OF_ADDRESS.some(given);
  return absent.filter((name) => name !== 'ip' || !hasOther);
}

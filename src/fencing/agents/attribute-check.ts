/**
 * Compares the attributes of fence devices with their agents' metadata: for `picket check`. An error is what makes the
 * agent refuse every call; all else is a warning. Pure.
 */

import { oneOf } from '#src/config/attribute-values.ts';
import type { DeviceUse } from '#src/config/fencing/fence-places.ts';
import type { Place, Problems } from '#src/config/problems.ts';
import { isSecretName } from '#src/config/secrets/secret-parts.ts';
import { didYouMean } from '#src/config/suggest.ts';
import type { XmlAttribute, XmlElement } from '#src/config/xml/element.ts';
import {
  asLibraryReads,
  presentName,
  readsByLibrary,
  withPresentNames,
} from '#src/fencing/drivers/attributes.ts';
import { isBuiltIn } from '#src/fencing/drivers/select.ts';
import { type AgentMetadata, type AgentParameter, type ParameterNames, parameterNames } from './metadata.ts';

/** Attributes that Picket itself reads: `agent` and `name` of `<fencedevice>`, the others anywhere. */
const OURS: ReadonlySet<string> = new Set(['name', 'agent', 'action', 'option', 'timeout']);
/** Attributes that every agent is given, whether or not the file has them. */
const ALWAYS_GIVEN: ReadonlySet<string> = new Set(['action', 'nodename']);
/** Attribute names of old versions and other cluster managers, and the present names. */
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
/** Attributes instead of an address: the agent then asks a program of this host. */
const INSTEAD_OF_ADDRESS: readonly string[] = ['managed', 'target'];

/**
 * Reports attributes of a device that its agent does not know, and those that it needs but is not given. `taken`: the
 * agent has said that it needs no more than it is given.
 */
export function checkAttributes(
  use: DeviceUse,
  metadata: AgentMetadata,
  taken: boolean,
  problems: Problems,
): void {
  const names = parameterNames(metadata);
  const { device, element, template, node } = use;
  const templateLabel = `fencedevice "${device.name}"`;
  const label = `device "${device.name}" of node "${node}"`;
  const given = withPresentNames(device.agent, device.attributes);
  /** Name by which the agent reads an attribute: the present one, where it is given under a dropped one. */
  const read = (name: string): string =>
    given[name] === undefined ? (presentName(device.agent, name) ?? name) : name;
  const { agent } = device;
  checkElement({ element: template, label: templateLabel, agent, read, names }, problems);
  checkElement({ element, label, agent, read, names }, problems);
  for (const parameter of taken ? [] : missing(given, names)) {
    const perNode = parameter === 'plug';
    const all = [...(names.namesOf(parameter) ?? [])].filter((name) => name !== parameter);
    const old = all.length === 0 ? '' : ` (or ${all.map((name) => `"${name}"`).join(', ')})`;
    problems.error(
      perNode ? element : template,
      `${perNode ? label : templateLabel}: ${device.agent} needs "${parameter}"${old}, which is missing`,
      perNode ? `which outlet, blade or guest is node "${node}"?` : undefined,
    );
  }
}

/** The value under any of its names, as the agent takes it: the last one. */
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

interface Looked {
  readonly element: XmlElement;
  readonly label: string;
  readonly agent: string;
  readonly read: (name: string) => string;
  readonly names: ParameterNames;
}

function checkElement({ element, label, agent, read, names }: Looked, problems: Problems): void {
  const seen = new Map<ReadonlySet<string>, XmlAttribute>();
  for (const attribute of element.attributes.values()) {
    const { name } = attribute;
    if (OURS.has(name) || ALWAYS_GIVEN.has(name)) continue;
    const group = names.namesOf(read(name));
    const parameter = names.parameter(read(name));
    const nameAt: Place = { at: attribute.nameAt, path: element.path };
    if (group === undefined || parameter === undefined) {
      problems.warning(nameAt, `${label}: ${agent} knows no attribute "${name}"`, hintFor(name, names));
      continue;
    }
    const before = seen.get(group);
    if (before !== undefined) {
      const message = `${label}: "${before.name}" and "${name}" are two names of one thing`;
      problems.warning(nameAt, message, `what "${name}" says counts, as it comes last; keep one of them`);
    }
    seen.set(group, attribute);
    checkValue(attribute, parameter, { element, label, agent }, problems);
  }
}

function checkValue(
  { name, value, at }: XmlAttribute,
  { type, choices }: AgentParameter,
  { element, label, agent }: { readonly element: XmlElement; readonly label: string; readonly agent: string },
  problems: Problems,
): void {
  const place: Place = { at, path: element.path };
  const shown = isSecretName(name) ? '' : `, not "${value}"`;
  // An administrator's own script may accept what the agents' library refuses.
  const refused = agent.startsWith('/') ? problems.warning : problems.error;
  const word = value.trim().toLowerCase();
  const whenEmpty = word === '' ? 'remove it' : undefined;
  switch (type) {
    case 'boolean':
      if (/^(1|yes|on|true|0|no|off|false)$/.test(word)) break;
      problems.warning(place, `${label}: ${name} must be 1 or 0${shown}`, `${agent} ignores anything else`);
      break;
    case 'integer':
    case 'second':
      if (/^[+-]?\d+$/.test(word)) break;
      refused(
        place,
        `${label}: ${name} must be a whole number${type === 'second' ? ' of seconds' : ''}${shown}`,
        whenEmpty,
      );
      break;
    case 'select':
      if (choices.some((choice) => choice.toLowerCase() === word)) break;
      refused(place, `${label}: ${name} must be ${oneOf(choices)}${shown}`, whenEmpty);
      break;
  }
  if (type === 'string' && !isBuiltIn(agent) && readsByLibrary(agent)) {
    const lost = lostOnTheWay(name, value);
    if (lost !== undefined)
      problems.warning(place, `${label}: ${lost.what}, which ${agent} leaves out`, lost.wayOut);
  }
  if (name === 'delay' && Number(word) > 0) {
    const hint = 'which of two nodes shoots first is for fence_delay of <fence_daemon>; remove it';
    problems.warning(place, `${label}: delay="${word}" holds up every fence by ${word} s`, hint);
  }
}

/** Part of a value that does not reach an agent that reads by the library of fence-agents; undefined when all does. */
function lostOnTheWay(
  name: string,
  value: string,
): { readonly what: string; readonly wayOut: string } | undefined {
  if (value.trimEnd() !== value)
    return {
      what: `${name} ends with a blank`,
      wayOut: 'remove it; if it belongs to the value, put that into quotes: &quot;...&quot;',
    };
  if (asLibraryReads(value) === value) return undefined;
  const script = isSecretName(name) ? `, or let a program print it: ${name}_script="/etc/picket/..."` : '';
  return {
    what: `${name} stands in quotes`,
    wayOut: `remove them; if they belong to the value, write them twice${script}`,
  };
}

function hintFor(name: string, names: ParameterNames): string | undefined {
  if (name.startsWith('pcmk_')) return 'it is for Pacemaker; remove it';
  const former = FORMER[name.toLowerCase()];
  if (former !== undefined && names.parameter(former) !== undefined) return `did you mean "${former}"?`;
  const known = names.current.map((parameter) => parameter.name);
  return (
    didYouMean(name, known) ??
    didYouMean(name, [...known.flatMap((each) => [...(names.namesOf(each) ?? [])])])
  );
}

/** Required parameters that are not given, by their new names. */
function missing(attributes: Readonly<Record<string, string>>, names: ParameterNames): readonly string[] {
  const given = (parameter: string): boolean => (givenValue(attributes, names, parameter) ?? '') !== '';
  const needed = names.current.filter(({ name, required }) => required && !ALWAYS_GIVEN.has(name));
  const absent = needed.map(({ name }) => name).filter((name) => !given(name));
  // In the agents' library the plug may be the address; then neither is called required.
  if (names.parameter('port_as_ip') !== undefined && !absent.includes('ip')) {
    if (!given('ip') && !(given('port_as_ip') && given('plug'))) absent.unshift('ip');
  }
  const hasOther = INSTEAD_OF_ADDRESS.some(given);
  return absent.filter((name) => name !== 'ip' || !hasOther);
}

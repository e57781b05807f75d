/** `<service>` and `<vm>` in `<rm>`: the managed services and their recovery policies. */
import { suggestion } from '#src/base/suggest.ts';
import type { Agent } from '#src/config/agent.ts';
import type { XmlElement } from '#src/config/xml/element.ts';
import { RESOURCE_DEFAULTS, SERVICE_DEFAULTS } from '../defaults.ts';
import {
  DEPEND_MODES,
  HIGHEST_EXCLUSIVE,
  META_ATTRIBUTES,
  RECOVERIES,
  SERVICE,
  STOP_FAILURES,
  VM,
} from '../grammar/services.ts';
import type { FailoverDomain, NodeConfig, ResourceConfig, ServiceConfig } from '../model.ts';
import { isSameNode } from '../node-names.ts';
import { isWhole, parseFlag, splitWords } from '../reading/attribute-values.ts';
import { type Attributes, readAttributes } from '../reading/attributes.ts';
import { readOldFlag, warnAboutOldFlag } from '../reading/old-flags.ts';
import type { Problems } from '../reading/problems.ts';
import { readActions } from '../resources/actions.ts';
import { startOrder, withDescendants } from '../resources/order.ts';
import { isAction } from '../resources/resource-definition.ts';
import { type ResourceReader, TAKEN_HINT } from '../resources/resources.ts';
import type { DomainEntry } from './domains.ts';
import { readFailback } from './failback.ts';

export interface ServiceContext {
  /** Undefined in a partial file. */
  readonly nodes: readonly NodeConfig[] | undefined;
  readonly domains: ReadonlyMap<string, DomainEntry>;
  readonly resources: ResourceReader;
  readonly autoFailback: ServiceConfig['autoFailback'];
  readonly failbackDelay: number;
  /** The agent for type `vm`, when this version has it. */
  readonly guestAgent: Agent | undefined;
  readonly problems: Problems;
}

/** A service with its attributes in the file; `instances="all"` is not resolved yet. */
export interface ServiceEntry {
  readonly service: ServiceConfig;
  readonly everywhere: boolean;
  readonly attributes: Attributes;
}

/** `elements` are the `<service>` and `<vm>` elements in file order, with their type defaults applied. */
export function readServices(
  elements: readonly XmlElement[],
  context: ServiceContext,
): readonly ServiceEntry[] {
  const lines = new Map<string, number>();
  const entries = elements.map((element) => {
    const entry = readService(element, context);
    const { id, name, kind } = entry.service;
    const line = lines.get(id);
    if (line === undefined) lines.set(id, element.at.line);
    else if (name !== '')
      entry.attributes.error('name', `the name is already used by the ${kind} on line ${line}`, TAKEN_HINT);
    return entry;
  });
  context.resources.finish();
  return entries;
}

function readService(element: XmlElement, context: ServiceContext): ServiceEntry {
  const kind = element.name === 'vm' ? 'vm' : 'service';
  const label = `${kind} "${element.attributes.get('name')?.value ?? ''}"`;
  const attributes = readAttributes(element, label, context.problems, kind === 'vm' ? VM : SERVICE);
  const name = attributes.name() ?? '';
  const domain = readDomain(attributes, context.domains);
  const yieldsTo = [...new Set(splitWords(attributes.text('yields_to')))];
  const settings = {
    ...SERVICE_DEFAULTS,
    id: `${kind}:${name}`,
    kind,
    name,
    domain: domain?.domain.name,
    nodes: readNodes(attributes, context.nodes, domain?.domain),
    autostart: readOldFlag(attributes, 'autostart', true),
    recovery: attributes.choice('recovery', RECOVERIES, 'restart'),
    onStopFailure:
      attributes.choice('on_stop_failure', STOP_FAILURES, 'block') === 'fence' ? 'fence' : undefined,
    maxRestarts: attributes.integer('max_restarts', 0),
    restartExpireTime: attributes.duration('restart_expire_time', 0),
    priority: attributes.integer('priority', 0),
    autoFailback: readFailback(attributes) ?? domain?.autoFailback ?? context.autoFailback,
    failbackDelay: attributes.duration('failback_delay', context.failbackDelay),
    exclusive: readExclusive(attributes),
    depend: splitWords(attributes.text('depend')),
    dependMode: attributes.choice('depend_mode', DEPEND_MODES, 'hard'),
    keepApart: attributes.names('keep_apart').join(' ') || undefined,
    yieldsTo: yieldsTo.length === 0 ? undefined : yieldsTo,
    keepTogether: readGroup(attributes, 'keep_together'),
    needs: splitWords(attributes.text('needs')),
    weight: attributes.integer('weight', 1),
  } as const;
  if (kind === 'vm') {
    const service = { ...settings, resources: [readGuest(element, attributes, context)] };
    return { service, everywhere: false, attributes };
  }
  const everywhere = attributes.choice('instances', ['1', 'all'], '1') === 'all';
  attributes.flag('__enforce_timeouts', undefined);
  attributes.finish();
  const service = { ...settings, resources: readTree(element, label, context) };
  if (everywhere) refuseSingles(service, attributes);
  checkOnShutdown(service, element, context);
  return { service, everywhere, attributes };
}

/** `on_shutdown="stay"` disables the whole service, so it applies only to a guest on which the service depends. */
function checkOnShutdown(service: ServiceConfig, element: XmlElement, { problems }: ServiceContext): void {
  const all = startOrder(service);
  const guests = all.filter(({ type }) => type === 'vm');
  const independent = all.filter((one) => one.independent !== 'no').flatMap(withDescendants);
  for (const guest of guests)
    if (guest.attributes['on_shutdown'] === 'stay' && (guests.length > 1 || independent.includes(guest)))
      problems.warning(
        element,
        `on_shutdown="stay" has no effect on ${guest.id}, which ${guests.length > 1 ? 'shares its service with another guest' : 'is in an independent subtree'}`,
        'move the guest to its own service',
      );
}

/** Rejects resources that can be active on only one node in a service that runs on every node. */
function refuseSingles(service: ServiceConfig, attributes: Attributes): void {
  const single = startOrder(service).find(
    ({ type, attributes: own }) => type === 'drbd' && parseFlag(own['shared'] ?? 'no') !== true,
  );
  if (single !== undefined)
    attributes.error(
      'instances',
      `${single.id} can be Primary on only one node at a time`,
      'set shared="yes" on it if it holds a cluster file system',
    );
  const guest = startOrder(service).find(({ type }) => type === 'vm');
  if (guest === undefined) return;
  const message = `${guest.id} would run on every node concurrently, using the same disk`;
  const remedy = `move it to its own service, with depend="${service.id}" if it needs the other resources on its node`;
  attributes.error('instances', message, `a guest can run on only one node; ${remedy}`);
}

function readTree(
  element: XmlElement,
  label: string,
  { resources, problems }: ServiceContext,
): readonly ResourceConfig[] {
  const actions = element.children.filter(isAction);
  readActions(actions, 'service', label, problems);
  for (const child of actions) {
    problems.warning(child, `${label}: <action> is ignored: it belongs inside a resource`);
  }
  if (element.children.length === 0)
    problems.warning(element, `${label} contains no resources and has no effect`);
  const own = Object.fromEntries([...element.attributes.values()].map(({ name, value }) => [name, value]));
  return resources.use(element.children, label, [{ type: 'service', attributes: own }]);
}

/** Reads a standalone guest as a single resource, which receives all attributes that are not service attributes. */
function readGuest(element: XmlElement, attributes: Attributes, context: ServiceContext): ResourceConfig {
  const left = [...element.attributes].filter(([name]) => name === 'name' || !attributes.knows(name));
  const { guestAgent } = context;
  attributes.accept(...(guestAgent?.attributes.map((spec) => spec.name) ?? []));
  attributes.accept(...Object.keys(META_ATTRIBUTES));
  const open = guestAgent?.openAttributes === true;
  if (!open) attributes.finish();
  // Drop unknown attributes, which have already been reported.
  const guest = new Map(left.filter(([name]) => open || attributes.knows(name)));
  const [resource] = context.resources.use([{ ...element, attributes: guest }], attributes.label, []);
  const name = element.attributes.get('name')?.value ?? '';
  return resource ?? { ...RESOURCE_DEFAULTS, type: 'vm', name, id: `vm:${name}` };
}

function readDomain(
  attributes: Attributes,
  domains: ReadonlyMap<string, DomainEntry>,
): DomainEntry | undefined {
  const name = attributes.text('domain');
  const entry = name === undefined ? undefined : domains.get(name.toLowerCase());
  if (name !== undefined && entry === undefined) {
    const names = [...domains.values()].map(({ domain }) => domain.name);
    attributes.error('domain', `unknown failoverdomain "${name}"`, suggestion(name, names));
  }
  return entry;
}

function readNodes(
  attributes: Attributes,
  nodes: ServiceContext['nodes'],
  domain: FailoverDomain | undefined,
): ServiceConfig['nodes'] {
  const names = splitWords(attributes.text('nodes'));
  if (names.length === 0 || nodes === undefined) return undefined;
  const known = nodes.map(({ name }) => name);
  const unknown = names.find((name) => !known.some((one) => isSameNode(one, name)));
  const listed = nodes.filter((node) => names.some((name) => isSameNode(node.name, name)));
  if (unknown !== undefined)
    attributes.error('nodes', `unknown node "${unknown}"`, suggestion(unknown, known));
  else if (domain?.restricted && !listed.some(({ id }) => domain.members.some(({ node }) => node === id)))
    attributes.error('nodes', `none of these nodes is in the restricted failoverdomain "${domain.name}"`);
  return listed.map(({ name }) => name);
}

/** rgmanager accepted "yes" or any positive number. */
function readExclusive(attributes: Attributes): ServiceConfig['exclusive'] {
  const value = attributes.text('exclusive')?.toLowerCase();
  if (value === undefined) return 0;
  const flag = parseFlag(value);
  if (flag !== undefined) {
    if (value !== 'yes') warnAboutOldFlag(attributes, 'exclusive');
    return flag ? 1 : 0;
  }
  if (!isWhole(value) || Number(value) < 0 || Number(value) > HIGHEST_EXCLUSIVE) {
    attributes.wrong(
      'exclusive',
      `exclusive must be yes, no or a number, not "${value}"`,
      'with 2, the service prefers an empty node',
    );
    return 0;
  }
  return Number(value) === 2 ? 2 : Number(value) > 0 ? 1 : 0;
}

function readGroup(attributes: Attributes, name: string): string | undefined {
  return attributes.text(name) === undefined ? undefined : attributes.name(name);
}

/**
 * Decides how to interpret settings whose value or absence means different things in rgmanager and Picket. A
 * cluster.conf keeps its rgmanager semantics. It is recognized by having no `<heartbeat>` and no other Picket-specific
 * settings.
 */

import { attributePlace, type XmlElement } from '#src/config/xml/element.ts';
import { READ_AS } from '../grammar/services.ts';
import type { DomainEntry } from '../services/domains.ts';
import type { ServiceEntry } from '../services/services.ts';
import type { Place, Problems } from './problems.ts';

export interface Reading {
  readonly as: (typeof READ_AS)[number];
  /** Whether the file selects the semantics explicitly with `read_as`. */
  readonly certain: boolean;
}

export function readingOf(cluster: XmlElement): Reading {
  const rms = cluster.children.filter(({ name }) => name === 'rm');
  const configured = rms.map((rm) => rm.attributes.get('read_as')?.value.trim().toLowerCase());
  for (const as of READ_AS) if (configured.includes(as)) return { as, certain: true };
  // The result is not certain, because a cluster.conf also gains Picket-specific settings when it is converted. That
  // must not change the meaning of the other settings without a warning.
  const own = cluster.children.some(isOwn) || rms.some(hasOwn);
  return { as: own ? 'picket' : 'rgmanager', certain: false };
}

/**
 * Elements and attributes that no cluster.conf has. `<alert>` and `<backup>` are omitted, so that the commands
 * that add them do not change the meaning of a file.
 */
const OWN_ELEMENTS: ReadonlySet<string> = new Set([
  'heartbeat',
  'witness',
  'watchdog',
  'bmc_timer',
  'notify',
  'health',
]);
const OWN_ATTRIBUTES = [
  ...['auto_failback', 'failback_delay', 'max_parallel', 'instances', 'needs', 'weight'],
  ...['keep_apart', 'keep_together', 'yields_to'],
];

function isOwn({ name }: XmlElement): boolean {
  return OWN_ELEMENTS.has(name);
}

function hasOwn(rm: XmlElement): boolean {
  const domains = rm.children.filter(({ name }) => name === 'failoverdomains');
  const elements = [rm, ...rm.children, ...domains.flatMap(({ children }) => children)];
  return elements.some((each) => isOwn(each) || OWN_ATTRIBUTES.some((name) => each.attributes.has(name)));
}

/**
 * Translates services to Picket's semantics. The priorities are inverted, because rgmanager started services without a
 * priority first, followed by priority 1, 2 and so on.
 */
export function asRead(entries: readonly ServiceEntry[], reading: Reading): readonly ServiceEntry[] {
  if (reading.as === 'picket') return entries;
  const last = Math.max(0, ...entries.map(({ service }) => service.priority));
  return entries.map((entry) => {
    const { service, attributes } = entry;
    const { depend, exclusive } = service;
    return {
      ...entry,
      service: {
        ...service,
        priority: last - service.priority,
        exclusive: exclusive === 0 ? 0 : 1,
        dependMode: depend.length > 0 && omitsDependMode(attributes) ? 'soft' : service.dependMode,
      },
    };
  });
}

/** Whether the service omits depend_mode. An explicit value keeps its meaning. */
function omitsDependMode(attributes: ServiceEntry['attributes']): boolean {
  return attributes.text('depend_mode') === undefined;
}

interface Difference {
  readonly place: Place;
  readonly label: string;
  /** The start of a sentence that is completed by `rgmanager` or `picket`. */
  readonly begin: string;
  readonly rgmanager: string;
  readonly picket: string;
  /** A hint for a setting that resolves the ambiguity for this element only. */
  readonly own?: string;
}

/** Warns, once per kind, about ambiguous settings that rgmanager and Picket interpret differently. */
export function reportReading(
  { as, certain }: Reading,
  read: { readonly domains: readonly DomainEntry[]; readonly services: readonly ServiceEntry[] },
  rm: XmlElement,
  problems: Problems,
): void {
  if (certain) return;
  const found = [
    rm.attributes.has('auto_failback') ? undefined : failback(read.domains, read.services),
    priority(read.services),
    exclusive(read.services),
    depend(read.services),
  ];
  for (const difference of found) {
    if (difference === undefined) continue;
    const { place, label, begin, rgmanager, picket, own } = difference;
    const message =
      as === 'picket'
        ? `${label}: ${begin} ${picket}; in rgmanager, ${begin} ${rgmanager}`
        : `${label}: ${begin} ${rgmanager}, as in rgmanager; in a file with <heartbeat>, ${begin} ${picket}`;
    const all = 'set <rm read_as="picket"> or read_as="rgmanager" to choose for the whole file';
    problems.warning(place, message, own === undefined ? all : `${own}; ${all}`);
  }
}

/** Finds a domain in which services could fail back to a preferred node. */
function failback(
  domains: readonly DomainEntry[],
  services: readonly ServiceEntry[],
): Difference | undefined {
  const used = new Set(services.map(({ service }) => service.domain));
  const open = domains.find(({ domain, autoFailback }) => {
    const ranks = new Set(domain.members.map(({ priority }) => priority));
    const better = domain.ordered ? ranks.size > 1 : !domain.restricted && domain.members.length > 0;
    return autoFailback === undefined && better && used.has(domain.name);
  });
  return (
    open && {
      place: open.element,
      label: `failoverdomain "${open.domain.name}"`,
      begin: 'services',
      rgmanager: 'move back when a preferred node returns',
      picket: 'stay in place when a preferred node returns',
      own: 'set nofailback="0" to move them back, or "1" to keep them in place',
    }
  );
}

function priority(services: readonly ServiceEntry[]): Difference | undefined {
  if (new Set(services.map(({ service }) => service.priority)).size < 2) return undefined;
  return ofService(
    services.find(({ attributes }) => attributes.text('priority') !== undefined),
    'priority',
    { begin: 'the', rgmanager: 'lowest number starts first', picket: 'highest number starts first' },
  );
}

function exclusive(services: readonly ServiceEntry[]): Difference | undefined {
  return ofService(
    services.find(({ attributes }) => attributes.text('exclusive') === '2'),
    'exclusive',
    {
      begin: '2 means that the service',
      rgmanager: 'runs alone on its node',
      picket: 'prefers an empty node',
    },
  );
}

/** rgmanager had no `instances="all"`, so a dependency on such a service was written for Picket. */
function depend(services: readonly ServiceEntry[]): Difference | undefined {
  const shared = new Set(services.filter(({ everywhere }) => everywhere).map(({ service }) => service.id));
  return ofService(
    services.find(
      ({ service, attributes }) =>
        service.depend.some((id) => !shared.has(id)) && omitsDependMode(attributes),
    ),
    'depend',
    {
      begin: 'dependencies',
      rgmanager: 'may run on any node',
      picket: 'must run on the same node',
      own: 'set depend_mode="soft" to allow any node',
    },
  );
}

function ofService(
  entry: ServiceEntry | undefined,
  attribute: string,
  meanings: Omit<Difference, 'place' | 'label'>,
): Difference | undefined {
  if (entry === undefined) return undefined;
  const { element, label } = entry.attributes;
  return { place: attributePlace(element, attribute), label: `${label}: ${attribute}`, ...meanings };
}

/** `<notify>`: programs and URLs that receive events. */
import { didYouMean } from '#src/base/suggest.ts';
import { EVENT_ALIASES, EVENT_NAMES } from '#src/conditions/events/catalog.ts';
import type { XmlElement } from '#src/config/xml/element.ts';
import { NOTIFY } from './grammar/notify.ts';
import type { NotifyConfig } from './model.ts';
import { type Attributes, readAttributes } from './reading/attributes.ts';
import type { Problems } from './reading/problems.ts';

const TIMEOUT = 10_000;
/** The syntax of an event name or pattern: `node.lost`, `fence.*`, `*`. */
const PATTERN = /^(?:\*|[a-z-]+(?:\.[a-z-]+)?|[a-z-]+\.\*)$/;
/** All names and patterns that select an event. */
const SELECTORS = ['*', ...new Set(EVENT_NAMES.map((name) => name.replace(/\..*/, '.*'))), ...EVENT_NAMES];
const EXAMPLES = 'e.g. node.*, fence.*, service.failed, quorum.lost; see docs/events.md for the full list';

export function readNotify(elements: readonly XmlElement[], problems: Problems): readonly NotifyConfig[] {
  return elements.flatMap((element): readonly NotifyConfig[] => {
    const attributes = readAttributes(element, '<notify>', problems, NOTIFY);
    const target = readTarget(attributes);
    const events = readEvents(attributes);
    const timeout = attributes.duration('timeout', TIMEOUT);
    attributes.finishLeaf();
    return target === undefined ? [] : [{ ...target, events, timeout }];
  });
}

function readEvents(attributes: Attributes): readonly string[] {
  const given = attributes.required('events')?.split(/[\s,]+/) ?? [];
  const events = given.map((event) => EVENT_ALIASES.get(event) ?? event);
  const wrong = events.find((event) => !PATTERN.test(event));
  if (wrong !== undefined) {
    attributes.error(
      'events',
      `"${wrong}" is not a valid event name`,
      didYouMean(wrong, SELECTORS) ?? EXAMPLES,
    );
    return events;
  }
  // This is only a warning, because clusters already run with such files, and a later version may add events.
  for (const event of new Set(events)) {
    if (SELECTORS.includes(event)) continue;
    const message = `unknown event "${event}" never triggers a notification`;
    attributes.warning('events', message, hintFor(event));
  }
  return events;
}

function hintFor(event: string): string {
  if (SELECTORS.includes(`${event}.*`)) return `did you mean "${event}.*"?`;
  const [about = ''] = event.split('.');
  const alike = EVENT_NAMES.filter((name) => name.startsWith(`${about}.`));
  const all = alike.length === 0 ? EXAMPLES : `available: ${alike.join(', ')}`;
  return didYouMean(event, SELECTORS) ?? all;
}

function readTarget(attributes: Attributes): Pick<NotifyConfig, 'kind' | 'target'> | undefined {
  const program = attributes.path('program');
  const url = attributes.text('url');

  if (program !== undefined && url !== undefined) {
    attributes.error('url', 'program and url cannot both be set', 'use two <notify> entries');
    return undefined;
  }
  if (program !== undefined) return { kind: 'program', target: program };
  if (url !== undefined)
    return readUrl(attributes, 'url') === undefined ? undefined : { kind: 'url', target: url };
  attributes.error(
    'program',
    'either program or url is required',
    'add program="/PATH" or url="https://..."',
  );
  return undefined;
}

/** The messages do not quote the URL, which is a secret. */
export function readUrl(attributes: Attributes, name: string): string | undefined {
  const url = attributes.text(name) ?? '';
  const parsed = URL.parse(url);
  if (parsed === null || !/^https?:$/.test(parsed.protocol)) {
    attributes.error(name, `${name} must start with http:// or https:// and include a host`);
    return undefined;
  }
  if (parsed.username !== '' || parsed.password !== '') {
    attributes.error(
      name,
      `credentials in ${name} are not supported`,
      'use a program that calls curl --netrc instead',
    );
    return undefined;
  }
  return url;
}

/** Omits the path of a URL, which often contains a secret token. */
export function shownUrl(url: string): string {
  return `${new URL(url).origin}/...`;
}

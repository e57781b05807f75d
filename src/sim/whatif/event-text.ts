/** Parses events such as `power off node2 at 10s`. Errors give the position and the expected input. */
import { durationHelp, parseDuration } from '#src/base/duration.ts';
import type { Millis } from '#src/base/ports.ts';
import { didYouMean } from '#src/base/suggest.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import type { PlannedEvent } from './event.ts';
import { FORMS, type Form, type Found, type Slot } from './event-forms.ts';

/** An event that cannot be parsed. The message is shown to the user. */
export class WrongEvent extends Error {
  override readonly name = 'WrongEvent';
}

/** The valid names for each placeholder, and their values. */
type Names = Readonly<Record<Slot, ReadonlyMap<string, Found>>>;

/** Latest time of an event. */
export const LATEST: Millis = 24 * 3_600_000;
/** The maximum number of names listed in an error. */
const MAX_NAMES = 12;

const SLOTS: Readonly<Record<Slot, readonly [one: string, none: string]>> = {
  NODE: ['a node', 'a node'],
  LINK: ['a link', 'a link'],
  SERVICE: ['a service', 'a service (none is configured)'],
  GUEST: ['a guest or service', 'a guest (none is configured)'],
  DEVICE: ['a fence device', 'a fence device (none is configured)'],
  TARGET: ['a ping target', 'a ping target (none is configured)'],
  CHECK: ['a health check', 'a health check (none is configured)'],
};

/** Parses events and sorts them by time. An event without a time uses that of the previous one. Throws WrongEvent. */
export function readEvents(texts: readonly string[], config: ClusterConfig): readonly PlannedEvent[] {
  const names = namesOf(config);
  let last: Millis = 0;
  const events = texts.map((text) => {
    const event = readEvent(text, names, last);
    last = event.at;
    return event;
  });
  return events.toSorted((a, b) => a.at - b.at);
}

function namesOf({ nodes, heartbeat, services, health }: ClusterConfig): Names {
  const devices = nodes.flatMap(({ fence }) => fence.flatMap((method) => method.devices));
  const served = new Map<string, Found>();
  const short = new Map<string, string[]>();
  for (const { id, instanceOf } of services) {
    served.set(id, { service: id });
    // The configured name refers to all instances.
    const named = instanceOf ?? id;
    served.set(named, { service: named });
    const name = named.slice(named.indexOf(':') + 1);
    short.getOrInsert(name, []).push(named);
  }
  // A short name that two types share means the service, as in all commands.
  for (const [name, [first = '']] of short) if (!served.has(name)) served.set(name, { service: first });
  return {
    NODE: new Map(nodes.map(({ id, name }) => [name, { node: id }])),
    LINK: new Map(heartbeat.links.map((name, link) => [name, { link }])),
    SERVICE: served,
    GUEST: served,
    DEVICE: new Map(devices.map(({ name }) => [name, { device: name }])),
    TARGET: new Map(heartbeat.ping.map((target) => [target, { target }])),
    CHECK: new Map(health.map(({ name }) => [name, { check: name }])),
  };
}

/** The result of matching one form against the input. */
interface Match {
  readonly form: Form;
  readonly found: Found;
  /** The index of the first unmatched character. */
  readonly end: number;
  /** The token expected at `end`, or undefined if the form is complete. */
  readonly wants: string | undefined;
}

function readEvent(given: string, names: Names, last: Millis): PlannedEvent {
  const text = given.trim().replaceAll(/\s+/g, ' ');
  if (text === '') throw new WrongEvent('empty event (example: power off NODE at 10s)');
  const matches = FORMS.map((form) => read(form, text, names));
  const complete = matches.filter(({ wants }) => wants === undefined);
  for (const { form, found, end } of complete.toSorted((a, b) => b.end - a.end)) {
    const rest = text.slice(end).trim();
    if (rest === '') return { at: last, text, what: form.make(found) };
    const time = /^(?:at|after) (.*)$/i.exec(rest)?.[1];
    if (time !== undefined)
      return { at: timeOf(time, text), text: text.slice(0, end).trim(), what: form.make(found) };
  }
  throw new WrongEvent(syntaxError(text, matches, names));
}

function timeOf(time: string, text: string): Millis {
  const at = parseDuration(time, 'plain');
  if (at === undefined)
    throw new WrongEvent(`invalid time "${time}" in "${text}": ${durationHelp(time, 'plain')}`);
  if (at > LATEST) throw new WrongEvent(`"${text}": the time must be at most 24h after the start`);
  return at;
}

function read(form: Form, text: string, names: Names): Match {
  let at = 0;
  let found: Found = {};
  for (const word of form.syntax.split(' ')) {
    const isSlot = word in SLOTS;
    const taken = isSlot ? longest(text, at, names[word as Slot].keys()) : longest(text, at, [word]);
    if (taken === undefined) return { form, found, end: at, wants: word };
    if (isSlot) found = { ...found, ...names[word as Slot].get(taken) };
    at += taken.length;
    if (text[at] === ' ') at += 1;
  }
  return { form, found, end: at, wants: undefined };
}

/** Returns the longest candidate that matches whole words at `at`. Matching is case-insensitive, as for node names. */
function longest(text: string, at: number, candidates: Iterable<string>): string | undefined {
  let best: string | undefined;
  for (const word of candidates) {
    const end = at + word.length;
    if (end < text.length && text[end] !== ' ') continue;
    if (text.slice(at, end).toLowerCase() !== word.toLowerCase()) continue;
    const isExact = text.startsWith(word, at);
    if (best === undefined || word.length > best.length || (isExact && word.length === best.length))
      best = word;
  }
  return best;
}

/** Describes where parsing failed and what was expected. */
function syntaxError(text: string, matches: readonly Match[], names: Names): string {
  const end = Math.max(...matches.map((match) => match.end));
  const wants = new Set(matches.filter((match) => match.end === end).map((match) => match.wants));
  const rest = text.slice(end);
  const candidates = [...wants].flatMap((want) => {
    if (want === undefined) return ['at'];
    return want in SLOTS ? [...names[want as Slot].keys()] : [want];
  });
  const near = didYouMean(rest.split(' ')[0] ?? '', new Set(candidates));
  if (end === 0) {
    const meant = near === undefined ? '' : `; ${near}`;
    return `unknown event "${text}"${meant} (list all events with picket simulate --events)`;
  }
  const place = `"${text}": ${rest === '' ? 'unexpected end' : 'syntax error'} after "${text.slice(0, end).trim()}"`;
  if (near !== undefined) return `${place}; ${near}`;
  const all = [...wants].map((want) => (want === undefined ? 'at TIME' : describeExpected(want, names)));
  return `${place}; expected: ${[...new Set(all)].join(', ')}`;
}

function describeExpected(want: string, names: Names): string {
  if (!(want in SLOTS)) return want;
  const [one, none] = SLOTS[want as Slot];
  const known = [...names[want as Slot].keys()].filter((name) => !name.includes(':') || want === 'TARGET');
  if (known.length === 0) return none;
  return `${one} (${known.slice(0, MAX_NAMES).join(', ')}${known.length > MAX_NAMES ? ', ...' : ''})`;
}

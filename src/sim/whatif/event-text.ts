/** Reads events as people type them: `power off node2 at 10s`. Wrong text is answered with the place and what would fit there. */
import { durationHelp, parseDuration } from '#src/config/duration.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { didYouMean } from '#src/config/suggest.ts';
import type { Millis } from '#src/host/ports.ts';
import type { PlannedEvent } from './event.ts';
import { FORMS, type Form, type Found, type Slot } from './event-forms.ts';

/** An event that nobody understands; the message is for the person who typed it. */
export class WrongEvent extends Error {
  override readonly name = 'WrongEvent';
}

/** Names that stand in the place of a slot, each with what it means. */
type Names = Readonly<Record<Slot, ReadonlyMap<string, Found>>>;

/** Latest time of an event. */
export const LATEST: Millis = 24 * 3_600_000;
/** Names that an error spells out. */
const MOST_NAMES = 12;

const SLOTS: Readonly<Record<Slot, readonly [one: string, none: string]>> = {
  NODE: ['a node', 'a node'],
  LINK: ['a link', 'a link'],
  SERVICE: ['a service', 'a service, but this file has none'],
  GUEST: ['a guest or service', 'a guest, but this file has none'],
  DEVICE: ['a fence device', 'a fence device, but this file has none'],
  TARGET: ['a ping target', 'a ping target, but this file has none'],
  CHECK: ['a health check', 'a health check, but this file has none'],
};

/** The events in the order of time; one without a time happens at that of the one before. Throws WrongEvent. */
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
    // All instances together have the name that the file gives them.
    const named = instanceOf ?? id;
    served.set(named, { service: named });
    const name = named.slice(named.indexOf(':') + 1);
    short.set(name, [...(short.get(name) ?? []), named]);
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

/** How far one form reads a text. */
interface Reading {
  readonly form: Form;
  readonly found: Found;
  /** Place of the first character that it does not read. */
  readonly end: number;
  /** What would have to stand there; undefined when the form is complete. */
  readonly wants: string | undefined;
}

function readEvent(given: string, names: Names, last: Millis): PlannedEvent {
  const text = given.trim().replaceAll(/\s+/g, ' ');
  if (text === '') throw new WrongEvent('an event without words; such as: power off NODE at 10s');
  const readings = FORMS.map((form) => read(form, text, names));
  const complete = readings.filter(({ wants }) => wants === undefined);
  for (const { form, found, end } of complete.toSorted((a, b) => b.end - a.end)) {
    const rest = text.slice(end).trim();
    if (rest === '') return { at: last, text, what: form.make(found) };
    const time = /^(?:at|after) (.*)$/i.exec(rest)?.[1];
    if (time !== undefined)
      return { at: timeOf(time, text), text: text.slice(0, end).trim(), what: form.make(found) };
  }
  throw new WrongEvent(refusal(text, readings, names));
}

function timeOf(time: string, text: string): Millis {
  const at = parseDuration(time, 'plain');
  if (at === undefined)
    throw new WrongEvent(`"${text}": "${time}" is no time: ${durationHelp(time, 'plain')}`);
  if (at > LATEST) throw new WrongEvent(`"${text}": at most 24h after the beginning`);
  return at;
}

function read(form: Form, text: string, names: Names): Reading {
  let at = 0;
  let found: Found = {};
  for (const word of form.words.split(' ')) {
    const isSlot = word in SLOTS;
    const taken = isSlot ? longest(text, at, names[word as Slot].keys()) : longest(text, at, [word]);
    if (taken === undefined) return { form, found, end: at, wants: word };
    if (isSlot) found = { ...found, ...names[word as Slot].get(taken) };
    at += taken.length;
    if (text[at] === ' ') at += 1;
  }
  return { form, found, end: at, wants: undefined };
}

/** The longest of the words that stands there as a whole; names of nodes may be typed in any case, as everywhere. */
function longest(text: string, at: number, words: Iterable<string>): string | undefined {
  let best: string | undefined;
  for (const word of words) {
    const end = at + word.length;
    if (end < text.length && text[end] !== ' ') continue;
    if (text.slice(at, end).toLowerCase() !== word.toLowerCase()) continue;
    const isExact = text.startsWith(word, at);
    if (best === undefined || word.length > best.length || (isExact && word.length === best.length))
      best = word;
  }
  return best;
}

/** Where the text stops being understood, and what would fit there. */
function refusal(text: string, readings: readonly Reading[], names: Names): string {
  const end = Math.max(...readings.map((reading) => reading.end));
  const wants = new Set(readings.filter((reading) => reading.end === end).map((reading) => reading.wants));
  const rest = text.slice(end);
  const words = [...wants].flatMap((want) => {
    if (want === undefined) return ['at'];
    return want in SLOTS ? [...names[want as Slot].keys()] : [want];
  });
  const near = didYouMean(rest.split(' ')[0] ?? '', new Set(words));
  if (end === 0) {
    const meant = near === undefined ? '' : `; ${near}`;
    return `"${text}" is no event that can be played${meant} (all of them: picket simulate --events)`;
  }
  const place = `"${text}": not understood after "${text.slice(0, end).trim()}"${rest === '' ? ', where it ends' : ''}`;
  if (near !== undefined) return `${place}; ${near}`;
  const all = [...wants].map((want) => (want === undefined ? 'at TIME' : fits(want, names)));
  return `${place}; there fits: ${[...new Set(all)].join(', ')}`;
}

function fits(want: string, names: Names): string {
  if (!(want in SLOTS)) return want;
  const [one, none] = SLOTS[want as Slot];
  const known = [...names[want as Slot].keys()].filter((name) => !name.includes(':') || want === 'TARGET');
  if (known.length === 0) return none;
  return `${one} (${known.slice(0, MOST_NAMES).join(', ')}${known.length > MOST_NAMES ? ', ...' : ''})`;
}

/** The syntax of values in scenario lines: nodes and links by name, durations as in cluster.xml, and percentages. */
import { formatDuration, parseDuration } from '#src/base/duration.ts';
import type { Millis } from '#src/base/ports.ts';
import { type Codec, type Cursor, expected, LineSyntaxError, type Names } from './forms.ts';

export const node: Codec<number> = {
  usage: 'NODE',
  read(cursor, names) {
    const name = take(cursor, 'a node name');
    const found = names.nodes.find((one) => one.name === name);
    if (found === undefined) throw wrong(cursor, `unknown node "${name}" (${nodeNames(names)})`);
    return found.id;
  },
  write: nameOf,
};

/** One or more node names. */
export const nodes: Codec<readonly number[]> = {
  usage: 'NODE ..',
  read(cursor, names) {
    const found = [node.read(cursor, names)];
    while (names.nodes.some(({ name }) => name === cursor.tokens[cursor.next]))
      found.push(node.read(cursor, names));
    return found;
  },
  write: (ids, names) => ids.map((id) => nameOf(id, names)).join(' '),
};

/** `node1 node2 | node3` */
export const groups: Codec<readonly (readonly number[])[]> = {
  usage: 'NODE .. | NODE ..',
  read(cursor, names) {
    const found = [nodes.read(cursor, names)];
    while (cursor.tokens[cursor.next] === '|') {
      cursor.next += 1;
      found.push(nodes.read(cursor, names));
    }
    return found;
  },
  write: (all, names) => all.map((ids) => nodes.write(ids, names)).join(' | '),
};

/** A link by its name; actions hold its index. */
export const link: Codec<number> = {
  usage: 'LINK',
  read(cursor, names) {
    const name = take(cursor, 'a link name');
    const index = names.links.indexOf(name);
    if (index < 0) throw wrong(cursor, `unknown link "${name}" (${names.links.join(', ')})`);
    return index;
  },
  write: (index, names) => names.links[index] ?? `link-${index}`,
};

/** A resource name from cluster.xml. Its existence is not checked. */
export const resource: Codec<string> = {
  usage: 'RESOURCE',
  read: (cursor) => take(cursor, 'a resource name'),
  write: (name) => name,
};

/** A service by its id; `web` is `service:web`. */
export const service: Codec<string> = {
  usage: 'SERVICE',
  read(cursor, names) {
    const given = take(cursor, 'a service name');
    const id = given.includes(':') ? given : `service:${given}`;
    if (!names.services.includes(id)) {
      throw wrong(cursor, `unknown service "${given}" (${names.services.map(shortName).join(', ')})`);
    }
    return id;
  },
  write: shortName,
};

export const duration: Codec<Millis> = {
  usage: 'TIME',
  read(cursor) {
    const text = take(cursor, 'a time');
    const ms = parseDuration(text, 'plain');
    if (ms === undefined) throw wrong(cursor, `invalid time "${text}" (examples: 500ms, 30s, 5min)`);
    return ms;
  },
  write: formatDuration,
};

/** `+5min`, `-30s`: how far a clock jumps. */
export const jump: Codec<Millis> = {
  usage: '+TIME|-TIME',
  read(cursor) {
    const text = take(cursor, '+TIME or -TIME');
    const ms = parseDuration(text.slice(1), 'plain');
    if (!/^[+-]/.test(text) || ms === undefined)
      throw wrong(cursor, `invalid clock offset "${text}" (examples: +5min, -30s)`);
    return text.startsWith('-') && ms !== 0 ? -ms : ms;
  },
  write: (ms) => `${ms < 0 ? '-' : '+'}${formatDuration(Math.abs(ms))}`,
};

/** 0 .. 1, written as a percentage. */
export const share: Codec<number> = {
  usage: 'PERCENT',
  read(cursor) {
    const text = take(cursor, 'a percentage');
    const value = /^\d+(\.\d+)?%$/.test(text) ? Number(text.slice(0, -1)) / 100 : Number.NaN;
    if (!(value >= 0 && value <= 1)) throw wrong(cursor, `"${text}" is not a percentage from 0% to 100%`);
    return value;
  },
  write: (value) => `${Number((value * 100).toPrecision(12))}%`,
};

export const count: Codec<number> = {
  usage: 'COUNT',
  read(cursor) {
    const text = take(cursor, 'a number');
    if (!/^\d+$/.test(text)) throw wrong(cursor, `"${text}" is not a number`);
    return Number(text);
  },
  write: String,
};

/** Arbitrary text, quoted if it contains spaces. */
export const text: Codec<string> = {
  usage: '"TEXT"',
  read: (cursor) => take(cursor, 'a quoted string'),
  write: (value) => `"${value}"`,
};

export function choice<T extends string>(...choices: readonly T[]): Codec<T> {
  const usage = choices.join('|');
  return {
    usage,
    read(cursor) {
      const given = take(cursor, usage);
      const found = choices.find((one) => one === given);
      if (found === undefined) throw wrong(cursor, `"${given}" is not one of ${choices.join(', ')}`);
      return found;
    },
    write: (value) => value,
  };
}

/** A boolean as one of two words. */
export function either(yes: string, no: string): Codec<boolean> {
  const codec = choice(yes, no);
  return {
    usage: codec.usage,
    read: (cursor, names) => codec.read(cursor, names) === yes,
    write: (value) => (value ? yes : no),
  };
}

/** Returns the token at the cursor and advances the cursor. */
function take(cursor: Cursor, what: string): string {
  const found = cursor.tokens[cursor.next];
  if (found === undefined) throw new LineSyntaxError(expected(what, cursor));
  cursor.next += 1;
  return found;
}

/** Creates an error for the last token and rewinds to it, because readForm compares how far each form matched. */
function wrong(cursor: Cursor, message: string): LineSyntaxError {
  cursor.next -= 1;
  return new LineSyntaxError(message);
}

function nameOf(id: number, names: Names): string {
  return names.nodes.find((one) => one.id === id)?.name ?? `node-${id}`;
}

function nodeNames(names: Names): string {
  return names.nodes.map(({ name }) => name).join(', ');
}

function shortName(id: string): string {
  return id.startsWith('service:') ? id.slice('service:'.length) : id;
}

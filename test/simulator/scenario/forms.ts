/**
 * The grammar of scenario lines. One list of pieces both prints and parses an action or check, so that all printed
 * output can be parsed again.
 */
import type { ClusterConfig } from '#src/config/model.ts';

export interface Names {
  readonly nodes: readonly { readonly id: number; readonly name: string }[];
  readonly links: readonly string[];
  /** Full ids: `service:web`. */
  readonly services: readonly string[];
}

export function namesOf({ nodes, heartbeat, services }: ClusterConfig): Names {
  return {
    nodes: nodes.map(({ id, name }) => ({ id, name })),
    links: heartbeat.links,
    services: services.map(({ id }) => id),
  };
}

/** A syntax error in a line. The message includes the expected syntax. */
export class LineSyntaxError extends Error {
  override readonly name = 'LineSyntaxError';
}

export interface Cursor {
  readonly tokens: readonly string[];
  next: number;
}

type Fields = Record<string, unknown>;

export interface Piece {
  /** Text of the piece in a usage line: `NODE`, `[on LINK]`. */
  readonly usage: string;
  /** Parses the piece and sets its fields. Throws LineSyntaxError. */
  read(cursor: Cursor, into: Fields, names: Names): void;
  /** Prints the piece, or returns undefined if the action or check lacks its field. */
  write(from: Fields, names: Names): string | undefined;
}

interface Form {
  readonly kind: string;
  readonly pieces: readonly Piece[];
}

export type FormTable<Kind extends string> = Readonly<Record<Kind, readonly Piece[]>>;

export function formsOf(table: FormTable<string>): readonly Form[] {
  return Object.entries(table).map(([kind, pieces]) => ({ kind, pieces }));
}

/** A value that is written as one word or a few. */
export interface Codec<T> {
  readonly usage: string;
  read(cursor: Cursor, names: Names): T;
  write(value: T, names: Names): string;
}

export function keyword(text: string): Piece {
  return {
    usage: text,
    read(cursor) {
      for (const one of text.split(' ')) {
        if (cursor.tokens[cursor.next] !== one) throw new LineSyntaxError(expected(`"${one}"`, cursor));
        cursor.next += 1;
      }
    },
    write: () => text,
  };
}

export function field<T>(name: string, codec: Codec<T>): Piece {
  return {
    usage: codec.usage,
    read(cursor, into, names) {
      into[name] = codec.read(cursor, names);
    },
    write: (from, names) => (from[name] === undefined ? undefined : codec.write(from[name] as T, names)),
  };
}

/** An optional group. Its first piece is a keyword that indicates whether the group is present. */
export function optional(...pieces: readonly Piece[]): Piece {
  return {
    usage: `[${pieces.map(({ usage }) => usage).join(' ')}]`,
    read(cursor, into, names) {
      if (cursor.tokens[cursor.next] !== pieces[0]?.usage) return;
      for (const piece of pieces) piece.read(cursor, into, names);
    },
    write(from, names) {
      const tokens = pieces.map((piece) => piece.write(from, names));
      return tokens.includes(undefined) ? undefined : tokens.join(' ');
    },
  };
}

/** A word that is written for one value of a boolean field, and left out for the other. */
export function mark(name: string, text: string, when: boolean): Piece {
  return {
    usage: `[${text}]`,
    read(cursor, into) {
      const there = cursor.tokens[cursor.next] === text;
      if (there) cursor.next += 1;
      into[name] = there ? when : !when;
    },
    write: (from) => (from[name] === when ? text : undefined),
  };
}

export function usageOf(form: Form): string {
  return form.pieces.map(({ usage }) => usage).join(' ');
}

/** Parses a line with the matching form. Throws LineSyntaxError with the syntax of the closest forms. */
export function readForm<T>(forms: readonly Form[], tokens: readonly string[], names: Names): T {
  let furthest = 0;
  let wrong: readonly string[] = [];
  for (const form of forms) {
    const cursor: Cursor = { tokens, next: 0 };
    const fields: Fields = { kind: form.kind };
    try {
      for (const piece of form.pieces) piece.read(cursor, fields, names);
      if (cursor.next < tokens.length) throw new LineSyntaxError(`unexpected "${rest(cursor)}" at the end`);
      return fields as T;
    } catch (error) {
      if (!(error instanceof LineSyntaxError)) throw error;
      const message = `${error.message}; usage: ${usageOf(form)}`;
      if (cursor.next > furthest) wrong = [message];
      else if (cursor.next === furthest && furthest > 0) wrong = [...wrong, message];
      furthest = Math.max(furthest, cursor.next);
    }
  }
  if (furthest > 0) throw new LineSyntaxError(wrong.join('; or '));
  const heads = [...new Set(forms.map(({ pieces }) => pieces[0]?.usage))].sort();
  throw new LineSyntaxError(`unknown keyword "${tokens[0] ?? ''}"; expected one of: ${heads.join(', ')}`);
}

export function writeForm(forms: readonly Form[], thing: { readonly kind: string }, names: Names): string {
  const form = forms.find(({ kind }) => kind === thing.kind);
  if (form === undefined) throw new Error(`no syntax is defined for ${thing.kind}`);
  const tokens = form.pieces.map((piece) => piece.write(thing as unknown as Fields, names));
  return tokens.filter((one) => one !== undefined && one !== '').join(' ');
}

/** Splits a line into tokens. Text in double quotes is one token. */
export function tokenize(line: string): readonly string[] {
  return [...line.matchAll(/"([^"]*)"|\S+/g)].map((match) => match[1] ?? match[0]);
}

export function expected(what: string, cursor: Cursor): string {
  const found = cursor.tokens[cursor.next];
  return `expected ${what}${found === undefined ? ' at the end' : ` before "${rest(cursor)}"`}`;
}

function rest({ tokens, next }: Cursor): string {
  return tokens.slice(next).join(' ');
}

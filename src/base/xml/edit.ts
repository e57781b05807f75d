/** Edits the text of a cluster.xml while preserving its comments, order and formatting. */
import { type ElementPlace, elementPlaces } from './places.ts';
import { apply, type Edit, versionEdit } from './version.ts';

export interface EditedText {
  readonly text: string;
  /** The changes as `-` and `+` lines, each group preceded by its line number. */
  readonly diff: readonly string[];
}

/**
 * Applies the edits and increments config_version. `edits` receives the text without a byte order mark. Returns a
 * problem if `edits` does, or if there is no `<cluster config_version>`.
 */
export function editCluster(
  text: string,
  edits: (text: string, places: readonly ElementPlace[]) => readonly Edit[] | { readonly problem: string },
): EditedText | { readonly problem: string } {
  const bom = text.startsWith('\uFEFF') ? '\uFEFF' : '';
  const body = text.slice(bom.length);
  const places = elementPlaces(body);
  const version = versionEdit(body, places);
  if (version === undefined) return { problem: 'the <cluster> element has no config_version="NUMBER"' };
  const found = edits(body, places);
  if ('problem' in found) return found;
  const all = [version, ...found].toSorted((one, other) => one.at - other.at);
  return { text: bom + apply(body, all), diff: diffOf(body, all) };
}

/**
 * Adds lines to a section of `<cluster>`, such as `rm`, after the last element named in `kin` and with its indentation.
 * A missing section is created. Returns undefined if there is no `</cluster>`.
 */
export function insertion(
  text: string,
  places: readonly ElementPlace[],
  part: string,
  kin: readonly string[],
  lines: readonly string[],
): Edit | undefined {
  const eol = text.includes('\r\n') ? '\r\n' : '\n';
  const parent = places.find(({ path }) => path.length === 2 && path[1] === part);
  if (parent === undefined) {
    const cluster = places.find(({ path }) => path.length === 1);
    if (cluster === undefined || cluster.empty) return undefined;
    const indent = indentAt(text, places.find(({ path }) => path.length === 2)?.start) ?? '  ';
    const whole = [`<${part}>`, ...lines.map((line) => `${indent}${line}`), `</${part}>`];
    return atLineOf(text, cluster.end, whole.map((line) => indent + line).join(eol), eol);
  }
  const outer = indentAt(text, parent.start) ?? '';
  const siblings = places.filter(({ path }) => path.length === 3 && path[1] === part);
  const last = siblings.findLast(({ name }) => kin.includes(name)) ?? siblings.at(-1);
  const indent = indentAt(text, last?.start) ?? `${outer}  `;
  const block = lines.map((line) => indent + line).join(eol);
  if (last !== undefined) return { at: afterComments(text, last.after), remove: 0, insert: eol + block };
  if (!parent.empty) return atLineOf(text, parent.end, block, eol);
  const slash = text.lastIndexOf('/', parent.inside);
  return { at: slash, remove: parent.inside - slash, insert: `>${eol}${block}${eol}${outer}</${part}>` };
}

/** Adds lines after an element, with its indentation. */
export function insertionAfter(text: string, { start, after }: ElementPlace, lines: readonly string[]): Edit {
  const gap = gapAt(text, start);
  return { at: afterComments(text, after), remove: 0, insert: lines.map((line) => gap + line).join('') };
}

/** Adds lines before an element, with its indentation. */
export function insertionBefore(text: string, { start }: ElementPlace, lines: readonly string[]): Edit {
  const gap = gapAt(text, start);
  return { at: start, remove: 0, insert: lines.map((line) => line + gap).join('') };
}

/** The text that separates the element at `index` from a new sibling. */
function gapAt(text: string, index: number): string {
  const indent = indentAt(text, index);
  return indent === undefined ? '' : `${text.includes('\r\n') ? '\r\n' : '\n'}${indent}`;
}

/** Removes an element, along with its lines if they contain nothing else. */
export function removal(text: string, { start, after }: ElementPlace): Edit {
  const line = text.lastIndexOf('\n', start - 1) + 1;
  const end = afterComments(text, after);
  const isAlone = text.slice(line, start).trim() === '' && /^\r?\n/.test(text.slice(end));
  if (!isAlone) return { at: start, remove: after - start, insert: '' };
  return { at: line, remove: text.indexOf('\n', end) + 1 - line, insert: '' };
}

/** Returns the position after an element and any trailing comments on its line, which belong to it. */
function afterComments(text: string, index: number): number {
  return index + (/^(?:[ \t]|<!--[^\n]*?-->)*(?=\r?\n)/.exec(text.slice(index))?.[0].length ?? 0);
}

/** Inserts lines before `index`, breaking the line if other text precedes it. */
function atLineOf(text: string, index: number, block: string, eol: string): Edit {
  const line = text.lastIndexOf('\n', index - 1) + 1;
  if (text.slice(line, index).trim() === '') return { at: line, remove: 0, insert: block + eol };
  return { at: index, remove: 0, insert: eol + block + eol };
}

/** Returns the indentation before `index`, or undefined if other text precedes it on its line. */
function indentAt(text: string, index: number | undefined): string | undefined {
  if (index === undefined) return undefined;
  const before = text.slice(text.lastIndexOf('\n', index - 1) + 1, index);
  return /^[ \t]*$/.test(before) ? before : undefined;
}

/** The lines that an edit touches, before and after. */
function diffOf(text: string, edits: readonly Edit[]): readonly string[] {
  return edits.flatMap((edit) => {
    const start = text.lastIndexOf('\n', edit.at - 1) + 1;
    const ending = text.indexOf('\n', edit.at + edit.remove);
    const old = text.slice(start, ending < 0 ? text.length : ending);
    const changed = apply(old, [{ ...edit, at: edit.at - start }]);
    const before = old.split(/\r?\n/);
    const after = changed.split(/\r?\n/);
    // Skip unchanged lines at both ends.
    let head = 0;
    while (head < before.length && head < after.length && before[head] === after[head]) head += 1;
    let tail = 0;
    while (
      tail < before.length - head &&
      tail < after.length - head &&
      before.at(-1 - tail) === after.at(-1 - tail)
    )
      tail += 1;
    const line = text.slice(0, start).split('\n').length + head;
    return [
      `line ${line}:`,
      ...before.slice(head, before.length - tail).map((each) => `-${each}`),
      ...after.slice(head, after.length - tail).map((each) => `+${each}`),
    ];
  });
}

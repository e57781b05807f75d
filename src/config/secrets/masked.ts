/**
 * Puts the secrets back into a text that was shown with `***` in their place, from the version that is in force: what
 * `picket config show` prints can be edited and pushed. A value goes to the element that had it, also where that was
 * moved or renamed; where that can't be told there is an error, since a wrong password disarms fencing. Pure.
 */

import type { ConfigProblem } from '#src/config/model.ts';
import { createProblems } from '#src/config/problems.ts';
import { createLocator } from '#src/config/xml/positions.ts';
import { type RawValue, type ScannedText, type StartTag, scanStartTags } from '#src/config/xml/start-tags.ts';
import { type Part, replaceParts } from './secret-parts.ts';
import { MASK, maskComment, partsOfAttribute } from './secrets.ts';

export interface Unmasked {
  /** The text with every secret that was found. */
  readonly text: string;
  /** Whether the given text had masked values. */
  readonly masked: boolean;
  /** An error for each value that is still masked. */
  readonly problems: readonly ConfigProblem[];
  /** Moves a problem of `text` to its place in the given text. */
  readonly asGiven: (problem: ConfigProblem) => ConfigProblem;
}

type Secret = (attribute: string) => boolean;

interface Insert extends Part {
  readonly insert: string;
}

/**
 * `inForce`: the text with the values; undefined where there is none. A value that really is `***` there stays so.
 * `secret`: see secretAttributes. `file` only names the text in the problems.
 */
export function unmask(
  text: string,
  file: string,
  inForce: string | undefined,
  secret: (attribute: string) => boolean,
): Unmasked {
  if (!text.includes(MASK)) return { text, masked: false, problems: [], asGiven: (problem) => problem };
  const problems = createProblems(file);
  const locate = createLocator(text.replace(/^\uFEFF/, ''));
  const bom = text.startsWith('\uFEFF') ? 1 : 0;
  const next = scanStartTags(text);
  const before = inForce === undefined ? { tags: [], comments: [] } : scanStartTags(inForce);
  const restored = sameComments(text, next, inForce ?? '', before, secret);
  const edits = [...restored];
  const find = finder(next.tags, before.tags, secret);
  let masked = edits.length > 0;
  for (const tag of next.tags) {
    for (const value of tag.attributes) {
      const parts = hiddenParts(value, secret);
      if (parts.length === 0) continue;
      if (tag.inComment && restored.some(({ index, length }) => isWithin(value.index, index, length)))
        continue;
      masked = true;
      const found = find(tag, value.name);
      const inserts = typeof found === 'string' ? [undefined] : restoreParts(value, parts, found, secret);
      for (const one of inserts) {
        if (one !== undefined) edits.push({ ...one, index: value.index + one.index });
      }
      if (inserts.includes(undefined) && !tag.inComment) {
        const place = { at: locate(value.index - bom), path: `${tag.parents}/${tag.name}` };
        const what = `<${tag.name}>${tag.label === '' ? '' : ` "${tag.label}"`}: the value of ${value.name}`;
        const reason =
          typeof found === 'string' ? found : ', and the version in force has none at that place';
        const [why, hint] = inForce === undefined ? HIDDEN : [reason, 'write the value itself'];
        problems.error(place, `${what} is hidden (${MASK})${why}`, hint);
      }
    }
  }
  edits.sort((a, b) => a.index - b.index);
  const longer = edits.map(({ index, length, insert }) => {
    return { ...locate(index - bom), by: [...insert].length - length };
  });
  return {
    text: applied(text, edits),
    masked,
    problems: problems.list,
    asGiven: (problem) => longer.reduce(withoutEdit, problem),
  };
}

/** Moves a problem back by an edit that stands before it in its line. Edits are applied in the order of the text. */
function withoutEdit(
  problem: ConfigProblem,
  { line, column, by }: { readonly line: number; readonly column: number; readonly by: number },
): ConfigProblem {
  if (problem.line !== line || problem.column <= column) return problem;
  return { ...problem, column: Math.max(column, problem.column - by) };
}

function isWithin(index: number, start: number, length: number): boolean {
  return index >= start && index < start + length;
}

const HIDDEN = [
  ', as picket config show prints it',
  'picket config push and picket config diff put it back; for a file that is used as it is, write the value itself',
] as const;

/** Restores comments that are unchanged since they were shown, also the parts of them that are no elements. */
function sameComments(
  text: string,
  next: ScannedText,
  inForce: string,
  before: ScannedText,
  secret: (attribute: string) => boolean,
): readonly Insert[] {
  const shown = new Map(
    before.comments.map(({ start, end }) => {
      const comment = inForce.slice(start, end);
      return [maskComment(comment, secret), comment] as const;
    }),
  );
  return next.comments.flatMap(({ start, end }) => {
    const comment = text.slice(start, end);
    const insert = comment.includes(MASK) ? shown.get(comment) : undefined;
    return insert === undefined ? [] : [{ index: start, length: end - start, insert }];
  });
}

type Find = (tag: StartTag, attribute: string) => RawValue | string;

function finder(
  next: readonly StartTag[],
  before: readonly StartTag[],
  secret: (attribute: string) => boolean,
): Find {
  const withSecrets = (tags: readonly StartTag[]): readonly StartTag[] =>
    tags.filter(({ attributes }) =>
      attributes.some(({ name, raw }) => partsOfAttribute(name, raw, secret).length > 0),
    );
  const settings = remembered((tag) => settingsText(tag, secret));
  const thing = (tag: StartTag): string => JSON.stringify([tag.name, tag.label]);
  const whole = (tag: StartTag): string => `${thing(tag)} ${settings(tag)}`;
  const here = (tag: StartTag): string => `${tag.parents} ${whole(tag)}`;
  const [olds, news] = [withSecrets(before), withSecrets(next)];
  const table = (key: (tag: StartTag) => string): ((tag: StartTag) => readonly StartTag[]) => {
    const groups = Map.groupBy(olds, key);
    return (tag) => groups.get(key(tag)) ?? [];
  };
  const [asItWas, moved] = [table(here), table(whole)];
  const [changed, changedAndMoved] = [table((tag) => `${tag.parents} ${thing(tag)}`), table(thing)];
  const alike = Map.groupBy(news, here);
  // Elements that are still there as they were: they have not been renamed.
  const there = new Set(news.map(whole));
  const twins = table((tag) => `${tag.name} ${settings(tag)}`);
  const renamed = (tag: StartTag): readonly StartTag[] =>
    settings(tag) === '[]' ? [] : twins(tag).filter((old) => !there.has(whole(old)));

  return (tag, attribute) => {
    const before = asItWas(tag);
    const now = alike.get(here(tag)) ?? [];
    // Elements that differ in nothing but their secrets are matched in their order.
    const own = before.length === now.length ? before.slice(now.indexOf(tag)).slice(0, 1) : before;
    const unchanged = sole(own, attribute) ?? sole(moved(tag), attribute);
    if (unchanged !== undefined) return unchanged;
    const anywhere = tag.label === '' ? [] : changedAndMoved(tag);
    const byName = sole(changed(tag), attribute) ?? sole(anywhere, attribute);
    const bySettings = sole(renamed(tag), attribute);
    if (byName !== undefined && bySettings !== undefined && byName.raw !== bySettings.raw) {
      const other = renamed(tag)[0]?.label;
      return `, and it could be that of "${tag.label}" or that of "${other}" in the version in force`;
    }
    const several = [...changed(tag), ...anywhere].some((old) => secretOf(old, attribute) !== undefined);
    return byName ?? bySettings ?? `, and the version in force has ${several ? 'several' : 'none'} for it`;
  };
}

function remembered(work: (tag: StartTag) => string): (tag: StartTag) => string {
  const known = new Map<StartTag, string>();
  return (tag) => {
    const found = known.get(tag) ?? work(tag);
    known.set(tag, found);
    return found;
  };
}

/** The shown attributes of an element, without its name. */
function settingsText({ attributes }: StartTag, secret: (attribute: string) => boolean): string {
  const open = attributes.filter(({ name }) => name !== 'name' && name !== 'ref' && !secret(name));
  const shown = open.map(
    ({ name, raw }) => `${name}=${replaceParts(raw, partsOfAttribute(name, raw, secret), MASK)}`,
  );
  return JSON.stringify(shown.toSorted());
}

/** The value of the attribute where all tags have the same. Tags in comments count only where there are no others. */
function sole(tags: readonly StartTag[], attribute: string): RawValue | undefined {
  const live = tags.filter(({ inComment }) => !inComment);
  const [first, ...others] = (live.length > 0 ? live : tags).map((tag) => secretOf(tag, attribute));
  return others.every((value) => value?.raw === first?.raw) ? first : undefined;
}

/** Finds an attribute in either spelling (`passwd`, `password`): fence agents take both. */
function secretOf({ attributes }: StartTag, wanted: string): RawValue | undefined {
  const plain = (name: string): string =>
    name.toLowerCase().replaceAll('-', '_').replace('password', 'passwd');
  return (
    attributes.find(({ name }) => name === wanted) ??
    attributes.find(({ name }) => plain(name) === plain(wanted))
  );
}

/** `edits`: in the order of the text. */
function applied(text: string, edits: readonly Insert[]): string {
  const parts: string[] = [];
  let from = 0;
  for (const { index, length, insert } of edits) {
    parts.push(text.slice(from, index), insert);
    from = index + length;
  }
  return `${parts.join('')}${text.slice(from)}`;
}

// Puts the secrets back into one value shown with `***` in their place: all of it, or parts of a command.

function hiddenParts({ name, raw }: RawValue, secret: Secret): readonly Part[] {
  if (!raw.includes(MASK)) return [];
  return partsOfAttribute(name, raw, secret).filter((part) => textOf(raw, part) === MASK);
}

/** The old text of each masked part; undefined where that can't be told. */
function restoreParts(
  value: RawValue,
  parts: readonly Part[],
  before: RawValue,
  secret: Secret,
): readonly (Insert | undefined)[] {
  const olds = partsOfAttribute(before.name, before.raw, secret);
  const whole = olds.length === 1 && olds[0]?.length === before.raw.length;
  const used = new Set<Part>();
  return parts.map((part) => {
    const lead = leadOf(value.raw, part);
    // Take the first that is still free: two passwords after the same word keep their order.
    const same = olds.filter((old) => leadOf(before.raw, old) === lead);
    const old = whole
      ? olds[0]
      : same.length === countOf(value.raw, parts, lead) || same.length === 1
        ? same.find((one) => !used.has(one))
        : undefined;
    if (old === undefined) return undefined;
    used.add(old);
    return { ...part, insert: quoted(textOf(before.raw, old), before.quote, value.quote) };
  });
}

function textOf(raw: string, { index, length }: Part): string {
  return raw.slice(index, index + length);
}

/** The text before a secret, which tells which one it is: `--password=`, `-p `, `https://hooks.example.com/`. */
function leadOf(raw: string, { index }: Part): string {
  return /[^\s,]*\s*$/.exec(raw.slice(Math.max(0, index - 200), index))?.[0] ?? '';
}

function countOf(raw: string, parts: readonly Part[], lead: string): number {
  return parts.filter((part) => leadOf(raw, part) === lead).length;
}

function quoted(raw: string, quote: RawValue['quote'], by: RawValue['quote']): string {
  if (quote === by) return raw;
  return raw.replaceAll(by, by === '"' ? '&quot;' : '&apos;');
}

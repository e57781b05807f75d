/**
 * Restores secrets that were masked as `***` from the active version, so that the output of `picket config show` can be
 * edited and pushed. Each value returns to its original element, even if that was moved or renamed. An ambiguous match
 * is an error, because a wrong password disables fencing.
 */
import { HYPHENS, MASK, type Part, replaceParts } from '#src/base/secrets/secret-parts.ts';
import { createLocator } from '#src/base/xml/positions.ts';
import { apply } from '#src/base/xml/version.ts';
import type { ConfigProblem } from '#src/config/model.ts';
import { createProblems } from '#src/config/reading/problems.ts';
import { type RawValue, type ScannedText, type StartTag, scanStartTags } from '#src/config/xml/start-tags.ts';
import { type IsSecret, maskComment, partsOfAttribute } from './secrets.ts';

export interface Unmasked {
  /** The text with every secret that was found. */
  readonly text: string;
  /** Whether the input had masked values. */
  readonly masked: boolean;
  /** An error for each value that is still masked. */
  readonly problems: readonly ConfigProblem[];
  /** Maps the position of a problem in `text` back to the input text. */
  readonly asGiven: (problem: ConfigProblem) => ConfigProblem;
}

interface Insert extends Part {
  readonly insert: string;
}

/**
 * `activeText` is the active cluster.xml with the real values, if any. A value that is literally `***` there is kept.
 * For `secret`, see secretAttributes. `file` is used only in problem messages.
 */
export function unmask(
  text: string,
  file: string,
  activeText: string | undefined,
  secret: IsSecret,
): Unmasked {
  if (!text.includes(MASK)) return { text, masked: false, problems: [], asGiven: (problem) => problem };
  const problems = createProblems(file);
  const locate = createLocator(text.replace(/^\uFEFF/, ''));
  const bom = text.startsWith('\uFEFF') ? 1 : 0;
  const next = scanStartTags(text);
  const before = activeText === undefined ? { tags: [], comments: [] } : scanStartTags(activeText);
  const restored = sameComments(text, next, activeText ?? '', before, secret);
  const edits = [...restored];
  const find = finder(next.tags, before.tags, secret);
  let masked = edits.length > 0;
  for (const tag of next.tags) {
    for (const value of tag.attributes) {
      const parts = hiddenParts(value, secret);
      if (parts.length === 0) continue;
      if (
        tag.inComment &&
        restored.some(({ index, length }) => value.index >= index && value.index < index + length)
      )
        continue;
      masked = true;
      const found = find(tag, value.name);
      const inserts = typeof found === 'string' ? [undefined] : restoreParts(value, parts, found, secret);
      for (const one of inserts) {
        if (one === undefined) continue;
        const insert = tag.inComment ? one.insert.replaceAll('--', HYPHENS) : one.insert;
        edits.push({ ...one, insert, index: value.index + one.index });
      }
      if (inserts.includes(undefined) && !tag.inComment) {
        const place = { at: locate(value.index - bom), path: `${tag.parents}/${tag.name}` };
        const what = `<${tag.name}>${tag.label === '' ? '' : ` "${tag.label}"`}: the value of ${value.name}`;
        const reason =
          typeof found === 'string' ? found : ', and the active version has no value at that position';
        const [why, hint] = activeText === undefined ? HIDDEN : [reason, 'enter the real value'];
        problems.error(place, `${what} is masked (${MASK})${why}`, hint);
      }
    }
  }
  edits.sort((a, b) => a.index - b.index);
  const longer = edits.map(({ index, length, insert }) => {
    return { ...locate(index - bom), by: [...insert].length - length };
  });
  return {
    text: apply(
      text,
      edits.map(({ index, length, insert }) => ({ at: index, remove: length, insert })),
    ),
    masked,
    problems: problems.list,
    asGiven: (problem) => longer.reduce(withoutEdit, problem),
  };
}

/** Shifts a problem's column to undo an earlier edit on the same line. Edits must be passed in text order. */
function withoutEdit(
  problem: ConfigProblem,
  { line, column, by }: { readonly line: number; readonly column: number; readonly by: number },
): ConfigProblem {
  if (problem.line !== line || problem.column <= column) return problem;
  return { ...problem, column: Math.max(column, problem.column - by) };
}

const HIDDEN = [
  ', as in the output of picket config show',
  'picket config push and picket config diff restore it; in a file that is used directly, enter the real value',
] as const;

/** Restores comments that are unchanged since they were shown, including secrets in their free text. */
function sameComments(
  text: string,
  next: ScannedText,
  activeText: string,
  before: ScannedText,
  secret: IsSecret,
): readonly Insert[] {
  const shown = new Map(
    before.comments.map(({ start, end }) => {
      const comment = activeText.slice(start, end);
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

function finder(next: readonly StartTag[], before: readonly StartTag[], secret: IsSecret): Find {
  const withSecrets = (tags: readonly StartTag[]): readonly StartTag[] =>
    tags.filter(({ attributes }) =>
      attributes.some(({ name, raw }) => partsOfAttribute(name, raw, secret).length > 0),
    );
  const known = new Map<StartTag, string>();
  const settings = (tag: StartTag): string => known.getOrInsertComputed(tag, () => settingsText(tag, secret));
  const identity = (tag: StartTag): string => JSON.stringify([tag.name, tag.label]);
  const whole = (tag: StartTag): string => `${identity(tag)} ${settings(tag)}`;
  const here = (tag: StartTag): string => `${tag.parents} ${whole(tag)}`;
  const [olds, news] = [withSecrets(before), withSecrets(next)];
  const table = (key: (tag: StartTag) => string): ((tag: StartTag) => readonly StartTag[]) => {
    const groups = Map.groupBy(olds, key);
    return (tag) => groups.get(key(tag)) ?? [];
  };
  const [asItWas, moved] = [table(here), table(whole)];
  const [changed, changedAndMoved] = [table((tag) => `${tag.parents} ${identity(tag)}`), table(identity)];
  const alike = Map.groupBy(news, here);
  // Elements that still exist unchanged cannot have been renamed.
  const there = new Set(news.map(whole));
  const twins = table((tag) => `${tag.name} ${settings(tag)}`);
  const renamed = (tag: StartTag): readonly StartTag[] =>
    settings(tag) === '[]' ? [] : twins(tag).filter((old) => !there.has(whole(old)));

  return (tag, attribute) => {
    const before = asItWas(tag);
    const now = alike.get(here(tag)) ?? [];
    // Elements that differ only in their secrets are matched in order.
    const own = before.length === now.length ? before.slice(now.indexOf(tag)).slice(0, 1) : before;
    const unchanged = sole(own, attribute) ?? sole(moved(tag), attribute);
    if (unchanged !== undefined) return unchanged;
    const anywhere = tag.label === '' ? [] : changedAndMoved(tag);
    const byName = sole(changed(tag), attribute) ?? sole(anywhere, attribute);
    const bySettings = sole(renamed(tag), attribute);
    if (byName !== undefined && bySettings !== undefined && byName.raw !== bySettings.raw) {
      const other = renamed(tag)[0]?.label;
      return `, and it could belong to either "${tag.label}" or "${other}" in the active version`;
    }
    const several = [...changed(tag), ...anywhere].some((old) => secretOf(old, attribute) !== undefined);
    return (
      byName ?? bySettings ?? `, and the active version has ${several ? 'several values' : 'no value'} for it`
    );
  };
}

/** The visible attributes of an element, excluding its name. */
function settingsText({ attributes }: StartTag, secret: IsSecret): string {
  const open = attributes.filter(({ name }) => name !== 'name' && name !== 'ref' && !secret(name));
  const shown = open.map(
    ({ name, raw }) => `${name}=${replaceParts(raw, partsOfAttribute(name, raw, secret), MASK)}`,
  );
  return JSON.stringify(shown.toSorted());
}

/** Returns the attribute's value if all tags agree. Commented-out tags are used only if there are no others. */
function sole(tags: readonly StartTag[], attribute: string): RawValue | undefined {
  const live = tags.filter(({ inComment }) => !inComment);
  const [first, ...others] = (live.length > 0 ? live : tags).map((tag) => secretOf(tag, attribute));
  return others.every((value) => value?.raw === first?.raw) ? first : undefined;
}

/** Finds an attribute in either spelling (`passwd`, `password`), because fence agents accept both. */
function secretOf({ attributes }: StartTag, wanted: string): RawValue | undefined {
  const plain = (name: string): string =>
    name.toLowerCase().replaceAll('-', '_').replace('password', 'passwd');
  return (
    attributes.find(({ name }) => name === wanted) ??
    attributes.find(({ name }) => plain(name) === plain(wanted))
  );
}

// The functions below restore the secrets in one masked value: the whole value, or parts of a command.

function hiddenParts({ name, raw }: RawValue, secret: IsSecret): readonly Part[] {
  if (!raw.includes(MASK)) return [];
  return partsOfAttribute(name, raw, secret).filter((part) => textOf(raw, part) === MASK);
}

/** Returns the original text of each masked part, or undefined where the match is ambiguous. */
function restoreParts(
  value: RawValue,
  parts: readonly Part[],
  before: RawValue,
  secret: IsSecret,
): readonly (Insert | undefined)[] {
  const olds = partsOfAttribute(before.name, before.raw, secret);
  const whole = olds.length === 1 && olds[0]?.length === before.raw.length;
  const used = new Set<Part>();
  return parts.map((part) => {
    const lead = leadOf(value.raw, part);
    // Use the first unused match, so that two passwords with the same prefix keep their order.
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

/** The prefix that identifies a secret: `--password=`, `-p `, `https://hooks.example.com/`. */
function leadOf(raw: string, { index }: Part): string {
  return /[^\s,]*\s*$/.exec(raw.slice(Math.max(0, index - 200), index))?.[0].replaceAll(HYPHENS, '--') ?? '';
}

function countOf(raw: string, parts: readonly Part[], lead: string): number {
  return parts.filter((part) => leadOf(raw, part) === lead).length;
}

function quoted(raw: string, quote: RawValue['quote'], by: RawValue['quote']): string {
  if (quote === by) return raw;
  return raw.replaceAll(by, by === '"' ? '&quot;' : '&apos;');
}

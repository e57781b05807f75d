/** Sets the config_version in the text of a cluster.xml, and leaves the rest of the text unchanged. */
import { type ElementPlace, elementPlaces } from './places.ts';

/** Replaces `remove` characters, starting at `at`. */
export interface Edit {
  readonly at: number;
  readonly remove: number;
  readonly insert: string;
}

/** The text with its config_version set to `version`; undefined when it has none. */
export function withVersion(text: string, version: number): string | undefined {
  const bom = text.startsWith('\uFEFF') ? '\uFEFF' : '';
  const body = text.slice(bom.length);
  const edit = versionEdit(body, elementPlaces(body, true), version);
  return edit === undefined ? undefined : bom + apply(body, [edit]);
}

/** Sets config_version: to `version`, or else to the next number. */
export function versionEdit(
  text: string,
  places: readonly ElementPlace[],
  version?: number,
): Edit | undefined {
  const cluster = places.find(({ path }) => path.length === 1);
  if (cluster === undefined) return undefined;
  const tag = text.slice(cluster.start, cluster.inside);
  const match = /(\sconfig_version\s*=\s*["']\s*)(\d{1,15})\s*["']/.exec(tag);
  if (match?.[1] === undefined || match[2] === undefined) return undefined;
  const at = cluster.start + match.index + match[1].length;
  return { at, remove: match[2].length, insert: String(version ?? Number(match[2]) + 1) };
}

export function apply(text: string, edits: readonly Edit[]): string {
  let result = '';
  let from = 0;
  for (const { at, remove, insert } of edits) {
    result += text.slice(from, at) + insert;
    from = at + remove;
  }
  return result + text.slice(from);
}

/** Tokenizes ha.cf and haresources the way Heartbeat does. See ha.cf(5). */
import type { Millis } from '#src/base/ports.ts';
import type { Place } from './findings.ts';

export interface SourceText {
  /** Name of the file in messages. */
  readonly file: string;
  readonly text: string;
}

export interface Directive {
  /** The first word of the line, in lowercase. See readDirectives for `udp`. */
  readonly keyword: string;
  /** First word as it is written. */
  readonly written: string;
  /** The rest of the line, split at whitespace. */
  readonly args: readonly string[];
  /** The rest of the line, split at whitespace and commas, as Heartbeat does for directives with simple values. */
  readonly values: readonly string[];
  readonly place: Place;
}

/** Reads one directive per line. `#` starts a comment anywhere in a line. `udp` is the old name for bcast. */
export function readDirectives({ file, text }: SourceText): readonly Directive[] {
  return physicalLines(text).flatMap(({ line, content }) => {
    const [written, ...args] = tokenize(content);
    if (written === undefined) return [];
    const name = written.toLowerCase();
    const word = name === 'udp' ? 'bcast' : name;
    return [{ keyword: word, written, args, values: valuesOf(args), place: { file, line } }];
  });
}

export function valuesOf(args: readonly string[]): readonly string[] {
  return args.flatMap((each) => each.split(',').filter((value) => value !== ''));
}

/** Tokenizes logical lines, where a trailing backslash continues a line. `place` is the first physical line. */
export function readGroups({
  file,
  text,
}: SourceText): readonly { readonly args: readonly string[]; readonly place: Place }[] {
  const groups: { args: string[]; place: Place }[] = [];
  let open: { args: string[]; place: Place } | undefined;
  for (const { line, content } of physicalLines(text)) {
    const continues = /\\\s*$/.test(content);
    const args = tokenize(continues ? content.replace(/\\\s*$/, ' ') : content);
    open ??= { args: [], place: { file, line } };
    open.args.push(...args);
    if (continues) continue;
    if (open.args.length > 0) groups.push(open);
    open = undefined;
  }
  if (open !== undefined && open.args.length > 0) groups.push(open);
  return groups;
}

/**
 * Parses an ha.cf duration into whole milliseconds. The number may have a fraction, and means seconds unless `ms` or
 * `us` follows. Returns undefined for anything else, which Heartbeat also rejects.
 */
export function parseHeartbeatTime(text: string): Millis | undefined {
  const found = /^(\d+\.?\d*|\.\d+)(ms|msec|us|usec|s|sec)?$/i.exec(text);
  if (found === null) return undefined;
  const unit = found[2]?.toLowerCase() ?? 's';
  return Math.round((Number(found[1]) * (unit.startsWith('s') ? 1e6 : unit.startsWith('m') ? 1e3 : 1)) / 1e3);
}

function physicalLines(text: string): readonly { readonly line: number; readonly content: string }[] {
  return text
    .replace(/^\uFEFF/, '')
    .split(/\r\n|\n|\r/)
    .map((content, index) => ({ line: index + 1, content: content.replace(/#.*/, '') }));
}

function tokenize(text: string): string[] {
  return text.split(/\s+/).filter((word) => word !== '');
}

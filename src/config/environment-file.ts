/** Reads and edits an EnvironmentFile of systemd, as systemd.exec(5) describes it. */

export type Variables = Readonly<Record<string, string>>;

const QUOTED = String.raw`[ \t]*(?:'([^']*)'?|"((?:\\[^]?|[^"\\])*)"?)`;
const PLAIN = String.raw`[ \t]*(?<plain>(?:\\[^]?|[^\\\n\r])*)`;
/** Matches a comment, an assignment, or any other line. A quoted value can span lines. */
const ENTRY = new RegExp(
  String.raw`[#;][^\n\r]*|(?<name>[^ \t\n\r][^=\n\r]*)(?:=(?<quoted>(?:${QUOTED})*)${PLAIN})?`,
  'g',
);

interface Assignment {
  readonly name: string;
  readonly value: string;
  readonly start: number;
  readonly end: number;
}

function assignmentsIn(text: string): readonly Assignment[] {
  return [...text.matchAll(ENTRY)].flatMap(({ 0: entry, index, groups = {} }) => {
    const { quoted = '', plain } = groups;
    const name = /^([a-z_]\w*)[ \t]*$/i.exec(groups['name'] ?? '')?.[1];
    if (name === undefined || plain === undefined) return [];
    return { name, value: unquoted(quoted) + unescaped(plain), start: index, end: index + entry.length };
  });
}

function unquoted(text: string): string {
  return [...text.matchAll(new RegExp(QUOTED, 'g'))]
    .map(([, single, double = '']) => single ?? double.replace(/\\(?:(["\\`$])|\n|$)/g, '$1'))
    .join('');
}

/** Also removes trailing spaces, unless they are escaped. */
function unescaped(text: string): string {
  return text.replace(/\\(?:[\n\r]|(.)|$)|[ \t]+$|([ \t]+)/gs, '$1$2');
}

/** The last assignment of a variable applies. */
export function parseVariables(text: string): Variables {
  return Object.fromEntries(assignmentsIn(text).map(({ name, value }) => [name, value]));
}

/** Keeps all other lines. An empty value is written only if it replaces another one. */
export function withVariables(text: string, variables: Variables): string {
  return Object.entries(variables).reduce((edited, [name, value]) => {
    const last = assignmentsIn(edited).findLast((one) => one.name === name);
    if ((last?.value ?? '') === value) return edited;
    const line = `${name}=${/^[\w/:.,=@%+-]*$/.test(value) ? value : `"${value.replace(/["\\`$]/g, '\\$&')}"`}`;
    if (last !== undefined) return edited.slice(0, last.start) + line + edited.slice(last.end);
    // The line replaces its example, or else goes to the end. An unclosed quote leaves only the beginning.
    const places = [edited.replace(new RegExp(`^#${name}=.*`, 'm'), () => line), `${edited}\n${line}\n`];
    return places.find((one) => parseVariables(one)[name] === value) ?? `${line}\n${edited}`;
  }, text);
}

/** Reads an EnvironmentFile of systemd, as systemd.exec(5) describes it. */

export type Variables = Readonly<Record<string, string>>;

const QUOTED = String.raw`[ \t]*(?:'([^']*)'?|"((?:\\[^]?|[^"\\])*)"?)`;
const PLAIN = String.raw`[ \t]*(?<plain>(?:\\[^]?|[^\\\n\r])*)`;
/** Matches a comment, an assignment, or any other line. A quoted value can span lines. */
const ENTRY = new RegExp(
  String.raw`[#;][^\n\r]*|(?<name>[^ \t\n\r][^=\n\r]*)(?:=(?<quoted>(?:${QUOTED})*)${PLAIN})?`,
  'g',
);

/** The last assignment of a variable applies. */
export function parseVariables(text: string): Variables {
  const assignments = [...text.matchAll(ENTRY)].flatMap(({ groups = {} }) => {
    const { quoted = '', plain } = groups;
    const name = /^([a-z_]\w*)[ \t]*$/i.exec(groups['name'] ?? '')?.[1];
    if (name === undefined || plain === undefined) return [];
    return [[name, unquoted(quoted) + unescaped(plain)] as const];
  });
  return Object.fromEntries(assignments);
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

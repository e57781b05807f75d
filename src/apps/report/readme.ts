/** README.txt of the archive: for somebody who was not there. Pure. */
import type { HostPart, Span } from './host-part.ts';

export interface Missing {
  readonly node: string;
  readonly why: string;
}

export interface Contents {
  readonly cluster: string;
  readonly span: Span;
  /** Folder of each node, and what it gave. */
  readonly parts: readonly { readonly folder: string; readonly part: HostPart }[];
  readonly missing: readonly Missing[];
  readonly hasTimeline: boolean;
  readonly stamp: (at: number) => string;
  /** The command that gathers a part on a node that could not be asked. */
  readonly command: string;
}

export function readme(contents: Contents): string {
  const { cluster, span, parts, missing, hasTimeline, stamp, command } = contents;
  const second = (at: number): string => stamp(at).replace(/\.\d+$/, '');
  const lines = [
    `Report of the Picket cluster ${cluster}`,
    `from ${second(span.from)} to ${second(span.to)}, by the clock of the host where it was made`,
    '',
    'Where to begin',
    ...(hasTimeline ? ['  timeline.txt            what happened, on all nodes, in the order of time'] : []),
    '  NODE/status.txt         how the node saw the cluster when the report was made',
    '  NODE/journal/picket.log why: what picketd wrote',
    '',
    'Passwords, keys and tokens are replaced by ***. Look through it all the same before it leaves your house: it holds',
    'names and addresses of hosts and guests.',
    '',
    'Nodes',
    ...parts.map(({ folder, part }) => {
      const name = folder === part.node ? '' : ` (${part.node})`;
      return `  ${folder}/${name}  Picket ${part.version}, gathered at ${second(part.at)} by its own clock`;
    }),
    ...missing.map(({ node, why }) => `  ${node}  MISSING: ${why}`),
  ];
  if (missing.length > 0)
    lines.push('', 'For a missing node run there, as root; it needs no daemon:', `  ${command}`);
  lines.push('', 'In the folder of each node', ...columns(filesOf(parts)));
  for (const { part } of parts)
    if (part.gaps.length > 0)
      lines.push(
        '',
        `Not to be had on ${part.node}`,
        ...columns(part.gaps.map(({ what, why }) => [what, why])),
      );
  return `${lines.join('\n')}\n`;
}

/** All names with what they hold; where not all nodes have the file, also which do. */
function filesOf(parts: Contents['parts']): readonly (readonly [string, string])[] {
  const names = new Map(parts.flatMap(({ part }) => part.files.map(({ name, what }) => [name, what])));
  return [...names].map(([name, what]) => {
    const having = parts.filter(({ part }) => part.files.some((file) => file.name === name));
    const where =
      having.length === parts.length ? '' : ` (only ${having.map(({ folder }) => folder).join(', ')})`;
    return [name, `${what}${where}`];
  });
}

const WIDEST = 44;

function columns(rows: readonly (readonly [string, string])[]): readonly string[] {
  const width = Math.min(WIDEST, Math.max(0, ...rows.map(([first]) => first.length)));
  return rows.map(([first, second]) => `  ${first.padEnd(width)}  ${second}`);
}

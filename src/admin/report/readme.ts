/** Generates the archive's README.txt, for a reader who is unfamiliar with the incident. */
import type { HostPart, Span } from './host-part.ts';

export interface Missing {
  readonly node: string;
  readonly why: string;
}

export interface Contents {
  readonly cluster: string;
  readonly span: Span;
  /** The directory and the collected part of each node. */
  readonly parts: readonly { readonly directory: string; readonly part: HostPart }[];
  readonly missing: readonly Missing[];
  readonly hasTimeline: boolean;
  readonly stamp: (at: number) => string;
  /** The command that collects the part of an unreachable node. */
  readonly command: string;
}

export function readme(contents: Contents): string {
  const { cluster, span, parts, missing, hasTimeline, stamp, command } = contents;
  const second = (at: number): string => stamp(at).replace(/\.\d+$/, '');
  const lines = [
    `Report for the Picket cluster ${cluster}`,
    `from ${second(span.from)} to ${second(span.to)}, according to the clock of the host that created it`,
    '',
    'Where to start',
    '  summary.txt             the models and firmware of the hardware, and the measured times',
    ...(hasTimeline ? ['  timeline.txt            the events of all nodes in chronological order'] : []),
    '  NODE/status.txt         the cluster status on that node when the report was created',
    '  NODE/journal/picket.log the log of picketd',
    '',
    'Passwords, keys and tokens are replaced with ***. Review the report before you share it, because it contains the',
    'names and addresses of hosts and guests.',
    '',
    'Nodes',
    ...parts.map(({ directory, part }) => {
      const name = directory === part.node ? '' : ` (${part.node})`;
      return `  ${directory}/${name}  Picket ${part.version}, collected at ${second(part.at)} (that node's clock)`;
    }),
    ...missing.map(({ node, why }) => `  ${node}  MISSING: ${why}`),
  ];
  if (missing.length > 0)
    lines.push('', 'On each missing node, run this command as root. It requires no daemon:', `  ${command}`);
  lines.push('', 'Files in the directory of each node', ...columns(filesOf(parts)));
  for (const { part } of parts)
    if (part.gaps.length > 0)
      lines.push(
        '',
        `Not available on ${part.node}`,
        ...columns(part.gaps.map(({ what, why }) => [what, why])),
      );
  return `${lines.join('\n')}\n`;
}

/** Lists each file with its description and, unless all nodes have the file, the nodes that do. */
function filesOf(parts: Contents['parts']): readonly (readonly [string, string])[] {
  const names = new Map(parts.flatMap(({ part }) => part.files.map(({ name, what }) => [name, what])));
  return [...names].map(([name, what]) => {
    const having = parts.filter(({ part }) => part.files.some((file) => file.name === name));
    const where =
      having.length === parts.length ? '' : ` (only ${having.map(({ directory }) => directory).join(', ')})`;
    return [name, `${what}${where}`];
  });
}

const WIDEST = 44;

function columns(rows: readonly (readonly [string, string])[]): readonly string[] {
  const width = Math.min(WIDEST, Math.max(0, ...rows.map(([first]) => first.length)));
  return rows.map(([first, second]) => `  ${first.padEnd(width)}  ${second}`);
}

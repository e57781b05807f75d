/** `picket report`: collects diagnostic data for a period of time from all nodes into one archive. */

import { bmcFile } from '#src/admin/report/bmc.ts';
import { gather } from '#src/admin/report/gather.ts';
import { type HostPart, type Span, safeName } from '#src/admin/report/host-part.ts';
import { type Missing, readme } from '#src/admin/report/readme.ts';
import { summary } from '#src/admin/report/summary.ts';
import { timeline } from '#src/admin/report/timeline.ts';
import { agents } from '#src/agents/registry.ts';
import { type ControlClient, createControlClient } from '#src/api/client.ts';
import { ControlError } from '#src/api/client-error.ts';
import type { StatusDocument } from '#src/api/types/status.ts';
import { requireNode } from '#src/apps/cli/shared/given-node.ts';
import { readHostname } from '#src/apps/cli/shared/hostname.ts';
import { CliError, explain } from '#src/apps/cli/shared/run.ts';
import { socketPath } from '#src/apps/cli/shared/socket-path.ts';
import { print, printError, printJson } from '#src/apps/cli/shared/terminal.ts';
import { versionLine } from '#src/apps/cli/version.ts';
import type { Millis } from '#src/base/ports.ts';
import { stamp } from '#src/conditions/times.ts';
import { statusText } from '#src/views/status/text.ts';
import { givenTime } from '../shared/given-time.ts';
import { type ArchiveBuilder, openArchiveBuilder } from './archive.ts';
import { createReportPorts, type ReportPorts } from './ports.ts';

export interface ReportOptions {
  readonly from: string;
  readonly to: string;
  readonly nodes?: readonly string[];
  readonly output?: string;
  readonly local?: boolean;
  readonly config: string;
  readonly state: string;
  /** This node's name. Defaults to the host name. */
  readonly node?: string;
  readonly part?: string;
  readonly json?: boolean;
  readonly socket?: string;
}

interface Gathered {
  readonly cluster: string;
  readonly parts: readonly HostPart[];
  readonly missing: readonly Missing[];
}

const plain = (text: string): string => text;
const PLAIN = { good: plain, bad: plain, careful: plain, heading: plain, dim: plain };
const YIELD_MS: Millis = 5_000;

/** Returns exit code 0 if the archive was written, even if some nodes are missing from it. */
export async function reportCommand(options: ReportOptions): Promise<number> {
  const ports = createReportPorts();
  const now = ports.clock.wall();
  const span = { from: readTime(options.from, '--from', now), to: readTime(options.to, '--to', now) };
  if (span.from >= span.to) throw new CliError('--from must be before --to', 2);
  const client = createControlClient(socketPath(options.socket));
  const task = { ports, client, span, options };
  if (options.part !== undefined) return writePart(task, options.part);

  const status = options.local === true ? undefined : await client.status().catch(noDaemon);
  const name = `picket-report-${safeName(status?.cluster ?? 'local')}-${fileTime(now)}`;
  const output = options.output ?? `${name}.tar.gz`;
  const workshop = await openArchiveBuilder(ports, output, name);
  const stop = (): void => void workshop.close().finally(() => process.exit(130));
  process.once('SIGINT', stop).once('SIGTERM', stop);
  try {
    const gathered = await gatherAll(task, workshop, status);
    await fill(workshop, gathered, span);
    const size = await workshop.finish();
    printSummary(output, size, gathered, options.json === true ? undefined : commandFor(span));
    return 0;
  } finally {
    await workshop.close();
  }
}

/**
 * Writes this host's part of the report to a file for the daemon. It is compressed because the daemon keeps it in
 * memory until the requesting node has fetched it.
 */
async function writePart(task: Task, path: string): Promise<number> {
  const { ports } = task;
  const input = JSON.stringify(await gatherHere(task));
  const args = ['-c', 'umask 077; exec gzip -c >"$0"', path];
  const outcome = await ports.commands.run({ file: 'sh', args, env: ports.env, input, timeout: 60_000 });
  if (outcome.kind === 'exited' && outcome.code === 0) return 0;
  const message = outcome.kind === 'not-started' ? outcome.reason : outcome.stderr.trim();
  throw new CliError(`cannot write ${path}: ${message || outcome.kind}`);
}

function noDaemon(error: unknown): undefined {
  if (!(error instanceof ControlError)) throw error;
  printError(`${error.message}\nthe report includes only this host`);
  return undefined;
}

interface Task {
  readonly ports: ReportPorts;
  readonly client: ControlClient;
  readonly span: Span;
  readonly options: ReportOptions;
}

async function gatherAll(
  task: Task,
  workshop: ArchiveBuilder,
  status: StatusDocument | undefined,
): Promise<Gathered> {
  const { options } = task;
  if (status === undefined) {
    const part = await gatherHere(task);
    const missing =
      options.local === true ? [] : [{ node: 'other nodes', why: 'the local picketd does not respond' }];
    return { cluster: 'local', parts: [part], missing };
  }
  const wanted = (options.nodes ?? []).flatMap((names) => names.split(',')).filter((name) => name !== '');
  const names = new Set(wanted.map((name) => requireNode(status, name)));
  const nodes = status.nodes.map(({ name }) => name).filter((name) => names.size === 0 || names.has(name));
  if (options.json !== true)
    printError(`collecting data from ${nodes.join(', ')}, which can take up to two minutes`);
  const found = await Promise.all(nodes.map((node) => partOf(task, workshop, node, node === status.node)));
  return {
    cluster: status.cluster,
    parts: found.flatMap((part) => ('why' in part ? [] : [part])),
    missing: found.flatMap((part) => ('why' in part ? [part] : [])),
  };
}

async function partOf(
  task: Task,
  workshop: ArchiveBuilder,
  node: string,
  isHere: boolean,
): Promise<HostPart | Missing> {
  const data = await fetchPart(task, node).catch((error: unknown) => {
    if (!(error instanceof ControlError)) throw error;
    const isOlder = error.problem?.['status'] === 404;
    const why = isOlder
      ? 'the running daemon is too old. After an update, run: picket restart-daemon'
      : explain(error);
    return { problem: `the local picketd cannot request its data: ${why}` };
  });
  if (!('problem' in data))
    return (await workshop.unpack(data)) ?? { node, why: 'the node sent invalid data' };
  // This host's data can be collected without the daemon.
  return isHere ? gatherHere(task, node) : { node, why: data.problem };
}

async function fill(
  workshop: ArchiveBuilder,
  { cluster, parts, missing }: Gathered,
  span: Span,
): Promise<void> {
  const placed = parts.map((part, index) => {
    const directory = safeName(part.node);
    const isTaken = parts.slice(0, index).some(({ node }) => safeName(node) === directory);
    return { part, directory: isTaken ? `${directory}-${index + 1}` : directory };
  });
  for (const { directory, part } of placed)
    for (const { name, text } of part.files) await workshop.add(`${directory}/${name}`, text);
  const timelineText = timeline(parts, stamp);
  if (timelineText !== '') await workshop.add('timeline.txt', timelineText);
  const hasTimeline = timelineText !== '';
  const contents = { cluster, span, parts: placed, missing, hasTimeline, stamp, command: commandFor(span) };
  await workshop.add('summary.txt', summary(contents));
  await workshop.add('README.txt', readme(contents));
}

function commandFor({ from, to }: Span): string {
  return `picket report --local --from @${Math.floor(from / 1000)} --to @${Math.ceil(to / 1000)}`;
}

function printSummary(
  output: string,
  size: number,
  { parts, missing }: Gathered,
  command: string | undefined,
): void {
  if (command === undefined) {
    const nodes = parts.map(({ node, gaps }) => ({ node, gaps }));
    printJson({ ok: true, file: output, size, nodes, missing });
    return;
  }
  for (const { node, why } of missing)
    printError(`no data from ${node}: ${why}. Run this command there: ${command}`);
  print(`${output} (${Math.ceil(size / 1024)} KiB): ${parts.map(({ node }) => node).join(', ')}`);
}

/** `20261121-0213`, local time. */
function fileTime(at: Millis): string {
  return stamp(at)
    .slice(0, 16)
    .replace(' ', '-')
    .replaceAll(/(?<=\d)[-:](?=\d\d(?:-|$))/g, '');
}

/** Returns the node's part as a gzip file. Rejects with ControlError if the local daemon fails. */
async function fetchPart(
  { client, span }: Task,
  node: string,
): Promise<Uint8Array | { readonly problem: string }> {
  const begun = await client.report.ask(node, span);
  if (!('pieces' in begun))
    return { problem: 'problem' in begun ? begun.problem : 'the node sent an unexpected response' };
  const data: Buffer[] = [];
  while (data.length < begun.pieces) {
    const answer = await client.report.ask(node, { part: begun.part, piece: data.length });
    if (!('data' in answer))
      return { problem: 'problem' in answer ? answer.problem : 'its data is incomplete' };
    data.push(Buffer.from(answer.data, 'base64'));
  }
  return Buffer.concat(data);
}

async function gatherHere({ ports, client, span, options }: Task, node = options.node): Promise<HostPart> {
  const { config, state } = options;
  const { clock, commands, files, env } = ports;
  await yieldToOthers(ports);
  const version = await versionLine();
  let status: StatusDocument | undefined;
  return gather(
    {
      clock,
      commands,
      files,
      env,
      agents,
      places: { config, state, etc: '/etc', sys: '/sys' },
      node: node ?? (await readHostname(files)),
      version,
      about: `Picket ${version}, Node.js ${process.version}`,
      status: async () => {
        status = await client.status();
        return { document: status, text: statusText(status, { width: 130, palette: PLAIN }) };
      },
      bmc: async () =>
        status && bmcFile({ ...ports, agents, state, currentStatus: () => client.status() }, status),
    },
    span,
  );
}

/** Lowers the priority of this process and its children, so that a report never delays a heartbeat. */
async function yieldToOthers({ commands, env }: ReportPorts): Promise<void> {
  const pid = String(process.pid);
  await commands.run({ file: 'renice', args: ['-n', '19', '-p', pid], env, timeout: YIELD_MS });
  await commands.run({ file: 'ionice', args: ['-c', '3', '-p', pid], env, timeout: YIELD_MS });
}

/** Like `givenTime`, but a report covers the past: `6h` means 6 hours ago, and `02:00` its most recent occurrence. */
export function readTime(text: string, option: string, now: Millis): Millis {
  const given = text.trim();
  const at = givenTime(option, /^\d+\s*(s|m|min|h|d)$/.test(given) ? `${given} ago` : given, now);
  return at > now && /^[\d:]+$/.test(given) ? new Date(at).setDate(new Date(at).getDate() - 1) : at;
}

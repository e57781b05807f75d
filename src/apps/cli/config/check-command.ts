/** `picket check`: reports all problems in a cluster.xml, missing host prerequisites, and problems with the key. */
import { agents } from '#src/agents/registry.ts';
import type { ControlClient } from '#src/api/client.ts';
import type { ConfigNodeCheck } from '#src/api/types/config-results.ts';
import { formatDuration } from '#src/base/duration.ts';
import type { Files } from '#src/base/ports.ts';
import { oneLine } from '#src/base/safe-text.ts';
import { createLocator } from '#src/base/xml/positions.ts';
import { type KeyProblem, loadKey } from '#src/config/key-file.ts';
import { loadShown } from '#src/config/load-shown.ts';
import { hasSpareWitness } from '#src/config/membership/quorum.ts';
import type { ClusterConfig, ConfigProblem } from '#src/config/model.ts';
import { createProblems, sortProblems } from '#src/config/reading/problems.ts';
import { formatProblems } from '#src/config/reading/report.ts';
import { exposure, secretAttributes, secretParts } from '#src/config/secrets/secrets.ts';
import { createFiles } from '#src/host/files.ts';
import { findConfig } from '../shared/given-file.ts';
import { CliError } from '../shared/run.ts';
import { print, printError, printJson } from '../shared/terminal.ts';
import { type HostFindings, problemsHere } from './check-host.ts';

/** The default files, in search order. */
const USUAL_FILES = ['/etc/picket/cluster.xml', '/etc/cluster/cluster.conf'];
/** The directories that the daemon searches for programs. */
const AGENT_DIRECTORIES = ['/usr/sbin', '/usr/bin', '/sbin', '/bin'];
const RECHECK_MS = 10_000;

export interface CheckedFile {
  readonly path: string;
  readonly text: string;
  /** `read` is the parsed configuration. `config` is the same value, but is undefined if any check found an error. */
  readonly read: ClusterConfig | undefined;
  readonly config: ClusterConfig | undefined;
  readonly problems: readonly ConfigProblem[];
  /** Why the key file is unusable. Checked only if no file was specified. */
  readonly key: KeyProblem | undefined;
  /** This host's node name in the file. */
  readonly node: string | undefined;
}

/**
 * Checks a file (by default this host's) and its prerequisites on this host. Throws CliError if the file is missing.
 */
export async function checkFile(files: Files, file?: string): Promise<CheckedFile> {
  const { path, text, mode } = await find(files, file === undefined ? USUAL_FILES : [file]);
  const { config: read, problems: found, fencePlaces, root } = loadShown(text, path, agents, undefined, true);
  const isOwn = file === undefined || USUAL_FILES.includes(file);
  const here: HostFindings =
    read === undefined || fencePlaces === undefined
      ? { node: undefined, problems: [] }
      : await problemsHere({ text, file: path, config: read, fencePlaces, root }, files, isOwn);
  const problems = sortProblems([...found, ...here.problems, ...exposed(path, mode, text)]);
  const config = problems.some(({ severity }) => severity === 'error') ? undefined : read;
  const key =
    file === undefined && config !== undefined ? await keyProblem(files, config.heartbeat.auth) : undefined;
  return { path, text, read, config, problems, key, node: here.node };
}

/** Returns exit code 1 if there are errors, and 0 otherwise. */
export async function checkCommand(
  daemon: ControlClient,
  file: string | undefined,
  { json, allNodes }: { readonly json?: boolean; readonly allNodes?: boolean },
): Promise<number> {
  const files = createFiles();
  const { path, text, read, config, problems, key, node } = await checkFile(files, file);
  const ok = config !== undefined && key === undefined;
  const client = allNodes === true ? daemon : undefined;
  // Status must agree with this check. The check itself needs no daemon, so a failure of the request is ignored.
  if (client === undefined && node !== undefined && USUAL_FILES.includes(path))
    await daemon
      .withTimeout(RECHECK_MS)
      .config.recheck()
      .catch(() => {});
  const askOthers = async (): Promise<readonly ConfigNodeCheck[]> =>
    client === undefined || read === undefined ? [] : (await client.config.check(text, path)).nodes;
  if (json === true) {
    const nodes = await askOthers();
    const found = { ok: ok && !nodes.some(hasErrors), file: path, problems, key: key?.problem ?? null };
    return printJson({ ...found, node: node ?? null, ...(client && { nodes }) }, found.ok);
  }
  for (const line of formatProblems(problems)) printError(oneLine(line));
  const noPing = file === undefined && config !== undefined && !(await canPing(files, config));
  if (noPing) printError('warning: ping is not installed on this host, so ping targets are ignored');
  if (key !== undefined) printError(`error: ${key.problem}`);
  const keyCount = key === undefined ? '' : ', and the key is not usable';
  const size =
    config === undefined ? '' : ` (nodes: ${config.nodes.length}, services: ${config.services.length})`;
  (ok ? print : printError)(`${path}: ${countProblems(problems)}${keyCount}${size}`);
  if (config !== undefined) for (const line of quorumText(config)) print(line);
  if (client !== undefined && read === undefined)
    printError('the other nodes were not checked because the file has errors');
  const nodes = await askOthers();
  for (const node of nodes) printNode(node);
  return ok && !nodes.some(hasErrors) ? 0 : 1;
}

function hasErrors({ problems }: ConfigNodeCheck): boolean {
  return problems?.some(({ severity }) => severity === 'error') === true;
}

function printNode({ node, problems, reason }: ConfigNodeCheck): void {
  if (problems === null) printError(oneLine(`${node}: not checked: ${reason ?? ''}`));
  else if (problems.length === 0) print(`${node}: no problems`);
  else
    for (const line of [`${node}:`, ...formatProblems(problems).map((each) => `  ${each}`)])
      printError(oneLine(line));
}

/** Warns about the first secret in a world-readable file. */
function exposed(path: string, mode: number, text: string): readonly ConfigProblem[] {
  const message = exposure(path, mode);
  const [first] = message === undefined ? [] : secretParts(text, secretAttributes(agents));
  if (message === undefined || first === undefined) return [];
  const problems = createProblems(path);
  problems.warning({ at: createLocator(text)(first.index), path: '/' }, message);
  return problems.list;
}

/** Whether ping is installed. Also true if ping targets are not used. */
async function canPing(files: Files, { heartbeat, quorum }: ClusterConfig): Promise<boolean> {
  if (heartbeat.ping.length === 0 || !quorum.twoNode) return true;
  for (const directory of AGENT_DIRECTORIES)
    if ((await files.stat(`${directory}/ping`)) !== undefined) return true;
  return false;
}

async function find(
  files: Files,
  paths: readonly string[],
): Promise<{ readonly path: string; readonly text: string; readonly mode: number }> {
  for (const path of paths) {
    const found = await findConfig(files, path);
    if (found !== undefined) return { path, ...found };
  }
  const [first = '', ...others] = paths;
  if (others.length === 0) throw new CliError(`${first} does not exist`);
  const summary = `neither ${paths.join(' nor ')} exists`;
  throw new CliError(`${summary}. Specify a file: picket check FILE`, 1, summary);
}

async function keyProblem(files: Files, path: string): Promise<KeyProblem | undefined> {
  const result = await loadKey(files, path, process.getuid?.() ?? 0);
  return result.ok ? undefined : result;
}

/** Summarizes the quorum settings. Empty for one or two nodes without a witness or ping targets. */
function quorumText(config: ClusterConfig): readonly string[] {
  const { quorum, nodes, heartbeat } = config;
  const { witness, expectedVotes, noQuorumGrace, noQuorumPolicy, twoNode } = quorum;
  const lines: string[] = [];
  if (hasSpareWitness(config)) {
    const votes = `${expectedVotes / 2} of ${expectedVotes - 1} votes are required`;
    lines.push(`quorum: ${votes}; the witness is not counted, because the nodes cannot tie`);
  } else if (witness !== undefined) {
    const needed = Math.floor(expectedVotes / 2) + 1;
    const votes = `${needed} of ${expectedVotes} votes are required; the witness at ${witness.host} port ${witness.port} provides ${witness.votes}`;
    const alone = nodes.length === 2 ? ", so a single node keeps quorum if it has the witness's vote" : '';
    lines.push(`quorum: ${votes}${alone}`);
  }
  if (witness !== undefined || nodes.length > 2) {
    const what = noQuorumPolicy === 'stop' ? 'are stopped' : 'are left unchanged';
    lines.push(`without quorum: services ${what} after ${formatDuration(noQuorumGrace)} (no_quorum_policy)`);
  }
  if (twoNode && heartbeat.ping.length > 0) {
    const targets = heartbeat.ping.join(', ');
    lines.push(
      `ping: a node that can reach neither ${targets} nor its peer's fence device does not fence its peer`,
    );
  }
  return lines;
}

/** `2 errors, 1 warning`, or `no problems`. */
export function countProblems(problems: readonly ConfigProblem[]): string {
  const errors = problems.filter((problem) => problem.severity === 'error').length;
  const warnings = problems.length - errors;
  const parts = [count(errors, 'error'), count(warnings, 'warning')].filter((part) => part !== '');
  return parts.length === 0 ? 'no problems' : parts.join(', ');
}

function count(number: number, noun: string): string {
  return number === 0 ? '' : `${number} ${noun}${number === 1 ? '' : 's'}`;
}

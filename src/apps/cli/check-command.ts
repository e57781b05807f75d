/** `picket check`: all problems of a cluster.xml at once, with what the host lacks; for its own file also the key's. */
import { agents } from '#src/agents/registry.ts';
import type { ControlClient } from '#src/api/client.ts';
import type { ConfigNodeCheck } from '#src/api/types/commands.ts';
import { formatDuration } from '#src/config/duration.ts';
import { oneLine } from '#src/config/harmless.ts';
import { type KeyProblem, loadKey } from '#src/config/key-file.ts';
import { loadShown } from '#src/config/load-shown.ts';
import type { ClusterConfig, ConfigProblem } from '#src/config/model.ts';
import { createProblems, sortProblems } from '#src/config/problems.ts';
import { countProblems, formatProblems } from '#src/config/report.ts';
import { exposure, secretAttributes, secretParts } from '#src/config/secrets/secrets.ts';
import { createLocator } from '#src/config/xml/positions.ts';
import { createFiles } from '#src/host/files.ts';
import type { Files } from '#src/host/ports.ts';
import { type HostFindings, problemsHere } from './check-host.ts';
import { findConfig } from './given-file.ts';
import { CliError } from './run.ts';
import { print, printError } from './terminal.ts';

/** Files to look for, in this order, when none is named. */
const USUAL_FILES = ['/etc/picket/cluster.xml', '/etc/cluster/cluster.conf'];
/** Folders in which the daemon looks for programs. */
const AGENT_FOLDERS = ['/usr/sbin', '/usr/bin', '/sbin', '/bin'];

export interface CheckedFile {
  readonly path: string;
  readonly text: string;
  /** The configuration as far as it could be read, and the same when it has no error. */
  readonly read: ClusterConfig | undefined;
  readonly config: ClusterConfig | undefined;
  readonly problems: readonly ConfigProblem[];
  /** Why the key file can't be used; looked at only where no file was named. */
  readonly key: KeyProblem | undefined;
  /** The node of the file that this host is. */
  readonly node: string | undefined;
}

/** Checks the file, by default this host's own, and what this host lacks for it. Throws CliError when there is none. */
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

/** Exit code 0 when there is no error (warnings are fine), else 1. With a client the other nodes are asked, too. */
export async function checkCommand(
  file: string | undefined,
  { json }: { readonly json?: boolean },
  client?: ControlClient,
): Promise<number> {
  const files = createFiles();
  const { path, text, read, config, problems, key, node } = await checkFile(files, file);
  const ok = config !== undefined && key === undefined;
  const askOthers = async (): Promise<readonly ConfigNodeCheck[]> =>
    client === undefined || read === undefined ? [] : (await client.config.check(text, path)).nodes;
  if (json === true) {
    const nodes = await askOthers();
    const found = { ok: ok && !nodes.some(hasErrors), file: path, problems, key: key?.problem ?? null };
    print(JSON.stringify({ ...found, node: node ?? null, ...(client && { nodes }) }));
    return found.ok ? 0 : 1;
  }
  for (const line of formatProblems(problems)) printError(oneLine(line));
  const noPing = file === undefined && config !== undefined && !(await canPing(files, config));
  if (noPing) printError('warning: the program ping is not installed here: ping targets have no say');
  if (key !== undefined) printError(`error: ${key.problem}`);
  const keyCount = key === undefined ? '' : ', and the key is not usable';
  const size =
    config === undefined ? '' : ` (nodes: ${config.nodes.length}, services: ${config.services.length})`;
  (ok ? print : printError)(`${path}: ${countProblems(problems)}${keyCount}${size}`);
  if (config !== undefined) for (const line of quorumText(config)) print(line);
  if (client !== undefined && read === undefined)
    printError('the other nodes are not asked before the file has no errors');
  const nodes = await askOthers();
  for (const node of nodes) printNode(node);
  return ok && !nodes.some(hasErrors) ? 0 : 1;
}

function hasErrors({ problems }: ConfigNodeCheck): boolean {
  return problems?.some(({ severity }) => severity === 'error') === true;
}

/** Prints the findings of a node under its name. */
function printNode({ node, problems, reason }: ConfigNodeCheck): void {
  if (problems === null) printError(oneLine(`${node}: not looked at: ${reason ?? ''}`));
  else if (problems.length === 0) print(`${node}: no problems`);
  else
    for (const line of [`${node}:`, ...formatProblems(problems).map((each) => `  ${each}`)])
      printError(oneLine(line));
}

/** Warns at the first secret of a file that everybody can read. */
function exposed(path: string, mode: number, text: string): readonly ConfigProblem[] {
  const message = exposure(path, mode);
  const [first] = message === undefined ? [] : secretParts(text, secretAttributes(agents));
  if (message === undefined || first === undefined) return [];
  const problems = createProblems(path);
  problems.warning({ at: createLocator(text)(first.index), path: '/' }, message);
  return problems.list;
}

/** Whether the program ping is installed; true where ping targets don't matter. */
async function canPing(files: Files, { heartbeat, quorum }: ClusterConfig): Promise<boolean> {
  if (heartbeat.ping.length === 0 || !quorum.twoNode) return true;
  for (const folder of AGENT_FOLDERS) if ((await files.stat(`${folder}/ping`)) !== undefined) return true;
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
  if (others.length === 0) throw new CliError(`there is no file ${first}`);
  const summary = `there is neither ${paths.join(' nor ')}`;
  throw new CliError(`${summary}; name the file: picket check FILE`, 1, summary);
}

async function keyProblem(files: Files, path: string): Promise<KeyProblem | undefined> {
  const result = await loadKey(files, path, process.getuid?.() ?? 0);
  return result.ok ? undefined : result;
}

/**
 * Explains votes, witness and ping targets of a cluster.xml in a sentence each, for `picket check`. Pure. The sentences;
 * none for at most two nodes without a witness and ping targets.
 */
function quorumText({ quorum, nodes, heartbeat }: ClusterConfig): readonly string[] {
  const { witness, expectedVotes, noQuorumGrace, noQuorumPolicy, twoNode } = quorum;
  const lines: string[] = [];
  if (witness !== undefined) {
    const needed = Math.floor(expectedVotes / 2) + 1;
    const words = `${needed} of ${expectedVotes} votes are needed; the witness ${witness.host} port ${witness.port} gives ${witness.votes}`;
    const alone = nodes.length === 2 ? ', so one of two nodes goes on if it has the vote of the witness' : '';
    lines.push(`quorum: ${words}${alone}`);
  }
  if (witness !== undefined || nodes.length > 2) {
    const what = noQuorumPolicy === 'stop' ? 'are stopped' : 'stay as they are';
    lines.push(`without quorum: services ${what} after ${formatDuration(noQuorumGrace)} (no_quorum_policy)`);
  }
  if (twoNode && heartbeat.ping.length > 0) {
    const targets = heartbeat.ping.join(', ');
    lines.push(`ping: a node that reaches neither ${targets} nor its peer's fence device does not shoot`);
  }
  return lines;
}

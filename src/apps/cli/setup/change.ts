/** Changes the cluster.xml of a cluster that stands: the diff, a question, then the push; without a daemon, the files. */
import { agents } from '#src/agents/registry.ts';
import type { ControlClient } from '#src/api/client.ts';
import { ControlError } from '#src/api/client-error.ts';
import { CLUSTER_FILE } from '#src/apps/setup/cluster-files.ts';
import { type Placed, placeFiles } from '#src/apps/setup/place-files.ts';
import { oneLine } from '#src/config/harmless.ts';
import { loadConfig } from '#src/config/load.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { isSameHost } from '#src/config/node-names.ts';
import { formatProblems } from '#src/config/report.ts';
import type { EditedText } from '#src/config/xml/edit.ts';
import { createClock } from '#src/host/clock.ts';
import { createFiles } from '#src/host/files.ts';
import { type Millis, pause } from '#src/host/ports.ts';
import { changeConfig } from '../config-commands.ts';
import { readConfig } from '../given-file.ts';
import { readHostname } from '../hostname.ts';
import { CliError } from '../run.ts';
import { print, printError } from '../terminal.ts';
import { agrees } from './ask.ts';
import { reachHost } from './hosts.ts';
import type { SetupPorts } from './ports.ts';

const SESSIONS_WITHIN: Millis = 20_000;

export interface ChangeOptions {
  readonly json?: boolean;
  readonly dryRun?: boolean;
  readonly yes?: boolean;
}

export interface Standing {
  /** In force, with its secrets masked; without a daemon, as the file has it. */
  readonly text: string;
  readonly config: ClusterConfig;
  /** Undefined: no daemon runs here. */
  readonly client: ControlClient | undefined;
}

/** What the cluster has now. Throws CliError when there is none. */
export async function standingConfig(client: ControlClient): Promise<Standing> {
  try {
    const { text } = await client.config.show();
    return { text, config: good(text), client };
  } catch (error) {
    if (!(error instanceof ControlError) || error.kind !== 'no-daemon') throw error;
    const files = createFiles();
    if ((await files.stat(CLUSTER_FILE)) === undefined)
      throw new CliError(`there is no cluster yet: picket init makes one`);
    const text = await readConfig(files, CLUSTER_FILE);
    return { text, config: good(text), client: undefined };
  }
}

/** The configuration that the text would be; throws CliError with all its errors. */
export function good(text: string): ClusterConfig {
  const { config, problems } = loadConfig(text, 'cluster.xml', agents);
  if (config !== undefined) return config;
  const errors = problems.filter(({ severity }) => severity === 'error');
  throw new CliError(`that would not be right:\n${formatProblems(errors).map(oneLine).join('\n')}`);
}

/** Shows the change and asks. False: it was only to be shown. Throws CliError when the user does not want it. */
export async function isAgreed(
  { diff }: Pick<EditedText, 'diff'>,
  { json, dryRun, yes }: ChangeOptions,
  { asker }: Pick<SetupPorts, 'asker'>,
): Promise<boolean> {
  if (json !== true) print(['cluster.xml:', ...diff.map(oneLine)].join('\n'));
  if (dryRun === true) {
    if (json === true) print(JSON.stringify({ ok: true, diff }));
    return false;
  }
  if (yes === true) return true;
  if (asker === undefined)
    throw new CliError('there is no terminal to ask at; --yes goes on without asking', 2);
  if (!(await agrees(asker, 'Put this in force', false))) throw new CliError('nothing was done');
  return true;
}

/** Exit code 0 when the text is in force, or, where no daemon runs, on all hosts. */
export async function putInForce(
  standing: Standing,
  { text }: Pick<EditedText, 'text'>,
  why: string,
  { json }: ChangeOptions,
  ports: SetupPorts,
): Promise<number> {
  const { client } = standing;
  if (client !== undefined) return push(client, text, why, { json: json === true });
  const hosts = await replaceFiles(standing, text, ports);
  const isWell = Object.values(hosts).every((how) => how === 'written' || how === 'same');
  if (json === true) print(JSON.stringify({ ok: isWell, hosts }));
  else {
    for (const [node, how] of Object.entries(hosts))
      (isWell ? print : printError)(`${node}: ${CLUSTER_FILE} ${words(how)}`);
    print('Picket does not run here: it takes the new file up when it starts on all hosts.');
  }
  return isWell ? 0 : 1;
}

/** Puts the text in force. Nodes that have just started may not have a session with each other yet: that passes. */
export function push(
  client: ControlClient,
  text: string,
  message: string,
  options: { readonly json: boolean },
): Promise<number> {
  const clock = createClock();
  const until = clock.now() + SESSIONS_WITHIN;
  return changeConfig(client, { message, ...options }, async (person) => {
    for (;;) {
      const result = await client.config.push({ text, name: 'cluster.xml', ...person });
      if (result.ok || result.code !== 'AGAIN' || clock.now() > until) return result;
      await pause(clock, 500);
    }
  });
}

/** By the name of the node: what became of its file, or why it was not reached. */
async function replaceFiles(
  { config, text: instead }: Standing,
  text: string,
  { open }: SetupPorts,
): Promise<Readonly<Record<string, Placed | string>>> {
  const hostname = await readHostname(createFiles());
  const found: Record<string, Placed | string> = {};
  for (const { name, addresses } of config.nodes) {
    const isHere = isSameHost(name, hostname);
    const host = isHere ? { shell: open() } : await reachHost(open, { reach: addresses[0]?.ip ?? name });
    if ('why' in host) found[name] = host.why;
    else {
      const placed = await placeFiles(host.shell, [{ path: CLUSTER_FILE, text, mode: '600', instead }]);
      found[name] = placed.get(CLUSTER_FILE) ?? 'left';
    }
  }
  return found;
}

function words(how: string): string {
  if (how === 'written' || how === 'same') return 'is the new one';
  if (how === 'other') return 'is another one than here, and was left as it is';
  return `is the old one: root can't log in there by ssh (${how}). Copy it: scp -p ${CLUSTER_FILE} HOST:${CLUSTER_FILE}`;
}

/** Checks this host for `picket check`: which node of the file it is, and what it lacks for the file. */
import { agents } from '#src/agents/registry.ts';
import type { ClusterConfig, ConfigProblem, NodeConfig } from '#src/config/model.ts';
import { nodeOfHost } from '#src/config/node-names.ts';
import { createProblems } from '#src/config/problems.ts';
import { parseXml } from '#src/config/xml/parse.ts';
import { createClock } from '#src/host/clock.ts';
import { createCommands } from '#src/host/commands.ts';
import { createKernel } from '#src/host/kernel.ts';
import type { Files, Millis } from '#src/host/ports.ts';
import { checkHost } from '#src/preflight/check-host.ts';
import { questionsOf, type ReadText } from '#src/preflight/questions.ts';
import { parseJournal } from '#src/resources/node/journal-format.ts';
import { readHostname } from './hostname.ts';
import { RUN_FOLDER } from './test-run.ts';

export interface HostFindings {
  /** The node that this host is; undefined when it is none. */
  readonly node: string | undefined;
  readonly problems: readonly ConfigProblem[];
}

/** Deadline of the checks: fence agents are programs of some 100 ms each, on a busy host some seconds. */
const WITHIN: Millis = 30_000;

/** `isOwn`: a daemon of this host would read this very file. */
export async function problemsHere(read: ReadText, files: Files, isOwn: boolean): Promise<HostFindings> {
  const ports = { clock: createClock(), commands: createCommands(), files };
  const { nodes } = read.config;
  const hostname = await readHostname(files);
  const journal = await files.read(`${RUN_FOLDER}/operations.json`).then(parseJournal, String);
  const named = nodeOfHost(nodes, hostname);
  const kernel = createKernel();
  const addressed = nodes.find(({ addresses }) =>
    addresses.some(({ ip }) => kernel.carrier(ip) !== undefined),
  );
  // A daemon that runs here may have been told another name.
  const self = named ?? (journal === undefined ? undefined : addressed);
  const questions = questionsOf(read, agents, (self ?? addressed)?.name);
  const unnoted = new Set(typeof journal === 'string' ? [] : (journal?.unnoted ?? journal?.begun));
  const found = await checkHost(
    {
      ...questions,
      wanted: self === undefined ? [] : questions.wanted,
      // Without the daemon's journal a service's address can't be judged: it may be here because the service runs here.
      services: typeof journal === 'string' ? [] : questions.services,
    },
    { ports, agents, runFolder: RUN_FOLDER, unnoted: (service) => unnoted.has(service) },
    WITHIN,
  );
  const unnamed = isOwn && self === undefined ? notNamed(read, hostname, addressed) : [];
  return { node: self?.name, problems: [...questions.problems, ...found, ...unnamed] };
}

/**
 * Reports that the daemon would not start on this host. That is a warning where the host has one of the addresses: the
 * daemon would start if it is told that node's name.
 */
function notNamed(
  { text, file, config }: ReadText,
  hostname: string,
  addressed: NodeConfig | undefined,
): readonly ConfigProblem[] {
  const cluster = parseXml(text, file).root;
  const place = cluster?.children.find(({ name }) => name === 'clusternodes') ?? cluster;
  const problems = createProblems(file);
  if (place === undefined) return [];
  const message = `this host is called ${hostname}, but the file has only ${namesOf(config)}: picketd does not start here`;
  if (addressed === undefined)
    problems.error(place, message, `write name="${hostname}" where this host is meant, and its addresses`);
  else
    problems.warning(
      place,
      message,
      `call ${addressed.name} so, or start picketd with --node ${addressed.name}`,
    );
  return problems.list;
}

function namesOf({ nodes }: ClusterConfig): string {
  return nodes.map(({ name }) => name).join(', ');
}

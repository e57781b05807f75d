/** Host checks for `picket check`: which node this host is, and which prerequisites it is missing. */
import { agents } from '#src/agents/registry.ts';
import type { Files, Millis } from '#src/base/ports.ts';
import type { ConfigProblem, NodeConfig } from '#src/config/model.ts';
import { nodeOfHost } from '#src/config/node-names.ts';
import { createProblems } from '#src/config/reading/problems.ts';
import { parseXml } from '#src/config/xml/parse.ts';
import { createClock } from '#src/host/clock.ts';
import { createCommands } from '#src/host/commands.ts';
import { ownAddresses } from '#src/host/own-addresses.ts';
import { checkHost, selectRequirements } from '#src/preflight/check-host.ts';
import { questionsOf, type ReadText } from '#src/preflight/questions.ts';
import { parseJournal } from '#src/resources/node/journal-format.ts';
import { readHostname } from '../shared/hostname.ts';
import { RUN_DIRECTORY } from '../test/run.ts';

export interface HostFindings {
  /** This host's node name, or undefined if the host is not in the file. */
  readonly node: string | undefined;
  readonly problems: readonly ConfigProblem[];
}

/** Each fence agent takes a few hundred milliseconds to run, or several seconds on a busy host. */
const TIMEOUT_MS: Millis = 30_000;

/** `isOwn` is true if the daemon on this host would read this file. */
export async function problemsHere(read: ReadText, files: Files, isOwn: boolean): Promise<HostFindings> {
  const ports = { clock: createClock(), commands: createCommands(), files };
  const { nodes } = read.config;
  const hostname = await readHostname(files);
  const journal = await files.read(`${RUN_DIRECTORY}/operations.json`).then(parseJournal, String);
  const named = nodeOfHost(nodes, hostname);
  const own = ownAddresses();
  const addressed = nodes.find(({ addresses }) => addresses.some(({ ip }) => own.includes(ip)));
  // A running daemon may have been started with a different node name.
  const self = named ?? (journal === undefined ? undefined : addressed);
  const questions = questionsOf(read, agents, (self ?? addressed)?.name);
  const active = isOwn && typeof journal === 'object' ? questions.services : [];
  const found = await checkHost(
    {
      ...questions,
      wanted: self === undefined ? [] : await selectRequirements(ports.clock, questions, active),
      // Without the daemon's journal, a service address on this host may simply mean that the service runs here.
      services: typeof journal === 'string' ? [] : questions.services,
    },
    { ports, agents, runDirectory: RUN_DIRECTORY },
    TIMEOUT_MS,
  );
  const unnamed = isOwn && self === undefined ? notNamed(read, hostname, addressed) : [];
  return { node: self?.name, problems: [...questions.problems, ...found, ...unnamed] };
}

/**
 * Reports that the daemon would not start on this host. This is only a warning if the host has a node's address,
 * because the daemon can then be started with that node's name.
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
  const names = config.nodes.map(({ name }) => name).join(', ');
  const message = `picketd cannot start on this host: its name is ${hostname}, but the file lists only ${names}`;
  if (addressed === undefined)
    problems.error(place, message, `set name="${hostname}" and this host's addresses on its node`);
  else
    problems.warning(
      place,
      message,
      `rename ${addressed.name} to match the host, or start picketd with --node ${addressed.name}`,
    );
  return problems.list;
}

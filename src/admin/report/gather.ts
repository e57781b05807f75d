/** Collects the diagnostics of one host for a period. It changes nothing and does not require the daemon. */
import { type Clock, type Commands, errorMessage, type Files, type Millis } from '#src/base/ports.ts';
import type { AgentRegistry } from '#src/config/agent.ts';
import { createCleaner } from '#src/config/secrets/cleaner.ts';
import { secretAttributes } from '#src/config/secrets/secrets.ts';
import { hardwareFile } from './hardware.ts';
import { type Found, type Gap, type HostPart, PART_LIMIT, type ReportFile, type Span } from './host-part.ts';
import { knownSecrets, type Places } from './known-secrets.ts';
import { readJournal, runTools } from './run-tools.ts';
import { gap, storedFiles } from './stored.ts';
import { JOURNALS, TOOLS } from './tools.ts';

export interface GatherDeps {
  readonly clock: Clock;
  readonly commands: Pick<Commands, 'run' | 'follow'>;
  readonly files: Pick<Files, 'read' | 'list' | 'stat'>;
  readonly agents: AgentRegistry;
  readonly env: Readonly<Record<string, string>>;
  readonly places: Places;
  /** Name of this node. */
  readonly node: string;
  readonly version: string;
  /** First lines of versions.txt. */
  readonly about: string;
  /** Returns the daemon's status as a document and as text. Rejects if the daemon does not respond. */
  readonly status: () => Promise<{ readonly document: object; readonly text: string }>;
  /** Called after `status`. Returns undefined if no BMC can be queried. Never rejects, and settles within half a minute. */
  readonly bmc: () => Promise<ReportFile | undefined>;
}

/** After this time no further program is started. */
const GATHER_MS: Millis = 75_000;

export async function gather(deps: GatherDeps, span: Span): Promise<HostPart> {
  const { clock, commands, files, env, places, node, version, agents } = deps;
  const clean = createCleaner(await knownSecrets(files, places, agents), secretAttributes(agents));
  const found: ReportFile[] = [];
  const gaps: Gap[] = [];
  const cleaned = (file: ReportFile, head = ''): ReportFile => ({
    ...file,
    text: head + clean.text(file.text),
  });
  const add = (part: Found): void => {
    found.push(...part.files);
    gaps.push(...part.gaps.map(({ what, why }) => ({ what, why: clean.text(why) })));
  };

  // The most volatile data is collected first.
  add(await statusFiles(deps, clean));
  const ports = { clock, commands, env, end: clock.now() + GATHER_MS };
  const hung = new Set<string>();
  const bmc = deps.bmc();
  for (const tool of TOOLS) {
    const part = await runTools(ports, tool, hung);
    const head = tool === TOOLS[0] ? `${deps.about}\n` : '';
    add({ ...part, files: part.files.map((file) => cleaned(file, head)) });
  }
  for (const part of await storedFiles(files, places, span, clean)) add(part);
  for (const journal of JOURNALS) {
    const part = await readJournal(ports, span, journal);
    add({ ...part, files: part.files.map((file) => cleaned(file)) });
  }
  const hardware = await hardwareFile(ports, files, places.sys, hung);
  const small = [...hardware.files, await bmc].flatMap((file) => file ?? []);
  found.unshift(...small.map((file) => cleaned(file)));
  add({ files: [], gaps: hardware.gaps });
  return { node, version, at: clock.wall(), ...bounded(found, gaps) };
}

async function statusFiles({ status }: GatherDeps, clean: ReturnType<typeof createCleaner>): Promise<Found> {
  try {
    const { document, text } = await status();
    const json = `${JSON.stringify(clean.document(document), null, 2)}\n`;
    return {
      files: [
        { name: 'status.txt', what: 'picket status', text: `${clean.text(text)}\n` },
        { name: 'status.json', what: 'picket status --json', text: json },
      ],
      gaps: [],
    };
  } catch (error) {
    return gap('picket status', errorMessage(error));
  }
}

/** Drops files once the total exceeds the size limit. The logs come last, so they are dropped first. */
function bounded(found: readonly ReportFile[], gaps: readonly Gap[]): Found {
  let size = 0;
  const files = found.filter(({ text }) => {
    size += text.length;
    return size <= PART_LIMIT;
  });
  const left = found.filter((file) => !files.includes(file));
  return {
    files,
    gaps: [...gaps, ...left.map(({ name }) => ({ what: name, why: 'omitted: the report is too large' }))],
  };
}

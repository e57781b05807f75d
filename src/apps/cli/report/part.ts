/** Gathers the part of this host, in this process. */
import { agents } from '#src/agents/registry.ts';
import type { ControlClient } from '#src/api/client.ts';
import { gather } from '#src/apps/report/gather.ts';
import type { HostPart, Span } from '#src/apps/report/host-part.ts';
import type { Millis } from '#src/host/ports.ts';
import { statusText } from '#src/views/status/text.ts';
import { VERSION } from '#src/wire/version.ts';
import { readHostname } from '../hostname.ts';
import type { ReportPorts } from './ports.ts';

export interface PartOptions {
  readonly config: string;
  readonly state: string;
  /** Name of this node; the host's name without it. */
  readonly node?: string;
}

const plain = (text: string): string => text;
const PLAIN = { good: plain, bad: plain, careful: plain, heading: plain, dim: plain };
const YIELD_MS: Millis = 5_000;

export async function gatherHere(
  ports: ReportPorts,
  client: ControlClient,
  span: Span,
  { config, state, node }: PartOptions,
): Promise<HostPart> {
  const { clock, commands, files, env } = ports;
  await yieldToOthers(ports);
  return gather(
    {
      clock,
      commands,
      files,
      env,
      agents,
      places: { config, state, etc: '/etc' },
      node: node ?? (await readHostname(files)),
      version: VERSION,
      about: `Picket ${VERSION}, Node.js ${process.version}`,
      status: async () => {
        const document = await client.status();
        return { document, text: statusText(document, { width: 130, palette: PLAIN }) };
      },
    },
    span,
  );
}

/** A heartbeat must never wait for a report: this process, and what it starts, run when nobody else wants to. */
async function yieldToOthers({ commands, env }: ReportPorts): Promise<void> {
  const pid = String(process.pid);
  await commands.run({ file: 'renice', args: ['-n', '19', '-p', pid], env, timeout: YIELD_MS });
  await commands.run({ file: 'ionice', args: ['-c', '3', '-p', pid], env, timeout: YIELD_MS });
}

/** Caches the metadata of each fence agent for the whole daemon, so that a failover does not have to fetch it. */
import { type Millis, waitAtMost } from '#src/base/ports.ts';
import { logAnswer, type ProgramPorts } from '#src/fencing/drivers/driver.ts';
import { driverOf } from '#src/fencing/drivers/select.ts';
import { type AgentMetadata, parseMetadata } from './metadata.ts';

export interface AgentCatalog {
  /**
   * Returns an agent's metadata, or undefined if the agent provides none (cached for a minute) or takes more than 5 s.
   * A slow query continues in the background, because the first start of Python after a boot can take a long time.
   * Never rejects.
   */
  metadata(agent: string): Promise<AgentMetadata | undefined>;
}

const METADATA_TIMEOUT: Millis = 5_000;
const BACKGROUND_TIMEOUT: Millis = 60_000;
const RETRY_AFTER: Millis = 60_000;

interface Entry {
  readonly answer: Promise<AgentMetadata | undefined>;
  /** When to query the agent again, in monotonic ms; undefined during a query and after a successful one. */
  staleAt: Millis | undefined;
  /** The deadline for callers, in monotonic ms. */
  readonly waitUntil: Millis;
}

export function createAgentCatalog(ports: ProgramPorts): AgentCatalog {
  const { clock } = ports;
  const entries = new Map<string, Entry>();

  function entryOf(agent: string): Entry {
    const known = entries.get(agent);
    if (known !== undefined && (known.staleAt === undefined || clock.now() < known.staleAt)) return known;
    const answer = fetchMetadata(ports, agent);
    const entry: Entry = { answer, staleAt: undefined, waitUntil: clock.now() + METADATA_TIMEOUT };
    entries.set(agent, entry);
    void answer.then((metadata) => {
      if (metadata === undefined) entry.staleAt = clock.now() + RETRY_AFTER;
    });
    return entry;
  }

  return {
    metadata(agent) {
      const { answer, waitUntil } = entryOf(agent);
      return waitAtMost(clock, Math.max(0, waitUntil - clock.now()), answer);
    },
  };
}

/** The result of a metadata query. `missing` means that the agent cannot be run on this host. */
export type AgentDescription =
  | { readonly kind: 'described'; readonly metadata: AgentMetadata }
  | { readonly kind: 'missing'; readonly reason: string }
  | { readonly kind: 'silent'; readonly reason: string };

/** Runs the agent once. Never rejects, and settles within `timeout` plus the time needed to kill the agent. */
export async function describeAgent(
  ports: ProgramPorts,
  agent: string,
  timeout: Millis = METADATA_TIMEOUT,
): Promise<AgentDescription> {
  const device = { name: agent, agent, action: 'metadata', attributes: {}, timeout };
  const answer = await driverOf(agent).ask(ports, device, 'metadata', '');
  logAnswer(ports.log, device, 'metadata', '', answer);
  if (answer.kind === 'failed') {
    return { kind: answer.failure === 'missing' ? 'missing' : 'silent', reason: answer.reason };
  }
  const metadata = answer.kind === 'ok' ? parseMetadata(answer.text) : undefined;
  if (metadata === undefined) return { kind: 'silent', reason: 'its output is not valid metadata' };
  return { kind: 'described', metadata };
}

async function fetchMetadata(ports: ProgramPorts, agent: string): Promise<AgentMetadata | undefined> {
  const description = await describeAgent(ports, agent, BACKGROUND_TIMEOUT);
  return description.kind === 'described' ? description.metadata : undefined;
}

/** Remembers the metadata of each fence agent, so that a failover need not ask. One catalog for the whole daemon. */

import { logAnswer, type ProgramPorts } from '#src/fencing/drivers/driver.ts';
import { driverOf } from '#src/fencing/drivers/select.ts';
import type { Millis } from '#src/host/ports.ts';
import { type AgentMetadata, parseMetadata } from './metadata.ts';

export interface AgentCatalog {
  /**
   * Metadata of an agent. Undefined when it gives none, which is remembered for a minute, or has given none within 5 s.
   * Never rejects. An agent that takes longer is waited for in the background: right after a boot the first start of
   * Python takes its time.
   */
  metadata(agent: string): Promise<AgentMetadata | undefined>;
}

const METADATA_TIMEOUT: Millis = 5_000;
const PATIENT_TIMEOUT: Millis = 60_000;
const ASK_AGAIN_AFTER: Millis = 60_000;

interface Entry {
  readonly answer: Promise<AgentMetadata | undefined>;
  /** Monotonic ms after which the agent is asked again; undefined while asking, or when the answer stands. */
  staleAt: Millis | undefined;
  /** Callers wait until then and no longer, monotonic ms. */
  readonly patientUntil: Millis;
}

export function createAgentCatalog(ports: ProgramPorts): AgentCatalog {
  const { clock } = ports;
  const entries = new Map<string, Entry>();

  function entryOf(agent: string): Entry {
    const known = entries.get(agent);
    if (known !== undefined && (known.staleAt === undefined || clock.now() < known.staleAt)) return known;
    const answer = ask(ports, agent);
    const entry: Entry = { answer, staleAt: undefined, patientUntil: clock.now() + METADATA_TIMEOUT };
    entries.set(agent, entry);
    void answer.then((metadata) => {
      if (metadata === undefined) entry.staleAt = clock.now() + ASK_AGAIN_AFTER;
    });
    return entry;
  }

  return {
    metadata(agent) {
      const { answer, patientUntil } = entryOf(agent);
      const { promise, resolve } = Promise.withResolvers<AgentMetadata | undefined>();
      const giveUp = clock.after(Math.max(0, patientUntil - clock.now()), () => resolve(undefined));
      void answer.then((metadata) => {
        giveUp();
        resolve(metadata);
      });
      return promise;
    },
  };
}

/** Result of asking an agent for its metadata. `missing`: the agent can't be run here. */
export type AgentDescription =
  | { readonly kind: 'described'; readonly metadata: AgentMetadata }
  | { readonly kind: 'missing'; readonly reason: string }
  | { readonly kind: 'silent'; readonly reason: string };

/** Runs the agent once. Never rejects; settles within `timeout` and what it takes to kill it. */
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
  if (metadata === undefined) return { kind: 'silent', reason: 'what it prints is no metadata' };
  return { kind: 'described', metadata };
}

async function ask(ports: ProgramPorts, agent: string): Promise<AgentMetadata | undefined> {
  const description = await describeAgent(ports, agent, PATIENT_TIMEOUT);
  return description.kind === 'described' ? description.metadata : undefined;
}

/** What the daemons of the tests have beyond those of `picket simulate`. */
import { createDrbdAgent } from '#src/agents/drbd/drbd.ts';
import { createRegistry } from '#src/agents/registry.ts';
import type { Commands, Drbd, Millis, PostOutcome, Webhooks } from '#src/base/ports.ts';
import type { Agent, AgentRegistry } from '#src/config/agent.ts';
import type { ReportingHost } from '#src/reporting/part.ts';
import { change, guestAgent, simAgent } from './agents.ts';
import { MOUNT_PROGRAM } from './lock-manager.ts';

export type InspectedHost = Pick<ReportingHost, 'inspectHost' | 'rereadKeys'> & {
  readonly drbd?: Partial<Drbd>;
};

export const HTTP_PROGRAM = 'http';

const fileSystemAgent: Agent = {
  ...simAgent,
  type: 'simfs',
  start: (operation) => change(operation, 'start', undefined, MOUNT_PROGRAM),
  stop: (operation) => change(operation, 'stop', undefined, MOUNT_PROGRAM),
  hasLockspace: () => true,
};

/** The resource agents of simulated daemons: the real DRBD agent and the `sim*` types. */
export function simulatedAgents(): AgentRegistry {
  return createRegistry([simAgent, guestAgent, fileSystemAgent, createDrbdAgent()]);
}

/** The HTTP requests of a simulated host. A program represents the servers, and exits with 0 if it accepts a request. */
export function createWebhooks(commands: Commands): Webhooks {
  async function request(url: string, input: string, timeout: Millis): Promise<PostOutcome> {
    const outcome = await commands.run({ file: HTTP_PROGRAM, args: [url], env: {}, input, timeout });
    return outcome.kind === 'exited' && outcome.code === 0
      ? { kind: 'answered', status: 200 }
      : { kind: 'failed', reason: 'no route to host' };
  }
  return { post: request, get: (url, timeout) => request(url, '', timeout) };
}

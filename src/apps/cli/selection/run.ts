/** Runs one command for each of several services, for the command line and the web page. */
import type { ControlClient } from '#src/api/client.ts';
import { ControlError } from '#src/api/client-error.ts';
import type { CommandResult, ServiceCommand } from '#src/api/types/commands.ts';
import type { ServiceStatus, StatusDocument } from '#src/api/types/status.ts';
import { type Clock, type Millis, pause } from '#src/base/ports.ts';
import type { ServiceConfig } from '#src/config/model.ts';
import { predecessorsOf, stoppedWith } from './dependencies.ts';

export interface Selection {
  /** The commands that have not begun, sorted by `inDependencyOrder`. The caller can empty the list to skip them. */
  readonly queue: ServiceCommand[];
  readonly services: readonly ServiceConfig[];
  /** The state in which the operator selected the services. */
  readonly status: StatusDocument;
}

/** How many of the selected services are processed concurrently. Migrations compete for the same network. */
const CONCURRENCY = 4;
const POLL_MS: Millis = 500;
const FOLLOW_MS: Millis = 2 * 60_000;
const FOLLOWING = ['stopping', 'stopped', 'recovering', 'starting', 'migrating'];

/** Calls `finished` once for each command. A failure does not affect the other commands. */
export async function runSelection(
  client: ControlClient,
  clock: Clock,
  { queue, services, status }: Selection,
  finished: (command: ServiceCommand, result: CommandResult) => void,
): Promise<void> {
  const displaced = new Set(
    queue
      .filter((command) => isMove(command) || command.verb === 'restart')
      .flatMap(({ service }) => stoppedWith(service, services, status)),
  );
  const begun = new Map<string, Promise<CommandResult>>();

  async function perform(command: ServiceCommand): Promise<CommandResult> {
    await Promise.all(predecessorsOf(command, services).flatMap((id) => begun.get(id) ?? []));
    const before = status.services.find(({ id }) => id === command.service);
    try {
      const timeout = displaced.has(command.service) ? FOLLOW_MS : 0;
      const mayBeDone = before !== undefined && (timeout > 0 || isMove(command));
      const done = mayBeDone ? await doneWithOthers(client, clock, command, before, timeout) : undefined;
      return done ?? (await client.service(command));
    } catch (error) {
      if (!(error instanceof ControlError)) throw error;
      return { code: 'FAIL', message: error.message, owner: null };
    }
  }

  const work = async (): Promise<void> => {
    for (let command = queue.shift(); command !== undefined; command = queue.shift()) {
      const result = perform(command);
      begun.set(command.service, result);
      finished(command, await result);
    }
  };
  await Promise.all(Array.from({ length: CONCURRENCY }, work));
}

function isMove({ verb }: ServiceCommand): boolean {
  return verb === 'relocate' || verb === 'migrate';
}

/**
 * Detects a service that the cluster has moved or restarted together with its dependency or its group, and waits up to
 * `timeout` for that. Returns undefined if the service needs its own command.
 */
async function doneWithOthers(
  client: ControlClient,
  clock: Clock,
  { verb, service, node }: ServiceCommand,
  before: ServiceStatus,
  timeout: Millis,
): Promise<CommandResult | undefined> {
  for (const end = clock.now() + timeout; ;) {
    const { services } = await client.status();
    const { state = '', owner = null, since } = services.find(({ id }) => id === service) ?? {};
    const hasMoved = owner !== null && owner !== before.owner && (node ?? owner) === owner;
    if (state === 'started' && (verb === 'restart' ? since !== before.since : hasMoved))
      return { code: 'SUCCESS', message: `${service} is now running on ${owner}`, owner };
    if (clock.now() >= end || !FOLLOWING.includes(state)) return undefined;
    await pause(clock, POLL_MS);
  }
}

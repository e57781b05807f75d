/** `picket reboot NODE`: drains and reboots a node, waits for it to rejoin, and reports where its services run. */
import type { ControlClient } from '#src/api/client.ts';
import { ControlError } from '#src/api/client-error.ts';
import { isForcedOff } from '#src/api/forced-off.ts';
import type { CommandResult } from '#src/api/types/commands.ts';
import type { NodeStatus, StatusDocument } from '#src/api/types/status.ts';
import { parseDuration } from '#src/base/duration.ts';
import { type Millis, pause } from '#src/base/ports.ts';
import { hasCode } from '#src/conditions/catalog.ts';
import { findNode } from '#src/config/node-names.ts';
import { STEP_TIMEOUT_MS } from '#src/config/services/migration-limits.ts';
import { createClock } from '#src/host/clock.ts';
import { report } from '../services/command.ts';
import { withProgress } from '../shared/progress.ts';
import { CliError } from '../shared/run.ts';
import { type OutputOptions, print, printError } from '../shared/terminal.ts';
import { user } from '../shared/user.ts';

export interface RebootOptions extends OutputOptions {
  readonly wait?: boolean;
  readonly stop?: boolean;
  readonly stay?: boolean;
  readonly force?: boolean;
  /** The duration as entered, such as `20min`. */
  readonly timeout?: string;
}

interface Place {
  readonly service: string;
  /** Null if the service is not running. */
  readonly owner: string | null;
}

/** Output of `--json`. */
interface RebootReport extends CommandResult {
  /** The services that ran on the node before the reboot, with their current owners. */
  readonly services: readonly Place[];
}

export const POLL_MS: Millis = 1_000;

/**
 * Returns exit code 0 once the node has rejoined. With --no-wait, or if the local node is rebooted, it returns 0 as
 * soon as the reboot has begun.
 */
export async function rebootCommand(
  client: ControlClient,
  wanted: string,
  { json = false, quiet = false, wait = true, stop = false, stay, force, timeout }: RebootOptions,
): Promise<number> {
  const timeoutMs = timeoutOf({ timeout });
  const clock = createClock();
  let deadline = clock.now() + timeoutMs;
  const before = await client.status();
  const node = findNode(before.nodes, wanted)?.name ?? wanted;
  const had = before.services.filter(({ owner }) => owner === node).map(({ id }) => id);
  const progress = (line: string): void => (json || quiet ? undefined : printError(line));
  const request = {
    verb: 'reboot',
    node,
    who: user(),
    stop,
    timeout: timeoutMs,
    ...(stay && { stay }),
    ...(force && { force }),
  } as const;

  const work = async (): Promise<RebootReport> => {
    // The API's default timeout is shorter than this command's, so the request needs both a timeout and a flag.
    const result = await client.restrict({
      ...request,
      ...(timeout === undefined && { excludeMigrations: true }),
    });
    if (result.code !== 'SUCCESS' || !wait) return { ...result, services: [] };
    progress(result.message);
    // The request may have waited for a snapshot.
    if (timeout === undefined) deadline = clock.now() + timeoutMs;
    const context = { before, node, had, left: () => deadline - clock.now() };
    for (;;) {
      const status = await statusIfUp(client);
      const isMigrating = status?.services.some(({ id, state }) => state === 'migrating' && had.includes(id));
      if (isMigrating && timeout === undefined) deadline = clock.now() + timeoutMs;
      const outcome = poll(status, context);
      if (outcome !== undefined) return outcome;
      await pause(clock, POLL_MS);
    }
  };
  const concerns = (event: { readonly node?: string; readonly service?: string }): boolean =>
    event.node === node || (event.service !== undefined && had.includes(event.service));
  const done = await (wait ? withProgress(client, json || quiet ? isForcedOff : concerns, work) : work());
  const code = report(done, node, 'reboot', json);
  if (!json) for (const line of places(done.services, node)) print(line);
  return code;
}

export function timeoutOf({ timeout }: { readonly timeout?: string | undefined }): Millis {
  const timeoutMs = timeout === undefined ? STEP_TIMEOUT_MS : parseDuration(timeout, 'rgmanager');
  if (timeoutMs === undefined || timeoutMs === 0)
    throw new CliError(`invalid --timeout ${timeout}: specify a duration such as 90s, 20min or 1h`, 2);
  return timeoutMs;
}

export function statusIfUp(client: ControlClient): Promise<StatusDocument | undefined> {
  return client.status().catch((error: unknown) => {
    if (error instanceof ControlError && error.kind !== 'denied') return undefined;
    throw error;
  });
}

interface PollContext {
  readonly before: StatusDocument;
  readonly node: string;
  /** Services that ran on the node. */
  readonly had: readonly string[];
  /** Time until the deadline, ms. */
  readonly left: () => Millis;
}

/** Returns the outcome of the reboot, or undefined while it is in progress. */
function poll(
  status: StatusDocument | undefined,
  { before, node, had, left }: PollContext,
): RebootReport | undefined {
  const local = before.node === node;
  if (status === undefined && local)
    return outcome(
      'SUCCESS',
      `${node} is rebooting and will rejoin automatically. Check with: picket status`,
    );
  const now = status === undefined ? undefined : find(status, node);
  const failed = now?.reboot?.failed;
  if (typeof failed === 'string')
    return outcome('FAIL', `${node} could not be rebooted: ${failed}. To retry, run: picket reboot ${node}`);
  if (status !== undefined && now?.standing === 'member' && now.reboot === undefined) {
    if (now.since !== find(before, node)?.since)
      return isReturning(status, now) && left() > 0 ? undefined : back(status, now, had);
    return outcome('FAIL', `${node} did not reboot because the reboot was canceled`);
  }
  if (left() > 0) return undefined;
  const state = now === undefined ? 'the local picketd does not respond' : `${now.standing}: ${now.why}`;
  return outcome(
    'FAIL',
    `${node} did not rejoin before the timeout (${state}). For details, run: picket status`,
  );
}

export function isReturning(
  { services, conditions = [] }: StatusDocument,
  { name, standby }: NodeStatus,
): boolean {
  const isWaiting = conditions.some((one) => hasCode(one, 'return.pending') && one.node === name);
  const isMigrating = services.some(
    ({ state, displacedFrom }) => state === 'migrating' && displacedFrom === name,
  );
  return standby === undefined && (isWaiting || isMigrating);
}

function back(status: StatusDocument, node: NodeStatus, had: readonly string[]): RebootReport {
  const { name, standby } = node;
  const services = status.services
    .filter(({ id }) => had.includes(id))
    .map(({ id, owner, state }) => ({ service: id, owner: state === 'started' ? owner : null }));
  const message =
    standby === undefined
      ? `${name} has rejoined and can run services again`
      : `${name} has rejoined and is still in standby${standby.who === '' ? '' : ` (requested by ${standby.who})`}. To end standby, run: picket online ${name}`;
  return { ...outcome('SUCCESS', message), services };
}

function find({ nodes }: StatusDocument, node: string): NodeStatus | undefined {
  return nodes.find(({ name }) => name === node);
}

function outcome(code: CommandResult['code'], message: string): RebootReport {
  return { code, message, owner: null, services: [] };
}

function places(services: readonly Place[], node: string): readonly string[] {
  const lines = services.map(
    ({ service, owner }) => `  ${service} ${owner === null ? 'is not running' : `is running on ${owner}`}`,
  );
  if (services.every(({ owner }) => owner === node)) return lines;
  return [
    ...lines,
    `  To move a service that does not return automatically, run: picket move SERVICE ${node}`,
  ];
}

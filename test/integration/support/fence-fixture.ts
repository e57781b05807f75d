/** Shared by the fencing tests: the agents that control the BMCs, and the assertions that hold in every scenario. */
import { expect } from 'vitest';
import type { ClusterEvent } from '#src/api/types/status.ts';
import type { Events } from '#test/lab/control.ts';
import type { Lab } from '#test/lab/lab.ts';
import { until } from '#test/lab/until.ts';
import type { Hosts } from './hosts.ts';

export interface Driver {
  readonly agent: string;
  /** Attributes that make it time out within seconds. By default, fence_ipmilan waits 20 s for a BMC. */
  readonly impatient: Readonly<Record<string, string>>;
  /** The messages that the agent and Picket report. */
  readonly messages: { readonly refused: RegExp; readonly silent: RegExp; readonly powerStays: RegExp };
}

/** The built-in agent, which has no fixed waits and detects an unresponsive BMC in 2 s. */
export const IPMI: Driver = {
  agent: 'fence_ipmi',
  impatient: { agent: 'fence_ipmi' },
  messages: {
    refused: /rejected the password of user "admin"/,
    silent: /no answer from 10\.77\.2\.10\d \(UDP 623\)/,
    powerStays: /still reads on/,
  },
};

export const IPMILAN: Driver = {
  agent: 'fence_ipmilan',
  impatient: { agent: 'fence_ipmilan', power_timeout: '3' },
  messages: {
    refused: /wrong user name or password/,
    silent: /Connection timed out \(check the address/,
    powerStays: /the power stayed on|still reads on/,
  },
};

/**
 * Device attributes for tests that count failures or commands. With the default timeout, a simulated BMC that stalls causes
 * a failed attempt or a repeated command.
 */
export const PATIENT = { ipmitool_timeout: '6' } as const;

/** Any number of labeled lines below the summary of a problem. */
const DETAILS = '(\\n  .*)*';
/** Matches the problem that `picket status` prints for a lost node, up to the line that names the fencing node. */
function lost(node: string, by: string, summary: string, cause?: string): string {
  const causeLine = cause === undefined ? '' : `\\n +Cause: .*${cause}.*`;
  return `CRITICAL +${node} ${summary}${causeLine}${DETAILS}\\n +(Until|Or): +${by} has fenced ${node}`;
}
export const statusPatterns = {
  /** `error` matches the error of the last attempt. A failing fence must offer the operator a remedy. */
  failing: (node: string, by: string, device: string, error: RegExp): RegExp =>
    new RegExp(
      lost(node, by, 'is lost, and fencing failed', `${device}: .*(${error.source})`) +
        ` \\(failed (once|twice|\\d+ times) so far.*${DETAILS}(picket confirm-down ${node}|power off ${node} manually)`,
    ),
  /** No remedy is required while fencing proceeds normally. */
  shooting: (node: string, by: string): RegExp => new RegExp(lost(node, by, 'is lost and is being fenced')),
  waiting: (node: string, by: string, reason: RegExp): RegExp =>
    new RegExp(lost(node, by, 'is lost, and fencing is delayed', `(${reason.source})`)),
};

/** The power commands that the node's BMC has received since that time. */
export async function powerOrders(lab: Lab, node: string, since = 0): Promise<readonly string[]> {
  const orders = await lab.orders(node);
  return orders.filter(({ at, order }) => at >= since && /^set power/.test(order)).map(({ order }) => order);
}

export async function fenceOf(events: Events, node: string, within?: number): Promise<ClusterEvent> {
  return await events.wait(
    `the fence of ${node}`,
    (event) => event.name === 'fence.succeeded' && event.node === node,
    within,
  );
}

/** All failed attempts to fence the node so far. */
export function failures(events: Events, node: string): readonly ClusterEvent[] {
  return events.seen.filter((event) => event.name === 'fence.failed' && event.node === node);
}

export async function failed(events: Events, node: string, times = 1): Promise<readonly ClusterEvent[]> {
  await events.wait(`${times} failed attempts`, () => failures(events, node).length >= times, 60_000);
  return failures(events, node);
}

/** Asserts that n1 has not taken over web, according to its events, its status and the witness. */
export async function nothingTakenOver(hosts: Hosts, n1: Events, since: number): Promise<void> {
  expect(startsOf(n1, 'web', since)).toEqual([]);
  const web = (await hosts.status('n1')).services.find(({ id }) => id === 'service:web');
  expect(web).toMatchObject({ owner: 'n2' });
  expect(await hosts.witnessed('web')).toEqual(['n2']);
}

/**
 * Waits until web runs on n1, after n2 was lost at `since`. Asserts that no start began before the fence was confirmed or
 * before n2 was down, that web never ran twice, and that base never left n1.
 */
export async function takenOver(
  hosts: Hosts,
  n1: Events,
  since: number,
  within?: number,
): Promise<ClusterEvent> {
  await n1.wait(
    'web on n1',
    (event) => event.name === 'service.started' && isOf(event, 'web', since),
    within,
  );
  const fenced = n1.seen.find((event) => event.name === 'node.fenced' || event.name === 'fence.succeeded');
  const starts = startsOf(n1, 'web', since);
  for (const event of starts) {
    expect(event.node, event.message).toBe('n1');
    expect(event.sequence, event.message).toBeGreaterThan(fenced?.sequence ?? Infinity);
  }
  await hosts.witnessedOn('n1', 'web');
  const first = (await hosts.firstOn('n1', 'web', since)) ?? 0;
  const dead = (await hosts.lab.powerLog('n2')).findLast(({ at, what }) => at < first && what !== 'boot');
  expect(dead?.at ?? Infinity, 'n2 was down before').toBeGreaterThanOrEqual(since);
  expect(await hosts.witnessed('web')).toEqual(['n2', 'n1']);
  expect(await hosts.witnessed('base')).toEqual(['n1']);
  return fenced ?? expect.fail('no fence');
}

/** The start events of the service and its resources since that time. */
function startsOf(events: Events, service: string, since: number): readonly ClusterEvent[] {
  return events.seen.filter(
    (event) => isOf(event, service, since) && /^(service|resource)\.start/.test(event.name),
  );
}

function isOf(event: ClusterEvent, service: string, since: number): boolean {
  return event.service === `service:${service}` && event.at >= since;
}

/** Resolves with the time at which the node lost power, in ms. */
export async function wentOff(lab: Lab, node: string, since: number): Promise<number> {
  return await until(`${node} to be off`, async () => {
    const log = await lab.powerLog(node);
    return log.find(({ at, what }) => at >= since && what === 'off')?.at;
  });
}

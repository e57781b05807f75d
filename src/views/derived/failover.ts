/** Summarizes the last failover in one line: the node, the time, the duration of each phase, and where the services went. */
import type { FailoverStatus } from '#src/api/types/fencing-status.ts';
import type { StatusDocument } from '#src/api/types/status.ts';
import type { Millis } from '#src/base/ports.ts';
import { oneLine } from '#src/base/safe-text.ts';
import { type Advice, advise } from '#src/conditions/advise.ts';
import { firstOf } from '#src/conditions/format.ts';
import { picket } from '#src/conditions/picket.ts';
import { clockTime } from '#src/conditions/times.ts';

/** Older failovers are only shown by `picket events --failover`. */
const SHOWN_FOR: Millis = 86_400_000;
/** An operator who was paged for the failover may still be investigating during this time. */
const FRESH_FOR: Millis = 3_600_000;
/** The maximum number of services to name for each node. Any others are only counted. */
const NAMED = 5;
const TENTH: Millis = 100;
const TENTHS_PER_MINUTE = 600;
/** Longer durations are easier to read in minutes. */
const MINUTES_FROM = 2 * TENTHS_PER_MINUTE;

/** Whether the node that failed in the last failover is still out. If it has since left cleanly, it had rejoined. */
export function isAway({ lastFailover, view, nodes }: StatusDocument): boolean {
  if (lastFailover === undefined || view === null || view.members.includes(lastFailover.node)) return false;
  return nodes.find(({ name }) => name === lastFailover.node)?.standing !== 'left';
}

/**
 * `n2 stopped responding at 04:49:04. 5.0 s detection, 3.4 s delay, 0.3 s fence, 0.4 s start. web, db -> n1`. Undefined
 * if there was no failover in the last day.
 */
export function failoverLine(
  status: Pick<StatusDocument, 'lastFailover' | 'at'>,
  arrow = '->',
): string | undefined {
  const { lastFailover, at } = status;
  if (lastFailover === undefined || at - lastFailover.at >= SHOWN_FOR) return undefined;
  const { loss, observed, sentences } = failoverText(lastFailover, at, arrow);
  return oneLine([[loss, ...observed].join('; '), ...sentences].join('. '));
}

/** `observed` has the clauses that follow `loss`, and `sentences` the durations and the destinations. */
export function failoverText(
  failover: FailoverStatus,
  now: Millis,
  arrow: string,
): { readonly loss: string } & Readonly<Record<'observed' | 'sentences', readonly string[]>> {
  const { node, at, confirmed, asked, deaf, why, fence, back, hostAnswered, foundOff } = failover;
  const cause = why === undefined || asked || deaf === true ? '' : `: ${why}`;
  const isOff = foundOff === true && hostAnswered !== true && why === undefined;
  const clauses = [
    `${node} ${beginning(failover)} at ${clockTime(at, now)}${cause}${isOff ? ' and was found powered off' : ''}`,
    ...(isOff ? [] : hostState(failover)),
  ];
  if (confirmed === true && fence !== null)
    clauses.push(`${clauses.pop()}, and an operator confirmed that it was off`);
  if (back !== undefined) clauses.push(`it rebooted and rejoined at ${clockTime(back, now)}`);
  const [loss = '', ...observed] = clauses;
  const durations = partsOf(failover).map(({ text }) => text);
  return { loss, observed, sentences: [durations.join(', '), destinations(failover, arrow)].filter(Boolean) };
}

/** How to investigate a recent failover whose node has rejoined. Undefined if an operator requested the fence. */
export function aftermath({ lastFailover, view, nodes, at }: StatusDocument): Advice | undefined {
  if (lastFailover === undefined || lastFailover.asked || at - lastFailover.at >= FRESH_FOR) return undefined;
  // After another reboot, the previous boot's log no longer shows the failure.
  if (lastFailover.rejoinedAgain === true) return undefined;
  const node = nodes.find(({ name, standing }) => name === lastFailover.node && standing === 'member');
  if (node === undefined || view?.members.includes(node.name) !== true) return undefined;
  const log = { command: ['journalctl', '-b', '-1', '-n', '100'], on: node.name };
  return advise`${node.name} rejoined at ${clockTime(lastFailover.rejoined ?? node.since, at)}. For details, run: ${picket('why', node.name)}. For the log before the failure, run on ${node.name}: ${log}`;
}

function beginning({ asked, notice, deaf, why, confirmed, fence }: FailoverStatus): string {
  if (deaf === true) return 'stopped receiving heartbeats (one-way link failure)';
  if (asked) return 'was fenced by an operator';
  if (confirmed === true && notice === null && fence === null) return 'was confirmed down by an operator';
  return notice === null || why !== undefined ? 'was lost' : 'stopped responding';
}

/** The likely cause, based on the ping and power state of the host at that time. */
function hostState({
  hostAnswered,
  hostSilent,
  mute,
  foundOff,
  why,
  deaf,
}: FailoverStatus): readonly string[] {
  // A ping reply is only relevant if the node was lost because its heartbeats stopped.
  if (hostAnswered === true && (why !== undefined || deaf === true)) return [];
  if (hostAnswered === true) return ['its host still replied to ping, so picketd had stalled or exited'];
  if (foundOff === true) return ['it was found powered off'];
  if (mute === true)
    return ['its host and its fence device were both unreachable (power or network failure)'];
  return hostSilent === true ? ['its host did not reply to ping'] : [];
}

const PARTS = { notice: 'detection', delay: 'delay', fence: 'fence', start: 'start' } as const;

/** A phase of a failover that took long enough to be shown. */
export interface Part {
  readonly name: keyof typeof PARTS;
  readonly ms: Millis;
  /** `5.0 s detection` */
  readonly text: string;
}

export function partsOf(failover: Pick<FailoverStatus, keyof typeof PARTS>): readonly Part[] {
  let sum = 0;
  return (['notice', 'delay', 'fence', 'start'] as const).flatMap((name) => {
    const ms = failover[name];
    if (ms === null) return [];
    // Rounding the phase boundaries, not the durations, makes the displayed values add up.
    const tenths = Math.round((sum + ms) / TENTH) - Math.round(sum / TENTH);
    sum += ms;
    return tenths === 0 ? [] : [{ name, ms, text: `${formatTenths(tenths)} ${PARTS[name]}` }];
  });
}

function formatTenths(tenths: number): string {
  if (tenths < MINUTES_FROM) return `${(tenths / 10).toFixed(1)} s`;
  const minutes = Math.floor(tenths / TENTHS_PER_MINUTE);
  return `${minutes} min ${((tenths % TENTHS_PER_MINUTE) / 10).toFixed(1)} s`;
}

function destinations({ services }: FailoverStatus, arrow: string): string {
  return [...Map.groupBy(services, ({ node }) => node)]
    .map(([node, moved]) => {
      const names = moved.map(({ service }) => service.replace(/^service:/, ''));
      return `${firstOf(names, NAMED)} ${arrow} ${node}`;
    })
    .join('; ');
}

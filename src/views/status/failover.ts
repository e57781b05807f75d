/** The last failover in one line: which node, when, what took how long, and where its services went. Pure. */

import type { FailoverStatus } from '#src/api/types/fencing-status.ts';
import type { StatusDocument } from '#src/api/types/status.ts';
import { type Advice, advise } from '#src/conditions/advise.ts';
import { picket } from '#src/conditions/picket.ts';
import { firstOf } from '#src/conditions/words.ts';
import { oneLine } from '#src/config/harmless.ts';
import type { Millis } from '#src/host/ports.ts';
import { wrap } from '../columns.ts';
import { clockTime } from '../times.ts';

/** After that it is history, for `picket events --failover`. */
const SHOWN_FOR: Millis = 86_400_000;
/** For so long somebody who was woken by it may still look. */
const FRESH_FOR: Millis = 3_600_000;
/** Services named for each node; the rest is counted. */
const NAMED = 5;
const TENTH: Millis = 100;
const TENTHS_PER_MINUTE = 600;
/** From this length on minutes are easier to read. */
const MINUTES_FROM = 2 * TENTHS_PER_MINUTE;

/** Whether the node of the last failover has not come back, as far as the cluster is known here. One that has left had. */
export function isAway({ lastFailover, view, nodes }: StatusDocument): boolean {
  if (lastFailover === undefined || view === null || view.members.includes(lastFailover.node)) return false;
  return nodes.find(({ name }) => name === lastFailover.node)?.standing !== 'left';
}

/** The line, broken at `width`; none when there was no failover within a day. */
export function failoverLines(status: StatusDocument, width: number): readonly string[] {
  const line = failoverLine(status);
  return line === undefined ? [] : wrap(line, width);
}

/**
 * `n2 fell silent at 04:49:04. 5.0 s to notice, 3.4 s delay, 0.3 s fence, 0.4 s start. web, db -> n1`. Undefined when
 * there was no failover within a day.
 */
export function failoverLine({
  lastFailover,
  at,
}: Pick<StatusDocument, 'lastFailover' | 'at'>): string | undefined {
  if (lastFailover === undefined || at - lastFailover.at >= SHOWN_FOR) return undefined;
  const parts = [
    `${lastFailover.node} ${beginning(lastFailover)} at ${clockTime(lastFailover.at, at)}${circumstances(lastFailover)}${comeback(lastFailover, at)}`,
    partsOf(lastFailover)
      .map(({ text }) => text)
      .join(', '),
    destinations(lastFailover),
  ];
  return oneLine(parts.filter((part) => part !== '').join('. '));
}

/** What is left to do after a recent failover whose node is a member again; undefined otherwise, and where an operator had asked for it. */
export function aftermath({ lastFailover, view, nodes, at }: StatusDocument): Advice | undefined {
  if (lastFailover === undefined || lastFailover.asked || at - lastFailover.at >= FRESH_FOR) return undefined;
  const node = nodes.find(({ name, standing }) => name === lastFailover.node && standing === 'member');
  if (node === undefined || view?.members.includes(node.name) !== true) return undefined;
  const log = { command: ['journalctl', '-b', '-1', '-n', '100'], on: node.name };
  return advise`${node.name} is a member again since ${clockTime(node.since, at)}, so that is over. What was seen of it: ${picket('why', node.name)}; its last words, on ${node.name}: ${log}`;
}

function beginning({ asked, notice, deaf, why, confirmed, fence }: FailoverStatus): string {
  if (deaf === true) return 'heard nothing any more, as links passed one way only,';
  if (asked) return 'was fenced, as an operator asked,';
  if (confirmed === true && notice === null && fence === null) return 'was confirmed down by an operator';
  return notice === null || why !== undefined ? 'was lost' : 'fell silent';
}

/** What was known of its host and its power: the cause, as far as that shows it. */
function circumstances(failover: FailoverStatus): string {
  const { confirmed, asked, deaf, why, fence } = failover;
  const cause = why === undefined || asked || deaf === true ? '' : `: ${why}`;
  const byHand = confirmed === true && fence !== null ? ', and an operator confirmed that it was off' : '';
  return `${cause}${hostThen(failover)}${byHand}`;
}

function hostThen({ hostAnswered, hostSilent, mute, foundOff, why, deaf }: FailoverStatus): string {
  // An answer to ping explains a silence, and nothing else.
  if (hostAnswered === true && (why !== undefined || deaf === true)) return '';
  if (hostAnswered === true) return ', while its host answered ping: its picketd stood still or was gone';
  if (foundOff === true) return ', and had no power';
  if (mute === true)
    return ', and neither its host nor its fence device answered: no power, or a cut network';
  return hostSilent === true ? ', and its host answered no ping either' : '';
}

function comeback({ back }: FailoverStatus, now: Millis): string {
  return back === undefined ? '' : `; it booted, and was back at ${clockTime(back, now)}`;
}

const PARTS = { notice: 'to notice', delay: 'delay', fence: 'fence', start: 'start' } as const;

/** A part of a failover that took a time worth showing. */
export interface Part {
  readonly name: keyof typeof PARTS;
  readonly ms: Millis;
  /** `5.0 s to notice` */
  readonly text: string;
}

export function partsOf(failover: Pick<FailoverStatus, keyof typeof PARTS>): readonly Part[] {
  let sum = 0;
  return (['notice', 'delay', 'fence', 'start'] as const).flatMap((name) => {
    const ms = failover[name];
    if (ms === null) return [];
    // Rounded where one part ends and the next begins, so that what is shown adds up.
    const tenths = Math.round((sum + ms) / TENTH) - Math.round(sum / TENTH);
    sum += ms;
    return tenths === 0 ? [] : [{ name, ms, text: `${inWords(tenths)} ${PARTS[name]}` }];
  });
}

function inWords(tenths: number): string {
  if (tenths < MINUTES_FROM) return `${(tenths / 10).toFixed(1)} s`;
  const minutes = Math.floor(tenths / TENTHS_PER_MINUTE);
  return `${minutes} min ${((tenths % TENTHS_PER_MINUTE) / 10).toFixed(1)} s`;
}

function destinations({ services }: FailoverStatus): string {
  return [...Map.groupBy(services, ({ node }) => node)]
    .map(([node, moved]) => {
      const names = moved.map(({ service }) => service.replace(/^service:/, ''));
      return `${firstOf(names, NAMED)} -> ${node}`;
    })
    .join('; ');
}

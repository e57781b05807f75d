/** The way out of `failed` and `error`, which needs a person: the same text and commands everywhere. Pure. */

import { type Advice, advise, joined } from '#src/conditions/advise.ts';
import { legacy } from '#src/conditions/legacy.ts';
import { disableCleaned, picket } from '#src/conditions/picket.ts';
import { commandLine, type Step } from '#src/conditions/step.ts';
import { mayRunOn } from '#src/resources/rules/service-record.ts';
import type { ServiceEntry } from '#src/resources/service-entry.ts';
import type { Copies } from './copies.ts';

type Nodes = readonly { readonly id: number; readonly name: string }[];

const REMOVE_CAUSE = 'first remove the cause of that';

export function needsCleaning({ state }: Pick<ServiceEntry, 'state'>): boolean {
  return state === 'failed' || state === 'error';
}

/** Why the service is in its state, with the way out where it needs a person. `nodes`: all of cluster.xml. */
export function whyOf(id: string, entry: ServiceEntry, nodes: Nodes): Advice & { readonly summary?: string } {
  const why = legacy.withoutAdvice(entry.why);
  if (!needsCleaning(entry)) return advise`${why}`;
  const link = entry.foreignState === undefined ? ';' : ', or';
  const summary = entry.state === 'failed' ? `${why}${link} ${REMOVE_CAUSE}` : why;
  return { ...advise`${why}${link} ${cleanUp(id, entry, nodes)}`, summary };
}

export function cleanUp(id: string, entry: ServiceEntry, nodes: Nodes): Advice {
  const where = entry.state === 'error' ? 'any node' : suspects(entry, nodes).join(' or ');
  // The same stop would fail in the same way.
  const first = entry.state === 'failed' ? `${REMOVE_CAUSE}; then ` : '';
  return advise`${first}${cleanedOn(id, where, suspects(entry, nodes))}`;
}

export function disableWhenClean(id: string, entry: ServiceEntry, nodes: Nodes): Step {
  return disableCleaned(id, suspects(entry, nodes));
}

/** Objection to an operator's claim that the service runs nowhere, after a look at all members; undefined if none. */
export function copiesFound(id: string, { running, unclear }: Copies, nodes: Nodes): Advice | undefined {
  const named = (ids: readonly number[]): readonly string[] =>
    nodes.filter((node) => ids.includes(node.id)).map(({ name }) => name);
  if (running.length > 0) {
    const there = named(running);
    return advise`${id} still runs on ${there.join(' and ')}: ${cleanedOn(id, there.join(' and '), there)}`;
  }
  if (unclear.length === 0) return undefined;
  const blind = named(unclear.map(({ node }) => node));
  const reasons = unclear.map(
    ({ node, why }) => `${named([node]).join()} can't tell whether ${id} runs there (${why})`,
  );
  const again = disableCleaned(id, blind, '--although-unclear');
  return advise`${reasons.join('; ')}; when you have made sure that nothing of it does: ${again}`;
}

function cleanedOn(id: string, where: string, nodes: readonly string[]): Advice {
  // The agents know best what belongs to it. No step: they may fail again, and a person has to see why.
  const stop = commandLine(picket('test', 'stop', id));
  return joined(
    [
      advise`stop what is left of it on ${where} (there: ${stop}), then: ${disableCleaned(id, nodes)}`,
      advise`${picket('enable', id)}`,
    ],
    '; ',
  );
}

/** A service in `error` may run anywhere, a failed one where its stop failed. */
function suspects(entry: ServiceEntry, nodes: Nodes): readonly string[] {
  const there = mayRunOn(entry);
  return nodes.filter(({ id }) => entry.state === 'error' || there.includes(id)).map(({ name }) => name);
}

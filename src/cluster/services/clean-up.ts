/** The operator's remedy for a service in `failed` or `error`, so that all views show the same text and commands. */

import { type Advice, advise, capitalized, joined } from '#src/conditions/advise.ts';
import { disableCleaned, picket } from '#src/conditions/picket.ts';
import { commandLine, type Step } from '#src/conditions/step.ts';
import { mayRunOn, reasonOf } from '#src/resources/rules/service-record.ts';
import type { ServiceEntry } from '#src/resources/service-entry.ts';
import type { Copies } from './copies.ts';

type Nodes = readonly { readonly id: number; readonly name: string }[];

export function needsCleanup({ state }: Pick<ServiceEntry, 'state'>): boolean {
  return state === 'failed' || state === 'error';
}

/** The reason for the service's state, plus the remedy if it needs an operator. `nodes` are all configured nodes. */
export function whyOf(id: string, entry: ServiceEntry, nodes: Nodes): Advice & { readonly summary?: string } {
  const why = reasonOf(entry);
  if (!needsCleanup(entry)) return advise`${why}`;
  const remedy = cleanUp(id, entry, nodes);
  if (entry.foreignState !== undefined) return { ...advise`${why}, or ${remedy}`, summary: why };
  const rest = entry.state === 'failed' ? advise`. ${capitalized(remedy)}` : advise`; ${remedy}`;
  return { ...advise`${why}${rest}`, summary: why };
}

/** `beforeEnable` is the text between the `disable` and `enable` commands. */
export function cleanUp(id: string, entry: ServiceEntry, nodes: Nodes, beforeEnable?: string): Advice {
  const where = entry.state === 'error' ? 'any node' : suspects(entry, nodes).join(' or ');
  // The operator must fix the cause first, or the stop would fail again in the same way.
  const first = entry.state === 'failed' ? 'fix the cause, ' : '';
  return advise`${first}${cleanedOn(id, where, suspects(entry, nodes), beforeEnable)}`;
}

export function disableWhenClean(id: string, entry: ServiceEntry, nodes: Nodes): Step {
  return disableCleaned(id, suspects(entry, nodes));
}

/** Returns a refusal if the probes of all members do not confirm that the service is stopped everywhere. */
export function copiesFound(id: string, { running, unclear }: Copies, nodes: Nodes): Advice | undefined {
  const named = (ids: readonly number[]): readonly string[] =>
    nodes.filter((node) => ids.includes(node.id)).map(({ name }) => name);
  if (running.length > 0) {
    const there = named(running);
    return advise`${id} is still running on ${there.join(' and ')}; ${cleanedOn(id, there.join(' and '), there)}`;
  }
  if (unclear.length === 0) return undefined;
  const unverified = named(unclear.map(({ node }) => node));
  const reasons = unclear.map(
    ({ node, why }) => `cannot determine whether ${id} is running on ${named([node]).join()} (${why})`,
  );
  const again = disableCleaned(id, unverified, '--although-unclear');
  return advise`${reasons.join('; ')}; if you have verified that all of its resources are stopped, run: ${again}`;
}

function cleanedOn(id: string, where: string, nodes: readonly string[], beforeEnable = '; '): Advice {
  // `picket test stop` uses the agents, which is the most reliable way to stop the service. It appears only in the text
  // and not as a Step, because it may fail again and need an operator.
  const stop = commandLine(picket('test', 'stop', id));
  return joined(
    [
      advise`stop its remaining resources on ${where} (run ${stop} there), then run: ${disableCleaned(id, nodes)}`,
      advise`${picket('enable', id)}`,
    ],
    beforeEnable,
  );
}

/** A service in `error` may be running anywhere. A failed service may be running where its stop failed. */
function suspects(entry: ServiceEntry, nodes: Nodes): readonly string[] {
  const there = mayRunOn(entry);
  return nodes.filter(({ id }) => entry.state === 'error' || there.includes(id)).map(({ name }) => name);
}

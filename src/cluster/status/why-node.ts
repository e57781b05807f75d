/** Why a node is a member, lost, fenced, away or waiting, and what to do about it. Pure. */

import type { StatusDocument, Why } from '#src/api/types/status.ts';
import { type Sight, signOfLife } from '#src/cluster/fencing/signs-of-life.ts';
import { byWhom, isToReboot, standbyDirective } from '#src/cluster/ledger/directive-records.ts';
import { servicesOn } from '#src/cluster/ledger/services-on.ts';
import { type Advice, advise, alternatives } from '#src/conditions/advise.ts';
import { concerns, hasCode } from '#src/conditions/catalog.ts';
import { waitsOf, warningsOf } from '#src/conditions/legacy.ts';
import { wayBack } from '#src/conditions/remedies.ts';
import type { Step } from '#src/conditions/step.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { ClusterConfig, NodeConfig, ServiceConfig } from '#src/config/model.ts';
import { nodeRecord } from '#src/membership/ledger.ts';
import type { Ledger } from '#src/membership/types.ts';
import { fenceFacts, fenceProgress, fenceWayOut } from './why-fence.ts';
import { backFromStandby } from './why-restricted.ts';

export interface WhyInput extends Sight {
  readonly config: ClusterConfig;
  /** Path of cluster.xml on this node. */
  readonly configFile: string;
  readonly ledger: Ledger;
  /** What this node shows now. */
  readonly status: StatusDocument;
  /** Whether the service can move without a stop. */
  readonly live: (service: ServiceConfig) => boolean;
}

/** Answer without what it is about. */
export interface Finding extends Pick<Why, 'is' | 'since' | 'because'> {
  readonly next: readonly Advice[];
}

export function whyNode(node: NodeConfig, input: WhyInput): Why {
  const found = judge(node, input);
  const waits = waitsOf(input.status);
  // What is waited for with a command about this node: a reboot, too many fences, a node to be let in ...
  const own = waits.filter(({ steps }) => steps.some((step) => isAbout(step, node.name)));
  const known = new Set(found.next.flatMap(({ steps }) => steps.map(typed)));
  const others = own.filter(({ steps }) => !steps.every((step) => known.has(typed(step))));
  return {
    about: 'node',
    name: node.name,
    is: found.is,
    since: found.since,
    because: [...new Set([...found.because, ...others.map(({ text }) => text)])],
    next: [...found.next, ...others.map(endOf)],
    known: fenceFacts(node.id, input),
  };
}

function judge(node: NodeConfig, input: WhyInput): Finding {
  const { ledger, view, self } = input;
  const { id, name } = node;
  const { standing, since: at, why } = nodeRecord(ledger, id);
  const since = at === 0 ? null : at;
  const blind = blindness(input);
  const isHere = view?.members.some((one) => one.id === id) === true;
  if (blind !== undefined && (id === self || isHere)) return { is: 'waits', since: null, ...blind };
  if (blind !== undefined) {
    const because = [...blind.because, `last known of ${name}: ${standing}`];
    return { is: 'is unknown here', since: null, because, next: blind.next };
  }
  const sign = id === self ? undefined : signOfLife(id, input);
  const alive = sign === undefined || sign.wayOut.text === '' ? [] : [sign];
  const found = { since, because: [why, ...alive.map(({ what }) => what)] };
  const letIn = alive.map(({ wayOut }) => advise`it is let in when ${wayOut}`);
  const back = wayBack(name, standing === 'fenced' || isToReboot(standbyDirective(ledger, id)));
  switch (standing) {
    case 'member':
      return member(node, input, found);
    case 'lost': {
      const waiting = servicesOn(id, input.config, ledger).map((service) => service.id);
      const held =
        waiting.length === 0 ? [] : [`${waiting.join(', ')} wait${one(waiting)} until it is fenced`];
      return {
        is: 'is lost',
        since,
        because: [why, ...held, ...fenceProgress(id, input)],
        next: fenceWayOut(id, input),
      };
    }
    case 'held':
      return { is: 'restarts its daemon', ...found, next: [] };
    case 'fenced':
      return { is: 'is fenced', ...found, next: letIn.length > 0 ? letIn : [back] };
    case 'left':
      return { is: 'has left', ...found, next: letIn.length > 0 ? letIn : [back] };
    default:
      return { is: 'was never here', ...found, next: letIn.length > 0 ? letIn : [back] };
  }
}

function member(
  { id, name }: NodeConfig,
  { ledger, status }: WhyInput,
  found: Pick<Finding, 'since' | 'because'>,
): Finding {
  const shown = status.nodes.find((one) => one.id === id);
  const warnings = warningsOf(status).filter((warning) => concerns(warning, name));
  const advised = warnings.filter(({ steps }) => steps.length > 0);
  const problems = warnings.filter(({ steps }) => steps.length === 0).map(({ text }) => text);
  const links = (shown?.links ?? [])
    .filter((link) => !link.up && !advised.some((warning) => warning.link === link.name))
    .map((link) => `${link.name} is down: ${link.reason}`);
  const fencing = shown?.fencing?.armed === 'no' ? [`it could not be fenced now: ${shown.fencing.why}`] : [];
  const standby = standbyDirective(ledger, id);
  // The answer explains the standby itself.
  const others = advised
    .filter((warning) => !hasCode(warning, 'node.standby'))
    .map(({ text, steps }) => ({ text, steps }));
  // One that is to reboot is waited for, which says how that ends, and how it is called off.
  if (standby === undefined || isToReboot(standby)) {
    const because = [...found.because, ...links, ...problems, ...fencing];
    return { is: 'is a member', since: found.since, because, next: others };
  }
  return {
    is: 'is a member in standby',
    since: standby.since,
    because: [`put there${byWhom(standby)}: it takes no services`, ...links, ...problems, ...fencing],
    next: [backFromStandby(name, standby), ...others],
  };
}

/**
 * Why the answering node can't say how things are: without a view or quorum, its ledger tells of the past alone.
 * Undefined when it can.
 */
export function blindness({ view, status }: WhyInput): Pick<Finding, 'because' | 'next'> | undefined {
  if (view !== undefined && status.view?.quorate !== false) return undefined;
  const reason = status.view?.reason ?? '';
  const why = view === undefined ? 'is in no view of the cluster' : `has no quorum (${reason})`;
  const waits = waitsOf(status).slice(0, MOST_WAITS);
  return { because: [`${status.node} ${why}`, ...waits.map(({ text }) => text)], next: waits.map(endOf) };
}

const MOST_WAITS = 3;

function endOf({ ends = [], steps }: Condition): Advice {
  return { text: `${ends[0]?.manual ? 'to end it,' : 'ends when:'} ${alternatives(ends).text}`, steps };
}

function one(all: readonly string[]): string {
  return all.length === 1 ? 's' : '';
}

function isAbout({ command, on }: Step, node: string): boolean {
  return command.includes(node) || on === node;
}

function typed({ command }: Step): string {
  return command.join(' ');
}

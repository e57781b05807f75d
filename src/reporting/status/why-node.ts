/** Explains why a node is a member, lost, fenced, offline or waiting, and what to do about it. */

import type { StatusDocument, Why } from '#src/api/types/status.ts';
import { type Observation, signOfLife } from '#src/cluster/fencing/signs-of-life.ts';
import { byWhom, isRebootPending, standbyDirective } from '#src/cluster/ledger/directive-records.ts';
import { powerOnOf } from '#src/cluster/ledger/records.ts';
import { servicesOn } from '#src/cluster/ledger/services-on.ts';
import { witnessRole } from '#src/cluster/ledger/witness-role.ts';
import { type Advice, advise } from '#src/conditions/advise.ts';
import { hasCode } from '#src/conditions/catalog.ts';
import { concerns } from '#src/conditions/full-catalog.ts';
import { endingText, rejoinAdvice } from '#src/conditions/reported-remedies.ts';
import { commandLine, type Step } from '#src/conditions/step.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { ClusterConfig, NodeConfig, ServiceConfig } from '#src/config/model.ts';
import { nodeRecord } from '#src/membership/ledger.ts';
import type { Ledger } from '#src/membership/types.ts';
import { waitsOf, warningsOf } from '#src/views/conditions.ts';
import { fenceFacts, fenceProgress, fenceRemedies } from './why-fence.ts';
import { backFromStandby } from './why-restricted.ts';

export interface WhyInput extends Observation {
  readonly config: ClusterConfig;
  /** Path of cluster.xml on this node. */
  readonly configFile: string;
  readonly ledger: Ledger;
  /** The current status of this node. */
  readonly status: StatusDocument;
  /** Whether the service can be live-migrated. */
  readonly live: (service: ServiceConfig) => boolean;
}

/** An answer without its subject. */
export interface Answer extends Pick<Why, 'is' | 'since' | 'because'> {
  readonly next: readonly Advice[];
}

export function whyNode(node: NodeConfig, input: WhyInput): Why {
  const found = explainNode(node, input);
  const waits = waitsOf(input.status);
  // These waits suggest a command that involves the node, for example after a reboot or too many fences.
  const own = waits.filter(({ steps }) => steps.some((step) => isAbout(step, node.name)));
  const known = new Set(found.next.flatMap(({ steps }) => steps.map(commandLine)));
  const others = waits.filter(
    (wait) =>
      (own.includes(wait) && !wait.steps.every((step) => known.has(commandLine(step)))) ||
      (found.since !== null && isEvacuating(wait, node.name)),
  );
  // A member's warnings are already listed, and so are all blocked ports if the state is unknown.
  const isListed =
    whyStateUnknown(input) !== undefined || nodeRecord(input.ledger, node.id).standing === 'member';
  const blocked = isListed ? [] : blockedPorts(input.status).filter((one) => concerns(one, node.name));
  return {
    about: 'node',
    name: node.name,
    is: found.is,
    since: found.since,
    because: [...new Set([...found.because, ...[...blocked, ...others].map(statement)])],
    next: [...blocked.map(endOf), ...found.next, ...others.map(endOf)],
    known: fenceFacts(node.id, input),
  };
}

function explainNode(node: NodeConfig, input: WhyInput): Answer {
  const { ledger, view, self } = input;
  const { id, name } = node;
  const { standing, since: at, why } = nodeRecord(ledger, id);
  const since = at === 0 ? null : at;
  const uncertain = whyStateUnknown(input);
  const isHere = view?.members.some((one) => one.id === id) === true;
  if (uncertain !== undefined && (id === self || isHere))
    return { is: 'is waiting', since: null, ...uncertain };
  if (uncertain !== undefined) {
    const because = [...uncertain.because, `last known state of ${name}: ${standing}`];
    return { is: 'is in an unknown state', since: null, because, next: uncertain.next };
  }
  const sign = id === self ? undefined : signOfLife(id, input);
  const alive = sign === undefined || sign.wayOut.text === '' ? [] : [sign];
  const found = { since, because: [why, ...alive.map(({ what }) => what)] };
  const admission = alive.map(({ wayOut }) => advise`it is admitted when ${wayOut}`);
  const back = rejoinAdvice(
    name,
    standing === 'fenced' || isRebootPending(standbyDirective(ledger, id)),
    witnessRole(ledger).unplugged === id ? 'unplugged' : powerOnOf(ledger, id),
  );
  switch (standing) {
    case 'member':
      return member(node, input, { since, because: alive.map(({ what }) => what) });
    case 'lost': {
      const waiting = servicesOn(id, input.config, ledger).map((service) => service.id);
      const held =
        waiting.length === 0 ? [] : [`${waiting.join(', ')} cannot fail over until ${name} is fenced`];
      return {
        is: 'is lost',
        since,
        because: [why, ...held, ...fenceProgress(id, input)],
        next: fenceRemedies(id, input),
      };
    }
    case 'held':
      if (nodeRecord(ledger, id).unwritable === true)
        return { is: 'is left out of the view', ...found, next: [] };
      return { is: 'is restarting its daemon', ...found, next: [] };
    case 'fenced': {
      // An excluded node does not rejoin automatically, and its wait provides the remedy.
      const isExcluded = waitsOf(input.status).some(
        (wait) => hasCode(wait, 'fence.loop') && concerns(wait, name),
      );
      return { is: 'is fenced', ...found, next: admission.length > 0 || isExcluded ? admission : [back] };
    }
    case 'left':
      return { is: 'is offline', ...found, next: admission.length > 0 ? admission : [back] };
    default:
      return { is: 'has never joined', ...found, next: admission.length > 0 ? admission : [back] };
  }
}

function member(
  { id, name }: NodeConfig,
  { ledger, status }: WhyInput,
  found: Pick<Answer, 'since' | 'because'>,
): Answer {
  const shown = status.nodes.find((one) => one.id === id);
  const warnings = warningsOf(status).filter((warning) => concerns(warning, name));
  const advised = warnings.filter(({ steps }) => steps.length > 0);
  const problems = warnings.filter(({ steps }) => steps.length === 0).map(({ text }) => text);
  const links = (shown?.links ?? [])
    .filter((link) => !link.up && !advised.some((warning) => warning.link === link.name))
    .map((link) => `${link.name} is down: ${link.reason}`);
  const fencing = shown?.fencing?.armed === 'no' ? [`it cannot be fenced: ${shown.fencing.why}`] : [];
  const standby = standbyDirective(ledger, id);
  // The standby warning is omitted, because the standby is explained below.
  const others = advised
    .filter((warning) => !hasCode(warning, 'node.standby'))
    .map(({ text, steps }) => ({ text, steps }));
  // A pending reboot has its own wait, which explains how it ends and how to cancel it.
  if (standby === undefined || isRebootPending(standby)) {
    const because = [...found.because, ...links, ...problems, ...fencing];
    return { is: 'is a member', since: found.since, because, next: others };
  }
  return {
    is: 'is a member in standby',
    since: standby.since,
    because: [
      `it was put in standby${byWhom(standby)} and accepts no services`,
      ...links,
      ...problems,
      ...fencing,
    ],
    next: [backFromStandby(name, standby), ...others],
  };
}

/**
 * Why this node cannot report the current state: without a view or quorum, its ledger may be outdated. Undefined if it
 * has both.
 */
export function whyStateUnknown({ view, status }: WhyInput): Pick<Answer, 'because' | 'next'> | undefined {
  if (view !== undefined && status.view?.quorate !== false) return undefined;
  const reason = status.view?.reason ?? '';
  const why = view === undefined ? 'has no view of the cluster' : `has no quorum (${reason})`;
  const waits = waitsOf(status).slice(0, MOST_WAITS);
  const blocked = blockedPorts(status);
  // The wait for missing nodes already lists the blocked ports.
  const isListed = waits.some((wait) => hasCode(wait, 'view.missing-nodes'));
  const causes = isListed ? [] : blocked.flatMap(({ cause }) => cause ?? []);
  return {
    because: [`${status.node} ${why}`, ...waits.map(({ text }) => text), ...causes],
    next: [...blocked, ...waits].map(endOf),
  };
}

function blockedPorts(status: StatusDocument): readonly Condition[] {
  return warningsOf(status).filter((one) => hasCode(one, 'link.tcp-blocked'));
}

function statement({ summary, text }: Condition): string {
  return summary ?? text;
}

const MOST_WAITS = 3;

function endOf({ ends = [], steps }: Condition): Advice {
  return { text: endingText(ends, 'wait until'), steps };
}

/** Whether the wait keeps the node from leaving or from handing over its services. */
function isEvacuating(wait: Condition, node: string): boolean {
  return (
    wait.node === node &&
    hasCode(wait, 'leave.blocked', 'leave.postponed', 'leave.draining', 'standby.blocked')
  );
}

function isAbout({ command, on }: Step, node: string): boolean {
  return command.includes(node) || on === node;
}

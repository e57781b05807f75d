/** Determines for each member what would happen if it failed now. Every node computes this, and nothing is stored. */

import type { NodeReadiness, ReadinessCause } from '#src/api/types/readiness.ts';
import { directive, inMaintenance, LOCK } from '#src/cluster/ledger/directive-records.ts';
import { isIdle } from '#src/cluster/ledger/idle-nodes.ts';
import { warningsOf } from '#src/cluster/ledger/warning-records.ts';
import { awaitsDrill, fencesItself } from '#src/cluster/ledger/watchdog-terms.ts';
import { votesWithout } from '#src/cluster/ledger/witness-role.ts';
import { advise } from '#src/conditions/advise.ts';
import { mayPreventFailover } from '#src/conditions/host-faults.ts';
import { picket } from '#src/conditions/picket.ts';
import { APPLY_CHANGE, REPAIR_WITNESS_DISK } from '#src/conditions/remedies.ts';
import type { NodeConfig } from '#src/config/model.ts';
import { nameOfNode } from '#src/config/node-names.ts';
import { nodeRecord } from '#src/membership/ledger.ts';
import { judgeQuorum } from '#src/membership/quorum.ts';
import type { NodeId } from '#src/membership/types.ts';
import { type FencingInput, nodeFencing } from '#src/reporting/status/fencing.ts';
import { type Cause, createSurvey, fixedBy, type SurveyInput } from './survey.ts';
import { isRunning, suspendedBy, takeover } from './takeover.ts';

/** What this node knows in addition to the ledger. */
export interface Observations {
  /** The members that cannot get the witness's vote. */
  readonly withoutWitness: readonly NodeId[];
  /** See WitnessAnswer.diskFault. */
  readonly witnessFault?: string | undefined;
  /** The members that cannot write their ledger. */
  readonly unstored: readonly NodeId[];
  /** The members whose state disk is full. */
  readonly full: readonly NodeId[];
  /** The members whose state is about to change, each with a phrase that follows its name. */
  readonly unsettled: readonly (readonly [node: NodeId, state: string])[];
  /**
   * Whether a daemon or a configuration is so new that its first checks may still be running. A member publishes only
   * faults, so the absence of a record proves nothing until then.
   */
  readonly isEarly: boolean;
}

export interface VerdictInput extends SurveyInput, Observations, Pick<FencingInput, 'self' | 'devices'> {}

/** The caller changes `checking` to `unknown` if it lasts too long. */
export function assessMembers(input: VerdictInput): readonly NodeReadiness[] {
  const { config } = input;
  const survey = createSurvey(input);
  const common = commonCauses(input);
  const members = config.nodes.filter(({ id }) => survey.members.includes(id));
  return members.map((node): NodeReadiness => {
    const survivors = survey.members.filter((id) => id !== node.id);
    const { affected, bound, yielding, moves, causes: ofServices } = takeover(survey, node.id);
    const outcome = { bound, ...(yielding.length > 0 && { yielding }) };
    const isAlone = survivors.length === 0;
    const quorum = isAlone ? [] : quorumCauses(input, node.id, survivors);
    const blocking = isAlone
      ? [NO_NODE]
      : [
          ...quorum,
          ...fencingCauses(input, node),
          ...diskCauses(input, survivors),
          ...hostCauses(input, survivors),
          ...common,
        ];
    const all: readonly ReadinessCause[] = [
      ...blocking.map((cause) => ({ ...cause, services: [] })),
      ...(isAlone ? [] : ofServices),
    ];
    // A service that one node may still be able to take is not known to stay down.
    const open = new Set(ofServices.flatMap(({ pending, services }) => (pending ? services : [])));
    const known = all.filter(
      ({ pending, services }) => !pending && (services.length === 0 || services.some((id) => !open.has(id))),
    );
    if (known.length === 0) {
      const unknown = all.filter((cause) => cause.unknown);
      if (unknown.length > 0)
        return { node: node.name, state: 'unknown', down: [], ...outcome, causes: unknown, moves };
      const causes = all.filter(({ pending }) => pending);
      const state = causes.length > 0 || input.isEarly ? 'checking' : 'ready';
      return { node: node.name, state, down: [], ...outcome, causes, moves };
    }
    const stopsAll = quorum.some(({ pending }) => !pending) && config.quorum.noQuorumPolicy !== 'freeze';
    const staysUnfenced = known.some(
      ({ kind }) => kind === 'fencing' || kind === 'quorum' || kind === 'witness',
    );
    const alsoDown = stopsAll
      ? config.services.flatMap((one) => (isRunning(survey.entry(one)) ? one.id : []))
      : staysUnfenced
        ? suspendedBy(survey, node.id)
        : [];
    const candidates = [...new Set([...affected, ...alsoDown])].filter((id) => !bound.includes(id));
    const down = candidates.filter((id) =>
      known.some(({ services }) => services.length === 0 || (services.includes(id) && !open.has(id))),
    );
    return { node: node.name, state: 'not-ready', down, ...outcome, causes: known, moves };
  });
}

const NO_NODE: Cause = { kind: 'no-node', text: 'no other node is online' };

function quorumCauses(input: VerdictInput, lost: NodeId, survivors: readonly NodeId[]): readonly Cause[] {
  const { config, view, withoutWitness, isEarly } = input;
  const votes = votesWithout(config, input.ledger, lost);
  if (judgeQuorum(votes, survivors).quorate) return [];
  const { quorate, reason } = judgeQuorum(votes, survivors, true);
  if (!quorate) {
    const isComplete = view.members.length === config.nodes.length;
    const fix = advise`${isComplete ? 'add a witness or a node, or change the votes in cluster.xml' : 'bring the offline nodes back'}`;
    return [{ kind: 'quorum', text: `the remaining nodes lose quorum (${reason})`, ...fixedBy(fix) }];
  }
  if (input.witnessFault !== undefined) {
    const text = 'the remaining nodes need the witness for quorum, and it cannot store its vote';
    return [{ kind: 'witness', text, ...fixedBy(REPAIR_WITNESS_DISK) }];
  }
  // Only the coordinator of the next view requests the vote, but any survivor may become that coordinator.
  return survivors
    .filter((id) => withoutWitness.includes(id))
    .map((id) => {
      const node = nameOfNode(config.nodes, id);
      const { host, port } = config.quorum.witness ?? {};
      return {
        kind: 'witness',
        node,
        text: `${node} needs the witness for quorum and cannot reach it`,
        fix: `check that picket-witness is running on ${host}, and that ${node} can reach port ${port}/udp there`,
        ...(isEarly && { pending: true }),
      };
    });
}

/** Every survivor must store the next view. On a full disk it can, but libvirt and most services fail to start. */
function diskCauses(
  { config, unstored, full }: VerdictInput,
  survivors: readonly NodeId[],
): readonly Cause[] {
  const hasSpace = survivors.some((id) => !full.includes(id));
  return survivors.flatMap((id): readonly Cause[] => {
    const node = nameOfNode(config.nodes, id);
    if (unstored.includes(id)) return [{ kind: 'member', node, text: `${node} cannot write its ledger` }];
    return hasSpace ? [] : [{ kind: 'member', node, text: `the system disk of ${node} is full` }];
  });
}

/** An inspection does not determine which services a fault would keep down, so the outcome is unknown. */
function hostCauses({ config, ledger }: VerdictInput, survivors: readonly NodeId[]): readonly Cause[] {
  return survivors.flatMap((id): readonly Cause[] => {
    const fault = warningsOf(ledger, id).find(mayPreventFailover);
    if (fault === undefined) return [];
    const node = nameOfNode(config.nodes, id);
    const text = `${node} has a fault that may prevent a failover (${fault.code})`;
    return [{ kind: 'member', node, text, pending: true, unknown: true }];
  });
}

/** Any survivor is enough, because the coordinator delegates a fence that it cannot complete. */
function fencingCauses(input: VerdictInput, target: NodeConfig): readonly Cause[] {
  const { armed, why } = nodeFencing(target, input);
  const node = target.name;
  if (armed === 'unknown')
    return [
      {
        kind: 'fencing',
        node,
        text: `the fence devices of ${node} have not been checked yet`,
        pending: true,
      },
    ];
  if (armed !== 'no') return [];
  const isSelfFencing = fencesItself(input.config.nodes, target.id);
  const repair =
    isSelfFencing && awaitsDrill(input.ledger, target.id)
      ? advise`test its watchdog with: ${picket('drill', node, '--watchdog')}`
      : advise`repair its fencing, then verify it with: ${picket('fence', node, '--test')}`;
  const fix =
    target.fence.length === 0
      ? advise`add a fence method for ${node} to cluster.xml, ${APPLY_CHANGE}`
      : repair;
  // A node publishes the terms of its watchdog shortly after it has joined.
  const isEarly = input.isEarly && isSelfFencing;
  const text = `${node} cannot be fenced (${why})`;
  return [{ kind: 'fencing', node, text, ...fixedBy(fix), ...(isEarly && { pending: true }) }];
}

/** The causes that block every failover. */
function commonCauses({ config, ledger, unsettled }: VerdictInput): readonly Cause[] {
  const causes: Cause[] = [];
  if (inMaintenance(ledger)) {
    const fix = advise`run: ${picket('maintenance', 'off')}`;
    causes.push({ kind: 'maintenance', text: 'the cluster is in maintenance', ...fixedBy(fix) });
  }
  if (directive(ledger, LOCK) !== undefined)
    causes.push({
      kind: 'lock',
      text: 'the cluster is locked',
      ...fixedBy(advise`run: ${picket('unlock')}`),
    });
  for (const { id, name: node } of config.nodes.filter((one) => !isIdle(ledger, one.id))) {
    const { standing, unwritable } = nodeRecord(ledger, id);
    const state =
      standing === 'held' ? 'is restarting its daemon' : unsettled.find(([one]) => one === id)?.[1];
    if (standing === 'lost') causes.push({ kind: 'lost', node, text: `${node} is lost and not fenced yet` });
    else if (unwritable) causes.push({ kind: 'member', node, text: `${node} cannot write its ledger` });
    else if (state !== undefined)
      causes.push({ kind: 'member', node, text: `${node} ${state}`, pending: true });
  }
  return causes;
}

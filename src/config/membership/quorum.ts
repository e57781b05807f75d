/** `<cman>`: votes, the two-node rule, startup behavior, and the policy on loss of quorum. */
import type { Millis } from '#src/base/ports.ts';
import { emptyElement, type XmlElement } from '#src/config/xml/element.ts';
import { CMAN, NO_QUORUM_POLICIES } from '../grammar/links.ts';
import type { ClusterConfig, NodeConfig, QuorumConfig, WitnessConfig } from '../model.ts';
import { type Attributes, readAttributes } from '../reading/attributes.ts';
import { readChildren } from '../reading/children.ts';
import type { Problems } from '../reading/problems.ts';
import { pairOf } from './pair.ts';

export interface QuorumSurroundings {
  readonly nodes: readonly NodeConfig[];
  /** `clean_start` of `<fence_daemon>`. */
  readonly cleanStart: boolean;
  readonly witness: WitnessConfig | undefined;
  readonly deadtime: Millis;
}

export function readQuorum(
  element: XmlElement | undefined,
  cluster: XmlElement,
  { nodes, cleanStart, witness, deadtime }: QuorumSurroundings,
  problems: Problems,
): QuorumConfig {
  const bare = emptyElement('cman', cluster);
  const attributes = readAttributes(element ?? bare, '<cman>', problems, CMAN);
  const votes = {
    nodes: nodes.reduce((sum, node) => sum + node.votes, 0),
    witness: witness?.votes ?? 0,
  };
  if (nodes.length > 0 && votes.nodes === 0) {
    const { at, path } = cluster.children.find(({ name }) => name === 'clusternodes') ?? cluster;
    const message = 'no node has a vote, so the cluster can never have quorum';
    problems.warning({ at, path }, message, 'remove votes="0" from the nodes');
  }
  const disk = cluster.children.some(({ name }) => name === 'quorumd');
  const twoNode = readTwoNode(attributes, nodes, { witness, disk });
  const expectedVotes = readExpectedVotes(attributes, { ...votes, disk }, twoNode);
  const waitForAll = attributes.flag('wait_for_all', twoNode);
  if (!waitForAll && twoNode) {
    const message =
      'wait_for_all="no" is not supported in this version; a node that starts alone still waits for its peer';
    attributes.warning('wait_for_all', message, 'run picket confirm-down NODE to end the wait');
  }
  const startupFencing = attributes.flag('startup_fencing', !cleanStart);
  if (cleanStart && startupFencing) {
    attributes.error(
      'startup_fencing',
      'startup_fencing conflicts with clean_start on <fence_daemon>',
      'keep one of them',
    );
  }
  const noQuorumGrace = attributes.duration('no_quorum_grace', deadtime);
  const noQuorumPolicy = attributes.choice(
    'no_quorum_policy',
    NO_QUORUM_POLICIES,
    defaultPolicy(nodes.length),
  );
  attributes.finish();
  readChildren(element ?? bare, CMAN, problems);
  return { twoNode, expectedVotes, waitForAll, startupFencing, noQuorumGrace, noQuorumPolicy, witness };
}

/**
 * Whether the nodes cannot tie, so that counting the witness would only raise the quorum, as from 2 of 3 to 3 of 4.
 */
export function hasSpareWitness({ nodes, quorum }: ClusterConfig): boolean {
  const votes = nodes.reduce((sum, node) => sum + node.votes, 0);
  return (
    quorum.witness?.votes === 1 && nodes.length > 2 && votes % 2 === 1 && quorum.expectedVotes <= votes + 1
  );
}

/** With two nodes the default is freeze, because the node that lost quorum may be the only one left. */
export function defaultPolicy(nodes: number): QuorumConfig['noQuorumPolicy'] {
  return nodes > 2 ? 'stop' : 'freeze';
}

/** two_node requires exactly two nodes with one vote each, so that neither can outvote its peer. Other nodes have no vote. */
function readTwoNode(
  attributes: Attributes,
  nodes: readonly NodeConfig[],
  { witness, disk }: { readonly witness: WitnessConfig | undefined; readonly disk: boolean },
): boolean {
  const possible = nodes.length === 2 && pairOf(nodes).length > 0;
  const configured = attributes.flag('two_node', undefined);
  // With a quorum disk, two_node had to be 0, and either node could continue with the disk's vote.
  const wanted = disk && configured === false ? undefined : configured;
  if (disk && configured === false && possible && witness === undefined) {
    const message =
      'two_node="0" was required by the quorum disk, which Picket ignores; it is treated as 1, so either node can continue alone';
    attributes.warning('two_node', message, 'set two_node="1", or remove <quorumd> to make 0 take effect');
  }
  if (witness !== undefined) {
    if (wanted !== true) return false;
    const message =
      'two_node conflicts with <witness>: two_node lets either node continue, while a witness selects one';
    attributes.error('two_node', message, 'remove two_node and expected_votes, or remove <witness>');
    return false;
  }
  if (wanted === true && pairOf(nodes).length > 0) return true;
  if (wanted === true && nodes.length !== 2) {
    attributes.error(
      'two_node',
      `two_node requires exactly two nodes, not ${nodes.length}`,
      nodes.length > 2 ? 'remove two_node, or set votes="0" on the other nodes' : 'remove two_node',
    );
    return false;
  }
  if (wanted === true) {
    attributes.error('two_node', 'two_node requires one vote per node', 'remove votes from the nodes');
    return false;
  }
  if (wanted === false && possible) {
    const message = 'without two_node, the loss of either node stops all services';
    attributes.warning('two_node', message, 'use two_node="yes" for two nodes with fencing');
  }
  return wanted ?? possible;
}

function readExpectedVotes(
  attributes: Attributes,
  { nodes, witness, disk }: { readonly nodes: number; readonly witness: number; readonly disk: boolean },
  twoNode: boolean,
): number {
  const votes = nodes + witness;
  const sum = witness === 0 ? "the sum of the nodes' votes" : 'the sum of the node and witness votes';
  const given = attributes.integer('expected_votes', undefined);
  // cman required expected_votes="1" together with two_node, so the value carries no information there.
  if (given === undefined || twoNode || votes === 0 || attributes.flag('two_node', false)) return votes;
  if (given < votes) {
    const message = `expected_votes must not be less than ${votes}, ${sum}`;
    attributes.error(
      'expected_votes',
      message,
      'two partitions could run the same services; remove the attribute',
    );
    return votes;
  }
  if (disk && given > votes) {
    const message = `expected_votes="${given}" includes the votes of the quorum disk, which Picket ignores; it is treated as ${votes}`;
    attributes.warning('expected_votes', message, 'remove the attribute');
    return votes;
  }
  if (nodes * 2 <= given) {
    const message = `expected_votes is so high that all nodes together (${nodes} votes) would not have quorum`;
    attributes.error('expected_votes', message, 'remove the attribute');
  } else if (given > votes) {
    const message = `expected_votes is greater than ${votes}, ${sum}`;
    attributes.warning(
      'expected_votes',
      message,
      'the cluster tolerates fewer node failures; remove the attribute',
    );
  }
  return given;
}

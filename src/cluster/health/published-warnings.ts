/** The warnings that other members have published in the ledger. */

import { hasMovedAway } from '#src/cluster/ledger/network-records.ts';
import { type StoredWarning, warningsOf } from '#src/cluster/ledger/warning-records.ts';
import { classify, isCode } from '#src/conditions/catalog.ts';
import type { Step } from '#src/conditions/step.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import type { Ledger, NodeId, View } from '#src/membership/types.ts';

export function publishedByPeers({
  config,
  self,
  view,
  ledger,
}: {
  readonly config: Pick<ClusterConfig, 'nodes'>;
  readonly self: NodeId;
  readonly view: View | undefined;
  readonly ledger: Ledger;
}): readonly Condition[] {
  const others = config.nodes.filter(
    ({ id }) => id !== self && view?.members.some((member) => member.id === id) === true,
  );
  return others.flatMap(({ id, name }) =>
    warningsOf(ledger, id)
      .map((stored) => relayed(stored, name))
      .filter((one) => !hasMovedAway(one, ledger, id)),
  );
}

function relayed({ code, cause, ends, ...stored }: StoredWarning, peer: string): Condition {
  // A newer peer can publish a code that this version does not define.
  const found = { ...classify(isCode(code) ? code : 'legacy.warning'), ...stored };
  // The commands are for the peer, unless they name another node.
  const onPeer = (steps: readonly Step[]): readonly Step[] => steps.map((step) => ({ on: peer, ...step }));
  // A node's sensors are read by another node, whose name would only mislead.
  const subject = found.area === 'hardware' ? (found.node ?? peer) : peer;
  // The title is rendered from `node`, so the cause and the remedies are used only if the warning is about the subject.
  const parts = isCode(code) &&
    (found.node ?? peer) === subject && {
      ...(cause !== undefined && { cause }),
      ...(ends && { ends: ends.map((end) => ({ ...end, steps: onPeer(end.steps) })) }),
    };
  const prefixed = { node: peer, text: `${peer}: ${found.text}`, summary: found.summary ?? found.text };
  return {
    ...found,
    ...(found.node !== subject && prefixed),
    ...parts,
    steps: onPeer(found.steps),
    reportedBy: peer,
  };
}

/** Drops the warnings that the affected member has published itself, because its report is more accurate. */
export function untold(found: readonly Condition[], published: readonly Condition[]): readonly Condition[] {
  return found.filter(({ code, node }) => !published.some((one) => one.code === code && one.node === node));
}

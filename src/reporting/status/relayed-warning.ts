/** Converts a warning that a peer has published into a condition of this node's status. */
import type { PublishedWarning } from '#src/cluster/health/published-warnings.ts';
import { classify, isCode } from '#src/conditions/full-catalog.ts';
import type { Step } from '#src/conditions/step.ts';
import type { Condition } from '#src/conditions/types.ts';

export function relayed({ code, cause, ends, reportedBy: peer, ...stored }: PublishedWarning): Condition {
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

/** Nodes that are alive and can't store their ledger, mostly for a full disk: without them no view is formed. Pure. */

import { endsWhen, type Wait } from '#src/api/types/status.ts';
import { type Advice, advise } from '#src/conditions/advise.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import type { Millis } from '#src/host/ports.ts';
import { isHeard } from '#src/membership/peer-machine.ts';
import type { PeerView } from '#src/membership/peer-view.ts';
import type { NodeId } from '#src/membership/types.ts';

export interface UnstoredInput {
  readonly config: ClusterConfig;
  readonly self: NodeId;
  readonly peers: readonly PeerView[];
  /** Why this node can't store its ledger. */
  readonly unstored?: string | undefined;
}

/** The disk is mostly filled by what a service writes. */
function wayOut(on: string): Advice {
  const look = { command: ['df', '-h', '/var/lib/picket'], on };
  return advise`make room on ${on}, where often the log of a service has grown: ${look}`;
}

function unstored({
  config,
  self,
  peers,
  unstored: own,
}: UnstoredInput): readonly (readonly [string, string])[] {
  return config.nodes.flatMap(({ id, name }) => {
    const peer = peers.find((one) => one.id === id);
    const why = id === self ? own : isHeard(peer?.state) ? peer?.heartbeat?.unstored : undefined;
    return why === undefined ? [] : [[name, why] as const];
  });
}

/** Waits while no view is active. */
export function agreementWaits(input: UnstoredInput, since: Millis): readonly Wait[] {
  const full = unstored(input);
  const what = 'agreeing on a view';
  if (full.length === 0) return [{ what, since, until: null, ends: 'all nodes that are up have stored it' }];
  return full.map(([name, why]) => {
    return {
      what: `${what}: ${name} can't store it: ${why}`,
      since,
      until: null,
      ...endsWhen(advise`it can, before it is fenced for that: ${wayOut(name)}`),
    };
  });
}

export function unstoredWarnings(input: UnstoredInput): readonly Advice[] {
  return unstored(input).map(
    ([name, why]) => advise`${name} can't store what the cluster decides: ${why}; ${wayOut(name)}`,
  );
}

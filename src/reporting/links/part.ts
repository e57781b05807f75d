/** The reporting part that detects blocked ports on the cluster's links, and clocks that differ. */

import { sameJson } from '#src/base/json.ts';
import { combined } from '#src/cluster/base/monitor.ts';
import { linkAddress } from '#src/cluster/health/link-watch.ts';
import type { Part, PartContext } from '../part.ts';
import { createClockWatch } from './clock-watch.ts';
import { detectFirewall } from './firewall.ts';
import { createPortWatch, type PortWatch } from './port-watch.ts';

export function createLinkChecks(context: PartContext): Part<'links'> {
  const ports = wirePortWatch(context);
  const clocks = createClockWatch(context);
  const { start, follow, stop, warnings } = combined([ports ?? {}, clocks]);
  return {
    start,
    follow,
    poll() {
      ports?.poll();
      clocks.check();
    },
    stop,
    // The other nodes detect these faults on their own.
    localWarnings: warnings,
    methods: { refresh: async () => ports?.refresh() },
  };
}

function wirePortWatch(context: PartContext): PortWatch | undefined {
  const { probes, commands } = context.ports;
  if (probes === undefined) return undefined;
  let announced: unknown;
  return createPortWatch({
    ...context,
    peers: () => context.state.peers,
    address: (node, link) => linkAddress(context.config(), node, link),
    connect: probes.connect,
    rejectedFor: (node, link) => context.observe().rejectedFor.get(node)?.[link],
    detectFirewall: () => detectFirewall(commands),
    announce(fields) {
      if (!sameJson(fields, announced)) void context.core.announceBlocked(fields);
      announced = fields;
    },
  });
}

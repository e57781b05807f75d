/** Predicts whether the cluster would still have the memory to survive a node failure with one more guest. */
import type { GuestFinding } from '#src/api/types/guest-checks.ts';
import type { NewGuest } from '#src/cluster/reporter/predictions.ts';
import { SERVICE_DEFAULTS } from '#src/config/defaults.ts';
import type { ServiceConfig } from '#src/config/model.ts';
import { nameOfNode } from '#src/config/node-names.ts';
import { mayRunOn } from '#src/config/services/may-run.ts';
import type { NodeId } from '#src/membership/types.ts';
import { warning } from '#src/preflight/guests/findings.ts';
import { memoryShortage, type NodeMemory } from '#src/resources/rules/memory.ts';
import { createServiceIndex } from '#src/resources/rules/service-index.ts';
import type { Survey } from './survey.ts';
import { takeover } from './takeover.ts';

export function memoryWarnings(survey: Survey, guest: NewGuest): readonly GuestFinding[] {
  const { config, members } = survey;
  const { name } = guest;
  const id = `vm:${name}`;
  const domain = config.domains.find((one) => one.name.toLowerCase() === guest.domain?.toLowerCase());
  const service: ServiceConfig = {
    ...SERVICE_DEFAULTS,
    id,
    kind: 'vm',
    name,
    domain: domain?.name,
    nodes: guest.nodes,
    resources: [],
  };
  const needed = Math.ceil(guest.memoryKiB / 1024);

  function withGuest(node: NodeId): NodeMemory | undefined {
    const known = survey.memory(node);
    if (known?.capacityMiB === undefined) return undefined;
    // The node that runs the guest has deducted it as an unmanaged guest.
    const deducted = node === guest.runsOn ? needed : 0;
    return {
      capacityMiB: known.capacityMiB + (guest.hugePages ? 0 : deducted),
      hugePagesMiB: (known.hugePagesMiB ?? 0) + (guest.hugePages ? deducted : 0),
      needs: { ...known.needs, [id]: needed },
      hugePageNeeds: { ...known.hugePageNeeds, [id]: guest.hugePages ? needed : 0 },
    };
  }

  const index = createServiceIndex(config.services, survey.entry);
  const figures = new Map(members.map((node) => [node, withGuest(node)]));
  const memory: Survey['memory'] = (node) => figures.get(node);
  const hasRoom = (node: NodeId): boolean =>
    memoryShortage(
      { holders: index.memoryHolders(node), memory: memory(node), overcommit: config.overcommit },
      [id],
    ) === undefined;
  const allowed = members.filter((node) => mayRunOn(service, config, node));
  const owner = guest.runsOn ?? allowed.find(hasRoom) ?? allowed[0] ?? 0;
  const after: Survey = {
    ...survey,
    config: { ...config, services: [...config.services, service] },
    entry: (one) => (one === service ? { ...survey.entry(one), state: 'started', owner } : survey.entry(one)),
    memory,
  };
  return members.flatMap((failed) =>
    takeover(after, failed)
      .causes.filter(({ kind }) => kind === 'memory')
      .map(({ text, fix = '' }) =>
        warning(
          'start',
          `with this guest, the cluster would not survive a failure of ${nameOfNode(config.nodes, failed)}: ${text}`,
          fix,
        ),
      ),
  );
}

/** Compares all definitions of DRBD resources with what cluster.xml wants of them. Pure. */
import type { Complaint } from '../wanted.ts';
import { dataComplaints } from './data-check.ts';
import type { DrbdDefinition } from './definitions.ts';
import { fencingComplaints } from './fencing-check.ts';
import { hostComplaints } from './hosts-check.ts';
import type { DrbdUse } from './use.ts';

export interface UsedDefinition {
  readonly definition: DrbdDefinition;
  readonly use: DrbdUse;
}

export interface ResourceComplaint {
  /** The first resource that it is about. */
  readonly resource: string;
  readonly complaint: Complaint;
}

/** `here`: resources that drbdadm takes for this host's; undefined where it did not say. */
export function resourceComplaints(
  used: readonly UsedDefinition[],
  here: readonly string[] | undefined,
): readonly ResourceComplaint[] {
  const found = used.flatMap(({ definition, use }) =>
    [
      ...hostComplaints(definition, use, here?.includes(definition.name)),
      ...fencingComplaints(definition, use),
      ...dataComplaints(definition, use),
    ].map((complaint) => ({ resource: definition.name, complaint })),
  );
  return together(found);
}

/** Most settings are common to all resources: each is told once, at the first. */
function together(all: readonly ResourceComplaint[]): readonly ResourceComplaint[] {
  const alike = Map.groupBy(all, ({ complaint }) => JSON.stringify(complaint));
  return [...alike.values()].flatMap(([first, ...rest]) => {
    if (first === undefined || rest.length === 0) return first ?? [];
    const which = rest.length <= 3 ? rest.map(({ resource }) => resource).join(', ') : `${rest.length} more`;
    const message = `${first.complaint.message}; the same for ${which}`;
    return [{ ...first, complaint: { ...first.complaint, message } }];
  });
}

/** The data that passes between the core and the standby checks (reporting/trials). */

import type { GuestFinding } from '#src/api/types/guest-checks.ts';
import { finding } from '#src/api/types/guest-commands.ts';
import { type Infer, list, object, text } from '#src/api/types/schema.ts';
import { GuestTrial } from '#src/cluster/ledger/trial-records.ts';

export interface StandbyInput {
  readonly guest: string;
  readonly digest: string;
  /** Undefined until it has arrived from the other nodes. */
  readonly definition: string | undefined;
  /** The differences from the cluster's records; see DeviceCheck.findings. */
  readonly devices: readonly GuestFinding[];
  /** On the guest's node, the paths of the images that were deleted while it runs. */
  readonly deleted?: readonly string[];
}

export type StandbyReport = Infer<typeof StandbyReport>;
export const StandbyReport = object({
  trials: list(GuestTrial),
  /** Everything that prevents a guest from starting on this node or migrating to it. */
  unfit: list(object({ guest: text(), findings: list(finding) })),
});

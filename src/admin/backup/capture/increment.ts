/** Combines the findings of the store and of the helper. A backup is incremental only if neither has any doubt. */
import { isDeepStrictEqual } from 'node:util';
import { createRandom } from '#src/host/random.ts';
import type { Manifest } from '../manifest.ts';
import type { Export, TrackingRequest } from '../source/protocol.ts';
import type { BackupSummary, Basis } from '../store.ts';

/** All fields are absent if no incremental backup was requested. */
export interface Decision extends Pick<Manifest, 'tracking'> {
  readonly parent?: BackupSummary;
  readonly fullReason?: string;
}

interface IncrementPlan {
  readonly request?: TrackingRequest;
  decide(exported: Export): Decision;
}

export function planIncrement(basis: Basis | undefined): IncrementPlan {
  if (basis === undefined) return { decide: () => ({}) };
  const tracking = { id: Buffer.from(createRandom().bytes(16)).toString('hex'), sequence: basis.sequence };
  return {
    request: { id: tracking.id, since: basis.parent?.manifest.tracking?.id },
    decide(exported) {
      const { consistency, tracking: found } = exported;
      if (consistency === 'stopped') return { fullReason: 'the guest is stopped' };
      if (found === undefined) return { fullReason: "the guest's node has an earlier version of Picket" };
      if (found.state === 'off') return { fullReason: found.reason };
      if (basis.parent === undefined) return { tracking, fullReason: basis.reason };
      const fullReason =
        found.state === 'continued' ? mismatch(basis.parent.manifest, exported) : found.reason;
      return fullReason === undefined ? { tracking, parent: basis.parent } : { tracking, fullReason };
    },
  };
}

function mismatch(parent: Manifest, { uuid, time, disks }: Export): string | undefined {
  const sizes = (all: Export['disks']): ReadonlyMap<string, number> =>
    new Map(all.map(({ target, virtualSize }) => [target, virtualSize]));
  if (parent.uuid !== uuid || !isDeepStrictEqual(sizes(parent.disks), sizes(disks)))
    return 'the previous backup has other disks';
  return parent.time < time ? undefined : 'the time of the previous backup is in the future';
}

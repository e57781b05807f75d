/**
 * On the coordinator, resends `activate` to members that report no view, in case the message was lost. A node that has
 * just joined would otherwise wait indefinitely for admission to a view that already includes it.
 */
import type { Millis } from '#src/base/ports.ts';
import type { Detector } from './detector.ts';
import { sameEpoch, sameIncarnation, sameMember } from './epoch.ts';
import type { StallCheckDeps } from './stall-check.ts';
import type { Member } from './types.ts';

export interface RemindingDeps
  extends Pick<StallCheckDeps, 'self' | 'keepalive' | 'deadtime' | 'agreement' | 'request' | 'clock'> {
  readonly detector: Detector;
}

export interface Reminding {
  active(): void;
  /** Call this every keepalive. */
  recheck(): void;
}

/** The number of keepalives within which a member should report its new view. */
const GRACE = 3;

export function createReminding(deps: RemindingDeps): Reminding {
  const { self, keepalive, deadtime, detector, clock } = deps;
  let due: Millis = Infinity;

  async function remind(member: Member): Promise<void> {
    const epoch = deps.agreement().activeView?.epoch;
    if (epoch === undefined) return;
    const reply = await deps.request(member, { type: 'activate', epoch }, deadtime).catch(() => undefined);
    const agreement = deps.agreement();
    // The member has since promised another view, so this view cannot continue.
    if (reply?.type === 'refused' && sameEpoch(agreement.activeView?.epoch, epoch)) agreement.abandonView();
  }

  return {
    active() {
      due = clock.now() + GRACE * keepalive;
    },
    recheck() {
      const { activeView: view, isCoordinator } = deps.agreement();
      const now = clock.now();
      if (view === undefined || !isCoordinator || now < due) return;
      due = now + keepalive;
      for (const member of view.members) {
        const peer = detector.peer(member.id, now);
        if (sameMember(member, self) || peer?.heartbeat === undefined || peer.state !== 'up') continue;
        const same = sameIncarnation(peer.incarnation, member.incarnation);
        if (same && peer.heartbeat.view === undefined && peer.heartbeat.state === 'joining')
          void remind(member);
      }
    },
  };
}

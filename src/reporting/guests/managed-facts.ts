/** Refreshes and collects the facts for the verdict about the managed guests (preflight/guests/verdict.ts). */
import type { HostGuest } from '#src/api/types/guest-checks.ts';
import { checksum } from '#src/base/checksum.ts';
import { type AskDeps, askMembers } from '#src/cluster/base/ask-members.ts';
import type { MigrationFault } from '#src/cluster/base/call-schemas.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { isEligible } from '#src/cluster/guests/standby-rules.ts';
import { guestRecord } from '#src/cluster/ledger/guest-records.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import { untestedMigration } from '#src/conditions/readiness.ts';
import { guestsOf } from '#src/config/guests.ts';
import type { ClusterFacts, RouteFault } from '#src/preflight/guests/verdict.ts';
import { needsEnable } from '#src/resources/rules/service-record.ts';

export interface RefreshedFacts {
  /** Has the cluster record an edit that was made a moment ago, because the nodes check the recorded definition. */
  recordEdit(guest: HostGuest): Promise<void>;
  of(guest: string): ClusterFacts;
}

/** Never rejects. */
export async function refreshFacts(
  deps: AskDeps & Pick<NodeContext, 'ledger' | 'nodeName'>,
  testsMigration: boolean,
): Promise<RefreshedFacts> {
  const { config, ledger } = deps;
  const began = deps.ledger();
  const none: readonly MigrationFault[] = [];
  const replies = testsMigration ? await askMembers(deps, 'check-migration', {}, { faults: none }) : [];
  const serviceOf = (guest: string): string => guestsOf(config()).get(guest)?.service ?? '';
  const untested = replies.flatMap(({ node: from, absence }): readonly RouteFault[] => {
    const cause = untestedMigration(from);
    return replies
      .filter(({ node }) => absence === 'no-response' && node !== from)
      .map(({ node: to }) => ({ from, to, cause, fix: 'repeat the check', isTolerated: true }));
  });
  return {
    async recordEdit({ name: guest, definition }) {
      const entry = serviceEntry(ledger(), serviceOf(guest));
      if (entry?.state === 'started' && checksum(definition) !== guestRecord(ledger(), guest)?.digest)
        await deps.rpc().ask(entry.owner, 'guest-sync', { guest });
    },
    of(guest) {
      const [before, entry] = [began, ledger()].map((one) => serviceEntry(one, serviceOf(guest)));
      return {
        isMigrating:
          (before?.migration ?? entry?.migration) !== undefined ||
          (entry?.state === 'started' && before?.owner !== entry.owner),
        eligible: config().nodes.flatMap(({ id, name }) => (isEligible(config(), guest, id) ? name : [])),
        isTurnedOff: entry !== undefined && needsEnable(entry),
        // The target reports its own devices.
        faults: [
          ...untested,
          ...replies.flatMap(({ node: from, faults }) =>
            faults
              .filter(({ services, isDevice }) => isDevice !== true && services.includes(serviceOf(guest)))
              .map(({ to, cause, fix, isConnected = false, isMedium }) => ({
                from,
                to: deps.nodeName(to),
                cause,
                fix: fix.text,
                isCpu: isConnected && !isMedium,
              })),
          ),
        ],
      };
    },
  };
}

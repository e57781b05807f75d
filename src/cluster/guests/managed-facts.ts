/** Refreshes and collects the facts for the verdict about the managed guests (preflight/guests/verdict.ts). */
import { type AskDeps, askMembers } from '#src/cluster/base/ask-members.ts';
import type { MigrationFault } from '#src/cluster/base/call-schemas.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { guestRecord } from '#src/cluster/ledger/guest-records.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import { guestsOf } from '#src/config/guests.ts';
import type { HostGuest } from '#src/preflight/guests/guest-types.ts';
import type { ManagedFacts } from '#src/preflight/guests/verdict.ts';
import { needsEnable } from '#src/resources/rules/service-record.ts';
import { checksum } from '#src/wire/checksum.ts';
import { isEligible } from './standby-rules.ts';

export interface RefreshedFacts {
  /** False if a member of an earlier release has not tested its migration connections. */
  readonly hasConnections: boolean;
  /** Has the cluster record an edit that was made a moment ago, because the nodes check the recorded definition. */
  recordEdit(guest: HostGuest): Promise<void>;
  isMigrating(guest: string): boolean;
  of(guest: string, runningCpu: string): ManagedFacts;
}

/** Never rejects. */
export async function refreshFacts(
  deps: AskDeps & Pick<NodeContext, 'ledger' | 'nodeName'>,
): Promise<RefreshedFacts> {
  const { config, ledger } = deps;
  const began = deps.ledger();
  const none: readonly MigrationFault[] = [];
  const replies = await askMembers(deps, 'check-migration', {}, { faults: none });
  const serviceOf = (guest: string): string => guestsOf(config()).get(guest)?.service ?? '';
  return {
    hasConnections: replies.every(({ absence }) => absence !== 'too-old'),
    async recordEdit({ name: guest, definition }) {
      const entry = serviceEntry(ledger(), serviceOf(guest));
      if (entry?.state === 'started' && checksum(definition) !== guestRecord(ledger(), guest)?.digest)
        await deps.rpc().ask(entry.owner, 'guest-sync', { guest });
    },
    isMigrating(guest) {
      const [before, now] = [began, ledger()].map((one) => serviceEntry(one, serviceOf(guest)));
      return (
        (before?.migration ?? now?.migration) !== undefined ||
        (now?.state === 'started' && before?.owner !== now.owner)
      );
    },
    of(guest, runningCpu) {
      const entry = serviceEntry(ledger(), serviceOf(guest));
      return {
        eligible: config().nodes.flatMap(({ id, name }) => (isEligible(config(), guest, id) ? name : [])),
        isTurnedOff: entry !== undefined && needsEnable(entry),
        hasCpuModel: runningCpu.includes('<model'),
        // The target reports its own devices.
        faults: replies.flatMap(({ node: from, faults }) =>
          faults
            .filter(({ services, isDevice }) => isDevice !== true && services.includes(serviceOf(guest)))
            .map(({ to, cause, fix, isConnected = false }) => ({
              from,
              to: deps.nodeName(to),
              cause,
              fix: fix.text,
              isCpu: isConnected,
            })),
        ),
      };
    },
  };
}

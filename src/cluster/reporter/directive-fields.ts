/** The directives in the summary: who issued them, and when. */
import type { NodeStatus, Said, StatusDocument } from '#src/api/types/status.ts';
import {
  type DirectiveRecord,
  directive,
  LOCK,
  MAINTENANCE,
  rebootKey,
  standbyDirective,
} from '#src/cluster/ledger/directive-records.ts';
import { lockText, maintenanceText } from '#src/cluster/ledger/directives.ts';
import type { Ledger, NodeId } from '#src/membership/types.ts';

/** Each field is absent unless its directive is active. */
export function directiveFields({
  ledger,
}: {
  readonly ledger: Ledger;
}): Pick<StatusDocument, 'locked' | 'maintenance'> {
  const lock = directive(ledger, LOCK);
  const maintenance = directive(ledger, MAINTENANCE);
  return {
    ...(lock && { locked: issuedBy(lock) }),
    ...(maintenance && { maintenance: issuedBy(maintenance) }),
  };
}

export function standbyField(ledger: Ledger, node: NodeId): Pick<NodeStatus, 'standby' | 'reboot'> {
  const record = standbyDirective(ledger, node);
  const reboot = directive(ledger, rebootKey(node));
  return {
    ...(record && { standby: issuedBy(record) }),
    ...(reboot && {
      reboot: {
        ...issuedBy(reboot),
        failed: reboot.reboot?.failed ?? null,
        ...(reboot.reboot?.reset !== undefined && { reset: reboot.reboot.reset }),
        ...(reboot.reboot?.drill && { drill: true }),
        ...(reboot.reboot?.watchdog && { watchdog: true }),
      },
    }),
  };
}

/** Why no services are started; empty if no directive prevents that. */
export function directiveReason(ledger: Ledger): string {
  const maintenance = directive(ledger, MAINTENANCE);
  if (maintenance !== undefined) return maintenanceText(maintenance);
  const lock = directive(ledger, LOCK);
  return lock === undefined ? '' : lockText(lock);
}

export function issuedBy({ who, since }: DirectiveRecord): Said {
  return { who, since };
}

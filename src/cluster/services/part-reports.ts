/**
 * Reports to the coordinator which resources of the local services are down, and repeats the report until the ledger
 * matches. The report therefore survives a lost message, a view change, and the exit of either daemon.
 */
import type { Cancel, Millis } from '#src/base/ports.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import type { Agreement } from '#src/membership/agreement.ts';
import type { LocalServices } from '#src/resources/node/local-types.ts';
import type { ServicePart } from '#src/resources/service-entry.ts';

export interface PartReportsDeps extends Pick<NodeContext, 'self' | 'clock' | 'sendReport'> {
  readonly agreement: () => Agreement;
  readonly local: Pick<LocalServices, 'parts'>;
}

const RESEND_MS: Millis = 1_000;

export function createPartReports(
  deps: PartReportsDeps,
  adopted: ReadonlySet<string>,
): {
  /** Must be called when the ledger or the parts of a local service have changed. */
  check(): void;
} {
  const { self, local, clock } = deps;
  let sending = false;
  let cancelResend: Cancel = () => {};

  /** The local services whose stopped parts differ from the ledger. */
  function differing(): readonly string[] {
    const { ledger, activeView } = deps.agreement();
    if (activeView === undefined) return [];
    return [...adopted].filter((id) => {
      const entry = serviceEntry(ledger, id);
      if (entry?.state !== 'started' || entry.owner !== self) return false;
      return !sameParts(local.parts(id), entry.partial);
    });
  }

  async function reportAll(): Promise<void> {
    if (sending) return;
    sending = true;
    cancelResend();
    for (const service of differing()) {
      const epoch = deps.agreement().activeView?.epoch;
      if (epoch === undefined) break;
      await deps.sendReport({
        type: 'report',
        epoch,
        service,
        resource: '',
        reason: '',
        partial: local.parts(service),
      });
    }
    sending = false;
    if (differing().length > 0) cancelResend = clock.after(RESEND_MS, () => void reportAll());
  }

  return {
    check() {
      if (!sending && differing().length > 0) void reportAll();
    },
  };
}

/** Compares the parts by resource and state only, because their reasons may differ between attempts. */
export function sameParts(
  a: readonly ServicePart[] | undefined = [],
  b: readonly ServicePart[] | undefined = [],
): boolean {
  const key = ({ resource, state }: ServicePart): string => `${resource} ${state}`;
  const known = new Set(b.map(key));
  return a.length === b.length && a.every((part) => known.has(key(part)));
}

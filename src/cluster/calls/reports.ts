/**
 * The facts and notices that travel in a `report` request, and what their receiver does with them. The protocol has
 * no message for them, so the key takes the place of a service ID, and the value is in `reason`.
 */

import { number, object, type Schema, text } from '#src/api/types/schema.ts';
import { type MigrationProgressStatus, progressFields } from '#src/api/types/shared-status.ts';
import { parseJson } from '#src/base/json.ts';
import type { ReportRequest } from '#src/cluster/base/cluster-rpc.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { invalidPath } from '#src/cluster/base/validation.ts';
import type { Coordinator } from '#src/cluster/coordinator/coordinator.ts';
import { guestKey, PARTS, TextReport, UsageRecord } from '#src/cluster/ledger/guest-records.ts';
import { FACTS } from '#src/cluster/ledger/published-facts.ts';
import { LOCKSPACES_KEY } from '#src/cluster/lockspaces/manager.ts';
import { FORCED_OFF_PREFIX } from '#src/cluster/services/forced-off-reports.ts';
import { sameParts } from '#src/cluster/services/part-reports.ts';
import { PROGRESS_PREFIX } from '#src/cluster/services/running-migrations.ts';
import { STRAY_PREFIX } from '#src/cluster/services/stray-watch.ts';
import { sameEpoch } from '#src/membership/epoch.ts';
import type { NodeId } from '#src/membership/types.ts';
import type { Reply } from '#src/wire/frames.ts';
import { refuse } from './exchange.ts';

export interface ReportDeps extends Pick<NodeContext, 'log'> {
  readonly coordinator: () => Coordinator | undefined;
  readonly onProgress: (service: string, progress: MigrationProgressStatus) => void;
  readonly onGuestReport: (key: string, report: TextReport | UsageRecord) => void;
  readonly onLockspacesReport: () => void;
}

interface Kind<T = unknown> {
  /** A key that ends with a colon is a prefix, and `subject` is the rest of the report's key. */
  readonly key: string;
  readonly schema: Schema<T>;
  /** Returns NO_SERVICE to refuse the report. */
  handle(value: T, subject: string): unknown;
}

/** The schema of a value that is not JSON. */
const PLAIN_TEXT = text();
const NO_SERVICE = refuse('no such service');

const kind = <T>(key: string, schema: Schema<T>, handle: Kind<T>['handle']): Kind => ({
  key,
  schema,
  handle,
});

/** The reports that this node accepts from `node`, which may publish facts only about itself (base/publisher.ts). */
export function reportKinds(
  deps: ReportDeps,
  node: NodeId,
  coordinator: Coordinator | undefined,
): readonly Kind[] {
  const progress = kind(PROGRESS_PREFIX, object(progressFields), (value, id) => deps.onProgress(id, value));
  if (coordinator === undefined) return [progress];
  const { facts, services } = coordinator;
  const ofGuest = (prefix: string, schema: Schema<TextReport | UsageRecord>): Kind =>
    kind(prefix, schema, (value, guest) => deps.onGuestReport(prefix + guest, value));
  return [
    progress,
    ...FACTS.map((fact) => kind(fact.key(node), fact.schema, (value) => facts.store(fact, node, value))),
    ...PARTS.map((part) => ofGuest(guestKey('', part), TextReport)),
    ofGuest(guestKey('', 'usage'), UsageRecord),
    kind(LOCKSPACES_KEY, PLAIN_TEXT, deps.onLockspacesReport),
    kind(STRAY_PREFIX, PLAIN_TEXT, (resources, id) => services.strayFound(id, node, resources)),
    kind(FORCED_OFF_PREFIX, object({ at: number(), reason: text() }), ({ at, reason }, id) => {
      const entry = services.entry(id);
      if (entry === undefined) return NO_SERVICE;
      const forcedOff = { node, at, reason };
      return at === entry.forcedOff?.at ? undefined : services.apply(id, { type: 'forced-off', forcedOff });
    }),
  ];
}

export function handleReport(deps: ReportDeps, from: NodeId, report: ReportRequest): Reply {
  const { service: key, reason, epoch } = report;
  const coordinator = sameEpoch(deps.coordinator()?.view.epoch, epoch) ? deps.coordinator() : undefined;
  const matches = (one: Kind): boolean => (one.key.endsWith(':') ? key.startsWith(one.key) : key === one.key);
  const found = reportKinds(deps, from, coordinator).find(matches);
  if (found === undefined)
    return coordinator
      ? handleFailure(coordinator, from, report)
      : refuse('not the coordinator of that view');
  const value = found.schema === PLAIN_TEXT ? reason : parseJson(reason);
  const path = invalidPath(found.schema, value);
  if (path === undefined)
    return found.handle(value, key.slice(found.key.length)) === NO_SERVICE ? NO_SERVICE : { type: 'done' };
  deps.log.warn({ peer: from, key, path }, 'refused an invalid report');
  return refuse(`the report "${key}" is invalid (at value${path})`);
}

/** Any other key is the ID of a service with a failed resource. */
function handleFailure(
  { services }: Coordinator,
  node: NodeId,
  { service, resource, reason, partial, poweredOff }: ReportRequest,
): Reply {
  const entry = services.entry(service);
  if (entry === undefined) return NO_SERVICE;
  if (partial === undefined) {
    const message = resource === '' ? reason : `${resource}: ${reason}`;
    services.apply(service, {
      type: 'resource-failed',
      node,
      reason: message,
      ...(poweredOff && { poweredOff }),
    });
    services.evaluate();
  } else if (!sameParts(partial, entry.partial)) services.apply(service, { type: 'parts', node, partial });
  return { type: 'done' };
}

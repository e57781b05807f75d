/** On the coordinator, stores an edited definition on every member (S8), and retries the guest's failed starts. */
import type { CommandResult } from '#src/api/types/commands.ts';
import { checksum } from '#src/base/checksum.ts';
import type { ArgumentOf } from '#src/cluster/base/calls.ts';
import type { ClusterRpc } from '#src/cluster/base/cluster-rpc.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { result } from '#src/cluster/base/result.ts';
import { guestKey, type TextReport } from '#src/cluster/ledger/guest-records.ts';
import type { ServiceController } from '#src/cluster/services/controller.ts';
import { guestsOf } from '#src/config/guests.ts';
import type { NodeId, View } from '#src/membership/types.ts';
import { needsEnable } from '#src/resources/rules/service-record.ts';
import type { ServiceEntry } from '#src/resources/service-entry.ts';

/** `refused` means that the record was not written. After `unknown`, it may have been. */
export type RecordOutcome = 'committed' | 'refused' | 'unknown';

/** The parts of coordinator/coordinator.ts that an edit needs. */
interface Coordinator {
  readonly view: View;
  readonly services: Pick<ServiceController, 'entry' | 'retry' | 'evaluate'>;
  decisionsBlocked(): string | undefined;
  annotate(result: CommandResult): CommandResult;
}

export interface EditCommitDeps extends Pick<NodeContext, 'config' | 'nodeName' | 'emit'> {
  readonly coordinator: () => Coordinator | undefined;
  readonly rpc: () => Pick<ClusterRpc, 'ask'>;
  /** Writes the record if the report is not outdated, and `isAllowed` returns true immediately before the write. */
  readonly record: (key: string, report: TextReport, isAllowed: () => boolean) => Promise<RecordOutcome>;
}

export async function commitEdit(
  deps: EditCommitDeps,
  { guest, text, replaces, by, who }: ArgumentOf<'guest-edit'>,
): Promise<CommandResult> {
  const coordinator = deps.coordinator();
  const service = guestsOf(deps.config()).get(guest)?.service;
  const unchanged = `the definition of ${guest} was not changed`;
  if (coordinator === undefined || service === undefined)
    return result('AGAIN', `${unchanged}, because the cluster has just changed; try again`);
  const { services, view } = coordinator;
  const blocked = coordinator.decisionsBlocked();
  if (blocked !== undefined) return result('QUORUM', `${unchanged}: ${blocked}`);
  const digest = checksum(text);
  for (const { id } of view.members)
    if (!(await storeOn(deps.rpc(), id, text)))
      return result(
        'FAIL',
        `${unchanged}, because ${deps.nodeName(id)} could not store it. For the cause, run there: journalctl -u picket`,
      );
  // A migration carries the definition that the guest had when the migration began, and would overwrite the edit.
  const isMigrating = (): boolean => services.entry(service)?.state === 'migrating';
  const isAllowed = (): boolean => deps.coordinator() === coordinator && !isMigrating();
  const outcome = await deps.record(guestKey(guest), { digest, by, replaces }, isAllowed);
  if (outcome === 'unknown')
    return result(
      'AGAIN',
      `the membership changed while the definition was being stored. For the outcome, run: picket guest show ${guest}`,
    );
  if (outcome === 'refused') {
    const cause = isMigrating() ? 'the guest is migrating' : 'of a concurrent change';
    return result('AGAIN', `${unchanged}, because ${cause}; try again`);
  }
  deps.emit({ name: 'guest.edited', service, node: by, message: `${who} edited the definition of ${guest}` });
  const effect = effectOn(service, services.entry(service), deps.nodeName);
  services.retry(service, 0);
  services.evaluate();
  return coordinator.annotate(result('SUCCESS', `Stored the definition of ${guest}. ${effect}`));
}

/** The text is read back, because `guest-store` also succeeds if the disk is full. */
async function storeOn(rpc: Pick<ClusterRpc, 'ask'>, node: NodeId, text: string): Promise<boolean> {
  const stored = await rpc.ask(node, 'guest-store', { part: 'definition', text });
  if (stored instanceof Error) return false;
  const reply = await rpc.ask(node, 'guest-definition', { digest: checksum(text) });
  return !(reply instanceof Error) && reply.text === text;
}

function effectOn(
  service: string,
  entry: ServiceEntry | undefined,
  nodeName: (id: NodeId) => string,
): string {
  const later = 'The change applies at its next start';
  if (entry === undefined) return later;
  if (needsEnable(entry)) return `${later}: picket enable ${service}`;
  if (entry.state === 'started')
    return `The guest keeps running unchanged on ${nodeName(entry.owner)}. ${later}: picket restart ${service}`;
  const isRetried = entry.owner === 0 && entry.failedOn.length > 0 && !entry.frozen;
  return isRetried ? 'Its start is being retried; see picket status' : later;
}

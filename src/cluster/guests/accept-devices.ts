/** On the coordinator, records that a guest may use the devices that differ on a node, and retries its failed starts. */
import { sameJson } from '#src/base/json.ts';
import type { ArgumentOf, ReplyOf } from '#src/cluster/base/calls.ts';
import { result } from '#src/cluster/base/result.ts';
import {
  acceptedReplacements,
  guestKey,
  type Replacement,
  usageRecord,
} from '#src/cluster/ledger/guest-records.ts';
import { guestsOf } from '#src/config/guests.ts';
import { findNode } from '#src/config/node-names.ts';
import type { Ledger } from '#src/membership/types.ts';
import { needsEnable } from '#src/resources/rules/service-record.ts';
import { covers } from './device-check.ts';
import type { EditCommitDeps } from './edit-commit.ts';

export interface AcceptDeps extends Pick<EditCommitDeps, 'config' | 'coordinator' | 'rpc' | 'emit'> {
  readonly ledger: () => Ledger;
  /** Resolves with true once every member has stored the record. */
  readonly store: (key: string, value: { readonly replacements: readonly Replacement[] }) => Promise<boolean>;
}

const MAX_KEPT = 64;

/** Concurrent calls would overwrite each other's record. */
export async function acceptDevices(
  deps: AcceptDeps,
  { name: guest, node: given, interchangeable, dryRun, expect, who }: ArgumentOf<'guest-accept-devices'>,
): Promise<ReplyOf<'guest-accept-devices'>> {
  const service = guestsOf(deps.config()).get(guest)?.service;
  const node = findNode(deps.config().nodes, given);
  if (service === undefined) return result('FAIL', `${guest} is not a managed guest. See picket guest list`);
  if (node === undefined) return result('FAIL', `unknown node ${given}. See picket status`);
  const reply = await deps.rpc().ask(node.id, 'guest-replacements', { guest });
  if (reply instanceof Error)
    return result('FAIL', `cannot check the devices on ${node.name}: ${reply.message}`);
  const { replacements: found } = reply;
  const differences = found.map(({ text }) => text);
  if (expect !== undefined && !sameJson(expect, differences))
    return result('AGAIN', `the devices on ${node.name} have just changed; try again`);
  if (found.length === 0)
    return { ...result('SUCCESS', `No device of ${guest} is known to differ on ${node.name}`), differences };
  const { by, disks = [] } = usageRecord(deps.ledger(), guest) ?? {};
  const loss = disks.some(({ source }) =>
    found.some((one) => [source, `volume:${source}`].includes(one.source)),
  )
    ? `, so the disk on ${node.name} lacks the writes that ${guest} made on ${by}, unless you have copied them`
    : '';
  const effect = interchangeable
    ? `${guest} may use these devices and the previous ones interchangeably. No data is copied between them${loss}`
    : `${guest} may use these devices instead of the previous ones. No data is copied${loss}. If each host has its own, such as a swap disk, specify --interchangeable`;
  if (dryRun) return { ...result('SUCCESS', effect), differences };

  const coordinator = deps.coordinator();
  const blocked = coordinator?.decisionsBlocked();
  if (blocked !== undefined) return result('QUORUM', `the devices were not accepted: ${blocked}`);
  const reverse = found.map((one) => ({ ...one, from: one.to, to: one.from }));
  const others = acceptedReplacements(deps.ledger(), guest).filter(
    (earlier) => ![...found, ...reverse].some((one) => covers(earlier, one)),
  );
  const replacements = [...found, ...(interchangeable ? reverse : []), ...others].slice(0, MAX_KEPT);
  if (coordinator === undefined || !(await deps.store(guestKey(guest, 'accepted'), { replacements })))
    return result('AGAIN', 'the membership has just changed; try again');
  const subject = `the devices of ${guest} on ${node.name}`;
  const message = `${who} accepted ${subject}, where ${differences.join(', and ')}`;
  deps.emit({ name: 'guest.devices-accepted', service, node: node.name, message });
  const { services } = coordinator;
  const entry = services.entry(service);
  const next =
    entry !== undefined && needsEnable(entry) ? `. To start it, run: picket enable ${service}` : '';
  services.retry(service, 0);
  services.evaluate();
  return { ...coordinator.annotate(result('SUCCESS', `Accepted ${subject}${next}`)), differences };
}

/** Refuses a service command that would stop a guest for good, unless it is forced. */
import type { CommandResult, ServiceCommand } from '#src/api/types/commands.ts';
import type { Millis } from '#src/base/ports.ts';
import { result } from '#src/cluster/base/result.ts';
import type { Coordinator } from '#src/cluster/coordinator/coordinator.ts';
import { guestRecord } from '#src/cluster/ledger/guest-records.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import { type GuestQueryDeps, onlyCopyRefusal, snapshotRefusal } from '#src/cluster/services/only-copies.ts';
import { advise } from '#src/conditions/advise.ts';
import { picket } from '#src/conditions/picket.ts';
import { guestsOf } from '#src/config/guests.ts';
import { nameOfNode } from '#src/config/node-names.ts';
import { mayRunOn } from '#src/config/services/may-run.ts';
import { serviceId } from '#src/config/services/no-service.ts';
import type { NodeId } from '#src/membership/types.ts';
import { movingWith } from './refused-targets.ts';

/** A guest that hangs must not wait long for its restart. */
const START_CHECK_MS: Millis = 20_000;

/** Never rejects. */
export async function stopRefusal(
  deps: GuestQueryDeps,
  { services, view }: Pick<Coordinator, 'services' | 'view'>,
  { verb, service, force }: Pick<ServiceCommand, 'verb' | 'service' | 'force'>,
): Promise<CommandResult | undefined> {
  const isMove = verb === 'relocate' || verb === 'migrate';
  const id = serviceId(service);
  if (verb === 'enable' && force !== true && services.entry(id)?.state !== 'started')
    return snapshotRefusal(deps, (one) => one === id);
  if (force === true || !(isMove || ['stop', 'disable', 'restart'].includes(verb))) return undefined;
  const affected = movingWith(services, id, isMove);
  const members = view.members.map((member) => member.id);
  return (
    (await onlyCopyRefusal(deps, (one) => affected.includes(one))) ??
    (verb === 'restart' || verb === 'relocate' ? startRefusal(deps, verb, id, members) : undefined)
  );
}

async function startRefusal(
  { config, ledger, rpc }: GuestQueryDeps,
  verb: 'restart' | 'relocate',
  id: string,
  members: readonly NodeId[],
): Promise<CommandResult | undefined> {
  const { state, owner = 0 } = serviceEntry(ledger(), id) ?? {};
  for (const [guest, { service, drbd, volumes }] of guestsOf(config())) {
    const digest = guestRecord(ledger(), guest)?.digest;
    if (service !== id || state !== 'started' || digest === undefined) continue;
    const stored = await rpc().ask(owner, 'guest-definition', { digest });
    if (stored instanceof Error || stored.text === undefined) continue;
    const guests = [{ definition: stored.text, runningCpu: '', drbd, volumes, peers: [] }];
    const faultOn = async (node: NodeId) => {
      const reply = await rpc().ask(node, 'guests-fit-here', { guests }, START_CHECK_MS);
      const findings = reply instanceof Error ? [] : (reply.guests[0]?.findings ?? []);
      return findings.find(
        ({ severity, stops, unknown }) => severity === 'error' && stops === 'start' && !unknown,
      );
    };
    const fault = await faultOn(owner);
    if (fault === undefined) continue;
    const others = members.filter(
      (node) =>
        node !== owner && config().services.some((one) => one.id === id && mayRunOn(one, config(), node)),
    );
    if ((await Promise.all(others.map(faultOn))).includes(undefined)) continue;
    const node = nameOfNode(config().nodes, owner);
    const force = verb === 'restart' ? picket('restart', id, '--force') : picket('relocate', id, '--force');
    const advice = advise`${id} keeps running, because no node could start it again. On ${node}: ${fault.text}. For the remedy, run: ${picket('doctor', guest)}. To stop it anyway, run: ${force}`;
    return { ...result('INVAL', advice), owner: node };
  }
  return undefined;
}

/**
 * Warns about failing hardware: this host's RAID arrays and bonds, and the sensors of the peers that it would fence. No
 * decision depends on these warnings.
 */

import { sameJson } from '#src/base/json.ts';
import type { Interfaces, Millis } from '#src/base/ports.ts';
import { usageRecord } from '#src/cluster/ledger/guest-records.ts';
import type { CoreState } from '#src/cluster/reporter/view.ts';
import { firstOf } from '#src/conditions/format.ts';
import { condition } from '#src/conditions/full-catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import { guestsOf } from '#src/config/guests.ts';
import type { NodeConfig } from '#src/config/model.ts';
import type { SensorFault } from '#src/fencing/drivers/driver.ts';
import type { NodeId } from '#src/membership/types.ts';
import { mayBelongToGuest } from '#src/preflight/disks/guest-arrays.ts';
import type { Part, PartContext } from '../part.ts';
import { createRaidParser, type RaidFault } from './raid.ts';

interface BondFault {
  readonly kind: 'bond';
  /** The member that is down. */
  readonly name: string;
  readonly problem: string;
}

type Fault = RaidFault | BondFault | SensorFault;
/** `since` is in wall-clock ms. */
type Tracked = Fault & { readonly since: Millis };

/** A failed air conditioner triggers many sensors, and they share one warning. */
const MAX_LISTED = 6;

export function createHardwareWatch(deps: PartContext): Part<'hardware'> {
  const { clock, files } = deps.ports;
  const memo = deps.memo<readonly (readonly [NodeId, readonly Tracked[]])[]>('faults');
  const known = new Map(memo.get());
  let sensors: CoreState['sensors'] | undefined;
  const raidFaults = createRaidParser();

  function remember(): void {
    if (!sameJson([...known], memo.get() ?? [])) memo.set([...known]);
  }

  function follow(): void {
    if (sensors === deps.state.sensors) return;
    sensors = deps.state.sensors;
    for (const id of known.keys()) if (id !== deps.self && !sensors.has(id)) known.delete(id);
    for (const [id, faults] of sensors) update(id, faults.map(described));
    remember();
  }

  function update(id: NodeId, faults: readonly Fault[]): void {
    const node = deps.config().nodes.find((one) => one.id === id);
    if (node === undefined) return;
    const before = known.get(id) ?? [];
    const sinceOf = ({ name }: Fault): Millis =>
      before.find((one) => one.name === name)?.since ?? clock.wall();
    known.set(
      id,
      faults.map((fault) => ({ ...fault, since: sinceOf(fault) })),
    );
    for (const { problem } of notIgnored(node, faults))
      if (!before.some((one) => one.problem === problem))
        deps.emit({
          name: 'hardware.fault',
          node: node.name,
          message: `hardware fault on ${node.name}: ${problem}`,
        });
    for (const { name } of notIgnored(node, before))
      if (!faults.some((one) => one.name === name))
        deps.emit({
          name: 'hardware.ok',
          node: node.name,
          message: `the fault of ${name} on ${node.name} has cleared`,
        });
  }

  const guestDisks = (): readonly string[] =>
    [...guestsOf(deps.config()).keys()].flatMap(
      (guest) => usageRecord(deps.ledger(), guest)?.disks.map(({ source }) => source) ?? [],
    );

  /**
   * A failing disk can block a read of /proc/mdstat. The reads are asynchronous and sequential, so they occupy at most
   * one thread of the I/O pool.
   */
  async function poll(): Promise<void> {
    try {
      const faults: Fault[] = [];
      for (const fault of raidFaults(new TextDecoder().decode(await files.read('/proc/mdstat'))))
        faults.push(
          (await mayBelongToGuest(deps.ports, fault, guestDisks())) ? { ...fault, state: 'guest' } : fault,
        );
      // An unknown state of the interfaces does not prove that a bond has been repaired.
      const { interfaces } = deps.state;
      const bonds = interfaces
        ? bondFaults(interfaces)
        : known.get(deps.self)?.filter(({ kind }) => kind === 'bond');
      update(deps.self, [...faults, ...(bonds ?? [])]);
      remember();
    } catch (error) {
      deps.log.debug({ error: String(error) }, 'cannot read the state of RAID arrays');
    }
  }

  return {
    methods: {},
    poll,
    follow,
    warnings: () =>
      deps
        .config()
        .nodes.flatMap((node) => conditions(node.name, notIgnored(node, known.get(node.id) ?? []))),
  };
}

function bondFaults(all: Interfaces): readonly BondFault[] {
  const down = all.filter(({ isDownInBond }) => isDownInBond);
  return down.map(({ name, master }) => {
    const members = all.filter((one) => one.master === master);
    const left = `${members.filter((one) => !down.includes(one)).length} of ${members.length} links working`;
    return { kind: 'bond', name, problem: `${name} in ${master} is down (${left})` };
  });
}

/** Removes commas from the name, because they separate the entries of `ignore_hardware`. */
function described(fault: SensorFault): SensorFault {
  const name = fault.name.replace(/[\s,]+/g, ' ').trim();
  return { ...fault, name, problem: `sensor "${name}" reports ${fault.problem}` };
}

function notIgnored<F extends Fault>(
  { ignoreHardware = [] }: NodeConfig,
  faults: readonly F[],
): readonly F[] {
  return faults.filter(({ name }) => !ignoreHardware.includes(name));
}

function conditions(node: string, faults: readonly Tracked[]): readonly Condition[] {
  const own = faults.flatMap((fault) => {
    const facts = { node, cause: fault.problem };
    if (fault.kind === 'raid') return [condition('hardware.raid', { ...fault, ...facts })];
    return fault.kind === 'bond' ? [condition('hardware.bond', { ...fault, ...facts })] : [];
  });
  const fromSensors = (['power', 'fan', 'temperature'] as const).flatMap((kind) => {
    const same = faults.filter((fault) => fault.kind === kind);
    if (same.length === 0) return [];
    return condition(`hardware.${kind}`, {
      node,
      cause: firstOf(
        same.map(({ problem }) => problem),
        MAX_LISTED,
      ),
      names: [...new Set(same.map(({ name }) => name))].slice(0, MAX_LISTED),
      since: Math.min(...same.map(({ since }) => since)),
    });
  });
  return [...own, ...fromSensors];
}

/**
 * Raises the faults that `picket doctor` finds by comparing the members, and checks them again until they are repaired.
 * Nothing searches for them in the background: clocks differ briefly after a boot, and a port test may need a listener.
 */

import type { ClockDifference, PortReport, PortTest } from '#src/api/types/doctor.ts';
import { MAX_SKEW_MS } from '#src/cluster/health/peer-warnings.ts';
import { guestRecord } from '#src/cluster/ledger/guest-records.ts';
import { condition } from '#src/conditions/catalog.ts';
import { picket } from '#src/conditions/picket.ts';
import type { Condition } from '#src/conditions/types.ts';
import { isBlocked } from '#src/host/ports.ts';
import type { SizeDifference } from '#src/preflight/guests/guest-types.ts';
import { clocksDiffer, type HostProblem, hostProblem } from '#src/preflight/host-problems.ts';
import type { PartContext } from '../part.ts';
import type { Inspection, InspectionRules } from './inspection.ts';
import { testMemberPorts } from './member-ports.ts';

interface FollowUp<Fault> extends Inspection<readonly Fault[]> {
  /** Replaces the known faults, except for those that `isKept` selects. */
  raise(found: readonly Fault[], isKept?: (known: Fault) => boolean): Promise<void>;
}

type Skew = ClockDifference & { readonly node: string };

export interface FollowUps {
  readonly clocks: FollowUp<Skew>;
  readonly ports: FollowUp<PortTest>;
  readonly sizes: FollowUp<SizeDifference>;
}

/** The core monitors the other ports. */
export function blockedStoragePorts(report: PortReport | undefined): readonly PortTest[] {
  return (report?.tests ?? []).filter(
    ({ purpose, result }) => (purpose === 'drbd' || purpose === 'dlm') && isBlocked(result),
  );
}

export function createFollowUps(
  deps: PartContext,
  inspection: <Facts>(name: string, rules: InspectionRules<Facts>) => Inspection<Facts>,
): FollowUps {
  const { clock } = deps;

  function followUp<Fault>(
    name: string,
    remaining: (known: readonly Fault[]) => Promise<readonly Fault[]>,
    describe: (fault: Fault) => readonly HostProblem[],
  ): FollowUp<Fault> {
    const memo = deps.memo<readonly Fault[]>(`${name}-faults`);
    let raises = 0;
    const inner = inspection<readonly Fault[]>(name, {
      interval: Infinity,
      async read(isRequested) {
        const [known, before] = [memo.get() ?? [], raises];
        if (isRequested || known.length === 0) return known;
        const left = await remaining(known);
        if (raises === before) memo.set(left);
        return left;
      },
      problems: (faults) => faults.flatMap(describe),
    });
    return {
      ...inner,
      async raise(found, isKept = () => false) {
        const known = memo.get() ?? [];
        if (known.length + found.length === 0) return;
        raises += 1;
        memo.set([...known.filter(isKept), ...found]);
        await inner.run(true);
      },
    };
  }

  /** Returns no fields if the node cannot be compared any longer, and undefined if it has only failed to respond. */
  async function measure(
    node: string,
    disk?: string,
  ): Promise<{ readonly wall?: number; readonly size?: number } | undefined> {
    const id = deps.config().nodes.find(({ name }) => name === node)?.id;
    if (id === undefined) return {};
    const reply = await deps.rpc().ask(id, 'host-measure', disk === undefined ? {} : { disk });
    if (!(reply instanceof Error)) return reply;
    return reply.kind === 'too-old' ? {} : undefined;
  }

  async function isStillSkewed({ node }: Skew): Promise<boolean> {
    const sent = clock.wall();
    const reply = await measure(node);
    if (reply?.wall === undefined) return reply === undefined;
    const unsure = (clock.wall() - sent) / 2;
    return clocksDiffer({ ahead: reply.wall - sent - unsure, unsure });
  }

  async function isStillDifferent({ guest, digest, disks }: SizeDifference): Promise<boolean> {
    // An edit may have removed the disk from the guest.
    if (guestRecord(deps.state.committed, guest)?.digest !== digest) return false;
    const [one, other] = await Promise.all(disks.map(({ node, source }) => measure(node, source)));
    if (one === undefined || other === undefined) return true;
    return one.size !== undefined && other.size !== undefined && one.size !== other.size;
  }

  async function stillBlocked(known: readonly PortTest[]): Promise<readonly PortTest[]> {
    const report = await testMemberPorts(deps, known);
    if (report === undefined || report.silent !== undefined) return known;
    return known.filter(({ from, to, port, result: before }) => {
      const { result = 'open' } =
        report.tests.find((one) => one.from === from && one.to === to && one.port === port) ?? {};
      // Without a listener, an open port cannot be distinguished from a firewall that refuses connections.
      return result === 'untested' ? before === 'refused' : result !== 'open';
    });
  }

  return {
    clocks: followUp('clocks', filterBy(isStillSkewed), ({ node, ahead }) => {
      // The core reports a larger difference.
      if (Math.abs(ahead) >= MAX_SKEW_MS) return [];
      const own = deps.nodeName(deps.self);
      return [asProblem(node, condition('clock.skew', { node, nodes: [own], own, ahead }))];
    }),
    ports: followUp('ports', stillBlocked, ({ from, to, port, address, result, firewall, resource }) => {
      if (!isBlocked(result)) return [];
      const user = resource === undefined ? 'the lock manager' : `DRBD ${resource}`;
      const attempts = [{ address, result }];
      return [asProblem(to, condition('link.port-blocked', { from, to, port, attempts, firewall, user }))];
    }),
    sizes: followUp('sizes', filterBy(isStillDifferent), ({ guest, text, disks: [{ node }] }) => [
      hostProblem('volume.size-differs', node, `${guest}: ${text}`, [picket('doctor', guest)]),
    ]),
  };
}

function asProblem(node: string, one: Condition): HostProblem {
  return { ...one, node, cause: one.summary ?? one.text };
}

function filterBy<T>(test: (one: T) => Promise<boolean>): (all: readonly T[]) => Promise<readonly T[]> {
  return async (all) => {
    const results = await Promise.all(all.map(test));
    return all.filter((_, index) => results[index]);
  };
}

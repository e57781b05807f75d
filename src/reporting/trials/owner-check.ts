/**
 * Determines whether the guests that run on this host could start here again, with the direct checks of a standby. The
 * findings are only warnings, because a failover does not depend on them.
 */
import type { GuestFinding } from '#src/api/types/guest-checks.ts';
import type { Millis } from '#src/base/ports.ts';
import { whyCannotStart } from '#src/cluster/ledger/fitness-records.ts';
import { guestRecord } from '#src/cluster/ledger/guest-records.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import { onlyCopyText, rescueAdvice } from '#src/conditions/deleted-image.ts';
import { firstOf } from '#src/conditions/format.ts';
import { condition } from '#src/conditions/full-catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import { guestsOf } from '#src/config/guests.ts';
import { startOrder } from '#src/config/resources/order.ts';
import type { View } from '#src/membership/types.ts';
import { bypassedDrbd } from '#src/preflight/guests/disk-check.ts';
import { error } from '#src/preflight/guests/findings.ts';
import { asWarning, unverified } from '#src/preflight/guests/unverified.ts';
import type { PartContext } from '../part.ts';
import {
  type Checked,
  type CheckInput,
  createDirectCheck,
  type Examination,
  preventsStart,
} from './direct-check.ts';

export interface OwnerCheck {
  isOwner(guest: string): boolean;
  isDue(guest: string): boolean;
  check(input: CheckInput): Promise<void>;
  /** Repeats the checks. `expire` must precede a series of these. */
  refresh(input: CheckInput): Promise<Examination>;
  expire(): void;
  /** See StandbyCheck. */
  unanswered(guest: string, fault?: GuestFinding): void;
  warnings(): readonly Condition[];
}

interface Result {
  readonly direct?: Checked | undefined;
  readonly findings: readonly GuestFinding[];
  readonly deleted?: readonly string[];
  readonly bypassed?: readonly GuestFinding[];
  /** When `bypassed` becomes a condition. */
  readonly confirmedAt?: Millis | undefined;
  readonly digest: string | undefined;
  readonly at: Millis;
}

const INTERVAL: Millis = 5 * 60_000;
/** Attaching or detaching a disk changes cluster.xml and the guest one after the other. */
const CONFIRM_MS: Millis = 60_000;

export function createOwnerCheck(
  deps: Pick<PartContext, 'self' | 'config' | 'ledger' | 'ports' | 'nodeName'> & {
    readonly view?: () => View | undefined;
  },
): OwnerCheck {
  const {
    self,
    config,
    ledger,
    ports: { clock },
  } = deps;
  const results = new Map<string, Result>();
  const checks = createDirectCheck(deps, () => results.values());

  const serviceOf = (guest: string): string => guestsOf(config()).get(guest)?.service ?? '';

  /** A standby detects a deleted image first. */
  function isFaultyElsewhere(guest: string): boolean {
    const view = deps.view?.();
    const isFaulty = (id: number): boolean =>
      view !== undefined && whyCannotStart(ledger(), view, id, serviceOf(guest)) !== undefined;
    return config().nodes.some(({ id }) => id !== self && isFaulty(id));
  }

  function isOwner(guest: string): boolean {
    const entry = serviceEntry(ledger(), serviceOf(guest));
    const runsHere = entry?.owner === self && ['started', 'migrating', 'checking'].includes(entry.state);
    if (!runsHere) results.delete(guest);
    return runsHere;
  }

  /** Any other resource of the service, except for an address, may be the user of a DRBD resource. */
  function ownDrbd(guest: string): readonly string[] {
    const { service, drbd = [] } = guestsOf(config()).get(guest) ?? {};
    const all = config()
      .services.filter(({ id }) => id === service)
      .flatMap(startOrder);
    return all.filter(({ type }) => type !== 'drbd' && type !== 'ip').length === 1 ? drbd : [];
  }

  async function check(input: CheckInput, isRequested: boolean): Promise<Examination> {
    const { guest, digest, devices, deleted = [] } = input;
    const last = results.get(guest)?.direct;
    const checked = await checks.run(input, last, undefined, isRequested);
    const direct = typeof checked === 'string' ? last : checked;
    const findings = [
      ...(direct?.findings ?? [])
        // The advice for a missing disk would not save the data.
        .filter(({ subject = '' }) => !deleted.includes(subject))
        .map((one) => (one.takeoverOnly ? asWarning(one) : one)),
      ...devices,
      ...(typeof checked === 'string' ? [unverified('the guest', checked)] : []),
    ];
    const bypassed = await bypassedDrbd(deps.ports, direct?.disks ?? [], ownDrbd(guest));
    const due = isRequested ? 0 : (results.get(guest)?.confirmedAt ?? clock.now() + CONFIRM_MS);
    const confirmedAt = bypassed.length > 0 ? due : undefined;
    results.set(guest, { direct, findings, deleted, bypassed, confirmedAt, digest, at: clock.now() });
    const lost = deleted.map((path) =>
      error(
        onlyCopyText({ guest, node: deps.nodeName(self), path }),
        rescueAdvice(guest, serviceOf(guest)).text,
        { code: 'guest.image-deleted' },
      ),
    );
    return {
      findings: [...lost, ...findings, ...bypassed],
      disks: direct?.disks ?? [],
      omitted: direct?.omitted ?? [],
    };
  }

  return {
    isOwner,
    isDue(guest) {
      if (!isOwner(guest)) return false;
      const digest = guestRecord(ledger(), guest)?.digest;
      // The start or the migration has just proven this host.
      const last = results.getOrInsertComputed(guest, () => ({ findings: [], digest, at: clock.now() }));
      return (
        preventsStart([...last.findings, ...(last.bypassed ?? [])]) ||
        (last.deleted ?? []).length > 0 ||
        isFaultyElsewhere(guest) ||
        last.digest !== digest ||
        clock.now() - last.at >= INTERVAL
      );
    },
    check: async (input) => void (await check(input, false)),
    refresh: (input) => check(input, true),
    expire: checks.expire,
    unanswered(guest, fault) {
      if (fault !== undefined && isOwner(guest))
        results.set(guest, { findings: [fault], digest: undefined, at: clock.now() });
    },
    warnings() {
      const node = deps.nodeName(self);
      const named = (text: string): string => text.replaceAll(/\b(?:this|that) host\b/g, node);
      const faults = [...results].flatMap(([guest, { findings }]) =>
        findings.filter((one) => preventsStart([one]) && isOwner(guest)).map((one) => ({ ...one, guest })),
      );
      const unreplicated = [...results].flatMap(([guest, result]): readonly Condition[] => {
        const first = result.bypassed?.[0];
        if (first === undefined || result.at < (result.confirmedAt ?? 0) || !isOwner(guest)) return [];
        return [condition('guest.drbd-unused', { guest, node, cause: first.text, fix: first.fix })];
      });
      const unfit = [...Map.groupBy(faults, ({ text }) => text)].map(([text, same]) =>
        condition('guest.host-unfit', {
          guest: firstOf(same.map(({ guest }) => guest).toSorted(), 3),
          node,
          cause: named(text),
          fix: named(same[0]?.fix ?? ''),
          canStart: false,
        }),
      );
      const lost = [...results].flatMap(([guest, { deleted = [] }]) =>
        deleted
          .slice(0, isOwner(guest) ? 1 : 0)
          .map((path) => condition('guest.image-deleted', { guest, service: serviceOf(guest), node, path })),
      );
      return [...lost, ...unfit, ...unreplicated];
    },
  };
}

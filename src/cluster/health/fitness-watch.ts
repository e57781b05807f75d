/**
 * Tracks what this node lacks in order to take over each service. It publishes the findings in the ledger, and warns
 * about those that would make a failover fail.
 */

import { sameJson } from '#src/base/json.ts';
import type { Cancel, Millis } from '#src/base/ports.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import {
  FITNESS,
  type FitnessFinding,
  type FitnessRecord,
  unchecked,
} from '#src/cluster/ledger/fitness-records.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import { condition } from '#src/conditions/catalog.ts';
import type { Fault } from '#src/conditions/fault.ts';
import { firstOf } from '#src/conditions/format.ts';
import type { Condition } from '#src/conditions/types.ts';
import { guestsOf } from '#src/config/guests.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import type { ExtraChecks, RequirementsResult } from '#src/preflight/service-fitness.ts';
import { awaitsRetryOn } from '#src/resources/rules/failed-starts.ts';

export interface FitnessWatchDeps
  extends Pick<NodeContext, 'self' | 'nodeName' | 'boot' | 'clock' | 'config' | 'ledger' | 'publisher'> {
  /** Checks the active configuration by default. Undefined if the reporter does not answer. */
  readonly check: (extra: ExtraChecks, config?: ClusterConfig) => Promise<RequirementsResult | undefined>;
  readonly redact: (text: string) => string;
}

interface UnfitGuest {
  readonly guest: string;
  readonly findings: readonly FitnessFinding[];
}

const INTERVAL_MS: Millis = 20_000;
/** A change must be seen twice, because a package upgrade removes files for a moment. */
const CONFIRM_MS: Millis = 3_000;
/** A process that hangs on dead storage may be unkillable, so checks become less frequent while they time out. */
const LONGEST_INTERVAL_MS: Millis = 10 * 60_000;
const NAMES_SHOWN = 3;
/** A single timeout may only mean that the host was busy, or that the reporter was restarting. */
const TOLERATED_TIMEOUTS = 1;
const TIMED_OUT: FitnessFinding = {
  prevents: 'start',
  cause: 'the checks of this host keep timing out',
  fix: 'find the cause with picket doctor',
  steps: [],
  unknown: true,
};
const OFF = unchecked('the host checks are not running');

export type FitnessWatch = ReturnType<typeof createFitnessWatch>;

export function createFitnessWatch(deps: FitnessWatchDeps) {
  const { self, boot, clock } = deps;
  const node = deps.nodeName(self);
  const storage = new Map<string, UnfitGuest>();
  let standby: readonly UnfitGuest[] = [];
  /** The number of consecutive checks without an answer. */
  let unanswered = 0;
  let seen: readonly Fault[] | undefined;
  let confirmed: readonly Fault[] | undefined;
  let record: FitnessRecord | undefined;
  let interval = INTERVAL_MS;
  /** The number of consecutive checks that have timed out. */
  let timeouts = 0;
  let timer: Cancel = () => {};
  let run = 0;
  let isRunning = false;
  const published = deps.publisher.add(FITNESS, () => record);

  /** The findings are displayed on every node, where "this host" would be ambiguous. */
  function named(finding: FitnessFinding): FitnessFinding {
    const text = (one: string): string => deps.redact(one).replaceAll(/\b(?:this|that) host\b/g, node);
    const steps = finding.steps.map((step) => ({ ...step, on: node }));
    return { ...finding, cause: text(finding.cause), fix: text(finding.fix), steps };
  }

  function ofServices(
    unmet = confirmed ?? [],
  ): readonly (readonly [service: string, finding: FitnessFinding])[] {
    return unmet.map(({ service = '', text, fix = '', steps = [] }) => [
      service,
      named({ prevents: 'start', cause: text, fix, steps }),
    ]);
  }

  function recordOf(config: ClusterConfig, unmet: readonly Fault[], isOff: boolean): FitnessRecord {
    const kept = guestsOf(config);
    const ofGuests = [...standby, ...storage.values()].flatMap(({ guest, findings }) => {
      const service = kept.get(guest)?.service;
      return service === undefined ? [] : findings.map((finding) => [service, finding] as const);
    });
    const doubt = named(isOff ? OFF : TIMED_OUT);
    const doubts =
      isOff || timeouts > TOLERATED_TIMEOUTS ? config.services.map(({ id }) => [id, doubt] as const) : [];
    const byService = Map.groupBy([...ofServices(unmet), ...ofGuests, ...doubts], ([service]) => service);
    const services = [...byService].map(([service, all]) => [service, all.map(([, finding]) => finding)]);
    return FITNESS.normalize({ boot, services: Object.fromEntries(services) });
  }

  function publish(): void {
    if (confirmed === undefined) return;
    record = recordOf(deps.config(), confirmed, unanswered > TOLERATED_TIMEOUTS);
    published.update();
  }

  /** Replaces the earlier findings, including those of the previous daemon, because nothing would withdraw them. */
  function retry(): void {
    const isOff = ++unanswered > TOLERATED_TIMEOUTS;
    if (isOff) {
      [seen, confirmed] = [undefined, []];
      publish();
    }
    timer = clock.after(isOff ? INTERVAL_MS : CONFIRM_MS, () => void check());
  }

  async function check(isRequested = false): Promise<void> {
    timer();
    const mine = ++run;
    // An expensive check is repeated while it has a finding, so that the repair is detected too.
    const failing = [...(confirmed ?? []), ...(seen ?? [])].map((one) => one.code);
    const result = await deps.check(isRequested ? 'all' : failing);
    if (run !== mine) return;
    if (result === undefined) return retry();
    const { unmet, timedOut } = result;
    // After a pause of the checks, the record remains unknown until a result is confirmed.
    if (unanswered > TOLERATED_TIMEOUTS) confirmed = undefined;
    unanswered = 0;
    // A check that timed out does not prove that an earlier fault has been repaired.
    const found = timedOut ? withoutDuplicates([...(confirmed ?? []), ...unmet]) : withoutDuplicates(unmet);
    if ((isRequested || sameJson(found, seen)) && !sameJson(found, confirmed)) {
      confirmed = found;
      publish();
    }
    const wasUnknown = timeouts > TOLERATED_TIMEOUTS;
    timeouts = timedOut ? timeouts + 1 : 0;
    if (wasUnknown !== timeouts > TOLERATED_TIMEOUTS) publish();
    seen = found;
    const pause = sameJson(found, confirmed) ? interval : CONFIRM_MS;
    interval = timedOut ? Math.min(2 * interval, LONGEST_INTERVAL_MS) : INTERVAL_MS;
    timer = clock.after(timedOut ? pause : Math.min(pause, INTERVAL_MS), () => void check());
  }

  /** The error of a failed start may name neither its cause nor a remedy. */
  function isStandby(service: string): boolean {
    const entry = serviceEntry(deps.ledger(), service);
    return (entry?.state === 'started' && entry.owner !== self) || awaitsRetryOn(entry, self);
  }

  return {
    /** Checks the requirements now and then periodically. Must be called again when the configuration changes. */
    start(): void {
      isRunning = true;
      void check();
    },
    /** Runs the cheap and the expensive checks now, and waits briefly until all members have the result. */
    async refresh(): Promise<void> {
      if (!isRunning) return;
      await check(true);
      await published.flush();
    },
    /** The findings that this node would publish with that configuration. */
    async predict(config: ClusterConfig): Promise<FitnessRecord> {
      const result = await deps.check('all', config);
      return recordOf(config, withoutDuplicates(result?.unmet ?? []), result === undefined);
    },
    /** Replaces the findings about the storage of a guest. */
    storageChecked(guest: string, findings: readonly FitnessFinding[]): void {
      const current = findings.map(named);
      if (sameJson(current, storage.get(guest)?.findings ?? [])) return;
      if (current.length === 0) storage.delete(guest);
      else storage.set(guest, { guest, findings: current });
      publish();
    },
    /** Replaces all findings of the standby checks. */
    standbyChecked(unfit: readonly UnfitGuest[]): void {
      standby = unfit.map(({ guest, findings }) => ({ guest, findings: findings.map(named) }));
      publish();
    },
    warnings(): readonly Condition[] {
      const services = ofServices().filter(([service]) => isStandby(service));
      const ofGuests = [...standby, ...storage.values()].flatMap(({ guest, findings }) =>
        findings
          .filter(({ prevents, unknown }) => prevents === 'start' && !unknown)
          .map((finding) => [guest, finding] as const),
      );
      return [
        ...grouped(services).map(({ names, cause, fix, steps }) =>
          condition('service.requirement-missing', {
            services: names,
            node,
            cause,
            fix: { text: fix, steps },
          }),
        ),
        ...grouped(ofGuests).map(({ names, cause, fix }) =>
          condition('guest.host-unfit', { guest: names, node, cause, fix, canStart: false }),
        ),
      ];
    },
    stop(): void {
      isRunning = false;
      run += 1;
      timer();
    },
  };
}

function withoutDuplicates(all: readonly Fault[]): readonly Fault[] {
  return [...new Map(all.map((one) => [`${one.service} ${one.text}`, one])).values()];
}

/** Merges equal findings, so that one missing bridge does not cause thirty warnings. */
function grouped(
  all: readonly (readonly [name: string, finding: FitnessFinding])[],
): readonly (FitnessFinding & { readonly names: string })[] {
  const groups = Map.groupBy(all, ([, { cause, fix }]) => `${cause}\n${fix}`);
  return [...groups.values()].flatMap((group) => {
    const names = firstOf(group.map(([name]) => name).toSorted(), NAMES_SHOWN);
    return group.slice(0, 1).map(([, finding]) => ({ ...finding, names }));
  });
}

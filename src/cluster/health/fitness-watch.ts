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

const INTERVAL_MS: Millis = 20_000;
/** A change must be seen twice, because a package upgrade removes files for a moment. */
const CONFIRM_MS: Millis = 3_000;
/** A process that hangs on dead storage may be unkillable, so checks become less frequent while they time out. */
const LONGEST_INTERVAL_MS: Millis = 10 * 60_000;
const NAMES_SHOWN = 3;
/** A single timeout may only mean that the host was busy, or that the reporter was restarting. */
const TOLERATED_TIMEOUTS = 1;
const TIMED_OUT = unchecked('the checks of this host keep timing out', 'find the cause with picket doctor');
const OFF = unchecked('the host checks are not running');

export interface FitnessWatch {
  /** Checks the requirements now and then periodically. Must be called again when the configuration changes. */
  start(): void;
  /** Runs the cheap and the expensive checks now, and waits briefly until all members have the result. */
  refresh(): Promise<void>;
  /** The findings that this node would publish with that configuration. */
  predict(config: ClusterConfig): Promise<FitnessRecord>;
  /** Replaces the findings about the storage of a guest. */
  storageChecked(guest: string, faults: readonly Fault[]): void;
  /** Replaces all findings of the standby checks. */
  standbyChecked(unfit: readonly { readonly guest: string; readonly findings: readonly Fault[] }[]): void;
  warnings(): readonly Condition[];
  stop(): void;
}

export function createFitnessWatch(deps: FitnessWatchDeps): FitnessWatch {
  const { self, boot, clock } = deps;
  const node = deps.nodeName(self);
  const storage = new Map<string, readonly Fault[]>();
  let standby = new Map<string, readonly Fault[]>();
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
  function findingOf({ stops, text, fix = '', steps = [], unknown }: Fault): FitnessFinding {
    const named = (one: string): string => deps.redact(one).replaceAll(/\b(?:this|that) host\b/g, node);
    return {
      prevents: stops === 'migration' ? stops : 'start',
      cause: named(text),
      fix: named(fix),
      steps: steps.map((step) => ({ ...step, on: node })),
      ...(unknown && { unknown }),
    };
  }

  /** The `resource` of each fault is the name of its guest. */
  function ofGuests(): readonly Fault[] {
    return [...standby, ...storage].flatMap(([resource, faults]) =>
      faults.map((one) => ({ ...one, resource })),
    );
  }

  function recordOf(config: ClusterConfig, unmet: readonly Fault[], isOff: boolean): FitnessRecord {
    const kept = guestsOf(config);
    const doubted = isOff || timeouts > TOLERATED_TIMEOUTS ? config.services : [];
    const faults = [
      ...unmet,
      ...ofGuests().map((one) => ({ ...one, service: kept.get(one.resource ?? '')?.service })),
      ...doubted.map(({ id }) => ({ ...(isOff ? OFF : TIMED_OUT), service: id })),
    ];
    const services = [...Map.groupBy(faults, ({ service }) => service)].flatMap(([service, all]) =>
      service === undefined ? [] : [[service, all.map(findingOf)]],
    );
    return FITNESS.normalize({ boot, services: Object.fromEntries(services) });
  }

  /** Merges equal faults, so that one missing bridge does not cause thirty warnings. */
  function grouped(faults: readonly Fault[], subject: 'service' | 'resource') {
    return [...Map.groupBy(faults, ({ text, fix }) => `${text}\n${fix}`).values()].flatMap((group) => {
      const names = firstOf(group.map((one) => one[subject] ?? '').toSorted(), NAMES_SHOWN);
      return group.slice(0, 1).map((one) => ({ ...findingOf(one), names }));
    });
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
    const { unmet, unfinished } = result;
    const timedOut = unfinished.length > 0;
    // After a pause of the checks, the record remains unknown until a result is confirmed.
    if (unanswered > TOLERATED_TIMEOUTS) confirmed = undefined;
    unanswered = 0;
    // A check that timed out does not prove that an earlier fault has been repaired.
    const kept = (confirmed ?? []).filter(({ code }) => unfinished.includes(code));
    const found = withoutDuplicates([...kept, ...unmet]);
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
    start() {
      isRunning = true;
      void check();
    },
    async refresh() {
      if (!isRunning) return;
      await check(true);
      await published.flush();
    },
    async predict(config) {
      const result = await deps.check('all', config);
      return recordOf(config, withoutDuplicates(result?.unmet ?? []), result === undefined);
    },
    storageChecked(guest, faults) {
      if (sameJson(faults, storage.get(guest) ?? [])) return;
      storage.set(guest, faults);
      publish();
    },
    standbyChecked(unfit) {
      standby = new Map(unfit.map(({ guest, findings }) => [guest, findings]));
      publish();
    },
    warnings() {
      const services = (confirmed ?? []).filter(({ service = '' }) => isStandby(service));
      const guests = ofGuests().filter(({ stops, unknown }) => stops === 'start' && !unknown);
      return [
        ...grouped(services, 'service').map(({ names, cause, fix, steps }) =>
          condition('service.requirement-missing', {
            services: names,
            node,
            cause,
            fix: { text: fix, steps },
          }),
        ),
        ...grouped(guests, 'resource').map(({ names, cause, fix }) =>
          condition('guest.host-unfit', { guest: names, node, cause, fix, canStart: false }),
        ),
      ];
    },
    stop() {
      isRunning = false;
      run += 1;
      timer();
    },
  };
}

function withoutDuplicates(all: readonly Fault[]): readonly Fault[] {
  return [...new Map(all.map((one) => [`${one.service} ${one.text}`, one])).values()];
}
